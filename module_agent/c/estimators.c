#include "estimators.h"

#include <string.h>

#include "../../protocol/arithmetic/functions.h"

/* The share of its value that a first-order lag keeps over one tick. */
static double decay(const estimators_t *self, double time_constant_s) {
  if (time_constant_s <= 0.0)
    return 0.0;
  return arithmetic_exp(PORTABLE_ONLY || self->portable, -self->tick_s / time_constant_s);
}

void estimators_begin(estimators_t *self, const board_file_t *file) {
  memset(self, 0, sizeof *self);
  self->file = file;
  self->portable = file->portable;
  self->tick_s = period_s(file);
  self->force_share = 1.0 - decay(self, file->estimator_force_filter_s);
  self->feedback_share = 1.0 - decay(self, file->estimator_feedback_s);
  self->lag_keeps = decay(self, file->estimator_lag_s);
  self->next_tick = self->since_tick = NO_TICK;
  self->torque_ticks = (uint32_t)lumped_delay_periods(file);
  self->estimate_ticks = (uint32_t)estimator_delay_periods(file);
}

/* x + (sqrt((x - l)^2 + a l^2) - sqrt((x + l)^2 + a l^2)) / 2 for threshold l and smoothness a,
 * with its rate. */
static angle_t dead_band(const estimators_t *self, double threshold, double value, double rate) {
  double soft = self->file->estimator_smoothness * threshold * threshold;
  double below = value - threshold, above = value + threshold;
  double to_below = sqrt(below * below + soft), to_above = sqrt(above * above + soft);
  double turn_below = to_below > 0.0 ? below / to_below : 0.0;
  double turn_above = to_above > 0.0 ? above / to_above : 0.0;
  double slope = threshold == 0.0 ? 1.0 : 1.0 + 0.5 * (turn_below - turn_above);
  return (angle_t){value + 0.5 * (to_below - to_above), slope * rate};
}

static void low_pass(const estimators_t *self, low_pass_t *filter, double input) {
  double change = self->force_share * (input - filter->value);
  filter->value += change;
  filter->rate_per_s = change * (1.0 / self->tick_s);
}

/* Advance a ring of `ticks` + 1 places. Returns the oldest place, which is also written next. */
static uint32_t advance(uint32_t *place, uint32_t ticks) {
  return *place = *place == ticks ? 0 : *place + 1;
}

static void add(angle_t *sum, double gain, angle_t estimate) {
  sum->rad += gain * estimate.rad;
  sum->rad_s += gain * estimate.rad_s;
}

static angle_t tilt(estimators_t *self, const servo_input_t *input) {
  self->tilt.rad_s = 0.0;
  if (input->state == RECKONING || input->state == RECONSTRUCTING)
    return self->tilt; /* A reckoned segment stands on this very estimate. */
  double rad_s = input->body->link.rad_s - input->body->joint.rad_s;
  self->tilt.rad_s = dead_band(self, self->file->estimator_tilt_threshold_rad_s, rad_s, 0.0).rad;
  self->tilt.rad += self->tilt.rad_s * self->tick_s;
  return self->tilt;
}

/* Filter the joint's acceleration, and the torque that the joint itself does not explain. */
static void filter_forces(estimators_t *self, const servo_input_t *input, double torque_nm) {
  const board_file_t *file = self->file;
  const sample_t *body = input->body;
  if (input->tick != self->next_tick)
    self->since_tick = input->tick;
  self->next_tick = input->tick + 1;
  self->acceleration.rate_per_s = self->contact.rate_per_s = 0.0;
  if (input->state != RUNNING || !body->felt)
    return;
  low_pass(self, &self->acceleration, body->dynamics.x_m_s2);
  bool torque_known = input->tick - self->since_tick > self->torque_ticks;
  if (!torque_known || !(fabs(torque_nm) <= file->torque_limit_nm))
    return;
  double spring_nm = file->passive_stiffness_nm_rad * (body->joint.rad - file->passive_rest_rad);
  double passive_nm = -spring_nm - file->passive_damping_nm_s_rad * body->joint.rad_s;
  low_pass(self, &self->contact, body->dynamics.moment_nm - (torque_nm + passive_nm));
}

