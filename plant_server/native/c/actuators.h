/* Motor models and the foot's limit: actuators.py and foot.py in plant_server/hardware. */
#pragma once

#include "plant_server/body/c/interface.h"

typedef struct { /* `MotorState` */
  double limit_nm;
  int64_t hold_ticks;
  double command_nm;
  int64_t invalid_ticks;
  double applied_nm;
  int64_t fault;
  double fault_nm;
  int64_t saturated, modelled;
  double step_nm, change_nm_max, end_share, mean_share, slewed_nm, reached_nm;
} motor_t;

typedef struct { /* `SoleState` */
  int64_t limits;
  double ahead_m, behind_m;
  int64_t tipping;
} sole_t;

/* Set a joint's torque command, saturated. A non-finite one is not applied. */
void motor_command(motor_t *motor, double torque_nm);
/* Return whether a motor can apply torque: its joint is driven, and it is not off or jammed. */
bool motor_is_powered(const motor_t *motor, bool driven);
/* Advance by one tick and return the mean torque. */
double motor_torque_nm(motor_t *motor, bool driven);
/* Return the ankle motor's torque within the foot's limit, and update `tipping`. */
double sole_limit_nm(sole_t *sole, const simulated_body_t *body, double motor_nm, bool driven);
