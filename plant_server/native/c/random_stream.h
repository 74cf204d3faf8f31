/* The random draws of one board: `RandomStream` in protocol/robot/random_hash.py. */
#pragma once

#include "module_agent/c/chance.h"
#include "protocol/arithmetic/functions.h"

enum { FOR_CLOCK_JITTER = 1, FOR_INTERMITTENT = 6, FOR_GARBAGE = 16 };

typedef struct {
  int64_t seed, board, tick;
} random_stream_t;

static inline uint64_t random_bits(random_stream_t stream, int64_t purpose) {
  return chance_draw(stream.seed, stream.board, stream.board, stream.tick, (purpose_t)purpose);
}

static inline double random_uniform(random_stream_t stream, int64_t purpose) {
  return chance_uniform(random_bits(stream, purpose));
}

static inline double random_normal(random_stream_t stream, int64_t purpose, bool portable) {
  const double pi = 3.141592653589793;
  uint64_t bits = random_bits(stream, purpose);
  double uniform = (double)((bits >> 32) + 1) * 0x1p-32;
  double radius = sqrt(-2.0 * arithmetic_log(portable, uniform));
  return radius * arithmetic_cos(portable, 2.0 * pi * ((double)(bits & 0xFFFFFFFF) * 0x1p-32));
}
