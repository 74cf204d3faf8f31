#include "actuators.h"

#include "quantise.h"

enum { OK, OFF, WEAK, STUCK, JAMMED }; /* `MotorFaultKind` */

/* Python's `min(max(value, low), high)`. `fmin` and `fmax` differ for NaN and zeros. */
static double clamp(double value, double low, double high) {
  double raised = low > value ? low : value;
  return high < raised ? high : raised;
}

void motor_command(motor_t *motor, double torque_nm) {
  if (!isfinite(torque_nm)) {
    if (++motor->invalid_ticks > motor->hold_ticks)
      motor->command_nm = 0.0;
    return;
  }
  bool saturates = fabs(torque_nm) > motor->limit_nm;
  motor->invalid_ticks = 0;
  motor->saturated += saturates;
  motor->command_nm = saturates ? copysign(motor->limit_nm, torque_nm) : torque_nm;
}

/* `Motor.torque_nm` */
static double follow(motor_t *motor, double command_nm) {
  double change_nm = motor->change_nm_max;
  if (!motor->modelled)
    return command_nm;
  if (motor->step_nm != 0.0)
    command_nm = quantise(command_nm, motor->step_nm);
  command_nm = clamp(command_nm, motor->slewed_nm - change_nm, motor->slewed_nm + change_nm);
  motor->slewed_nm = command_nm;
  if (motor->mean_share == 1.0) {
    motor->reached_nm = command_nm;
    return command_nm;
  }
  double error_nm = command_nm - motor->reached_nm;
  double mean_nm = motor->reached_nm + motor->mean_share * error_nm;
  motor->reached_nm += motor->end_share * error_nm;
  return mean_nm;
}

/* `Motor.force` */
static double force(motor_t *motor, double torque_nm) {
  if (motor->modelled)
    motor->slewed_nm = motor->reached_nm = torque_nm;
  return torque_nm;
}

bool motor_is_powered(const motor_t *motor, bool driven) {
  return driven && motor->fault != OFF && motor->fault != JAMMED;
}

double motor_torque_nm(motor_t *motor, bool driven) {
  if (!motor_is_powered(motor, driven))
    return force(motor, 0.0);
  if (motor->fault == OK)
    return follow(motor, motor->command_nm);
  if (motor->fault == STUCK)
    return force(motor, motor->fault_nm);
  double limit_nm = motor->fault_nm;
  double torque_nm = follow(motor, clamp(motor->command_nm, -limit_nm, limit_nm));
  return fabs(torque_nm) <= limit_nm ? torque_nm : force(motor, copysign(limit_nm, torque_nm));
}

double sole_limit_nm(sole_t *sole, const simulated_body_t *body, double motor_nm, bool driven) {
  sole->tipping = false;
  if (!sole->limits || !driven)
    return motor_nm;
  double passive_nm = body->passive_nm(body, 0), total_nm = motor_nm + passive_nm;
  double weight_n = 0.0 > body->status->foot_force_n ? 0.0 : body->status->foot_force_n;
  double low_nm = -weight_n * sole->ahead_m, high_nm = weight_n * sole->behind_m;
  sole->tipping = !(low_nm <= total_nm && total_nm <= high_nm);
  return sole->tipping ? clamp(total_nm, low_nm, high_nm) - passive_nm : motor_nm;
}
