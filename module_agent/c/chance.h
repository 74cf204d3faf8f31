/* The hash from which all randomness of a run is drawn (protocol/README.md). */
#pragma once

#include <stdint.h>

typedef enum { /* What a draw for a directed link decides. */
               FOR_BURST,
               FOR_LOSS,
               FOR_BURST_LOSS,
               FOR_CORRUPT,
               FOR_JITTER,
               FOR_REORDER,
               FOR_DUPLICATE,
               FOR_DUPLICATE_JITTER,
               FOR_BIT,
               FOR_FADING,
               /* Draws within one board, which is both sender and receiver. */
               FOR_CLOCK_PHASE = 0,
               FOR_LEVEL_NOISE = 10,
               FOR_ONE_NOISE
} purpose_t;

static inline uint64_t splitmix64(uint64_t value) {
  value += 0x9E3779B97F4A7C15u;
  value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9u;
  value = (value ^ value >> 27) * 0x94D049BB133111EBu;
  return value ^ value >> 31;
}

static inline uint64_t chance_draw(int64_t seed, int64_t sender, int64_t receiver, int64_t tick,
                                   purpose_t purpose) {
  uint64_t value = splitmix64(splitmix64((uint64_t)seed) ^ (uint64_t)sender);
  value = splitmix64(value ^ (uint64_t)receiver);
  return splitmix64(splitmix64(value ^ (uint64_t)tick) ^ (uint64_t)purpose);
}

/* Map a draw to [0, 1). */
static inline double chance_uniform(uint64_t bits) { return (double)(bits >> 11) * 0x1p-53; }
