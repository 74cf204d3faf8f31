/* Extra feedback that keeps the body over its sole after a fault (S34). */
#pragma once

#include "board_file.h"

#define ALERT_BEHIND 0.45
#define ALERT_AHEAD 0.75
#define ZONE_BEHIND 0.2
#define ZONE_AHEAD 0.35
#define LEAN_SHARE 0.6
#define LEAN_S 3.0

/* As Python's min(a, b), max(a, b) and min(max(value, low), high), also for signed zeros. */
static inline double lesser(double a, double b) { return b < a ? b : a; }
static inline double greater(double a, double b) { return b > a ? b : a; }
static inline double clamp(double value, double low, double high) {
  return lesser(greater(value, low), high);
}

/* Whether a capture point is further out than a body without faults needs. */
static inline bool is_near_edge(const board_file_t *file, double capture_m) {
  return capture_m < -ALERT_BEHIND * file->failsafe_sole_behind_m ||
         capture_m > ALERT_AHEAD * file->failsafe_sole_ahead_m;
}

/* The distance by which a capture point is ahead of the zone; negative: behind it. */
static inline double excess_m(const board_file_t *file, double capture_m, double reference_m) {
  double low_m = lesser(reference_m, 0.0) - ZONE_BEHIND * file->failsafe_sole_behind_m;
  double high_m = greater(reference_m, 0.0) + ZONE_AHEAD * file->failsafe_sole_ahead_m;
  return capture_m - clamp(capture_m, low_m, high_m);
}

/* The goal's distance from the reference, given where dead reckoning began. */
static inline double kept_lean_m(const board_file_t *file, double start_m, double reference_m,
                                 double reckoned_s) {
  double overhang_m = file->failsafe_sole_ahead_m - file->failsafe_sole_behind_m;
  double way_m = LEAN_SHARE * 0.5 * overhang_m - reference_m;
  double lean_m = clamp(start_m - reference_m, lesser(way_m, 0.0), greater(way_m, 0.0));
  return greater(1.0 - reckoned_s / LEAN_S, 0.0) * lean_m;
}
