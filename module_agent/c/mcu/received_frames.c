/* The host applies the modelled link faults, as a real network would, and delivers each frame in
 * the tick in which it arrives. The linker option --wrap=NAME redirects calls of NAME in link.c to
 * __wrap_NAME here, which leaves the simulator out of the firmware.
 */
#include "received_frames.h"

#define QUEUE_FRAMES (2 * LATE_FRAMES) /* the most that link_take may return */
#define WAITING_FRAMES (2 * WAITING_MAX + 1)

_Static_assert(LATE_FRAMES <= WAITING_FRAMES, "the queue does not fit into link_t");

/* The queue reuses the simulator's two buffers. */
static link_frame_t *queued(link_t *link, uint32_t i) {
  return i < LATE_FRAMES ? &link->under_way[i].said : &link->waiting[i - LATE_FRAMES].said;
}

bool receive_frame(link_t *link, const uint8_t *payload, size_t size) {
  if (link->waiting_count == QUEUE_FRAMES)
    return false;
  bool out_of_range;
  link_frame_t *frame = queued(link, link->waiting_count);
  refusal_t refusal = read_link_frame(payload, size, frame, &out_of_range);
  if (refusal == FINE && out_of_range)
    refusal = REFUSED_RANGE;
  if (refusal == FINE)
    link->waiting_count++;
  else
    link->refused[refusal]++;
  return true;
}

/* Updates the receipts that the torque frame reports. */
static void acknowledge(link_t *link, const link_frame_t *frame, int64_t tick) {
  link->heard_mask |= (uint64_t)1 << (tick - 1 - frame->tick);
  if (frame->tick <= link->newest_tick)
    return;
  link->newest_tick = frame->tick;
  int64_t unheard = frame->tick - 1 - frame->heard_tick;
  link->unheard_ticks = unheard < 0 ? 0 : unheard > UNHEARD_TICKS_MAX ? UNHEARD_TICKS_MAX : unheard;
}

int __wrap_link_take(link_t *link, int64_t tick, const neighbour_t *neighbour,
                     const link_frame_t **arrived) {
  uint32_t count = link->waiting_count;
  if (neighbour->incarnation != 0)
    link->incarnation = neighbour->incarnation;
  link->waiting_count = 0;
  link->heard_mask = 0;
  for (uint32_t i = 0; i < count; i++) {
    arrived[i] = queued(link, i);
    acknowledge(link, arrived[i], tick);
  }
  return (int)count;
}

bool __wrap_link_can_simulate(const double *parameters) {
  (void)parameters;
  return true;
}
