/* Prints the handlers that run after a fault in exception entry or return, or at a breakpoint. */
#include "system.h"

#define NOWHERE 0x70000100

static uint32_t task_stack[64] __attribute__((aligned(8)));
__attribute__((used)) static volatile uint32_t resume_at, main_stack, return_code;
static volatile uint32_t leaves_to_scheduler;

/* Returns the frame with which the thread continues after its `TRY`, or 0 for a plain return. */
KEEP uint32_t *report(uint32_t code, uint32_t psp) {
  uint32_t number = ICSR & 0x1FF;
  print(" ("), print_hex(number), print_hex(code), print_hex(CFSR), print_hex(HFSR);
  print_hex(SHCSR & 0xFFFF), print_hex(psp >> 28 == 2 ? 0 : psp), print(" )");
  CFSR = CFSR, HFSR = HFSR;
  if (leaves_to_scheduler && number != PENDSV) {
    ICSR = 1 << 28;
    return 0;
  }
  SHCSR &= ~0xF480; /* Cancels the pending exceptions, and ends SVCall and PendSV. */
  if (number == PENDSV || number == SVCALL)
    SHCSR |= number == PENDSV ? 0x400 : 0x80;
  task_stack[62] = resume_at, task_stack[63] = 1 << 24;
  return &task_stack[56];
}

__attribute__((naked)) static void on_fault(void) {
  ASM("push {r0, lr}\n mov r0, lr\n mrs r1, psp\n bl report\n pop {r1, lr}\n cbz r0, 1f\n"
      "msr psp, r0\n mvn lr, #2\n ldr r0, =main_stack\n ldr sp, [r0]\n 1: bx lr\n .ltorg");
}

__attribute__((naked)) static void returns_with_code(void) {
  ASM("ldr r0, =return_code\n ldr r0, [r0]\n bx r0\n .ltorg");
}

__attribute__((naked)) static void loses_stack(void) {
  ASM("ldr r0, =0x70000100\n msr psp, r0\n bx lr\n .ltorg");
}

__attribute__((naked)) static void corrupts_frame(void) {
  ASM("mrs r0, psp\n ldr r1, =0x0100000F\n str r1, [r0, #28]\n bx lr\n .ltorg");
}

static void deactivates_itself(void) { SHCSR &= ~0x80; }

__attribute__((naked)) static void breaks(void) { ASM("bkpt 2"); }

/* Executes the instruction on the process stack `psp`. */
#define TRY(name, handler, psp, instruction)                                                       \
  print(name), handlers[SVCALL] = handler;                                                         \
  ASM("adr r0, 1f\n str r0, [%0]\n str sp, [%1]\n msr psp, %2\n movs r0, #2\n msr control, r0\n"   \
      "isb\n" instruction                                                                          \
      "\n .align 2\n 1: movs r0, #0\n msr control, r0\n isb" ::"r"(&resume_at),                    \
      "r"(&main_stack), "r"(psp)                                                                   \
      : "r0", "r1", "r2", "r3", "r12", "lr", "cc", "memory");                                      \
  print("\n")

static void entries(void) {
  TRY("stacking", on_fault, NOWHERE, "svc 0");
  TRY("overflow", on_fault, NOWHERE, "push {r0}");
  TRY("undefined", on_fault, NOWHERE, "udf 0");
  leaves_to_scheduler = 1;
  TRY("scheduler", on_fault, NOWHERE, "push {r0}");
  leaves_to_scheduler = 0;
  TRY("breakpoint", on_fault, task_stack + 32, "bkpt 1");
  TRY("handler breakpoint", breaks, task_stack + 32, "svc 0");
  TRY("null vector", 0, task_stack + 32, "svc 0");
  TRY("unmapped vector", (handler_t *)(NOWHERE + 1), task_stack + 32, "svc 0");
  TRY("ldrexh", on_fault, task_stack + 32, "add r0, sp, #1\n ldrexh r0, [r0]");
}

static void returns(void) {
  static const uint32_t CODES[] = {0xFFFFFFF5, 0xFFFFFFF3, 0xFFFFFFFC, 0xFFFFFFFF};
  for (int i = 0; i < 4; i++) {
    return_code = CODES[i];
    TRY("return code", returns_with_code, task_stack + 32, "svc 0");
  }
  TRY("unstacking", loses_stack, task_stack + 32, "svc 0");
  TRY("wrong mode", corrupts_frame, task_stack + 32, "svc 0");
  TRY("inactive", deactivates_itself, task_stack + 32, "svc 0");
}

int main(void) {
  handlers[HARD_FAULT] = handlers[BUS_FAULT] = handlers[USAGE_FAULT] = handlers[PENDSV] = on_fault;
  SHPR[SVCALL] = 0x80, SHPR[PENDSV] = 0xF0;
  print("escalated\n"), entries(), returns();
  SHCSR = 7 << 16;
  print("enabled\n"), entries(), returns();
  SHPR[BUS_FAULT] = 0xC0;
  TRY("late bus fault", on_fault, NOWHERE, "svc 0");
  return 0;
}
