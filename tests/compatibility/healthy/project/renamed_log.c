/* The built-in gains, with a log of the last whole second. A reader never sees a partial log. */
#include <stdio.h>
#include <stdlib.h>

#include "decmesh_servo.h"

enum { TICKS_PER_LOG = 200 };

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  static FILE *file;
  (void)config;
  if (!file)
    file = fopen("hip.part", "w");
  fprintf(file, "%d,%g\n", (int)seen->tick, seen->error_rad);
  if ((seen->tick + 1) % TICKS_PER_LOG == 0) {
    fclose(file);
    file = NULL;
    remove("hip.csv");
    if (rename("hip.part", "hip.csv") != 0)
      abort();
  }
  return -(seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * seen->error_rad +
           seen->kd_nm_s_rad * seen->rate_rad_s);
}
