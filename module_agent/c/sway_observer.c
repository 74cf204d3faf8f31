#include "sway_observer.h"

#include <math.h>

#define PREDICTION_S 0.15
#define BANDWIDTH 2.0

bool observer_predicts(const observer_t *observer) {
  return 0.0 < observer->reckoned_s && observer->reckoned_s <= PREDICTION_S;
}

void observer_end_prediction(observer_t *observer) {
  if (observer_predicts(observer))
    observer->reckoned_s = PREDICTION_S;
}

void observer_update(observer_t *observer, const carried_t *carried, double armature_kg_m2,
                     double torque_nm, bool reckoned) {
  double tick_s = observer->tick_s, mass_kg = carried->mass_kg;
  double length_m = carried->y_m + armature_kg_m2 / (mass_kg * carried->y_m);
  observer->reckoned_s = reckoned ? observer->reckoned_s + tick_s : 0.0;
  double error_m = observer_predicts(observer) ? 0.0 : carried->x_m - observer->x_m;
  double toppling_per_s2 = GRAVITY_M_S2 / length_m;
  double pole_per_s = BANDWIDTH * sqrt(toppling_per_s2);
  double modelled_m_s2 = toppling_per_s2 * observer->x_m + torque_nm / (mass_kg * length_m);
  double correction_m_s2 = (pole_per_s * pole_per_s + toppling_per_s2) * error_m;
  observer->x_m_s += tick_s * (modelled_m_s2 + correction_m_s2);
  observer->x_m += tick_s * (observer->x_m_s + 2.0 * pole_per_s * error_m);
  if (!reckoned)
    observer->measured_x_m = observer->x_m;
}

double observer_capture_point_m(const observer_t *observer, const carried_t *carried) {
  double error_m = observer->reckoned_s != 0.0 ? 0.0 : carried->x_m - observer->x_m;
  double moving_m = observer->x_m_s * sqrt(carried->y_m / GRAVITY_M_S2);
  return observer->x_m + moving_m + 2.0 * BANDWIDTH * error_m;
}

void observer_correct(const observer_t *observer, carried_t *reckoned, double rate_share) {
  reckoned->x_m = observer->x_m;
  reckoned->x_m_s = observer->x_m_s + rate_share * (reckoned->x_m_s - observer->x_m_s);
  reckoned->y_m_s = 0.0;
}
