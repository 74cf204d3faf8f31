#include "free_body.h"

#define PRESCRIBED_ARMATURE 1e20
#define OVERTURNED_RAD (3.141592653589793 / 2)
#define STUCK_RAD_S 1e-4

static bool succeeded(PyObject *result) {
  Py_XDECREF(result);
  return result != NULL;
}

static void motion_in_space(const free_body_t *body, double *q, double *v, double *a) {
  for (int i = 0; i < body->base.chain.size; i++) {
    q[i] = body->joints[i].rad;
    v[i] = body->joints[i].rad_s;
    a[i] = body->joints[i].rad_s2;
  }
}

void mujoco_apply_torques(free_body_t *body, const double *torques_nm) {
  body_t *base = &body->base;
  simulated_body_t *public = &base->public;
  for (int i = 0; i < public->size; i++) {
    public->torques_nm[i] = base->braked[i] || base->joints[i].is_passive ? 0.0 : torques_nm[i];
    body->model.forces[body->joints[i].coordinate] = public->torques_nm[i];
    public->torques_nm[i] = body_drive_nm(base, i, public->angles_rad[i], public->rates_rad_s[i]);
  }
}

static void apply_loads(free_body_t *body) {
  enum { FORWARD = 0, UP = 2, ABOUT_SIDEWAYS = 4 };
  const linkage_t *chain = &body->base.chain;
  const loads_t *loads = &body->base.loads;
  double q[chain->size], v[chain->size], a[chain->size], *wrenches = body->model.wrenches;
  motion_in_space(body, q, v, a);
  for (int i = 0; i < body->model.wrench_size; i++)
    wrenches[i] = 0.0;
  for (int i = 0; i < chain->size; i++)
    wrenches[body->joints[i].wrench_row * WRENCH_SIZE + FORWARD] = loads->forces_n[i];
  for (const contact_t *c = loads->contacts; c < loads->contacts + loads->contact_count; c++) {
    const segment_t *s = &chain->segments[c->segment];
    pair_t orientation = linkage_orientation(chain, q, v, (int)c->segment);
    double theta = orientation.x + 0.5 * body->base.tick_s * orientation.y;
    double along_m = c->at_m - s->com_m, across_m = -s->com_forward_m;
    sincos_t axis = arithmetic_sincos(chain->portable, theta);
    double x_m = along_m * axis.sine + across_m * axis.cosine;
    double z_m = along_m * axis.cosine - across_m * axis.sine;
    double *wrench = &wrenches[body->joints[c->segment].wrench_row * WRENCH_SIZE];
    wrench[FORWARD] += c->forward_n;
    wrench[UP] += c->up_n;
    wrench[ABOUT_SIDEWAYS] += c->moment_nm + z_m * c->forward_n - x_m * c->up_n;
  }
  body->ankle->loaded = loads->acting;
}

bool mujoco_step(free_body_t *body, double time_s) {
  body->model.step_s = time_s / body->base.substeps;
  return succeeded(PyObject_CallFunction(body->model.step, "di", time_s, body->base.substeps));
}

bool mujoco_memoised(free_body_t *body, double time_s, bool (*compute)(free_body_t *)) {
  /* A step also sets the model's time step, on which contacts depend. A copy cannot do that. */
  if (body->model.step_s != time_s / body->base.substeps)
    return compute(body);
  if (memo_recall(&body->memo, body->tick))
    return true;
  if (!compute(body))
    return false;
  memo_store(&body->memo, body->tick);
  return true;
}

static support_t accelerate_support(free_body_t *body, double after_s) {
  support_t support = support_ahead(body->base.support, after_s);
  body->model.forces[TRANSLATION] = PRESCRIBED_ARMATURE * support.translation.acceleration;
  body->model.forces[TILT] = PRESCRIBED_ARMATURE * support.tilt.acceleration;
  return support;
}

static bool step_with_support(free_body_t *body) {
  static const double SHARES[] = {1.0 / 6.0, 5.0 / 6.0};
  double tick_s = body->base.tick_s;
  for (int k = 0; k < 2; k++) {
    accelerate_support(body, SHARES[k] * tick_s);
    if (!mujoco_step(body, 0.5 * tick_s))
      return false;
  }
  support_t end = *body->base.support = accelerate_support(body, tick_s);
  body->model.positions[TRANSLATION] = end.translation.position;
  body->model.positions[TILT] = end.tilt.position;
  body->model.rates[TRANSLATION] = end.translation.rate;
  body->model.rates[TILT] = end.tilt.rate;
  return true;
}

