/* External loads on the body: pushes and wrenches (`disturbances.py`). */
#pragma once

#include "linkage.h"
#include "stimuli.h"

typedef struct { /* `Contact` */
  int64_t segment;
  double at_m, forward_n, up_n, moment_nm;
} contact_t;

typedef struct {
  int acting;
  double *forces_n, *left_forces_n;
  int contact_count;
  contact_t *contacts; /* With room for every wrench. */
} loads_t;

typedef struct { /* `PushRow` */
  int64_t segment;
  double force_n;
  int64_t remaining_ticks;
  double left_n;
} push_t;

typedef struct { /* `WrenchRow` */
  contact_t unscaled;
  int64_t waveform, elapsed_ticks, finished;
} wrench_t;

typedef struct {
  double tick_s;
  int push_count, wrench_count; /* Including those that have finished. */
  push_t *pushes;
  wrench_t *wrenches;
  const char *waveforms;
} disturbances_t;

/* Set the loads for one tick and advance by that tick. */
void disturbances_next_loads(disturbances_t *disturbances, const linkage_t *chain, loads_t *loads);
/* The sums of the forward and of the upward forces. */
pair_t loads_total_n(const loads_t *loads, int size);
void loads_torques(const loads_t *loads, linkage_t *chain, const double *q, double *torques);
double loads_work_j(const loads_t *loads, linkage_t *chain, const double *q_before,
                    const double *q_after);
