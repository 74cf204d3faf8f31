#include "sensor_trust.h"

#include <math.h>

#define RECOVERY_TICKS_MIN 50
#define RECOVERY_TICKS_MAX 3200
#define SPIKE_RAD_S 0.5
#define NOISE_DEVIATIONS 10.0

void selector_begin(selector_t *selector, const board_file_t *file) {
  trust_t full = {RECOVERY_TICKS_MIN, 2 * RECOVERY_TICKS_MAX};
  double tick_s = period_s(file);
  double noise_rad_s = file->joint_rate_noise_rad_s_per_sqrt_hz * sqrt(2.0 / tick_s);
  double spike_rad_s =
      file->differentiates ? INFINITY : SPIKE_RAD_S + NOISE_DEVIATIONS * noise_rad_s;
  *selector = (selector_t){full, full, tick_s, spike_rad_s, {NAN, NAN}};
}

double rate_without_spike(selector_t *selector, angle_t joint, bool consecutive) {
  angle_t previous = selector->previous;
  if (consecutive && fabs(joint.rad_s - previous.rad_s) > selector->spike_rad_s) {
    double mean_rad_s = (joint.rad - previous.rad) / selector->tick_s;
    if (fabs(joint.rad_s - mean_rad_s) > selector->spike_rad_s)
      joint.rad_s = mean_rad_s;
  }
  selector->previous = joint;
  return joint.rad_s;
}

static bool is_suspect(const trust_t *trust) { return trust->good_ticks < trust->required_ticks; }

/* The required run doubles whenever the sensor fails again soon. */
static void count_reading(trust_t *trust, bool good) {
  if (good) {
    trust->good_ticks += trust->good_ticks < 2 * RECOVERY_TICKS_MAX;
    return;
  }
  if (trust->good_ticks == 2 * RECOVERY_TICKS_MAX)
    trust->required_ticks = RECOVERY_TICKS_MIN;
  else if (!is_suspect(trust) && trust->required_ticks < RECOVERY_TICKS_MAX)
    trust->required_ticks *= 2;
  trust->good_ticks = 0;
}

suspect_t select_suspect(selector_t *selector, bool joint_good, bool imu_good) {
  count_reading(&selector->joint, joint_good);
  count_reading(&selector->imu, imu_good);
  if (!joint_good)
    selector->previous = (angle_t){NAN, NAN};
  if (is_suspect(&selector->joint) == is_suspect(&selector->imu))
    return SUSPECT_NONE;
  return is_suspect(&selector->joint) ? SUSPECT_JOINT : SUSPECT_IMU;
}