static void read_foot(free_body_t *body) {
  simulated_body_t *public = &body->base.public;
  const double *q = body->model.positions, *v = body->model.rates, *a = body->model.accelerations;
  double shear_n = body->model.reactions[SLIP], force_n = body->model.reactions[LIFT];
  double moment_nm = body->model.reactions[TIP], slip_m = q[SLIP], lift_m = q[LIFT];
  sincos_t tilt = arithmetic_sincos(body->base.chain.portable, q[TILT]);
  double sine = tilt.sine, cosine = tilt.cosine, omega = v[TILT];
  public->status->foot_force_n = force_n;
  public->status->foot_cop_m = force_n > 0.0 ? -(moment_nm + lift_m * shear_n) / force_n : 0.0;
  *public->foot = (foot_state_t){.tilt_rad = q[TILT] + q[TIP],
                                 .tilt_rad_s = omega + v[TIP],
                                 .forward_m = q[TRANSLATION] + slip_m * cosine + lift_m * sine,
                                 .up_m = lift_m * cosine - slip_m * sine,
                                 .slip_m = slip_m,
                                 .force_n = force_n,
                                 .shear_n = shear_n,
                                 .cop_m = public->status->foot_cop_m};
  double along = a[SLIP] + a[TILT] * lift_m + omega * (2.0 * v[LIFT] - omega * slip_m);
  double normal = a[LIFT] - a[TILT] * slip_m - omega * (2.0 * v[SLIP] + omega * lift_m);
  body->ankle->m_s2 =
      (pair_t){a[TRANSLATION] + along * cosine + normal * sine, normal * cosine - along * sine};
  double slope = arithmetic_sincos(body->base.chain.portable, q[TIP]).sine;
  double gap_m = lift_m + larger(body->ankle->behind_m * slope, -body->ankle->ahead_m * slope);
  public->status->tipping = gap_m > (public->status->tipping ? FLAT_M : TIPPED_M);
}

/* Copy the state from the evaluated model, and detect a fall. */
static void read_state(free_body_t *body) {
  simulated_body_t *public = &body->base.public;
  const double *q = body->model.positions, *v = body->model.rates, *a = body->model.accelerations;
  int n = public->size, count = ANKLE + n;
  if (!isfinite(ordered_sum(count, q) + ordered_sum(count, v) + ordered_sum(count, a))) {
    for (int i = 0; i < n; i++)
    public->angles_rad[i] = public->rates_rad_s[i] = NAN;
    public->status->diverged = true;
    return;
  }
  double angles[n], rates[n], accelerations[n];
  for (int i = 0; i < n; i++) {
    free_joint_t *joint = &body->joints[i];
    joint->rad = public->angles_rad[i] = q[joint->coordinate];
    joint->rad_s = public->rates_rad_s[i] = v[joint->coordinate];
    joint->rad_s2 = a[joint->coordinate];
  }
  body->joints[0].rad += q[TILT] + q[TIP];
  body->joints[0].rad_s += v[TILT] + v[TIP];
  body->joints[0].rad_s2 += a[TILT] + a[TIP];
  motion_in_space(body, angles, rates, accelerations);
  bool too_low = linkage_com_m(&body->base.chain, angles).y < body->base.fallen_below_m;
  public->status->fallen = too_low || fabs(q[TIP]) > OVERTURNED_RAD;
  read_foot(body);
}

void mujoco_pin_braked_joints(free_body_t *body) {
  for (int i = 0; i < body->base.public.size; i++) {
    if (body->base.braked[i]) {
      body->model.positions[body->joints[i].coordinate] = body->base.public.angles_rad[i];
      body->model.rates[body->joints[i].coordinate] = 0.0;
    }
  }
}

void mujoco_check_motion(body_t *body) {
  if (body_fastest_rad_s(body) * body->tick_s / body->substeps > TURN_MAX_RAD) {
    body->public.status->fallen = false;
    body->public.status->diverged = true;
  }
}

/* `MujocoModel.step` notices by itself that a copied step has outdated its evaluation. */
static bool step_and_evaluate(free_body_t *body) {
  body_t *base = &body->base;
  if (!(base->support->moves ? step_with_support(body) : mujoco_step(body, base->tick_s)))
    return false;
  mujoco_pin_braked_joints(body);
  return succeeded(PyObject_CallNoArgs(body->model.evaluate));
}

static bool integrate(body_t *base, const double *torques_nm) {
  free_body_t *body = (free_body_t *)base;
  mujoco_apply_torques(body, torques_nm);
  if (base->loads.acting || body->ankle->loaded)
    apply_loads(body);
  if (!mujoco_memoised(body, (base->support->moves ? 0.5 : 1.0) * base->tick_s, step_and_evaluate))
    return false;
  read_state(body);
  mujoco_check_motion(base);
  return true;
}

bool free_body_step(simulated_body_t *public, int64_t tick, const double *torques_nm) {
  ((free_body_t *)public)->tick = tick;
  return tick < 0 || body_advance((body_t *)public, tick, torques_nm, integrate);
}

imu_truth_t free_body_imu(simulated_body_t *public, int segment, double at_m) {
  free_body_t *body = (free_body_t *)public;
  linkage_t *chain = &body->base.chain;
  double q[chain->size], v[chain->size], a[chain->size], up_m_s2 = body->ankle->m_s2.y;
  motion_in_space(body, q, v, a);
  pair_t force = linkage_specific_force(chain, q, v, a, body->ankle->m_s2.x, segment, at_m);
  pair_t orientation = linkage_orientation(chain, q, v, segment);
  sincos_t axis = arithmetic_sincos(chain->portable, orientation.x);
  return (imu_truth_t){orientation.x,
                       orientation.y,
                       force.x - up_m_s2 * axis.sine,
                       force.y + up_m_s2 * axis.cosine,
                       0,
                       0};
}

double free_body_passive_nm(const simulated_body_t *public, int joint) {
  double rad_s = public->rates_rad_s[joint];
  int direction = (rad_s > STUCK_RAD_S) - (rad_s < -STUCK_RAD_S);
  double friction_nm = ((const body_t *)public)->joints[joint].friction_nm;
  return body_passive_nm(public, joint) - direction * friction_nm;
}
