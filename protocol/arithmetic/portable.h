/* Elementary functions with bit-identical results on every IEEE 754 machine.
 *
 * portable.py is the specification and explains the constants. This header is freestanding C11:
 * it needs no libm and no static RAM. Compile it with -ffp-contract=off.
 * Where Python raises an exception, these functions return NaN or an infinity.
 */
#pragma once

#include <float.h>
#include <stdbool.h>
#include <stdint.h>

#if defined(__FAST_MATH__) || FLT_EVAL_METHOD == 2 || DBL_MANT_DIG != 53
#error "portable arithmetic needs strict binary64: no -ffast-math, and -mfpmath=sse on 32-bit x86"
#endif

#define PORTABLE_HALF_PI 1.5707963267948966
#define PORTABLE_HALF_PI_LOW 6.123233995736766e-17
#define PORTABLE_LN2 0.6931471806019545
#define PORTABLE_LN2_LOW (-4.2009150726810846e-11)
#define PORTABLE_COUNT(array) (sizeof(array) / sizeof((array)[0]))

typedef union {
  double value;
  uint64_t bits;
} portable_bits_t;

static inline bool portable_signbit(double x) {
  portable_bits_t number = {x};
  return number.bits >> 63;
}

static inline double portable_abs(double x) {
  portable_bits_t number = {x};
  number.bits &= UINT64_MAX >> 1;
  return number.value;
}

/* 2^exponent, from -1022 to 1023; infinity for 1024. */
static inline double portable_power_of_two(int exponent) {
  portable_bits_t number = {.bits = (uint64_t)(exponent + 1023) << 52};
  return number.value;
}

static inline double portable_horner(const double *coefficients, unsigned count, double x) {
  double value = coefficients[0];
  for (unsigned i = 1; i < count; i++)
    value = value * x + coefficients[i];
  return value;
}

/* fmod(x, 2 pi) for finite x, by long division. Every subtraction is exact. */
static inline double portable_wrap(double x) {
  double rest = portable_abs(x), step = 4.0 * PORTABLE_HALF_PI;
  while (step <= 0.5 * rest)
    step *= 2.0;
  for (; step >= 4.0 * PORTABLE_HALF_PI; step *= 0.5) {
    if (rest >= step)
      rest -= step;
  }
  return x < 0.0 ? -rest : rest;
}

/* sin(x + quadrant pi/2) */
static inline double portable_shifted_sin(double x, uint32_t quadrant) {
  static const double PARTS[] = {1.570796251296997, 7.549789415861596e-08, 5.390302529957765e-15,
                                 3.2820036682434026e-22, -1.2536990206932499e-29};
  static const double SIN[] = {
      1.0 / 355687428096000, -1.0 / 1307674368000, 1.0 / 6227020800, -1.0 / 39916800,
      1.0 / 362880,          -1.0 / 5040,          1.0 / 120,        -1.0 / 6};
  static const double COS[] = {
      1.0 / 20922789888000, -1.0 / 87178291200, 1.0 / 479001600, -1.0 / 3628800,
      1.0 / 40320,          -1.0 / 720,         1.0 / 24};
  double low = 0.0, size = portable_abs(x);
  if (!(size <= 0.5 * PORTABLE_HALF_PI)) {
    if (!(size <= DBL_MAX))
      return x - x;
    if (size > 0x1p30)
      x = portable_wrap(x);
    int32_t count = (int32_t)(x / PORTABLE_HALF_PI + (x < 0.0 ? -0.5 : 0.5));
    for (unsigned i = 0; i < PORTABLE_COUNT(PARTS); i++) {
      double step = count * PARTS[i], rest = x - step;
      low += (x - rest) - step;
      x = rest;
    }
    quadrant += (uint32_t)count;
  }
  double z = x * x, value;
  if (quadrant & 1)
    value = 1.0 - (0.5 * z - (z * z * portable_horner(COS, PORTABLE_COUNT(COS), z) - x * low));
  else
    value = x + (x * z * portable_horner(SIN, PORTABLE_COUNT(SIN), z) + low * (1.0 - 0.5 * z));
  return quadrant & 2 ? -value : value;
}

static inline double portable_sin(double x) { return x == 0.0 ? x : portable_shifted_sin(x, 0); }

static inline double portable_cos(double x) { return portable_shifted_sin(x, 1); }

