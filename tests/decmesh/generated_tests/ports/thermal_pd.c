/* Port of models.ThermalPd, in double.
 * Model-written and model-labelled, without sight of the generated tests. */
#include "decmesh_servo.h"

#define RAD_PER_DEG (3.14159265358979323846 / 180.0)

static const double KP = 110.0, KD = 18.0, WEIGHT_NM_KG = 9.81 * 0.25;
static const double DEAD_BAND_RAD = 0.05 * RAD_PER_DEG;
static const double COULOMB_NM = 0.2, FRICTION_PER_LOAD = 0.005, SMOOTH_RAD_S = 0.2;
static const double PEAK_NM = 130.0, RATED_NM = 70.0, THERMAL_S = 5.0, DERATE_FROM = 0.4;

static double heat; /* 1 is the steady state at the rated torque. */

static double clamp(double x, double low, double high) { return fmax(low, fmin(high, x)); }

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  const double error = seen->error_rad - clamp(seen->error_rad, -DEAD_BAND_RAD, DEAD_BAND_RAD);
  const double gravity = WEIGHT_NM_KG * seen->supported_kg * sin(seen->sway_rad);
  double friction = COULOMB_NM + FRICTION_PER_LOAD * fabs(gravity);
  friction *= tanh(seen->joint_rad_s / SMOOTH_RAD_S);
  const double wanted = friction - (gravity + KP * error + KD * seen->rate_rad_s);
  const double derating = clamp((heat - DERATE_FROM) / (1.0 - DERATE_FROM), 0.0, 1.0);
  const double limit = PEAK_NM - derating * (PEAK_NM - RATED_NM);
  const double torque = clamp(wanted, -limit, limit);
  const double load = torque / RATED_NM;
  heat += config->tick_s / THERMAL_S * (load * load - heat);
  return (float)torque;
}
