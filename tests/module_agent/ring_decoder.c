/* Reads link frames, each after its size in two bytes. Prints a line for each: its refusal, the
 * frame as encoded again, and its compact copies. Exact allocations expose reads beyond a frame. */
#include <stdio.h>
#include <stdlib.h>

#include "compact.h"
#include "relay.h"

static void print_copies(const link_frame_t *frame) {
  copy_t copy;
  for (size_t start = 0, size; start < frame->copies.size; start += size) {
    size =
        read_compact_copy(frame->copies.at + start, frame->copies.size - start, frame->tick, &copy);
    if (size == 0)
      return;
    printf(" %d %d %d %d", copy.sender, copy.receiver, copy.count, copy.flags);
    printf(" %d %d %d", copy.tick, copy.heard_tick, copy.sample_tick);
    widen_copy(&copy);
    for (int i = 0; i < copy.count; i++)
      printf(" %.17g", copy.values[i]);
  }
}

int main(void) {
  for (uint16_t size; fread(&size, sizeof size, 1, stdin) == 1; puts("")) {
    uint8_t *payload = malloc(size);
    if (fread(payload, size, 1, stdin) != 1)
      return 1;
    link_frame_t content;
    bool out_of_range;
    refusal_t refusal = read_link_frame(payload, size, &content, &out_of_range);
    printf("%d ", refusal == FINE && out_of_range ? REFUSED_RANGE : refusal);
    if (refusal == FINE && !out_of_range) {
      frame_t frame;
      write_compact(&frame, &content);
      for (size_t i = 0; i < frame.size; i++)
        printf("%02x", frame.bytes[i]);
      print_copies(&content);
    }
    free(payload);
  }
  return 0;
}