/* atan(t) = *high + *low, for t from 0 to 1. */
static inline void portable_atan(double t, double *high, double *low) {
  static const double EIGHTHS[][2] = {
      {0.24497866312686414, 1.0698755618734451e-17}, {0.35877067027057225, -2.4623815582638635e-17},
      {0.4636476090008061, 2.2698777452961687e-17},  {0.5585993153435624, -5.4556305485916264e-18},
      {0.6435011087932844, 1.5834785051444286e-17},  {0.7188299996216245, -2.1478388444456983e-17},
      {0.7853981633974483, 3.061616997868383e-17}};
  static const double ATAN[] = {1.0 / 21,  -1.0 / 19, 1.0 / 17, -1.0 / 15, 1.0 / 13,
                                -1.0 / 11, 1.0 / 9,   -1.0 / 7, 1.0 / 5,   -1.0 / 3};
  *high = *low = 0.0;
  if (t >= 0.1875) {
    int eighths = (int)(8.0 * t + 0.5);
    double centre = 0.125 * eighths;
    *high = EIGHTHS[eighths - 2][0];
    *low = EIGHTHS[eighths - 2][1];
    t = (t - centre) / (1.0 + t * centre);
  }
  double z = t * t;
  *low = t + (t * z * portable_horner(ATAN, PORTABLE_COUNT(ATAN), z) + *low);
}

static inline double portable_atan2(double y, double x) {
  if (x != x || y != y)
    return x + y;
  bool steep = portable_abs(y) > portable_abs(x), left = portable_signbit(x);
  double small = portable_abs(steep ? x : y), large = portable_abs(steep ? y : x), high, low;
  portable_atan(small == 0.0 ? 0.0 : small == large ? 1.0 : small / large, &high, &low);
  if (steep != left) {
    high = -high;
    low = -low;
  }
  double quadrants = steep ? 1.0 : left ? 2.0 : 0.0;
  double angle = (quadrants * PORTABLE_HALF_PI + high) + (quadrants * PORTABLE_HALF_PI_LOW + low);
  return portable_signbit(y) ? -angle : angle;
}

/* Returns k with e^x = 2^k (1 + *high + *low). */
static inline int portable_reduced_exp(double x, double *high, double *low) {
  static const double EXP[] = {1.0 / 355687428096000,
                               1.0 / 20922789888000,
                               1.0 / 1307674368000,
                               1.0 / 87178291200,
                               1.0 / 6227020800,
                               1.0 / 479001600,
                               1.0 / 39916800,
                               1.0 / 3628800,
                               1.0 / 362880,
                               1.0 / 40320,
                               1.0 / 5040,
                               1.0 / 720,
                               1.0 / 120,
                               1.0 / 24,
                               1.0 / 6,
                               1.0 / 2};
  int exponent = (int)(x / PORTABLE_LN2);
  *high = x - exponent * PORTABLE_LN2;
  double correction = exponent * PORTABLE_LN2_LOW, r = *high - correction;
  *low = r * r * portable_horner(EXP, PORTABLE_COUNT(EXP), r) - correction;
  return exponent;
}

static inline double portable_exp(double x) {
  if (!(x <= 709.782712893384))
    return x * DBL_MAX; /* NaN, or overflow to infinity. */
  if (x < -746.0)
    return 0.0;
  double high, low;
  int exponent = portable_reduced_exp(x, &high, &low), half = exponent / 2;
  double scaled = (1.0 + (high + low)) * portable_power_of_two(half);
  return scaled * portable_power_of_two(exponent - half);
}

static inline double portable_expm1(double x) {
  if (x == 0.0)
    return x;
  if (!(portable_abs(x) < 40.0))
    return portable_exp(x) - 1.0;
  double high, low;
  int exponent = portable_reduced_exp(x, &high, &low);
  double scaled = ((1.0 - portable_power_of_two(-exponent)) + high) + low;
  return scaled * portable_power_of_two(exponent);
}

static inline double portable_log(double x) {
  static const double LOG[] = {2.0 / 21, 2.0 / 19, 2.0 / 17, 2.0 / 15, 2.0 / 13,
                               2.0 / 11, 2.0 / 9,  2.0 / 7,  2.0 / 5,  2.0 / 3};
  double infinity = portable_power_of_two(1024);
  if (!(x < infinity))
    return x;
  if (x <= 0.0)
    return x == 0.0 ? -infinity : infinity - infinity;
  int shift = x < DBL_MIN ? 54 : 0; /* Normalises a subnormal number. */
  portable_bits_t mantissa = {x * portable_power_of_two(shift)};
  int exponent = (int)(mantissa.bits >> 52) - 1022 - shift;
  mantissa.bits = (mantissa.bits & (UINT64_MAX >> 12)) | (UINT64_C(1022) << 52);
  if (mantissa.value < 0.7071067811865476) {
    mantissa.value *= 2.0;
    exponent--;
  }
  double f = mantissa.value - 1.0, s = f / (2.0 + f), z = s * s;
  double excess = s * (f - z * portable_horner(LOG, PORTABLE_COUNT(LOG), z));
  return (exponent * PORTABLE_LN2 + f) - (excess - exponent * PORTABLE_LN2_LOW);
}
