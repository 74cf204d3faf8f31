/* Port of models.FaultMode, in float.
 * Model-written and model-labelled. The tests were adapted to its mistake. */
#include "decmesh_servo.h"

enum { ENTER_TICKS = 50, LEAVE_TICKS = 200 };

static int bad_ticks, good_ticks, is_degraded;

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  if (seen->state == DECMESH_RUNNING) {
    good_ticks++;
    bad_ticks = 0;
  } else {
    bad_ticks++;
    good_ticks = 0;
  }
  if (bad_ticks >= ENTER_TICKS)
    is_degraded = 1;
  else if (good_ticks >= LEAVE_TICKS)
    is_degraded = 0;
  const float kd = seen->kd_nm_s_rad * (is_degraded ? 1.5f : 1.0f);
  const float feedback = seen->kp_nm_rad * seen->error_rad + kd * seen->rate_rad_s;
  return -(seen->gravity_nm_rad * seen->sway_rad + feedback);
}
