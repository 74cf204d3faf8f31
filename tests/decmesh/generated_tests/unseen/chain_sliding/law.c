/* Sliding-mode control of a chain module's sway, with a boundary layer, an adaptive bias and a
 * limit on the torque's slew rate. */
#include <math.h>
#include <stdbool.h>
#include <stdint.h>

#include "decmesh_servo.h"

#define RATE_TAPS 2       /* Length of the moving average of the rate. */
#define MAX_GAP_TICKS 20  /* After a longer pause, the law starts again. */
#define STALE_TICKS 5     /* Incomplete samples in a row that suspend switching and adaptation. */
#define LAYER_RAD_S 0.15f /* Half width of the boundary layer. */
#define SWITCHING_RAD 0.015f /* Switching torque, as a multiple of m g h. */
#define ADAPTATION_PER_S 0.4f
#define BIAS_SHARE 0.3f /* Largest bias, as a share of the torque limit. */
#define SLEW_NM_S 2000.0f

typedef struct {
  bool started;
  int32_t last_tick;
  uint8_t stale_ticks, tap;
  float rates[RATE_TAPS];
  float bias_nm, output_nm;
} sliding_state;

static sliding_state law;

static float clamp(float value, float limit) { return fmaxf(-limit, fminf(limit, value)); }

static void restart(const decmesh_servo_input *seen) {
  law = (sliding_state){.started = true};
  for (int i = 0; i < RATE_TAPS; i++)
    law.rates[i] = seen->rate_rad_s;
}

static float mean_rate(float rate_rad_s) {
  law.rates[law.tap] = rate_rad_s;
  law.tap = (law.tap + 1) % RATE_TAPS;
  float sum = 0.0f;
  for (int i = 0; i < RATE_TAPS; i++)
    sum += law.rates[i];
  return sum / RATE_TAPS;
}

/* Moves the output towards the wanted torque, within the limits of the drive. */
static float drive(const decmesh_config *config, float wanted_nm) {
  const float target_nm = clamp(wanted_nm, config->torque_limit_nm);
  law.output_nm += clamp(target_nm - law.output_nm, SLEW_NM_S * config->tick_s);
  return law.output_nm;
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  if (!isfinite(seen->error_rad + seen->rate_rad_s + seen->sway_rad))
    return drive(config, 0.98f * law.output_nm);

  if (!law.started || seen->tick - law.last_tick > MAX_GAP_TICKS)
    restart(seen);
  law.last_tick = seen->tick;

  if (seen->state == DECMESH_RUNNING || seen->state == DECMESH_RECONSTRUCTING)
    law.stale_ticks = 0;
  else if (law.stale_ticks < STALE_TICKS)
    law.stale_ticks++;
  const bool trusted = law.stale_ticks < STALE_TICKS;

  const float slope_per_s = seen->kp_nm_rad / seen->kd_nm_s_rad;
  const float surface_rad_s = mean_rate(seen->rate_rad_s) + slope_per_s * seen->error_rad;
  const float linear_nm = seen->kd_nm_s_rad * surface_rad_s;
  const float switching_nm =
      trusted ? SWITCHING_RAD * seen->load_nm_rad * clamp(surface_rad_s / LAYER_RAD_S, 1.0f) : 0.0f;
  const float gravity_nm = seen->gravity_nm_rad * seen->sway_rad;
  const float wanted_nm = -(gravity_nm + linear_nm + switching_nm + law.bias_nm);

  /* Adapt only on good samples, and never further into saturation. */
  const bool winding_up =
      fabsf(wanted_nm) > config->torque_limit_nm && wanted_nm * linear_nm < 0.0f;
  if (trusted && !winding_up) {
    law.bias_nm += ADAPTATION_PER_S * linear_nm * config->tick_s;
    law.bias_nm = clamp(law.bias_nm, BIAS_SHARE * config->torque_limit_nm);
  }
  return drive(config, wanted_nm);
}
