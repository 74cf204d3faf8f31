/* Step firmware. The first word of its configuration selects a behaviour from `PROGRAMS`. */
#include "system.h"

#define UART REG(0x4F000000)
#define CLOCK_HZ REG(0x4F000004)
#define START REG(0x4F000008)
#define CAN_WAITING REG(0x4F00000C)
#define CAN_RECEIVE REG(0x4F000010)
#define CAN_SEND REG(0x4F000014)
#define STATUS ((volatile uint32_t *)0x4F000040)
#define CONFIG REG(0x4F001000)
#define READING REG(0x4F001400)
#define RCC_CR REG(0x40021000)
#define RCC_CFGR REG(0x40021008)

static volatile uint32_t frame[18], milliseconds;

KEEP void spin(uint32_t pairs) { ASM("1: subs %0, #1\n bne 1b" : "+r"(pairs)::"cc"); }

KEEP void count_millisecond(void) { STATUS[1] = ++milliseconds; }

static void start_clocks(void) {
  handlers[SYSTICK] = count_millisecond;
  DEMCR = 1 << 24, DWT_CTRL = 1;
  start_systick(CLOCK_HZ / 1000);
}

KEEP void delay(uint32_t duration) {
  for (uint32_t start = milliseconds; milliseconds - start < duration;)
    ;
}

static void on_tick(void) { STATUS[0] = READING, STATUS[2] = DWT_CYCCNT; }

/* Sends each frame back, after a delay given by its identifier. */
static void on_can(void) {
  while (CAN_WAITING) {
    CAN_RECEIVE = (uint32_t)frame;
    spin(frame[0]);
    CAN_SEND = (uint32_t)frame;
  }
}

static void start(void) {
  handlers[IRQ] = on_tick, handlers[IRQ + 1] = on_can;
  NVIC_ISER = 3;
  START = 1;
}

KEEP void echo(void) {
  start_clocks(), delay(500), start();
  for (;;)
    ASM("wfi");
}

KEEP void busy(void) {
  start_clocks(), start();
  for (;;)
    delay(2), UART = 'u', *(volatile uint16_t *)0xE0000000 = 'i' | '\n' << 8;
}

KEEP void events(void) {
  SCR = 16, START = 1; /* SEVONPEND */
  for (;;) {
    REG(0xE000E280) = 1;
    ASM("sev\n wfe\n yield\n wfe");
    STATUS[1]++;
  }
}

KEEP void sleep_on_exit(void) {
  SCR = 2, start();
  for (;;)
    STATUS[1]++;
}

KEEP void clock_setup(void) {
  REG(0x42420108) = 1; /* bit 2 of RCC_CFGR */
  while (!(RCC_CR & 1 << 25))
    ;
  STATUS[1] = RCC_CFGR, START = 1;
  for (;;)
    ;
}

KEEP void hang(void) {
  for (;;)
    milliseconds++;
}

KEEP void ignore(void) {}

KEEP void clock_error(void) {
  while (!RCC_CR || !RCC_CFGR)
    ASM("b .");
}

KEEP void unaligned(void) { ASM("cmp r0, r0\n it eq\n vldreq s0, [%0]" ::"r"(0x20000001) : "s0"); }

KEEP void handler_hangs(void) { handlers[HARD_FAULT] = hang, unaligned(); }

KEEP void handler_returns(void) {
  handlers[HARD_FAULT] = ignore, CPACR = 0;
  ASM("vmov s0, r0" ::: "s0");
}

KEEP void no_handler(void) { start_systick(100), delay(1); }

KEEP void system_reset(void) { AIRCR = 0x05FA0004, hang(); }

KEEP void serial_number(void) { STATUS[1] = REG(0x1FFF7590), START = 1, hang(); }

KEEP void long_frame(void) { frame[1] = 65, CAN_SEND = (uint32_t)frame, hang(); }

#define CALL_WITHOUT_STACK                                                                         \
  ASM("msr psp, %0\n msr control, %1\n isb\n svc 0" ::"r"(0x70000100), "r"(2))

KEEP void stacking_hangs(void) {
  handlers[HARD_FAULT] = hang, handlers[SVCALL] = ignore;
  CALL_WITHOUT_STACK;
}

KEEP void stacking_returns(void) {
  handlers[HARD_FAULT] = handlers[SVCALL] = ignore;
  CALL_WITHOUT_STACK;
}

KEEP void stacking_call_hangs(void) {
  handlers[HARD_FAULT] = ignore, handlers[SVCALL] = hang;
  CALL_WITHOUT_STACK;
}

KEEP void bad_return(void) { ASM("mvn lr, #10\n bx lr"); }

KEEP void return_repeats(void) {
  handlers[HARD_FAULT] = ignore, handlers[SVCALL] = bad_return;
  ASM("svc 0");
}

KEEP void breakpoint_repeats(void) {
  handlers[HARD_FAULT] = ignore;
  ASM("bkpt 1");
}

KEEP void pended_fault(void) { handlers[BUS_FAULT] = hang, SHCSR = 0x24000, barrier(); }

KEEP void null_vector(void) { handlers[HARD_FAULT] = hang, start_systick(100), delay(1); }

static handler_t *const PROGRAMS[] = {
    echo,
    busy,
    events,
    sleep_on_exit,
    clock_setup,
    handler_hangs,
    handler_returns,
    no_handler,
    system_reset,
    serial_number,
    long_frame,
    clock_error,
    stacking_hangs,
    stacking_returns,
    stacking_call_hangs,
    return_repeats,
    breakpoint_repeats,
    pended_fault,
    null_vector,
};

int main(void) {
  PROGRAMS[CONFIG]();
  return 0;
}
