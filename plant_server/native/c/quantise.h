/* Rounding to the steps of an encoder or a motor. */
#pragma once

#include <math.h>

/* Python's `floor` returns an integer, which has no negative zero; adding 0.0 removes it. */
static inline double quantise(double value, double step) {
  return step * (floor(value / step + 0.5) + 0.0);
}
