/* Knee law: an impedance scheduled on flexion, with soft joint limits and a slew-rate limit.
 * The joint angle is 0 with a straight knee, and negative with a bent one. */
#include <math.h>
#include <stdint.h>

#include "decmesh_servo.h"

#define RAD_PER_DEG 0.017453293f
#define SOFT_LOW_RAD (-55.0f * RAD_PER_DEG)
#define SOFT_HIGH_RAD (-3.0f * RAD_PER_DEG)
#define WALL_NM_RAD 60.0f
#define ENCODER_TOLERANCE_RAD (5.0f * RAD_PER_DEG)
#define SLEW_NM_S 2000.0f
#define TRIM_PER_S 0.3f
#define TRIM_LIMIT_NM 8.0f
#define MAX_GAP_TICKS 20

/* Factor on the stiffness at 0, 15, 30 and 45 degrees of flexion. */
#define POINTS 4
#define SPACING_RAD (15.0f * RAD_PER_DEG)
static const float STIFFNESS[POINTS] = {0.9f, 1.0f, 1.15f, 1.3f};

static int started;
static int32_t last_tick;
static float trim_nm;
static float output_nm;

static float clamp(float value, float low, float high) {
  return value < low ? low : value > high ? high : value;
}

static float stiffness_factor(float joint_rad) {
  float position = clamp(-joint_rad / SPACING_RAD, 0.0f, POINTS - 1);
  int index = (int)position;
  if (index >= POINTS - 1)
    return STIFFNESS[POINTS - 1];
  return STIFFNESS[index] + (position - (float)index) * (STIFFNESS[index + 1] - STIFFNESS[index]);
}

/* The undelayed encoder if it is plausible, or else the checked but older angle. */
static float newest_joint_rad(const decmesh_servo_input *seen) {
  float raw_rad = seen->readings.joint_rad;
  if (fabsf(raw_rad - seen->joint_rad) <= ENCODER_TOLERANCE_RAD)
    return raw_rad;
  return seen->joint_rad;
}

/* A spring that pushes the joint back between its soft limits. */
static float wall_nm(float joint_rad) {
  return WALL_NM_RAD * (clamp(joint_rad, SOFT_LOW_RAD, SOFT_HIGH_RAD) - joint_rad);
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  float gravity_nm = seen->gravity_nm_rad * seen->sway_rad;
  if (!isfinite(gravity_nm + seen->error_rad + seen->rate_rad_s + seen->joint_rad))
    return output_nm;

  int resumes = !started || seen->tick - last_tick > MAX_GAP_TICKS;
  started = 1;
  last_tick = seen->tick;

  float error_rad = seen->error_rad;
  if (seen->enabled) {
    error_rad = seen->controlled_rad - clamp(seen->reference_rad, SOFT_LOW_RAD, SOFT_HIGH_RAD);
  }

  float kp_nm_rad = stiffness_factor(seen->joint_rad) * seen->kp_nm_rad;
  float impedance_nm = kp_nm_rad * error_rad + seen->kd_nm_s_rad * seen->rate_rad_s;
  float wanted_nm = wall_nm(newest_joint_rad(seen)) - (gravity_nm + impedance_nm + trim_nm);
  float limited_nm = clamp(wanted_nm, -config->torque_limit_nm, config->torque_limit_nm);

  /* The trim removes the steady error. It rests in saturation and with degraded samples. */
  if (limited_nm == wanted_nm && seen->state == DECMESH_RUNNING) {
    trim_nm += TRIM_PER_S * kp_nm_rad * error_rad * config->tick_s;
    trim_nm = clamp(trim_nm, -TRIM_LIMIT_NM, TRIM_LIMIT_NM);
  }

  /* After a start or a pause, the last output says nothing about the load. */
  if (resumes)
    output_nm = limited_nm;
  float step_nm = SLEW_NM_S * config->tick_s;
  output_nm += clamp(limited_nm - output_nm, -step_nm, step_nm);
  return output_nm;
}
