// The built-in gains, with a line of log per tick in a stream that is never flushed.
#include <fstream>

#include "decmesh_servo.h"

extern "C" float law(const decmesh_config *, const decmesh_servo_input *seen) {
  static std::ofstream log("hip.csv");
  log << seen->tick << ',' << seen->error_rad << '\n';
  return -(seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * seen->error_rad +
           seen->kd_nm_s_rad * seen->rate_rad_s);
}
