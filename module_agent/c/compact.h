/* The compact link frame (section 3 of the specification): a fixed layout of at most 64 bytes. */
#pragma once

#include "frames.h"

/* Whether the first byte is that of a compact frame. */
static inline bool is_compact(const uint8_t *payload) {
  return SIDEWAYS_BALANCE ? payload[0] < 0x80 : (payload[0] & 0xE0) == 0x60;
}

/* Round an urgency as the frame does. A board must enter an election with this value. */
double compact_urgency(double urgency);
#if PROMISES
/* Round an urgency to 16 significant bits, and put the count of reboots in the other 8. */
double tagged_urgency(double urgency, int64_t incarnation);
#endif
/* `size` excludes the CRC, which the caller has checked. `wrong`: a value is out of range. */
refusal_t read_compact(const uint8_t *payload, size_t size, link_frame_t *link, bool *wrong);
void write_compact(frame_t *frame, const link_frame_t *link);

#if SPARE_LINKS
/* With these copies, a frame has at most the 256 bytes that a bus carries. */
#define COMPACT_COPIES_BYTES_MAX(frame) ((frame).sample_tick == NO_TICK ? 207u : 190u)
#define COMPACT_COPY_BYTES(count) (6u + 2u * (count))
struct copy;
/* Returns the size of the copy, or 0 if it is malformed. `tick` is that of its frame. */
size_t read_compact_copy(const uint8_t *bytes, size_t size, int64_t tick, struct copy *copy);
void write_compact_copy(uint8_t *bytes, const struct copy *copy);
/* Convert the `values` of a copy to its `halves`, and back. */
void narrow_copy(struct copy *copy);
void widen_copy(struct copy *copy);
#endif
