/* The built-in gains, with a line of log per tick. */
#include <stdio.h>

#include "decmesh_servo.h"

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  static FILE *file;
  (void)config;
  if (!file)
    file = fopen("hip.csv", "w");
  fprintf(file, "%d,%g\n", (int)seen->tick, seen->error_rad);
  return -(seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * seen->error_rad +
           seen->kd_nm_s_rad * seen->rate_rad_s);
}
