/* Trace frames (section 16 of the specification): the timing and inputs of each realtime slot.
 * The run's timing statistics are computed from them. Pure: the caller supplies the time. */
#pragma once

#include "own_time.h"

#define TRACE_BODY_BYTES 227 /* A frame without its longest header and its CRC. */

typedef struct {
  int64_t slot, woke_us, seen_tick, newest_tick[NEIGHBOURS_MAX];
} trace_deltas_t;

typedef struct {
  const board_t *board;
  int64_t played_round;
  bool electing;
  trace_deltas_t previous; /* The next entry is encoded against these values. */
  uint32_t entries;
  size_t size;
  uint8_t body[TRACE_BODY_BYTES];
} trace_t;

void trace_begin(trace_t *trace, const board_t *board);
/* Record the slot that has just run. Returns true if the earlier entries were moved to `full`. */
bool trace_add(trace_t *trace, const own_time_t *time, int64_t woke_ns, int64_t sent_ns,
               frame_t *full);
/* Move all entries to `frame`. Returns false if there are none. */
bool trace_flush(trace_t *trace, frame_t *frame);
