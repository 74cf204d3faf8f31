/* Port of models.Cascade, in decimal fixed point: millionths of the SI units.
 * Model-written and model-labelled, without sight of the generated tests. */
#include "decmesh_servo.h"

enum { MICRO = 1000000 };
static const int32_t POSITION_PER_S = 4, SPEED_KP = 17, SPEED_KI = 30, ACCELERATION_RAD_S2 = 8;
static const int32_t SPEED_URAD_S = 800000, DEGRADED_URAD_S = 300000;
static const int32_t INTEGRAL_UNM = 30 * MICRO, LIMIT_UNM = 120 * MICRO;

static int32_t demand, integral;

static int64_t clamp(int64_t x, int64_t low, int64_t high) {
  return x < low ? low : x > high ? high : x;
}

static int32_t to_micro(float x, float bound) {
  return (int32_t)lrintf(fmaxf(-bound, fminf(bound, x)) * MICRO);
}

/* Divides by a million, and rounds to nearest. */
static int64_t rescale(int64_t x) { return (x + (x < 0 ? -MICRO : MICRO) / 2) / MICRO; }

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  const int32_t tick_us = to_micro(config->tick_s, 1.0f);
  const int32_t error = to_micro(seen->error_rad, 100.0f);
  const int32_t rate = to_micro(seen->rate_rad_s, 1000.0f);
  const int32_t top = seen->state == DECMESH_RUNNING ? SPEED_URAD_S : DEGRADED_URAD_S;
  const int32_t target = (int32_t)clamp(-POSITION_PER_S * error, -top, top);
  const int32_t step = ACCELERATION_RAD_S2 * tick_us;
  demand += (int32_t)clamp(target - demand, -step, step);
  const int32_t slip = demand - rate;
  const int64_t change = SPEED_KI * ((int64_t)slip * tick_us);
  integral = (int32_t)clamp(integral + rescale(change), -INTEGRAL_UNM, INTEGRAL_UNM);
  const int64_t stiffness = to_micro(seen->gravity_nm_rad, 2000.0f);
  const int64_t gravity = rescale(stiffness * to_micro(seen->sway_rad, 4.0f));
  const int64_t torque = (int64_t)SPEED_KP * slip + integral - gravity;
  return (float)clamp(torque, -LIMIT_UNM, LIMIT_UNM) / MICRO;
}
