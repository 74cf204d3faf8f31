/* Hip law: an impedance with a limit on the following error, asymmetric torque limits and thermal
 * derating. A negative torque extends the hip, and so raises the trunk from a bow. */
#include <math.h>

#include "decmesh_servo.h"

#define RAD_PER_DEG 0.017453293f
#define MAX_FOLLOWING_RAD (20.0f * RAD_PER_DEG)

/* Shares of the motor's peak torque. The linkage is weaker in flexion. */
#define EXTENSION_SHARE 1.0f
#define FLEXION_SHARE 0.5f

/* Heat is the filtered square of the torque, and settles at 1 with the rated torque. */
#define RATED_NM 90.0f
#define WINDING_S 20.0f
#define DERATING_FROM 1.0f
#define DERATING_TO 1.5f
#define LEAST_SHARE 0.2f

static float heat;
static float output_nm;

static float clamp(float value, float low, float high) { return fmaxf(low, fminf(high, value)); }

/* The torque limit falls linearly while the winding is too hot. */
static float available_nm(const decmesh_config *config) {
  float load = output_nm / RATED_NM;
  heat += (load * load - heat) * config->tick_s / WINDING_S;
  float share = (DERATING_TO - heat) / (DERATING_TO - DERATING_FROM);
  return clamp(share, LEAST_SHARE, 1.0f) * config->torque_limit_nm;
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  float peak_nm = available_nm(config);
  float setpoint_rad = seen->controlled_rad - seen->error_rad;
  float following_rad =
      clamp(setpoint_rad - seen->controlled_rad, -MAX_FOLLOWING_RAD, MAX_FOLLOWING_RAD);
  float impedance_nm = seen->kp_nm_rad * following_rad - seen->kd_nm_s_rad * seen->rate_rad_s;
  float wanted_nm = impedance_nm - seen->gravity_nm_rad * seen->sway_rad;
  if (!isfinite(wanted_nm))
    wanted_nm = output_nm;
  output_nm = clamp(wanted_nm, -EXTENSION_SHARE * peak_nm, FLEXION_SHARE * peak_nm);
  return output_nm;
}
