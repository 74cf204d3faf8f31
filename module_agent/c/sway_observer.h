/* The lowest board's estimate of the body's sway while data from above is missing (S29).
 *
 *     x'' = (g x + tau / m) / l        l = y + r / (m y), with the ankle's rotor r
 *
 * The observer follows the complete samples. When they end, it first only predicts. Then the
 * dead-reckoned position corrects it.
 */
#pragma once

#include "body_view.h"

typedef struct {
  double x_m, x_m_s, tick_s, reckoned_s;
  double measured_x_m; /* the estimate after the last sample that was not dead-reckoned */
} observer_t;

bool observer_predicts(const observer_t *observer);
/* Let dead reckoning correct the estimate, because late data keeps its load up to date. */
void observer_end_prediction(observer_t *observer);
/* Advance by one tick, with a measured or a dead-reckoned mass that is above the joint. */
void observer_update(observer_t *observer, const carried_t *carried, double armature_kg_m2,
                     double torque_nm, bool reckoned);
/* The position over which the body would come to rest, after an update. */
double observer_capture_point_m(const observer_t *observer, const carried_t *carried);
/* Move a dead-reckoned mass to the estimate, keeping a share of its own velocity. */
void observer_correct(const observer_t *observer, carried_t *reckoned, double rate_share);
