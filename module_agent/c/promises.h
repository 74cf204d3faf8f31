/* A quorum election on timers that gossip. election/promises.py has the rules and the proof. */
#pragma once

#include "board_file.h"

#if PROMISES
#define NO_BOARD (-1)
#define DRIFT_PASSES 500 /* in which clocks of 1000 and -1000 ppm drift apart by one */

/* All times are counts of loop passes. */
typedef struct {
  int64_t incarnation;
  int64_t passes;   /* now */
  int64_t adopted;  /* when the best claim was made or first received */
  int64_t promised; /* the only board that can get a vote before `end` */
  int64_t end;
} promise_t;

static inline bool has_promises(const board_file_t *file) {
  return file->quorum_voters > 0 && file->timer_gossips;
}

static inline int64_t promise_passes(const board_file_t *file) {
  return file->period_ticks + file->rounds / 2;
}

static inline int64_t lease_passes(const board_file_t *file) {
  return promise_passes(file) - promise_passes(file) / DRIFT_PASSES - 1;
}
#else
#define has_promises(file) false
#endif
