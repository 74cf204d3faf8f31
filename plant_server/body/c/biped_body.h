/* The body with two legs (`biped_body.py`). */
#pragma once

#include "free_body.h"

#define BASE_COORDINATES 6
#define SOLE_CORNERS 8

typedef struct {
  double x, y, z;
} vector_t;

typedef struct { /* `SoleReadings` in `biped_model.py` */
  vector_t position, toes, left_edge, normal, turn_rate, force, torque, centre;
} sole_readings_t;

typedef struct { /* `ImuReadings` */
  vector_t forward_axis, up_axis, gyro, accelerometer;
} imu_readings_t;

typedef struct {
  double origin_and_attitude[7];
  vector_t com;
  sole_readings_t soles[2];
} body_readings_t;

typedef struct { /* `LoadShare` */
  int64_t segment, wrench_row;
  double share;
} load_share_t;

typedef struct { /* `SegmentFrame` */
  int64_t wrench_row;
  vector_t joint_m;
} segment_frame_t;

typedef struct {
  free_body_t free; /* Without its foot, its ankle and the joints' motion in space. */
  double *readings; /* A `body_readings_t`, then the IMUs. */
  int reading_count, share_count;
  const int64_t *imus; /* The index of the first reading, by board. */
  const load_share_t *shares;
  const vector_t *places_m, *corners_m;
  const vector_t *rotations; /* Three rows per rigid part. */
  const segment_frame_t *frames;
  int64_t *loaded;
} biped_body_t;

bool biped_body_step(simulated_body_t *public, int64_t tick, const double *torques_nm);
imu_truth_t biped_body_imu(simulated_body_t *public, int segment, double at_m);
