/* The body as the native tick loop uses it; the counterpart of `interface.py`.
 *
 * `native.NativeBody.capsule` holds a pointer to a `simulated_body_t`. All engines implement it,
 * so the loop includes only this header and links none of their code. With MuJoCo, `step`
 * calls Python, so the caller must hold the GIL.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SIMULATED_BODY_CAPSULE "plant_server.body.simulated_body_t"

typedef struct { /* `FootState` */
  double tilt_rad, tilt_rad_s, forward_m, up_m, slip_m, force_n, shear_n, cop_m;
} foot_state_t;

#define TRUNK_COLUMNS 10
#define BOARDS_PER_LEG 3

typedef struct { /* `SoleContact` */
  double tilt_rad, tilt_rad_s, roll_rad, yaw_rad, forward_m, left_m, up_m;
  double force_n, shear_n, cop_m, cop_left_m;
} sole_contact_t;

typedef struct { /* `Stance` */
  double trunk[TRUNK_COLUMNS];
  sole_contact_t feet[2];
} stance_t;

typedef struct {
  double force_n, cop_m;
} force_plate_t;

typedef struct { /* `Status` */
  double foot_force_n, foot_cop_m;
  int64_t fallen, diverged, tipping, impact_count, contact_count;
} status_t;

typedef struct {
  double position, rate, acceleration, jerk;
} cubic_t;

typedef struct {
  cubic_t tilt, translation; /* `Support` */
  double moves;              /* 0 for `LEVEL` */
} support_t;

typedef struct { /* `ImpactRow` */
  int64_t joint;
  double lost_j;
} impact_t;

typedef struct {
  double rad, rad_s, across_m_s2, along_m_s2;
  double roll_rad, roll_rad_s; /* 0 for a planar body. */
} imu_truth_t;

/* Callers only read the fields. The arrays have one entry per joint and never move. */
typedef struct simulated_body simulated_body_t;
struct simulated_body {
  int size;
  double *angles_rad, *rates_rad_s, *torques_nm, *rotors_nm;
  status_t *status;
  foot_state_t *foot; /* NULL unless the body is planar and its foot is free. */
  stance_t *stance;   /* NULL unless the body has two legs. */
  const support_t *support;
  impact_t *impacts; /* Those of the last tick. */

  /* The body's part of `Plant.advance`: take the next loads, move the support and integrate one
   * tick. The body is locked while `tick` is negative. It must not have fallen or diverged.
   * Returns false if a Python exception is set. */
  bool (*step)(simulated_body_t *body, int64_t tick, const double *torques_nm);
  /* `orientation` and `accelerometer.specific_force_m_s2`. */
  imu_truth_t (*imu)(simulated_body_t *body, int segment, double at_m);
  double (*passive_nm)(const simulated_body_t *body, int joint);
};

/* `force_plate` */
static inline force_plate_t body_force_plate(const simulated_body_t *body, int board) {
  if (body->stance == NULL)
    return (force_plate_t){body->status->foot_force_n, body->status->foot_cop_m};
  const sole_contact_t *sole = &body->stance->feet[board >= BOARDS_PER_LEG];
  return (force_plate_t){sole->force_n, sole->cop_m};
}
