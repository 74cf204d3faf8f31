/* An ankle's use of the other ankle's reports (S35): a degraded leg follows a healthy one while
 * both pause, and two healthy legs trim their measured leans until their torques agree. */
#pragma once

#include "balance_guard.h"
#include "body_view.h"

#define FOLLOW_FADE_S 0.05
#define PAUSE_TICKS 3
#define PAUSE_REQUEST 1.0 /* `mass_kg` of an upward frame */
#define TRIM_PER_S 0.1
#define TRIM_RAD_MAX 0.02
#define HOLD_DOWN_TIMEOUTS 25

typedef struct {
  double tick_s;
  int64_t timeout_ticks, report_tick;
  int unequal_ticks; /* for which exactly one leg has been degraded, up to PAUSE_TICKS */
  bool other_healthy, healthy, follows;
  double followed_nm; /* the last torque of a healthy leg */
  double share;       /* of the other ankle's torque in this one's */
  double trim_rad;
#if SIDEWAYS_BALANCE
  int64_t hold_down_ticks, degraded_tick;
  bool flaps; /* The leg has degraded again soon after a recovery, so it goes on following. */
#endif
} ankle_link_t;

/* Consume a frame of the other ankle, unless a newer one has overtaken it. */
static inline void ankle_receive(ankle_link_t *link, const link_frame_t *frame) {
  if (frame->sample_tick <= link->report_tick)
    return;
  link->report_tick = frame->sample_tick;
  link->other_healthy = frame->lower_link_rad_s == 1.0;
  if (link->other_healthy)
    link->followed_nm = frame->lower_link_rad;
}

/* The other ankle has no board, so its leg is degraded. */
static inline void ankle_note_absence(ankle_link_t *link, int64_t tick) {
  link->report_tick = tick - 1;
  link->other_healthy = false;
}

/* Fill a frame for the other ankle. */
static inline void ankle_report(const ankle_link_t *link, int64_t tick, double torque_nm,
                                link_frame_t *frame) {
  frame->epoch = NO_EPOCH;
  frame->sample_tick = tick;
  frame->lower_link_rad = torque_nm;
  frame->lower_link_rad_s = link->healthy ? 1.0 : 0.0;
}

/* The board does not drive its joint in this tick. */
static inline void ankle_stop(ankle_link_t *link) {
  link->healthy = false;
  link->share = 0.0;
  link->unequal_ticks = 0;
}

/* Start a tick in which the board drives, and turn its sample by the trim. */
static inline void ankle_trim(ankle_link_t *link, int64_t tick, sample_t *sample,
                              double previous_nm, bool healthy) {
  bool recent = link->report_tick > 0 && tick - link->report_tick <= link->timeout_ticks;
  bool usable = recent && link->other_healthy;
#if SIDEWAYS_BALANCE
  int64_t elapsed_ticks = tick - link->degraded_tick;
  bool relapses = !healthy && elapsed_ticks > 1;
  link->flaps = (link->flaps || relapses) && elapsed_ticks <= link->hold_down_ticks;
  if (!healthy)
    link->degraded_tick = tick;
  healthy &= !(link->flaps && link->follows && usable);
#endif
  bool unequal = recent && link->other_healthy != healthy;
  link->unequal_ticks = unequal ? link->unequal_ticks + (link->unequal_ticks < PAUSE_TICKS) : 0;
  link->healthy = healthy;
  link->follows = usable && !healthy;
  carried_t *mass = &sample->carried;
  double load_nm_rad = GRAVITY_M_S2 * mass->mass_kg * mass->y_m;
  if (usable && healthy && load_nm_rad > 0.0) {
    double change_rad = TRIM_PER_S * link->tick_s * (previous_nm - link->followed_nm) / load_nm_rad;
    link->trim_rad = clamp(link->trim_rad + change_rad, -TRIM_RAD_MAX, TRIM_RAD_MAX);
  }
  sample->link.rad += link->trim_rad;
  mass->x_m += link->trim_rad * mass->y_m;
}

/* Advance the change between the two torques by one tick, and return their blend. */
static inline double ankle_blended_nm(ankle_link_t *link, double own_nm) {
  double step = link->tick_s / FOLLOW_FADE_S;
  link->share = link->follows ? lesser(link->share + step, 1.0) : greater(link->share - step, 0.0);
  return own_nm + link->share * (link->followed_nm - own_nm);
}
