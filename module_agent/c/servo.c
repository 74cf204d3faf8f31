#include "servo.h"

#include "balance_guard.h"

#define LEAK_PER_S 0.5

void servo_begin(servo_t *servo, const board_file_t *file) {
  *servo = (servo_t){.file = file, .portable = file->portable, .tick_s = period_s(file)};
  servo->low_nm = -file->torque_limit_nm;
  servo->high_nm = file->torque_limit_nm;
  if (has_feature(file, FEATURE_EMPTY_DELAY_LINE))
    servo->first_tick = lumped_delay_periods(file);
}

static double control_law_nm(const servo_t *servo, angle_t error, double integral_rad_s,
                             const carried_t *carried) {
  const board_file_t *file = servo->file;
  double feedback = file->kp_nm_rad * error.rad + file->kd_nm_s_rad * error.rad_s +
                    file->ki_nm_rad_s * integral_rad_s;
  double gravity_nm_rad = file->gravity_nm_rad;
  if (has_feature(file, FEATURE_LOAD_GRAVITY)) {
    double load_nm_rad = load_stiffness_nm_rad(servo->portable, carried);
    gravity_nm_rad = file->gravity_weight * load_nm_rad;
    if (has_feature(file, FEATURE_LOAD_GAINS))
      feedback *= load_nm_rad;
  }
  return -(gravity_nm_rad * sway(servo->portable, carried).rad + file->g_servo * feedback);
}

double feedback_scale(const servo_t *servo, const carried_t *carried) {
  if (!has_feature(servo->file, FEATURE_LOAD_GAINS))
    return servo->file->g_servo;
  return servo->file->g_servo * load_stiffness_nm_rad(servo->portable, carried);
}

double resting_error_rad(const servo_t *servo, const carried_t *carried, double passive_nm) {
  const board_file_t *file = servo->file;
  double scale = feedback_scale(servo, carried), gravity_nm_rad = file->gravity_nm_rad;
  if (scale * file->kp_nm_rad == 0.0)
    return 0.0;
  if (has_feature(file, FEATURE_LOAD_GRAVITY))
    gravity_nm_rad = file->gravity_weight * load_stiffness_nm_rad(servo->portable, carried);
  double load_nm = GRAVITY_M_S2 * carried->mass_kg * carried->x_m + passive_nm;
  double feedback = (load_nm - gravity_nm_rad * sway(servo->portable, carried).rad) / scale;
  return (feedback - file->ki_nm_rad_s * servo->integral_rad_s) / file->kp_nm_rad;
}

#if CUSTOM_PARTS /* On a chip, a second caller would keep the control law from being inlined. */
void servo_infer_integral(servo_t *servo, const servo_input_t *input, double torque_nm) {
  const carried_t *carried = &input->body->carried;
  double gain = feedback_scale(servo, carried) * servo->file->ki_nm_rad_s;
  double limit_nm = servo->file->torque_limit_nm;
  if (gain != 0.0 && -limit_nm < torque_nm && torque_nm < limit_nm)
    servo->integral_rad_s = (control_law_nm(servo, input->error, 0.0, carried) - torque_nm) / gain;
}
#endif

/* Clamp a value. Sets `winds_up` if it saturates and the error drives it further out. */
static double saturate(double value, double low, double high, double error_rad, bool *winds_up) {
  *winds_up |= value > high ? error_rad < 0.0 : value < low && error_rad > 0.0;
  return value > high ? high : value < low ? low : value;
}

double servo_torque_nm(servo_t *servo, const servo_input_t *input) {
  const board_file_t *file = servo->file;
  if (input->tick < servo->first_tick)
    return 0.0;
  angle_t error = input->error;
  if (has_feature(file, FEATURE_ERROR_DERIVATIVE))
    error.rad_s = (error.rad - servo->last_error_rad) / servo->tick_s;
  double integrand_rad = error.rad, leak_rad = file->integral_leak_rad;
  if (has_feature(file, FEATURE_TWO_LEGS) && leak_rad != 0.0)
    integrand_rad -= clamp(LEAK_PER_S * servo->integral_rad_s, -leak_rad, leak_rad);
  double integral_rad_s = servo->integral_rad_s + integrand_rad * servo->tick_s;
  double torque_nm = control_law_nm(servo, error, integral_rad_s, &input->body->carried);

  bool winds_up = false; /* Anti-windup by conditional integration. */
  torque_nm = saturate(torque_nm, servo->low_nm, servo->high_nm, error.rad, &winds_up);
  if (has_feature(file, FEATURE_TORQUE_RATE_LIMIT)) {
    double last_nm = servo->last_torque_nm, step_nm = file->torque_rate_nm_s * servo->tick_s;
    torque_nm = last_nm + saturate(torque_nm - last_nm, -step_nm, step_nm, error.rad, &winds_up);
  }
  if (!winds_up)
    servo->integral_rad_s = integral_rad_s;
  servo->last_error_rad = error.rad;
  servo->last_torque_nm = torque_nm;
  return torque_nm;
}