/* The weighted sum of the translation and contact estimates. */
static angle_t pushes(const estimators_t *self, const carried_t *carried) {
  const board_file_t *file = self->file;
  bool portable = PORTABLE_ONLY || self->portable;
  angle_t m_s2 = dead_band(self, file->estimator_translation_threshold_m_s2,
                           self->acceleration.value, self->acceleration.rate_per_s);
  angle_t nm = dead_band(self, file->estimator_contact_threshold_nm, self->contact.value,
                         self->contact.rate_per_s);
  double per_m_s2 = -arithmetic_cos(portable, sway(portable, carried).rad) / GRAVITY_M_S2;
  double load_nm_rad = load_stiffness_nm_rad(portable, carried);
  angle_t contact = {0.0, 0.0};
  if (load_nm_rad != 0.0)
    contact = (angle_t){nm.rad / load_nm_rad, nm.rad_s / load_nm_rad};
  double gain = file->estimator_translation_gain;
  angle_t sum = {gain * (per_m_s2 * m_s2.rad), gain * (per_m_s2 * m_s2.rad_s)};
  add(&sum, file->estimator_contact_gain, contact);
  return sum;
}

/* x' = (K T - x) / tau. A torque beyond the motor's limit counts as the previous one. */
static angle_t torque_feedback(estimators_t *self, double torque_nm) {
  if (fabs(torque_nm) <= self->file->torque_limit_nm)
    self->feedback_torque_nm = torque_nm;
  double goal_rad = self->file->estimator_feedback_rad_nm * self->feedback_torque_nm;
  double change_rad = self->feedback_share * (goal_rad - self->feedback_rad);
  self->feedback_rad += change_rad;
  return (angle_t){self->feedback_rad, change_rad / self->tick_s};
}

static angle_t disturbances(estimators_t *self, const servo_input_t *input) {
  const board_file_t *file = self->file;
  angle_t sum = {0.0, 0.0};
  if (file->estimator_gravity_gain > 0.0) {
    angle_t lean = sway(self->portable, &input->body->carried);
    add(&sum, file->estimator_gravity_gain,
        dead_band(self, file->estimator_gravity_threshold_rad, lean.rad, lean.rad_s));
  }
  if (file->estimator_tilt_gain > 0.0)
    add(&sum, file->estimator_tilt_gain, tilt(self, input));
  self->torques_nm[self->torque_place] = input->readings->joint_torque_nm;
  double torque_nm = self->torques_nm[advance(&self->torque_place, self->torque_ticks)];
  if (file->estimator_translation_gain > 0.0 || file->estimator_contact_gain > 0.0) {
    filter_forces(self, input, torque_nm);
    add(&sum, 1.0, pushes(self, &input->body->carried));
  }
  if (file->estimator_feedback_rad_nm > 0.0)
    add(&sum, -1.0, torque_feedback(self, torque_nm));
  return sum;
}

/* Two equal lags in series, which start from their first input. */
static angle_t lagged(estimators_t *self, double rad) {
  double lag_s = self->file->estimator_lag_s;
  if (!self->lags_begun)
    self->lagged_once_rad = self->lagged_twice_rad = rad;
  self->lags_begun = true;
  double once_rad = self->lagged_once_rad - rad, twice_rad = self->lagged_twice_rad - rad;
  twice_rad = (twice_rad + self->tick_s / lag_s * once_rad) * self->lag_keeps;
  once_rad *= self->lag_keeps;
  self->lagged_once_rad = rad + once_rad;
  self->lagged_twice_rad = rad + twice_rad;
  return (angle_t){self->lagged_twice_rad, (once_rad - twice_rad) / lag_s};
}

angle_t compensated_error(estimators_t *self, const servo_input_t *input) {
  self->estimates[self->estimate_place] = disturbances(self, input);
  angle_t error = self->estimates[advance(&self->estimate_place, self->estimate_ticks)];
  add(&error, self->file->estimator_servo_gain, input->error);
  return self->file->estimator_lag_s > 0.0 ? lagged(self, error.rad) : error;
}
