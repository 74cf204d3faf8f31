/* Correct rounding for double addition on cores without a double-precision FPU.
 *
 * libgcc's __aeabi_dadd and __aeabi_dsub lose the rounding bit if the exponents differ by 33 and
 * the difference falls below a power of two, as in the cosine of a small angle, 1 - 2e-10. The
 * result can then be one ulp off. The linker option --wrap sends all calls here. These routines
 * pass doubles in integer registers.
 */
#include <stdint.h>

#define SIGN (UINT64_C(1) << 63)
#define HIDDEN_BIT (UINT64_C(1) << 52)
#define EXPONENT_MAX 0x7FF
#define GAP 33
#define EXTRA_BITS 10

uint64_t __real___aeabi_dadd(uint64_t a, uint64_t b);

static int exponent(uint64_t x) { return (int)(x >> 52 & EXPONENT_MAX); }

static uint64_t significand(uint64_t x) { return (x % HIDDEN_BIT | HIDDEN_BIT) << EXTRA_BITS; }

/* The sum of two normal numbers of opposite signs whose exponents differ by GAP. */
__attribute__((noinline)) static uint64_t __add_across_gap(uint64_t large, uint64_t small) {
  uint64_t sticky = significand(small) << (64 - GAP) != 0;
  uint64_t digits = significand(large) - (significand(small) >> GAP | sticky);
  uint64_t head = large / HIDDEN_BIT - 1; /* Adding the hidden bit restores the exponent. */
  if (digits < HIDDEN_BIT << EXTRA_BITS) {
    digits <<= 1;
    head--;
  }
  uint64_t odd = digits >> EXTRA_BITS & 1, half = 1 << (EXTRA_BITS - 1);
  return head * HIDDEN_BIT + ((digits + half - 1 + odd) >> EXTRA_BITS);
}

__attribute__((used)) static uint64_t __add_checked(uint64_t a, uint64_t b) {
  int gap = exponent(a) - exponent(b);
  if ((a ^ b) & SIGN) {
    if (gap == GAP && exponent(b) > 0 && exponent(a) < EXPONENT_MAX)
      return __add_across_gap(a, b);
    if (gap == -GAP && exponent(a) > 0 && exponent(b) < EXPONENT_MAX)
      return __add_across_gap(b, a);
  }
  return __real___aeabi_dadd(a, b);
}

/* An operand can be that close to a power of two only if its upper 20 fraction bits are zero. This
 * test is in assembly because it runs hundreds of times per tick. */
__attribute__((naked)) void __wrap___aeabi_dadd(void) {
  __asm__("lsls ip, r1, #12\n"
          "it ne\n"
          "lslsne ip, r3, #12\n"
          "bne.w __real___aeabi_dadd\n"
          "b.w __add_checked");
}

__attribute__((naked)) void __wrap___aeabi_dsub(void) {
  __asm__("eor r3, r3, #0x80000000\n"
          "b.w __wrap___aeabi_dadd");
}
