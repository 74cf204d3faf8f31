/* A control law whose torque shows the neighbours that its board takes for present. */
#include "decmesh_servo.h"

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  return 0.01f * seen->readings.present - seen->kp_nm_rad * seen->error_rad;
}
