#include "fingerprint.h"

#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define ARGUMENTS 8192

static double sample(uint64_t n) {
  return (double)((n * UINT64_C(0x9E3779B97F4A7C15)) >> 11) * 0x1p-51 - 2.0;
}

/* Extend a CRC-32 by the little-endian bytes of a number. */
static uint32_t extend(uint32_t crc, double value) {
  uint64_t bits;
  memcpy(&bits, &value, sizeof bits);
  bits ^= (uint32_t)~crc;
  for (int i = 0; i < 64; i++)
    bits = (bits >> 1) ^ (bits & 1 ? 0xEDB88320u : 0u);
  return ~(uint32_t)bits;
}

void libm_fingerprint(char text[FINGERPRINT_BYTES]) {
  uint32_t sines = 0, cosines = 0, angles = 0, powers = 0;
  for (uint64_t n = 0; n < ARGUMENTS; n++) {
    double x = sample(n);
    sines = extend(sines, sin(x));
    cosines = extend(cosines, cos(x));
    angles = extend(angles, atan2(x, sample(ARGUMENTS - 1 - n)));
    powers = extend(powers, exp(x));
  }
  snprintf(text, FINGERPRINT_BYTES, "sin=%08lx;cos=%08lx;atan2=%08lx;exp=%08lx",
           (unsigned long)sines, (unsigned long)cosines, (unsigned long)angles,
           (unsigned long)powers);
}
