/* Waveforms for support motion and external forces (`protocol/robot/stimuli.py`). */
#pragma once

#include <stdbool.h>

typedef enum { PRTS, RAISED_COSINE, RAMP, SINES, POINTS, ABSOLUTE_POINTS } stimulus_kind_t;

/* `waveforms.Waveform` lists the fields that each kind uses. */
typedef struct {
  int kind;
  double duration_s, interval_s, rise_s;
  double hold_s; /* Infinite if there is no return. */
  double speed_per_s;
  int cycles, count;
  const double *table;
} stimulus_t;

typedef struct {
  double value, rate_per_s;
} moment_t;

/* The time must not be negative. */
moment_t stimulus_at(const stimulus_t *stimulus, double time_s, bool portable);
