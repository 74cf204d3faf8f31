/* The body as the native tick loop uses it; the counterpart of `interface.py`.
 *
 * `native.NativeBody.capsule` holds a pointer to a `simulated_body_t`. Both engines implement it,
 * so the loop includes only this header and links none of their code. With a free foot, `step`
 * calls Python, so the caller must hold the GIL.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define SIMULATED_BODY_CAPSULE "plant_server.body.simulated_body_t"

/* The fields of `FootState`. */
typedef struct {
  double tilt_rad, tilt_rad_s, forward_m, up_m, slip_m, force_n, shear_n, cop_m;
} foot_state_t;

typedef struct {
  int joint;
  double lost_j;
} impact_t;

typedef struct {
  double rad, rad_s, across_m_s2, along_m_s2;
} imu_truth_t;

/* Callers only read the fields. The arrays have one entry per joint and never move. */
typedef struct simulated_body simulated_body_t;
struct simulated_body {
  int size;
  double *angles_rad, *rates_rad_s, *torques_nm;
  double foot_force_n, foot_cop_m;
  bool fallen, diverged, tipping;
  bool has_free_foot;
  foot_state_t foot; /* Valid with a free foot. */
  double support[4]; /* After the last step: tilt, its rate, translation and its rate. */
  int impact_count;
  impact_t *impacts; /* Those of the last tick. */

  /* The body's part of `Plant.advance`: take the next loads, move the support and integrate one
   * tick. The body is locked while `tick` is negative. It must not have fallen or diverged.
   * Returns false if a Python exception is set. */
  bool (*step)(simulated_body_t *body, int64_t tick, const double *torques_nm);
  /* `orientation` and `accelerometer.specific_force_m_s2`. */
  imu_truth_t (*imu)(simulated_body_t *body, int segment, double at_m);
  double (*passive_nm)(const simulated_body_t *body, int joint);
};
