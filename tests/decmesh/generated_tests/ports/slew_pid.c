/* Port of models.SlewPid, in float.
 * Model-written and model-labelled, without sight of the generated tests. */
#include "decmesh_servo.h"

static const float KP = 90.0f, KI = 40.0f, KD = 16.0f;
static const float WEIGHT_NM_KG = 9.81f * 0.25f;
static const float FILTER_S = 0.003f, INTEGRAL_NM = 12.0f, SLEW_NM_S = 3000.0f;
static const float BACKWARD_NM = 110.0f, FORWARD_NM = 70.0f;

static int started;
static float rate, integral, last;

static float clamp(float x, float low, float high) { return fmaxf(low, fminf(high, x)); }

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  const float dt = config->tick_s, error = seen->error_rad;
  if (!started)
    rate = seen->rate_rad_s;
  rate += dt / (FILTER_S + dt) * (seen->rate_rad_s - rate);
  const float gravity = WEIGHT_NM_KG * seen->supported_kg * sinf(seen->sway_rad);
  const float wanted = -(gravity + KP * error + KD * rate + integral);
  const float limited = clamp(wanted, -BACKWARD_NM, FORWARD_NM);
  const int winds_up = (wanted - limited) * error < 0.0f;
  if (seen->state == DECMESH_RUNNING && !winds_up)
    integral = clamp(integral + KI * error * dt, -INTEGRAL_NM, INTEGRAL_NM);
  if (!started)
    last = limited;
  started = 1;
  const float step = SLEW_NM_S * dt;
  last += clamp(limited - last, -step, step);
  return last;
}
