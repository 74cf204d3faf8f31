/* The control law: the paper's servo with gravity compensation.
 *
 *     tau = -[G_g alpha_CoM + G (K_p eps + K_d d(alpha)/dt + K_i integral(eps))]
 */
#pragma once

#include "body_view.h"

typedef struct { /* Measurements, except `readings`, are one lumped delay old. */
  int64_t tick;
  angle_t error; /* eps: the measurement minus its goal; and the measurement's rate */
  const sample_t *body;
  state_t state; /* the quality of `body` */
  const readings_t *readings;
} servo_input_t;

typedef struct {
  const board_file_t *file;
  bool portable;
  double tick_s;
  int64_t first_tick;     /* The torque is 0 before it. */
  double low_nm, high_nm; /* the range of the torque; a fail-operational ankle narrows it */
  double integral_rad_s, last_error_rad, last_torque_nm;
} servo_t;

void servo_begin(servo_t *servo, const board_file_t *file);
/* Called once per tick in which the board drives. Positive turns the segment forward. */
double servo_torque_nm(servo_t *servo, const servo_input_t *input);
/* The factor that turns the configured K_p, K_d and K_i into the effective ones. */
double feedback_scale(const servo_t *servo, const carried_t *carried);
/* The error at which the torque holds a load at rest; 0 if there is none. */
double resting_error_rad(const servo_t *servo, const carried_t *carried, double passive_nm);
/* Set the integral with which this servo would give another controller's unsaturated torque. */
void servo_infer_integral(servo_t *servo, const servo_input_t *input, double torque_nm);
