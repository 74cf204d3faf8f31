/* A board's own detection of absent neighbours (S38), as in links/neighbour_timeout.py. */
#pragma once

#include "frames.h"

#if NEIGHBOUR_TIMEOUT
typedef struct {
  int64_t timeout_slots; /* 0: the board uses the plant's roster. */
  int64_t expiry_slots[LINKS_MAX];
  neighbour_t neighbours[LINKS_MAX]; /* in place of the roster; incarnation 1: present */
} presence_t;

static inline void presence_begin(presence_t *presence, const board_file_t *file) {
  int64_t period = file->ticks_per_period;
  presence->timeout_slots = (file->neighbour_timeout_ticks + period - 1) / period;
  for (int link = 0; link < file->neighbours.count; link++) {
    presence->expiry_slots[link] = NO_TICK;
    presence->neighbours[link] = (neighbour_t){position_of(file, link) != IN_SOCKET, NO_TICK, 0};
  }
}

/* Note whether a frame of a link was consumed in a slot. */
static inline void presence_update(presence_t *presence, int link, int64_t slot, bool has_frame) {
  if (presence->timeout_slots == 0)
    return;
  neighbour_t *neighbour = &presence->neighbours[link];
  bool is_power_up = presence->expiry_slots[link] == NO_TICK && neighbour->incarnation != 0;
  if (has_frame || is_power_up)
    presence->expiry_slots[link] = slot + presence->timeout_slots;
  neighbour->incarnation = slot < presence->expiry_slots[link];
}
#endif
