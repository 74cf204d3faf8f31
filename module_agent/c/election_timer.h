/* A board's own election timer (S40). election/timer.py has the rules and their reasons. */
#pragma once

#include <math.h>

#include "board_file.h"
#include "chance.h"
#include "frames.h"

static inline bool has_own_timer(const board_file_t *file) {
  return OWN_TIMER && has_feature(file, FEATURE_OWN_TIMER);
}

#if OWN_TIMER
#define TIMER_NOT_STARTED (-1)

typedef struct {
  double phase, skew; /* of the clock model; see lateness.h */
  bool has_booted;
  bool latches;        /* The timer has reached the last round of an epoch in this tick. */
  int64_t zero_passes; /* the count of loop passes at which the timer is 0 */
  int64_t round;       /* the timer's value */
  int64_t next_stop;   /* the next opening or latch */
  int64_t vote_time;   /* the latest time in this tick's votes */
} election_timer_t;

static inline void timer_begin(election_timer_t *timer, const board_file_t *file) {
  *timer = (election_timer_t){.phase = chance_uniform(chance_draw(file->seed, file->board,
                                                                  file->board, 0, FOR_CLOCK_PHASE)),
                              .skew = file->skew_ppm * 1e-6,
                              .round = TIMER_NOT_STARTED,
                              .vote_time = INT64_MIN};
}

/* Note the time in a consumed frame, if the timer gossips. */
static inline void timer_receive(election_timer_t *timer, const board_file_t *file,
                                 const link_frame_t *frame) {
  if (!file->timer_gossips || frame->epoch == NO_EPOCH || frame->silent)
    return;
  int64_t time = frame->epoch * file->period_ticks + frame->round;
  if (time > timer->vote_time)
    timer->vote_time = time;
}

static inline int64_t loop_passes(const election_timer_t *timer, int64_t tick) {
  if (tick <= 0 || timer->skew == 0.0)
    return tick;
  return tick + (int64_t)floor(timer->phase + timer->skew * (double)tick);
}

/* Handle a time at or after `next_stop`, and return the timer's new value. */
static inline int64_t timer_reach_stop(election_timer_t *timer, const board_file_t *file,
                                       int64_t time) {
  int64_t opening = time - time % file->period_ticks, latch = opening + file->rounds;
  timer->latches = time == latch;
  timer->next_stop = time < latch ? latch : opening + file->period_ticks;
  return time < latch ? opening : time;
}

/* Advance by one tick of the plant, after `timer_receive` for each of its frames. */
static inline void timer_advance(election_timer_t *timer, const board_file_t *file, int64_t tick) {
  int64_t passes = loop_passes(timer, tick);
  if (!timer->has_booted)
    timer->zero_passes = tick > 0 ? passes + file->period_ticks : file->timer_offset_ticks;
  timer->has_booted = true;
  int64_t time = passes - timer->zero_passes;
  if (time > timer->next_stop)
    time = timer->next_stop;
  if (time < timer->vote_time)
    time = timer->vote_time;
  timer->vote_time = INT64_MIN;
  timer->latches = false;
  if (time >= timer->next_stop)
    time = timer_reach_stop(timer, file, time);
  if (passes - time < timer->zero_passes)
    timer->zero_passes = passes - time;
  timer->round = time < 0 ? TIMER_NOT_STARTED : time;
}
#endif
