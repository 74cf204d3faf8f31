/* One tick of the built-in engine, and its true sensor values (`body.py`, `energy.py`). */
#include "body.h"

#include <stddef.h>

#define CHECK_INTERVAL_TICKS 16
#define ENERGY_SHARE_MAX 1e-3

/* Give a NaN fixed bits. A computed one has a sign that depends on the compiler. */
static double canonical(double value) { return isnan(value) ? NAN : value; }

static double spring_energy_j(const spring_t *spring, double rad) {
  double stretch_rad = rad - spring->rest_rad;
  return 0.5 * spring->stiffness_nm_rad * stretch_rad * stretch_rad;
}

static bool violates_energy_balance(body_t *body, const double *q, const double *v) {
  const double *angles = body->public.angles_rad;
  double energy_j = linkage_energy_j(&body->chain, q, v);
  energy_j += linkage_rotor_energy_j(&body->chain, body->public.rates_rad_s);
  for (int k = 0; k < body->passive_count; k++) {
    int64_t joint = body->passive_joints[k];
    energy_j += spring_energy_j(&body->passives[joint], angles[joint]);
  }
  for (int i = 0; i < body->chain.size; i++) {
    if (body->joints[i].has_spring)
      energy_j += spring_energy_j(&body->springs[i], angles[i]);
  }
  energy_balance_t *energy = body->energy;
  double balance_j = energy_j - energy->work_j;
  if (!(balance_j <= energy->minimum_j + ENERGY_SHARE_MAX * energy->turnover_j))
    return true;
  energy->minimum_j = smaller(energy->minimum_j, balance_j);
  return false;
}

double body_fastest_rad_s(const body_t *body) {
  double fastest = 0.0;
  for (int i = 0; i < body->chain.size; i++)
    fastest = larger(fastest, fabs(body->public.rates_rad_s[i]));
  return fastest;
}

/* Here and below, q and v are the current state in space. */
static void update_termination(body_t *body, const double *q, const double *v) {
  simulated_body_t *public = &body->public;
  int n = public->size;
  if (!isfinite(ordered_sum(n, public->angles_rad) + ordered_sum(n, public->rates_rad_s))) {
    for (int i = 0; i < n; i++) {
      public->angles_rad[i] = canonical(public->angles_rad[i]);
      public->rates_rad_s[i] = canonical(public->rates_rad_s[i]);
    }
    public->status->diverged = true;
    return;
  }
  public->status->fallen = linkage_com_m(&body->chain, q).y < body->fallen_below_m;
  if (!public->status->fallen && body->history->ticks % CHECK_INTERVAL_TICKS != 0)
    return;
  if (body_fastest_rad_s(body) * (body->tick_s / body->substeps) > TURN_MAX_RAD ||
      violates_energy_balance(body, q, v)) {
    public->status->fallen = false;
    public->status->diverged = true;
  }
}

static double momentum_in_space(body_t *body, const double *q, const double *v) {
  double carried = body->chain.mass_kg * body->support->translation.rate;
  return linkage_momentum(&body->chain, q, v).x + carried;
}

static void update_foot_force(body_t *body, const double *q, const double *v) {
  linkage_t *chain = &body->chain;
  double rise_m_s = linkage_momentum(chain, q, v).y / chain->mass_kg;
  double gained_m_s = rise_m_s - body->history->rise_m_s;
  double force_n = chain->mass_kg * (chain->gravity_m_s2 + gained_m_s / body->tick_s);
  pair_t external_n = loads_total_n(&body->loads, chain->size);
  body->history->rise_m_s = rise_m_s;
  if (body->loads.acting)
    force_n -= external_n.y;
  if (body->support->moves) {
    double now = momentum_in_space(body, q, v);
    double forward_n = (now - body->history->momentum_kg_m_s) / body->tick_s - external_n.x;
    sincos_t tilt = arithmetic_sincos(chain->portable, body->support->tilt.position);
    body->history->momentum_kg_m_s = now;
    force_n = force_n * tilt.cosine + forward_n * tilt.sine;
  }
  body->public.status->foot_force_n = force_n;
}

static void sense_torques(body_t *body, const double *motors_nm) {
  simulated_body_t *public = &body->public;
  for (int i = 0; i < public->size; i++) {
    const joint_t *joint = &body->joints[i];
    bool brake_closed = body->braked[i] && joint->pressed == 0.0 && !joint->stuck;
    public->torques_nm[i] = brake_closed ? 0.0 : motors_nm[i];
    public->torques_nm[i] = body_drive_nm(body, i, public->angles_rad[i], public->rates_rad_s[i]);
  }
}

static double through_ankle_nm(body_t *body) {
  double joints[body->chain.size];
  if (body->has_friction && body->public.rates_rad_s[0] == 0.0)
    friction_settle(body, NULL, joints);
  double torque_nm = body->public.torques_nm[0] + body_passive_nm(&body->public, 0);
  if (body->braked[0]) {
    body_through_joints(body, joints);
    torque_nm = joints[0];
  } else if (ankle_armature_kg_m2(body) != 0.0) {
    torque_nm -= body_ankle_rotor_nm(body);
  }
  double impulse_nms = body->history->ankle_impulse_nms;
  body->history->ankle_impulse_nms = 0.0;
  return torque_nm + impulse_nms / body->tick_s;
}

