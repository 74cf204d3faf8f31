/* Port of models.TwoModes, in float.
 * Model-written and model-labelled, without sight of the generated tests. */
#include <stdlib.h>

#include "decmesh_servo.h"

#define RAD_PER_DEG (3.14159265f / 180.0f)

enum { WINDOW = 4 };
static const float TRAVEL_KP = 60.0f, HOLD_KP = 120.0f, HOLD_KI = 80.0f, KD = 17.0f;
static const float ENTER_RAD = 3.0f * RAD_PER_DEG, LEAVE_RAD = 7.0f * RAD_PER_DEG;
static const float DWELL_S = 0.2f, FADE_S = 0.25f, INTEGRAL_NM = 8.0f, LIMIT_NM = 120.0f;
static const float WEIGHT_NM_KG = 9.81f * 0.25f;

static float rates[WINDOW], blend, integral;
static int head, holding, calm_ticks;

static float clamp(float x, float low, float high) { return fmaxf(low, fminf(high, x)); }

static float average(float rate) {
  rates[head] = rate;
  head = (head + 1) % WINDOW;
  float sum = 0.0f;
  for (int i = 0; i < WINDOW; i++)
    sum += rates[i];
  return sum / WINDOW;
}

static void choose_mode(float error, float dt) {
  if (holding) {
    holding = fabsf(error) <= LEAVE_RAD;
    return;
  }
  if (fabsf(error) < ENTER_RAD)
    calm_ticks++;
  else
    calm_ticks = 0;
  if (calm_ticks >= lrintf(DWELL_S / dt)) {
    holding = 1;
    calm_ticks = 0;
  }
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  const float dt = config->tick_s, error = seen->error_rad, fade = dt / FADE_S;
  const float rate = average(seen->rate_rad_s);
  choose_mode(error, dt);
  blend = clamp(blend + (holding ? fade : -fade), 0.0f, 1.0f);
  if (holding)
    integral = clamp(integral + HOLD_KI * error * dt, -INTEGRAL_NM, INTEGRAL_NM);
  else if (blend == 0.0f)
    integral = 0.0f;
  const float kp = TRAVEL_KP + blend * (HOLD_KP - TRAVEL_KP);
  const float feedback = kp * error + KD * rate + blend * integral;
  const float gravity = WEIGHT_NM_KG * seen->supported_kg * sinf(seen->sway_rad);
  return clamp(-(gravity + feedback), -LIMIT_NM, LIMIT_NM);
}
