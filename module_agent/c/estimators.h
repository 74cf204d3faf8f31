/* DEC's disturbance estimators, which add to the servo's error:
 *
 *     eps -> S eps + W_grav gravity + W_tilt tilt + W_trans translation + W_cont contact - x
 *
 * Each estimate is an angle with its rate: K_p times that angle compensates the disturbance. x is
 * the feedback of lasting torque. The estimates can be delayed further, and the sum can pass two
 * first-order lags. Dead bands follow Assländer, Hettich and Mergner 2015.
 */
#pragma once

#include "servo.h"

typedef struct { /* A first-order lag, exact for an input that is held over a tick. */
  double value, rate_per_s;
} low_pass_t;

typedef struct {
  const board_file_t *file;
  bool portable;
  double tick_s, force_share, feedback_share, lag_keeps;
  angle_t tilt; /* orientation in space of what the joint stands on */
  low_pass_t acceleration, contact;
  double feedback_torque_nm, feedback_rad;
  bool lags_begun;
  double lagged_once_rad, lagged_twice_rad;
  int64_t next_tick, since_tick; /* Torques have been sampled without gaps since then. */
  uint32_t torque_ticks, torque_place, estimate_ticks, estimate_place; /* two delay lines */
  double torques_nm[LUMPED_DELAY_TICKS_MAX + 1];
  angle_t estimates[ESTIMATOR_DELAY_MAX + 1];
} estimators_t;

void estimators_begin(estimators_t *estimators, const board_file_t *file);
/* Advance by one tick, and return the error for the servo. */
angle_t compensated_error(estimators_t *estimators, const servo_input_t *input);