static void add_work(body_t *body, const double *before_rad, const double *q_before,
                     const double *q) {
  double work_j = 0.0;
  for (int i = 0; i < body->chain.size; i++) {
    double motor_nm = body->joints[i].is_passive ? 0.0 : body->public.torques_nm[i];
    work_j += motor_nm * (body->public.angles_rad[i] - before_rad[i]);
  }
  if (body->loads.acting)
    work_j += loads_work_j(&body->loads, &body->chain, q_before, q);
  energy_add(body->energy, work_j + body->support_j);
}

static bool integrate(body_t *body, const double *motors_nm) {
  simulated_body_t *public = &body->public;
  int n = public->size;
  double before_rad[n], q_before[n], q[n], v[n], step_s = body->tick_s / body->substeps;
  for (int i = 0; i < n; i++)
    before_rad[i] = public->angles_rad[i];
  body_in_space(body, q_before, v);
  body->support_j = 0.0;
  if (body->support->moves && !body->history->has_momentum) {
    body->history->momentum_kg_m_s = momentum_in_space(body, q_before, v);
    body->history->has_momentum = true;
  }
  body->motors_only = body_only_motors_act(body);
  sense_torques(body, motors_nm);
  bool is_direct = body->motors_only && ankle_armature_kg_m2(body) == 0.0;
  double ankle_nm = is_direct ? public->torques_nm[0] : through_ankle_nm(body);
  if (!body->chain.error)
    body->history->ankle_nm = ankle_nm;
  for (int k = 0; k < body->substeps && !body->chain.error; k++)
    (body->has_friction ? friction_runge_kutta : stops_runge_kutta)(body, step_s);
  body_in_space(body, q, v);
  add_work(body, before_rad, q_before, q);
  for (int i = 0; i < n && body->chain.error; i++)
  public->angles_rad[i] = public->rates_rad_s[i] = NAN;
  body->history->ticks++;
  update_termination(body, q, v);
  if (!public->status->fallen && !public->status->diverged)
    update_foot_force(body, q, v);
  return true;
}

/* Integrate one tick, and derive the rotors' mean torques from the change of the rates. */
static bool integrate_with_rotors(body_t *body, const double *torques_nm,
                                  integrator_t *integrator) {
  simulated_body_t *public = &body->public;
  double before_rad_s[public->size];
  for (int i = 0; i < public->size; i++)
    before_rad_s[i] = public->rates_rad_s[i];
  bool completed = integrator(body, torques_nm);
  for (int i = 0; i < public->size && !public->status->fallen && !public->status->diverged; i++) {
    double armature = body->chain.segments[i].armature_kg_m2;
    double change_rad_s = public->rates_rad_s[i] - before_rad_s[i];
    body->public.rotors_nm[i] = armature != 0.0 ? armature * change_rad_s / body->tick_s : 0.0;
  }
  return completed;
}

bool body_advance(body_t *body, int64_t tick, const double *torques_nm, integrator_t *integrator) {
  disturbances_next_loads(&body->disturbances, &body->chain, &body->loads);
  body->public.status->contact_count = body->loads.contact_count;
  if (!body->platform.moves)
    return integrate_with_rotors(body, torques_nm, integrator);
  support_t goal = platform_at(&body->platform, tick + 1);
  support_towards(body->support, &goal, body->tick_s);
  bool completed = integrate_with_rotors(body, torques_nm, integrator);
  support_take_state(body->support, &goal);
  return completed;
}

bool body_step(simulated_body_t *public, int64_t tick, const double *torques_nm) {
  body_t *body = (body_t *)public;
  body->has_accelerations = false;
  body->chain.error = LINKAGE_OK;
  public->status->impact_count = 0;
  if (tick < 0)
  public->status->foot_force_n = body->chain.mass_kg * body->chain.gravity_m_s2;
  else body_advance(body, tick, torques_nm, integrate);
  public->status->foot_cop_m = public->status->foot_force_n > 0.0
                                   ? -body->history->ankle_nm / public->status->foot_force_n
                                   : 0.0;
  return true;
}

imu_truth_t body_imu(simulated_body_t *public, int segment, double at_m) {
  body_t *body = (body_t *)public;
  linkage_t *chain = &body->chain;
  double q[chain->size], v[chain->size], *a = body->accelerations_rad_s2;
  body_in_space(body, q, v);
  if (!body->has_accelerations &&
      body->history->ticks > 0) { /* They are 0 before the first tick. */
    body_accelerations(body, a);
    if (body->support->moves)
      a[0] += body->support->tilt.acceleration;
    body->has_accelerations = true;
  }
  double ground_m_s2 = body->support->translation.acceleration;
  pair_t force = linkage_specific_force(chain, q, v, a, ground_m_s2, segment, at_m);
  pair_t orientation = linkage_orientation(chain, q, v, segment);
  if (chain->error)
    force = (pair_t){NAN, NAN};
  return (imu_truth_t){orientation.x, orientation.y, canonical(force.x), canonical(force.y), 0, 0};
}
