#include "sway_observer.h"

#include <math.h>

#define PREDICTION_S 0.15
#define BANDWIDTH 1.5

bool observer_predicts(const observer_t *observer) { return observer->elapsed_s <= PREDICTION_S; }

void observer_update(observer_t *observer, carried_t *reckoned, double torque_nm,
                     double rate_share) {
  double x_m = reckoned->x_m, y_m = reckoned->y_m, squared_m2 = x_m * x_m + y_m * y_m;
  if (squared_m2 == 0.0)
    return;
  double tick_s = observer->tick_s;
  angle_t seen = sway(observer->portable, reckoned), *estimate = &observer->sway;
  observer->elapsed_s += tick_s;
  double toppling_per_s2 = GRAVITY_M_S2 / sqrt(squared_m2);
  double pole_per_s = BANDWIDTH * sqrt(toppling_per_s2);
  double error_rad = observer_predicts(observer) ? 0.0 : seen.rad - estimate->rad;
  double modelled_rad_s2 =
      toppling_per_s2 * estimate->rad + torque_nm / (reckoned->mass_kg * squared_m2);
  double correction_rad_s2 = (pole_per_s * pole_per_s + toppling_per_s2) * error_rad;
  estimate->rad_s += tick_s * (modelled_rad_s2 + correction_rad_s2);
  estimate->rad += tick_s * (estimate->rad_s + 2.0 * pole_per_s * error_rad);

  double turn_rad = estimate->rad - seen.rad; /* Small, so a first-order rotation suffices. */
  double rad_s = estimate->rad_s + rate_share * (seen.rad_s - estimate->rad_s);
  reckoned->x_m = x_m + y_m * turn_rad;
  reckoned->y_m = y_m - x_m * turn_rad;
  reckoned->x_m_s = reckoned->y_m * rad_s;
  reckoned->y_m_s = -reckoned->x_m * rad_s;
}
