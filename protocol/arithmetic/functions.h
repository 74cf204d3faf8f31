/* Selects portable functions or the platform's libm, as `run.arithmetic` specifies. */
#pragma once

#include <math.h>

#include "portable.h"

typedef struct {
  double sine, cosine;
} sincos_t;

static inline sincos_t arithmetic_sincos(bool portable, double x) {
  return portable ? (sincos_t){portable_sin(x), portable_cos(x)} : (sincos_t){sin(x), cos(x)};
}

static inline double arithmetic_atan2(bool portable, double y, double x) {
  return portable ? portable_atan2(y, x) : atan2(y, x);
}
