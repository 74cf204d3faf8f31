/* Faults (B1.5.14, B1.5.15).
 *
 * A fault enters the firmware's handler, which may recover. Most handlers only loop or reset, so
 * the first fault is recorded, and is the reason of any failure until its handler has returned.
 */
#include <stdarg.h>
#include <stdio.h>

#include "processor.h"

#define HANDLER_INSTRUCTIONS_MAX 100000
#define HFSR_FORCED (1u << 30)

/* The bits of CFSR. */
enum {
  IACCVIOL = 1,
  IBUSERR = 1 << 8,
  PRECISERR = 1 << 9,
  UNSTKERR = 1 << 11,
  STKERR = 1 << 12,
  BFARVALID = 1 << 15,
  UNDEFINSTR = 1 << 16,
  INVSTATE = 1 << 17,
  INVPC = 1 << 18,
  NOCP = 1 << 19,
  UNALIGNED = 1 << 24,
  DIVBYZERO = 1 << 25,
};

static const struct {
  int exception;
  uint32_t status;
  const char *format; /* NULL for the faults of `pend_fault` */
} FAULTS[] = {
    [FAULT_READ] = {BUS_FAULT, PRECISERR | BFARVALID, "read from 0x%08x"},
    [FAULT_WRITE] = {BUS_FAULT, PRECISERR | BFARVALID, "write to 0x%08x"},
    [FAULT_FETCH] = {BUS_FAULT, IBUSERR, "jump to 0x%08x"},
    [FAULT_EXECUTE_NEVER] = {MEMORY_FAULT, IACCVIOL, "jump to 0x%08x"},
    [FAULT_PRIVILEGE] = {BUS_FAULT, PRECISERR | BFARVALID, "unprivileged access to 0x%08x"},
    [FAULT_UNDEFINED] = {USAGE_FAULT, UNDEFINSTR, "undefined instruction"},
    [FAULT_ARM_STATE] = {USAGE_FAULT, INVSTATE, "jump to 0x%08x without the Thumb bit"},
    [FAULT_FPU_DISABLED] = {USAGE_FAULT, NOCP, "the FPU is disabled; enable it in CPACR"},
    [FAULT_COPROCESSOR] = {USAGE_FAULT, NOCP, "instruction for a missing coprocessor"},
    [FAULT_UNALIGNED] = {USAGE_FAULT, UNALIGNED, "unaligned access with the base address 0x%08x"},
    [FAULT_DIVISION] = {USAGE_FAULT, DIVBYZERO, "division by zero"},
    [FAULT_MASKED_SVC] = {HARD_FAULT, 0, "supervisor call while SVCall is masked"},
    [FAULT_BREAKPOINT] = {HARD_FAULT, 0, "breakpoint"},
    [FAULT_HANDLER_BREAKPOINT] = {HARD_FAULT, 0, "breakpoint in the handler of exception %u"},
    [FAULT_STACKING] = {BUS_FAULT, STKERR, NULL},
    [FAULT_UNSTACKING] = {BUS_FAULT, UNSTKERR, NULL},
    [FAULT_RETURN] = {USAGE_FAULT, INVPC, NULL},
};

bool in_fault_handler(const processor_t *cpu) { return cpu->active.words[0] >> HARD_FAULT & 15; }

bool has_incident(const processor_t *cpu) {
  return cpu->stop == FAILED || cpu->faults.raised || cpu->faults.unresolved ||
         in_fault_handler(cpu);
}

/* Called when a handler has ended. A fault that is still pending belongs to the same incident. */
void end_incident(processor_t *cpu) {
  cpu->faults.unresolved &= (cpu->pending.words[0] >> HARD_FAULT & 15) != 0;
}

/* Completes an incident whose text has been written, and shows it to the debugger. */
static void record_position(processor_t *cpu) {
  incident_t *incident = &cpu->faults.incident;
  incident->pc = cpu->pc;
  incident->lr = get(cpu, CPU_LR);
  incident->sp = get(cpu, CPU_SP);
  incident->msp = get_privileged(cpu, CPU_MSP);
  if (cpu->debugger.halt)
    cpu->debugger.halt(cpu, true);
}

static void stop_engine(processor_t *cpu) {
  request_check(cpu);
  cpu->engine.emu_stop(cpu->engine.handle);
}

/* Stops the firmware for good. */
void fail(processor_t *cpu, const char *format, ...) {
  if (!has_incident(cpu)) {
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(cpu->faults.incident.text, sizeof cpu->faults.incident.text, format, arguments);
    va_end(arguments);
    record_position(cpu);
  }
  cpu->stop = FAILED;
  stop_engine(cpu);
}

/* Begins an incident, unless the fault follows from an earlier one. */
void record_cause(processor_t *cpu, const char *format, ...) {
  faults_t *faults = &cpu->faults;
  if (has_incident(cpu))
    return;
  char cause[128];
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(cause, sizeof cause, format, arguments);
  va_end(arguments);
  snprintf(faults->incident.text, sizeof faults->incident.text, "hard fault (%s)", cause);
  faults->timeout_at = cpu->instructions + HANDLER_INSTRUCTIONS_MAX;
  record_position(cpu);
}

/* Called before an exception becomes active. SHCSR can start a fault handler without a fault. */
void record_software_fault(processor_t *cpu, int number) {
  if (number >= HARD_FAULT && number <= USAGE_FAULT)
    record_cause(cpu, "exception %d is pending or active in SHCSR", number);
}

void raise_fault(processor_t *cpu, fault_t fault, uint32_t address) {
  faults_t *faults = &cpu->faults;
  if (cpu->stop == FAILED || faults->raised)
    return;
  /* The handler has returned to the instruction without removing the cause. */
  bool repeats = faults->returned_at && cpu->instructions - faults->returned_at <= 1 &&
                 get(cpu, CPU_PC) == faults->return_address;
  if (repeats)
    cpu->stop = FAILED;
  record_cause(cpu, FAULTS[fault].format, address);
  faults->return_address = get(cpu, CPU_PC);
  SYSTEM(cpu, CFSR) |= FAULTS[fault].status;
  if (FAULTS[fault].status & BFARVALID)
    SYSTEM(cpu, BFAR) = address;
  faults->raised = FAULTS[fault].exception;
  stop_engine(cpu);
}

/* A fault that is disabled or masked escalates. If a hard fault is masked, the core locks up, and
 * the result is 0.
 */
static int escalated(processor_t *cpu, int number) {
  if (number != HARD_FAULT && can_preempt(cpu, number))
    return number;
  SYSTEM(cpu, HFSR) |= HFSR_FORCED;
  if (can_preempt(cpu, HARD_FAULT))
    return HARD_FAULT;
  cpu->stop = FAILED;
  return 0;
}

void take_fault(processor_t *cpu) {
  int number = escalated(cpu, cpu->faults.raised);
  cpu->faults.raised = 0;
  cpu->faults.unresolved = true;
  if (number)
    enter_exception(cpu, number);
}

/* Pends a fault of exception entry or return, after `record_cause`. Returns false at a lockup. */
bool pend_fault(processor_t *cpu, fault_t fault) {
  SYSTEM(cpu, CFSR) |= FAULTS[fault].status;
  cpu->faults.unresolved = true;
  int number = escalated(cpu, FAULTS[fault].exception);
  if (number)
    set_pending(cpu, number);
  return number && cpu->stop != FAILED;
}
