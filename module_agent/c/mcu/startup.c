/* Vector table and reset handler of a Cortex-M4F or M7. */
#include <stdint.h>
#include <string.h>

#define CPACR (*(volatile uint32_t *)0xE000ED88)
#define FPU_FULL_ACCESS (0xFu << 20)

/* Defined in firmware.ld. */
extern char __stack_top[], __data_load[], __data_start[], __data_end[], __bss_start[], __bss_end[];

int main(void);

static void halt(void) {
  for (;;)
    __asm__ volatile("bkpt");
}

void reset_handler(void) {
  CPACR |= FPU_FULL_ACCESS;
  __asm__ volatile("dsb\n\tisb" ::: "memory");
  memcpy(__data_start, __data_load, (uintptr_t)__data_end - (uintptr_t)__data_start);
  memset(__bss_start, 0, (uintptr_t)__bss_end - (uintptr_t)__bss_start);
  main();
  halt();
}

/* No interrupt is enabled, and every disabled fault escalates to a hard fault. */
static const struct {
  void *stack_top;
  void (*reset)(void), (*nmi)(void), (*hard_fault)(void);
} VECTORS __attribute__((section(".vectors"), used)) = {__stack_top, reset_handler, halt, halt};
