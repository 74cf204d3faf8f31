/* Prints the system control space: each word that is not zero after reset or after a write. */
#include "system.h"

#define MPU_RNR REG(0xE000ED98)
#define MPU_RBAR(alias) REG(0xE000ED9C + 8 * (alias))
#define MPU_RASR(alias) REG(0xE000EDA0 + 8 * (alias))

/* Registers that depend on the chip, that QEMU omits, or whose writes have other effects. */
static int is_skipped(uint32_t offset) {
  return offset < 0x20 /* ICTR, ACTLR, SysTick */ ||
         (offset >= 0x100 && offset < 0x600) /* NVIC */ ||
         (offset >= 0xD00 && offset <= 0xD10) /* CPUID to SCR */ || offset == 0xD24 /* SHCSR */ ||
         offset == 0xDFC /* DEMCR */ || offset == 0xF00 /* STIR */;
}

static void sweep(void) {
  for (uint32_t offset = 0; offset < 0x1000; offset += 4) {
    if (is_skipped(offset))
      continue;
    volatile uint32_t *word = &REG(0xE000E000 + offset);
    int is_priority = offset >= 0xD18 && offset <= 0xD20;
    uint32_t before = *word;
    *word = is_priority ? 0xF0F0F0F0 : offset == 0xD94 /* MPU_CTRL */ ? ~1u : ~0u;
    uint32_t after = *word;
    *word = before;
    if (before || after)
      print("at"), print_hex(offset), print_hex(before), print_hex(after), print("\n");
  }
}

static void read_only(void) {
  static const uint32_t ADDRESSES[] = {0xE000E004, 0xE000E01C, 0xE000ED00};
  print("kept");
  for (int i = 0; i < 3; i++) {
    uint32_t before = REG(ADDRESSES[i]);
    REG(ADDRESSES[i]) = ~before;
    print_hex(REG(ADDRESSES[i]) == before);
  }
}

static void mpu_regions(void) {
  for (uint32_t region = 0; region < 10; region++)
    MPU_RBAR(region % 4) = 0x20000010 + 0x101 * region, MPU_RASR(region % 4) = 0x01000100 * region;
  for (uint32_t region = 0; region < 9; region++) {
    MPU_RNR = region;
    print("\nregion"), print_hex(MPU_RNR), print_hex(MPU_RBAR(0)), print_hex(MPU_RASR(1));
  }
}

static void traced(void) { print(" ("), print_hex(ICSR & 0x1FF), print_hex(SHCSR), print(" )"); }

static void pended_handlers(void) {
  handlers[MEMORY_FAULT] = handlers[BUS_FAULT] = handlers[USAGE_FAULT] = handlers[SVCALL] = traced;
  print("\npended"), SHCSR = 0x7F000, barrier();
  print("\ndisabled"), SHCSR = 0x7000, barrier(), print_hex(SHCSR);
  ASM("cpsid i");
  print("\nall bits"), SHCSR = ~0u, print_hex(SHCSR), SHCSR = 0;
  ASM("cpsie i\n isb");
  print_hex(SHCSR);
}

int main(void) {
  sweep();
  read_only();
  mpu_regions();
  pended_handlers();
  print("\n");
  return 0;
}
