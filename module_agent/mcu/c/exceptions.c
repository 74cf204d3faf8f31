/* Exception entry and return (B1.5.6, B1.5.8). The floating-point state is stacked at once, which
 * firmware cannot distinguish from lazy stacking.
 *
 * A fault during entry or return pushes no further frame: its handler is tail-chained (B1.5.11).
 */
#include <string.h>

#include "processor.h"

/* Cortex-M4 Technical Reference Manual, "Exception handling" */
enum { ENTRY_CYCLES = 12, RETURN_CYCLES = 10 };
enum { RETURN_PROCESS_STACK = 4, RETURN_TO_THREAD = 8, RETURN_BASIC_FRAME = 16 };
#define RETURN_CONSTANT 0xFFFFFFE1u
#define XPSR_FLAGS 0xF80F0000u
#define XPSR_PADDED (1u << 9)
#define FPCCR_ASPEN (1u << 31)

typedef struct {
  uint32_t registers[6], pc, xpsr;
  uint32_t s[16], fpscr, reserved; /* only in an extended frame */
} stack_frame_t;

static const int STACKED[] = {CPU_R0, CPU_R0 + 1, CPU_R0 + 2, CPU_R0 + 3, CPU_R0 + 12, CPU_LR};

static size_t frame_bytes(bool extended) {
  return extended ? sizeof(stack_frame_t) : offsetof(stack_frame_t, s);
}

bool is_privileged(processor_t *cpu) {
  return !(get(cpu, CPU_CONTROL) & CONTROL_UNPRIVILEGED) || get(cpu, CPU_IPSR) != 0;
}

/* In an unprivileged thread, Unicorn reads the masks and banked stack pointers as zero. */
uint32_t get_privileged(processor_t *cpu, int id) {
  if (is_privileged(cpu))
    return get(cpu, id);
  set(cpu, CPU_IPSR, NMI);
  uint32_t value = get(cpu, id);
  set(cpu, CPU_IPSR, 0);
  return value;
}

/* Unicorn applies the rules of MSR: only a privileged thread can select the stack. */
static void switch_mode(processor_t *cpu, uint32_t xpsr, uint32_t control) {
  set(cpu, CPU_IPSR, NMI);
  set(cpu, CPU_CONTROL, 0);
  set(cpu, CPU_IPSR, 0);
  set(cpu, CPU_CONTROL, control);
  set(cpu, CPU_XPSR_WITH_GE, xpsr);
  set(cpu, CPU_NZCV, xpsr); /* Only this write makes the translator notice the new mode. */
  cpu->event = true;
}

/* The stack pointer moves even if the frame cannot be written. */
static bool push_frame(processor_t *cpu, bool extended) {
  uint32_t sp = get(cpu, CPU_SP), address = (sp - frame_bytes(extended)) & ~7u;
  uint8_t *stack = ram_at(cpu, address, frame_bytes(extended));
  if (stack == NULL) {
    record_cause(cpu, "exception frame at 0x%08x is outside RAM", address);
    set(cpu, CPU_SP, address);
    return false;
  }
  stack_frame_t frame = {.pc = get(cpu, CPU_PC), .xpsr = get(cpu, CPU_XPSR)};
  frame.xpsr |= sp & 4 ? XPSR_PADDED : 0;
  for (int i = 0; i < 6; i++)
    frame.registers[i] = get(cpu, STACKED[i]);
  for (int i = 0; extended && i < 16; i++)
    frame.s[i] = get(cpu, CPU_S0 + i);
  frame.fpscr = extended ? get(cpu, CPU_FPSCR) : 0;
  memcpy(stack, &frame, frame_bytes(extended));
  set(cpu, CPU_SP, address);
  return true;
}

/* Returns the vector of an exception, and records a missing handler while its place is known. */
static uint32_t read_vector(processor_t *cpu, int number) {
  const uint32_t *vector = (uint32_t *)memory_at(cpu, SYSTEM(cpu, VTOR) + 4 * number, 4);
  if (vector == NULL || !(*vector & 1) || !region_at(cpu, *vector)) {
    record_cause(cpu, "no handler for exception %d in the vector table at 0x%08x", number,
                 SYSTEM(cpu, VTOR));
    cpu->faults.unresolved = true;
  }
  if (vector == NULL)
    cpu->stop = FAILED;
  return vector ? *vector : 0;
}

/* Jumps to a handler, with the return code `code` in LR. */
static void start_handler(processor_t *cpu, int number, uint32_t vector, uint32_t code) {
  record_software_fault(cpu, number);
  if (cpu->stop == FAILED)
    return;
  switch_mode(cpu, (get(cpu, CPU_XPSR) & XPSR_FLAGS) | THUMB_STATE | number,
              get(cpu, CPU_CONTROL) & CONTROL_UNPRIVILEGED);
  clear_exclusive_monitor(cpu);
  set(cpu, CPU_LR, code);
  set(cpu, CPU_PC, vector);
  assign(&cpu->pending, number, false);
  assign(&cpu->active, number, true);
  cpu->other_cycles += ENTRY_CYCLES;
  if (!(vector & 1) || !region_at(cpu, vector))
    raise_fault(cpu, fetch_fault(cpu, vector), vector);
}

