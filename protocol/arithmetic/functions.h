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

static inline double arithmetic_cos(bool portable, double x) {
  return portable ? portable_cos(x) : cos(x);
}

static inline double arithmetic_exp(bool portable, double x) {
  return portable ? portable_exp(x) : exp(x);
}

static inline double arithmetic_log(bool portable, double x) {
  return portable ? portable_log(x) : log(x);
}

/* The rounding error of x * x, exactly (Dekker 1971). */
static inline double arithmetic_square_error(double x) {
  double scaled = x * (0x1p27 + 1.0), high = scaled - (scaled - x), low = x - high;
  return ((high * high - x * x) + 2.0 * high * low) + low * low;
}

/* Python's `math.hypot` does not call libm: it works with about 100 bits and rounds once. So does
 * this function, by one Newton step on the exact residual. For lengths from 1e-130 to 1e150. */
static inline double arithmetic_hypot(bool portable, double x, double y) {
  double xx = x * x, yy = y * y, sum = xx + yy, root = sqrt(sum);
  if (portable || root == 0.0)
    return root;
  double sum_error = xx > yy ? (xx - sum) + yy : (yy - sum) + xx;
  double squares_error = arithmetic_square_error(x) + arithmetic_square_error(y);
  double residual = (sum - root * root) - arithmetic_square_error(root);
  return root + (residual + (sum_error + squares_error)) / (2.0 * root);
}

/* A constant exponent would let the compiler replace `pow` by x * x. */
static inline double arithmetic_square(bool portable, double x) {
  volatile double exponent = 2.0;
  return portable ? x * x : pow(x, exponent);
}
