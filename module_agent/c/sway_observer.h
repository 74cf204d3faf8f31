/* The lowest board's estimate of the body's sway while data from above is missing (S29).
 *
 *     sway'' = (g / h) sway + tau / (m h^2)
 *
 * The observer only predicts at first. Then the dead-reckoned sway corrects it.
 */
#pragma once

#include "body_view.h"

typedef struct {
  angle_t sway;
  double tick_s, elapsed_s;
  bool portable;
} observer_t;

bool observer_predicts(const observer_t *observer);
/* Advance by one tick, and move the dead-reckoned mass to the estimated sway. */
void observer_update(observer_t *observer, carried_t *reckoned, double torque_nm,
                     double rate_share);