/* Takes the most urgent pending exception without pushing a frame. */
static void tail_chain(processor_t *cpu, uint32_t code) {
  int number = preempting_exception(cpu, false);
  start_handler(cpu, number, read_vector(cpu, number), code);
}

void enter_exception(processor_t *cpu, int number) {
  uint32_t control = get(cpu, CPU_CONTROL), vector = read_vector(cpu, number);
  bool extended = control & CONTROL_FP_ACTIVE && SYSTEM(cpu, FPCCR) & FPCCR_ASPEN;
  uint32_t code = RETURN_CONSTANT | (extended ? 0 : RETURN_BASIC_FRAME) |
                  (get(cpu, CPU_IPSR) ? 0 : RETURN_TO_THREAD) |
                  (control & CONTROL_PROCESS_STACK ? RETURN_PROCESS_STACK : 0);
  if (push_frame(cpu, extended)) {
    start_handler(cpu, number, vector, code);
  } else if (pend_fault(cpu, FAULT_STACKING)) {
    assign(&cpu->pending, number, true);
    tail_chain(cpu, code);
  }
}

static bool is_valid_code(processor_t *cpu, uint32_t code, int number) {
  if ((code & ~(RETURN_PROCESS_STACK | RETURN_TO_THREAD | RETURN_BASIC_FRAME)) != RETURN_CONSTANT ||
      number >= EXCEPTIONS || !contains(&cpu->active, number))
    return false;
  if (code & RETURN_TO_THREAD)
    return active_count(cpu) == 1 || SYSTEM(cpu, CCR) & CCR_NONBASETHRDENA;
  return !(code & RETURN_PROCESS_STACK);
}

static bool matches_mode(uint32_t code, const stack_frame_t *frame) {
  return code & RETURN_TO_THREAD ? !(frame->xpsr & EXCEPTION_NUMBER)
                                 : frame->xpsr & EXCEPTION_NUMBER;
}

static void restore(processor_t *cpu, uint32_t code, const stack_frame_t *frame) {
  bool extended = !(code & RETURN_BASIC_FRAME);
  for (int i = 0; i < 6; i++)
    set(cpu, STACKED[i], frame->registers[i]);
  for (int i = 0; extended && i < 16; i++)
    set(cpu, CPU_S0 + i, frame->s[i]);
  if (extended)
    set(cpu, CPU_FPSCR, frame->fpscr);
  clear_exclusive_monitor(cpu);
  set(cpu, CPU_PC, frame->pc);
  switch_mode(cpu, frame->xpsr,
              (get(cpu, CPU_CONTROL) & CONTROL_UNPRIVILEGED) | (extended ? CONTROL_FP_ACTIVE : 0) |
                  (code & RETURN_PROCESS_STACK ? CONTROL_PROCESS_STACK : 0));
  begin_it_block(cpu, frame->pc & ~1u, (frame->xpsr >> 25 & 3) | (frame->xpsr >> 8 & 12));
}

static void deactivate(processor_t *cpu, int number) {
  if (number < EXCEPTIONS)
    assign(&cpu->active, number, false);
  if (number != NMI)
    set(cpu, CPU_FAULTMASK, 0);
  cpu->other_cycles += RETURN_CYCLES;
}

void return_from_exception(processor_t *cpu) {
  uint32_t code = get(cpu, CPU_PC) | (get(cpu, CPU_EPSR) & THUMB_STATE ? 1 : 0);
  int number = (int)get(cpu, CPU_IPSR), stack_id = code & RETURN_PROCESS_STACK ? CPU_PSP : CPU_MSP;
  uint32_t sp = get(cpu, stack_id);
  size_t size = frame_bytes(!(code & RETURN_BASIC_FRAME));
  const uint8_t *stack = memory_at(cpu, sp, size);
  stack_frame_t frame = {0};
  if (stack != NULL)
    memcpy(&frame, stack, size);
  bool is_valid = is_valid_code(cpu, code, number), ends_fault = in_fault_handler(cpu);
  deactivate(cpu, number);
  if (is_valid && stack != NULL && matches_mode(code, &frame)) {
    if (ends_fault)
      cpu->faults.returned_at = cpu->instructions;
    end_incident(cpu);
    set(cpu, stack_id, sp + size + (frame.xpsr & XPSR_PADDED ? 4 : 0));
    restore(cpu, code, &frame);
    if (code & RETURN_TO_THREAD && SYSTEM(cpu, SCR) & SCR_SLEEPONEXIT)
      cpu->sleep = WAITS_FOR_INTERRUPT;
    return;
  }
  /* A pending exception runs before the frame is read, so a scheduler can replace a lost task. */
  cpu->faults.unresolved |= ends_fault;
  if (!is_valid || !preempting_exception(cpu, false)) {
    record_cause(cpu, "invalid exception return 0x%08x with the frame at 0x%08x", code, sp);
    if (!pend_fault(cpu, is_valid && stack == NULL ? FAULT_UNSTACKING : FAULT_RETURN))
      return;
  }
  tail_chain(cpu, code);
}
