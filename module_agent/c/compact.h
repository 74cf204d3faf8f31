/* The compact link frame (section 3 of the specification): a fixed layout of at most 64 bytes. */
#pragma once

#include "frames.h"

/* Whether the first byte is that of a compact frame. */
static inline bool is_compact(const uint8_t *payload) {
  return SIDEWAYS_BALANCE ? (payload[0] & 0xC0) == 0x40 : (payload[0] & 0xE0) == 0x60;
}

/* Round an urgency as the frame does. A board must enter an election with this value. */
double compact_urgency(double urgency);
/* `size` excludes the CRC, which the caller has checked. `wrong`: a value is out of range. */
refusal_t read_compact(const uint8_t *payload, size_t size, link_frame_t *link, bool *wrong);
void write_compact(frame_t *frame, const link_frame_t *link);
