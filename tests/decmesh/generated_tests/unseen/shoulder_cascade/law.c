/* Shoulder law: a position loop around a PI speed loop, with gravity feed-forward and thermal
 * derating of the motor. The arm hangs down at 180 degrees. */
#include <math.h>

#include "decmesh_servo.h"

#define GRAVITY_M_S2 9.81f
#define LEVER_M 0.26f /* From the shoulder to the arm's centre of mass. */
#define POSITION_PER_S 6.0f
#define MAX_SPEED_RAD_S 1.5f
#define SPEED_NM_S_RAD 2.5f
#define SPEED_INTEGRAL_NM_RAD 5.0f
#define INTEGRAL_LIMIT_NM 6.0f

/* Heat is the filtered square of the torque, and settles at 1 with the rated torque. */
#define RATED_NM 9.0f
#define WINDING_S 4.0f
#define HOT 1.0f
#define COOL 0.8f

static float integral_nm;
static float heat;
static int derated;
static float output_nm;

static float clamp(float value, float limit) { return fmaxf(-limit, fminf(limit, value)); }

/* The peak torque is available until the winding is hot, and again when it has cooled. */
static float available_nm(const decmesh_config *config) {
  float load = output_nm / RATED_NM;
  heat += (load * load - heat) * config->tick_s / WINDING_S;
  if (heat > HOT)
    derated = 1;
  if (heat < COOL)
    derated = 0;
  return derated ? fminf(RATED_NM, config->torque_limit_nm) : config->torque_limit_nm;
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  float limit_nm = available_nm(config);
  float gravity_nm = seen->supported_kg * GRAVITY_M_S2 * LEVER_M * sinf(seen->sway_rad);
  if (!isfinite(gravity_nm + seen->error_rad + seen->rate_rad_s)) {
    output_nm = clamp(output_nm, limit_nm);
    return output_nm;
  }

  float speed_rad_s = clamp(-POSITION_PER_S * seen->error_rad, MAX_SPEED_RAD_S);
  float speed_error_rad_s = speed_rad_s - seen->rate_rad_s;
  float wanted_nm = SPEED_NM_S_RAD * speed_error_rad_s + integral_nm - gravity_nm;
  output_nm = clamp(wanted_nm, limit_nm);

  /* Integrate only if that does not deepen the saturation, and not on a repeated sample. */
  int winds_up = (wanted_nm - output_nm) * speed_error_rad_s > 0.0f;
  if (!winds_up && seen->state != DECMESH_HOLDING) {
    integral_nm += SPEED_INTEGRAL_NM_RAD * speed_error_rad_s * config->tick_s;
    integral_nm = clamp(integral_nm, INTEGRAL_LIMIT_NM);
  }
  return output_nm;
}
