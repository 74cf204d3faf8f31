#include "biped_body.h"

static double dot_product(vector_t a, vector_t b) { return a.x * b.x + a.y * b.y + a.z * b.z; }

static void apply_contact(biped_body_t *body, const contact_t *contact) {
  const segment_frame_t *frame = &body->frames[contact->segment];
  const vector_t *rotation = &body->rotations[3 * frame->wrench_row];
  vector_t point_m = {frame->joint_m.x, frame->joint_m.y, frame->joint_m.z + contact->at_m};
  double ahead_m = dot_product(rotation[0], point_m), left_m = dot_product(rotation[1], point_m);
  double up_m = dot_product(rotation[2], point_m);
  double forward_n = contact->forward_n, up_n = contact->up_n;
  double pitch_nm = contact->moment_nm + up_m * forward_n - ahead_m * up_n;
  double wrench[WRENCH_SIZE] = {forward_n, 0.0, up_n, left_m * up_n, pitch_nm, -left_m * forward_n};
  for (int i = 0; i < WRENCH_SIZE; i++)
    body->free.model.wrenches[frame->wrench_row * WRENCH_SIZE + i] += wrench[i];
}

static void apply_loads(biped_body_t *body) {
  const loads_t *loads = &body->free.base.loads;
  double *wrenches = body->free.model.wrenches;
  for (int i = 0; i < body->free.model.wrench_size; i++)
    wrenches[i] = 0.0;
  for (const load_share_t *s = body->shares; s < body->shares + body->share_count; s++) {
    wrenches[s->wrench_row * WRENCH_SIZE] += s->share * loads->forces_n[s->segment];
    wrenches[s->wrench_row * WRENCH_SIZE + 1] += s->share * loads->left_forces_n[s->segment];
  }
  for (int i = 0; i < loads->contact_count; i++)
    apply_contact(body, &loads->contacts[i]);
  *body->loaded = loads->acting;
}

static sole_contact_t sole_contact(const sole_readings_t *sole, vector_t place_m) {
  sole_contact_t contact = {.tilt_rad = atan2(-sole->toes.z, sole->normal.z),
                            .tilt_rad_s = sole->turn_rate.y,
                            .roll_rad = atan2(sole->left_edge.z, sole->normal.z),
                            .yaw_rad = atan2(-sole->left_edge.x, sole->left_edge.y),
                            .forward_m = sole->position.x - place_m.x,
                            .left_m = sole->position.y - place_m.y,
                            .up_m = sole->position.z - place_m.z,
                            .force_n = sole->force.z,
                            .shear_n = sole->force.x};
  if (contact.force_n > 0.0) {
    contact.cop_m = sole->centre.x - sole->position.x - sole->torque.y / contact.force_n;
    contact.cop_left_m = sole->centre.y - sole->position.y + sole->torque.x / contact.force_n;
  }
  return contact;
}

static void read_stance(biped_body_t *body) {
  simulated_body_t *public = &body->free.base.public;
  const body_readings_t *readings = (const body_readings_t *)body->readings;
  memcpy(public->stance->trunk, readings, sizeof public->stance->trunk);
  public->status->fallen = readings->com.z < body->free.base.fallen_below_m;
  for (int side = 0; side < 2; side++) {
    public->stance->feet[side] = sole_contact(&readings->soles[side], body->places_m[side]);
    public->status->fallen |= readings->soles[side].normal.z < 0.0;
  }
  double gap_m = body->corners_m[0].z;
  for (int i = 1; i < SOLE_CORNERS; i++)
    gap_m = larger(gap_m, body->corners_m[i].z);
  public->status->tipping = gap_m > (public->status->tipping ? FLAT_M : TIPPED_M);
}

static void read_state(biped_body_t *body) {
  simulated_body_t *public = &body->free.base.public;
  const double *q = body->free.model.positions, *v = body->free.model.rates;
  int count = BASE_COORDINATES + public->size;
  mujoco_pin_braked_joints(&body->free);
  bool finite = isfinite(ordered_sum(count, q) + ordered_sum(count, v) +
                         ordered_sum(body->reading_count, body->readings));
  for (int i = 0; i < public->size; i++) {
    public->angles_rad[i] = finite ? q[body->free.joints[i].coordinate] : NAN;
    public->rates_rad_s[i] = finite ? v[body->free.joints[i].coordinate] : NAN;
  }
  if (finite)
    read_stance(body);
  else
  public->status->diverged = true;
}

/* A step begins with the quantities that MuJoCo has derived from the state, which a copy lacks. */
static bool evaluate_and_step(free_body_t *body) {
  if (body->memo.is_stale != NULL && *body->memo.is_stale) {
    PyObject *result = PyObject_CallFunction(body->model.step, "di", body->base.tick_s, 0);
    if (result == NULL)
      return false;
    Py_DECREF(result);
    *body->memo.is_stale = false;
  }
  return mujoco_step(body, body->base.tick_s);
}

static bool integrate(body_t *base, const double *torques_nm) {
  biped_body_t *body = (biped_body_t *)base;
  mujoco_apply_torques(&body->free, torques_nm);
  if (base->loads.acting || *body->loaded)
    apply_loads(body);
  if (!mujoco_memoised(&body->free, base->tick_s, evaluate_and_step))
    return false;
  read_state(body);
  mujoco_check_motion(base);
  return true;
}

bool biped_body_step(simulated_body_t *public, int64_t tick, const double *torques_nm) {
  ((free_body_t *)public)->tick = tick;
  return tick < 0 || body_advance((body_t *)public, tick, torques_nm, integrate);
}

imu_truth_t biped_body_imu(simulated_body_t *public, int segment, double Py_UNUSED(at_m)) {
  const biped_body_t *body = (const biped_body_t *)public;
  const imu_readings_t *imu = (const imu_readings_t *)&body->readings[body->imus[segment]];
  vector_t forward = imu->forward_axis, up = imu->up_axis;
  double sine = up.x * forward.y - up.y * forward.x;
  double cosine = sqrt(forward.z * forward.z + up.z * up.z);
  double sine_per_s = imu->gyro.x * up.z - imu->gyro.z * forward.z;
  return (imu_truth_t){.rad = atan2(-forward.z, up.z),
                       .rad_s = imu->gyro.y,
                       .across_m_s2 = imu->accelerometer.x,
                       .along_m_s2 = imu->accelerometer.z,
                       .roll_rad = atan2(sine, cosine),
                       .roll_rad_s = cosine != 0.0 ? sine_per_s / cosine : 0.0};
}
