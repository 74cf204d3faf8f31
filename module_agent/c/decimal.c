/* digits * 10^e = (digits * 5^e) * 2^e. The first factor is a ratio of two big integers, and long
 * division gives its leading bits and the rounding direction exactly. */
#include "decimal.h"

#include <stdbool.h>
#include <string.h>

#define DIGITS_LIMIT UINT64_C(1000000000000000000) /* 19 digits from here on */
#define DECADES_MAX 343 /* Beyond 10^±343, any 19 digits overflow or round to zero. */
#define WORDS 28        /* 5^343 has 797 bits, and the digits have 64. */
#define FRACTION_BITS 52
#define EXPONENT_MIN (-1022)
#define EXPONENT_MAX 1023

typedef struct {
  uint32_t words[WORDS]; /* least significant first */
} big_t;

static void multiply(big_t *number, uint32_t factor) {
  uint64_t carry = 0;
  for (int i = 0; i < WORDS; i++) {
    carry += (uint64_t)number->words[i] * factor;
    number->words[i] = (uint32_t)carry;
    carry >>= 32;
  }
}

static int compare(const big_t *one, const big_t *other) {
  for (int i = WORDS - 1; i >= 0; i--) {
    if (one->words[i] != other->words[i])
      return one->words[i] > other->words[i] ? 1 : -1;
  }
  return 0;
}

static void subtract(big_t *from, const big_t *amount) {
  uint64_t borrow = 0;
  for (int i = 0; i < WORDS; i++) {
    uint64_t difference = (uint64_t)from->words[i] - amount->words[i] - borrow;
    from->words[i] = (uint32_t)difference;
    borrow = difference >> 63;
  }
}

/* The bits of the float 64 nearest to digits * 10^decades, ties to even; false on overflow. */
static bool nearest(uint64_t digits, int decades, uint64_t *bits) {
  *bits = 0;
  if (digits == 0 || decades < -DECADES_MAX)
    return true;
  if (decades > DECADES_MAX)
    return false;
  big_t dividend = {{(uint32_t)digits, (uint32_t)(digits >> 32)}}, divisor = {{1}};
  for (int i = decades < 0 ? -decades : decades; i > 0; i--)
    multiply(decades < 0 ? &divisor : &dividend, 5);
  int exponent = decades; /* Scale the ratio into [1, 2). */
  for (; compare(&dividend, &divisor) >= 0; exponent++)
    multiply(&divisor, 2);
  for (; compare(&dividend, &divisor) < 0; exponent--)
    multiply(&dividend, 2);
  int subnormal_bits = exponent < EXPONENT_MIN ? EXPONENT_MIN - exponent : 0;
  if (exponent > EXPONENT_MAX || subnormal_bits > FRACTION_BITS + 1)
    return exponent < 0;
  for (int i = subnormal_bits; i <= FRACTION_BITS; i++) {
    bool set = compare(&dividend, &divisor) >= 0;
    if (set)
      subtract(&dividend, &divisor);
    *bits = *bits << 1 | set;
    multiply(&dividend, 2);
  }
  int remainder = compare(&dividend, &divisor);
  *bits += remainder > 0 || (remainder == 0 && (*bits & 1));
  /* The leading bit, and any carry of the rounding, add to the exponent field. */
  *bits += (uint64_t)(exponent + subnormal_bits - EXPONENT_MIN) << FRACTION_BITS;
  return *bits >> FRACTION_BITS <= 2 * EXPONENT_MAX;
}

static bool is_digit(char character) { return character >= '0' && character <= '9'; }

const char *parse_integer(const char *text, int64_t *value) {
  bool negative = *text == '-';
  text += negative || *text == '+';
  if (!is_digit(*text))
    return NULL;
  for (*value = 0; is_digit(*text); text++) {
    int digit = *text - '0';
    if (*value > (INT64_MAX - digit) / 10)
      return NULL;
    *value = *value * 10 + digit;
  }
  if (negative)
    *value = -*value;
  return text;
}

const char *parse_real(const char *text, double *value) {
  bool negative = *text == '-', fraction = false;
  uint64_t digits = 0, bits;
  int64_t decades = 0, exponent = 0;
  text += negative;
  if (!is_digit(*text))
    return NULL;
  for (; is_digit(*text) || (*text == '.' && !fraction); text++) {
    if (*text == '.') {
      fraction = true;
    } else if (digits < DIGITS_LIMIT) {
      digits = digits * 10 + (uint64_t)(*text - '0');
      decades -= fraction;
    } else {
      decades += !fraction;
    }
  }
  if (*text == 'e' || *text == 'E')
    text = parse_integer(text + 1, &exponent);
  if (text == NULL || exponent < INT16_MIN || exponent > INT16_MAX)
    return NULL;
  if (!nearest(digits, (int)(decades + exponent), &bits))
    return NULL;
  bits |= (uint64_t)negative << 63;
  memcpy(value, &bits, sizeof bits);
  return text;
}
