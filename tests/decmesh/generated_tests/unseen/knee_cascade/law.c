/* Knee servo: a proportional position loop around a PI velocity loop, with gravity feedforward
 * and thermal protection of the motor. */
#include <math.h>
#include <stdbool.h>
#include <stdint.h>

#include "decmesh_servo.h"

#define MAX_GAP_TICKS 20       /* After a longer pause, the velocity loop starts again. */
#define MAX_SPEED_RAD_S 8.0f   /* Limit of the velocity command. */
#define RATE_WINDOW_RAD_S 3.0f /* Largest plausible lead of the raw over the checked rate. */
#define INTEGRAL_PER_S 0.5f    /* Corner frequency of the velocity loop's integral. */
#define CONTINUOUS_SHARE 0.6f  /* Continuous torque, as a share of the peak torque. */
#define THERMAL_TIME_S 4.0f    /* Time constant of the winding. */
#define COOLED_DOWN 0.8f       /* Heat below which the peak torque is available again. */

static struct {
  bool started, derated;
  int32_t last_tick;
  float integral_nm, output_nm;
  float heat; /* 1 is the steady state at the continuous torque. */
} knee;

static float clamp(float value, float limit) {
  return value > limit ? limit : value < -limit ? -limit : value;
}

/* The raw encoder rate has no delay, so it damps better. It is unchecked, though. */
static float feedback_rate(const decmesh_servo_input *seen) {
  const float raw = seen->readings.joint_rad_s;
  if (seen->state == DECMESH_RECONSTRUCTING || !isfinite(raw))
    return seen->rate_rad_s;
  if (fabsf(raw - seen->rate_rad_s) > RATE_WINDOW_RAD_S)
    return seen->rate_rad_s;
  return raw;
}

/* Updates the I^2 t model with the last torque, and returns the torque that is available. */
static float available_nm(const decmesh_config *config) {
  const float continuous_nm = CONTINUOUS_SHARE * config->torque_limit_nm;
  const float load = knee.output_nm / continuous_nm;
  knee.heat += (load * load - knee.heat) * config->tick_s / THERMAL_TIME_S;
  if (knee.heat > 1.0f)
    knee.derated = true;
  else if (knee.heat < COOLED_DOWN)
    knee.derated = false;
  return knee.derated ? continuous_nm : config->torque_limit_nm;
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  const float limit_nm = available_nm(config);
  if (!isfinite(seen->error_rad + seen->rate_rad_s + seen->sway_rad)) {
    knee.output_nm *= 0.98f;
    return knee.output_nm;
  }

  if (!knee.started || seen->tick - knee.last_tick > MAX_GAP_TICKS)
    knee.integral_nm = 0.0f;
  knee.started = true;
  knee.last_tick = seen->tick;

  const float position_gain = seen->kp_nm_rad / seen->kd_nm_s_rad;
  const float command_rad_s = clamp(-position_gain * seen->error_rad, MAX_SPEED_RAD_S);
  const float velocity_nm = seen->kd_nm_s_rad * (command_rad_s - feedback_rate(seen));
  const float gravity_nm = seen->load_nm_rad * sinf(seen->sway_rad);
  const float wanted_nm = velocity_nm + knee.integral_nm - gravity_nm;
  knee.output_nm = clamp(wanted_nm, limit_nm);

  /* Back-calculation: the excess torque unwinds the integral. */
  const float excess_nm = wanted_nm - knee.output_nm;
  knee.integral_nm += INTEGRAL_PER_S * (velocity_nm - excess_nm) * config->tick_s;
  knee.integral_nm = clamp(knee.integral_nm, 0.5f * config->torque_limit_nm);
  return knee.output_nm;
}
