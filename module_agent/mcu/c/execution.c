/* The instruction hook, and the loop that alternates between the engine, exceptions and sleep. */
#include "processor.h"

#define SEMIHOSTING_CALL 0xBEAB
/* Unicorn has no function that clears the exclusive monitor, so this page has code for it. */
#define CLREX_ADDRESS 0xFFFFF000u
static uint16_t CLREX_THEN_WFI[PAGE_BYTES / 2] = {0xF3BF, 0x8F2F, 0xBF30};

static uint64_t next_event(const processor_t *cpu) {
  return earlier(cpu->deadline, next_timer_interrupt(cpu));
}

/* An instruction count before which no event is due. */
static uint64_t quiet_until(const processor_t *cpu) {
  uint64_t event = next_event(cpu);
  if (event <= cpu->other_cycles)
    return 0;
  uint64_t count = (uint64_t)((double)(event - cpu->other_cycles) / cpu->cycles_per_instruction);
  return in_fault_handler(cpu) ? earlier(count, cpu->faults.timeout_at) : count;
}

static bool must_stop(processor_t *cpu, uint32_t address) {
  if (cpu->stop || cpu->faults.raised)
    return true;
  if (cpu->instructions >= cpu->loop.probe_at)
    probe_idle_loop(cpu, address, quiet_until(cpu));
  update_timers(cpu);
  if (in_fault_handler(cpu) && cpu->instructions >= cpu->faults.timeout_at)
    fail(cpu, "the fault handler does not return");
  if (cpu->stop || current_cycle(cpu) >= cpu->deadline || preempting_exception(cpu, false))
    return true;
  cpu->check_at = earlier(quiet_until(cpu), cpu->loop.probe_at);
  return false;
}

static void halt_at_breakpoint(processor_t *cpu) {
  debugger_t *debugger = &cpu->debugger;
  bool halts = debugger->stepping;
  for (uint32_t i = 0; i < debugger->count; i++)
    halts |= debugger->breakpoints[i] == cpu->pc;
  if (halts) {
    abandon_probe(cpu);
    debugger->halt(cpu, false);
  }
}

static bool is_conditional(const processor_t *cpu, uint32_t address) {
  return address - cpu->it_start < cpu->it_bytes;
}

static inline void count_and_inspect(processor_t *cpu, uint32_t address) {
  size_t halfword = (address - cpu->code->start) / 2;
  const uint16_t *instruction = (const uint16_t *)cpu->code->bytes + halfword;
  cpu->pc = address;
  if (!is_conditional(cpu, address)) {
    cpu->it_bytes = 0;
    cpu->instructions++;
    cpu->code->counts[halfword]++;
  }
  if (NEEDS_INSPECTION[instruction[0] >> 4])
    inspect_instruction(cpu, instruction[0], instruction[1]);
}

/* Not inlined, so that the usual path through the hook needs no stack frame. */
__attribute__((noinline)) static void check_then_count(processor_t *cpu, uint32_t address) {
  if (cpu->instructions >= cpu->check_at && !is_conditional(cpu, address) &&
      must_stop(cpu, address)) {
    cpu->interrupted = true;
    cpu->engine.emu_stop(cpu->engine.handle);
    return;
  }
  cpu->pc = address;
  if (cpu->debugger.halt)
    halt_at_breakpoint(cpu);
  cpu->code = region_at(cpu, address);
  count_and_inspect(cpu, address);
}

static void on_instruction(void *handle, uint64_t address, uint32_t size, void *context) {
  processor_t *cpu = context;
  (void)handle, (void)size;
  bool in_same_region = (uint32_t)address - cpu->code->start < cpu->code->size;
  if (cpu->instructions < cpu->check_at && in_same_region && !cpu->debugger.halt)
    count_and_inspect(cpu, address);
  else
    check_then_count(cpu, address);
}

static void on_trap(void *handle, uint32_t trap, void *context) {
  processor_t *cpu = context;
  cpu->trap = (int)trap;
  cpu->engine.emu_stop(handle);
}

bool attach_hooks(processor_t *cpu) {
  const engine_t *engine = &cpu->engine;
  const struct {
    int kind;
    void *callback;
    uint32_t last_address;
  } HOOKS[] = {
      {HOOK_INSTRUCTION, on_instruction, SYSTEM_START - 1},
      {HOOK_TRAP, on_trap, UINT32_MAX},
      {HOOK_TLB_FILL, on_tlb_fill, UINT32_MAX},
  };
  for (size_t i = 0, hook; i < sizeof HOOKS / sizeof *HOOKS; i++) {
    if (engine->hook_add(engine->handle, &hook, HOOKS[i].kind, HOOKS[i].callback, cpu, 0,
                         HOOKS[i].last_address) != ENGINE_OK)
      return false;
  }
  return engine->mem_map_ptr(engine->handle, CLREX_ADDRESS, PAGE_BYTES, MAY_EXECUTE,
                             CLREX_THEN_WFI) == ENGINE_OK;
}

/* Overwrites the program counter. */
void clear_exclusive_monitor(processor_t *cpu) {
  if (cpu->exclusive_access)
    cpu->engine.emu_start(cpu->engine.handle, CLREX_ADDRESS | 1, 0, 0, 0);
  cpu->exclusive_access = false;
}

static void handle_trap(processor_t *cpu) {
  switch (cpu->trap) {
  case TRAP_SVC:
    if (can_preempt(cpu, SVCALL))
      enter_exception(cpu, SVCALL);
    else
      raise_fault(cpu, FAULT_MASKED_SVC, 0);
    break;
  case TRAP_EXCEPTION_RETURN:
    return_from_exception(cpu);
    break;
  case TRAP_BKPT:
    if (*(uint16_t *)memory_at(cpu, cpu->pc, 2) == SEMIHOSTING_CALL)
      cpu->stop = SEMIHOSTING;
    else if (get(cpu, CPU_IPSR))
      raise_fault(cpu, FAULT_HANDLER_BREAKPOINT, get(cpu, CPU_IPSR));
    else
      raise_fault(cpu, FAULT_BREAKPOINT, 0);
    break;
  case TRAP_NO_COPROCESSOR:
    raise_fault(cpu, FAULT_COPROCESSOR, 0);
    break;
  default: /* An abort. With the MPU off, only an exclusive access causes one. */
    fail(cpu, "hard fault (unaligned exclusive access)");
  }
}

static bool in_thumb_state(processor_t *cpu) { return get(cpu, CPU_EPSR) & THUMB_STATE; }

/* Runs the engine until the hook stops it, or an instruction needs the processor. */
static void execute(processor_t *cpu) {
  uint32_t start = get(cpu, CPU_PC);
  if (!in_thumb_state(cpu)) {
    raise_fault(cpu, FAULT_ARM_STATE, start);
    return;
  }
  cpu->trap = 0;
  cpu->interrupted = false;
  abandon_probe(cpu);
  request_check(cpu);
  int error = cpu->engine.emu_start(cpu->engine.handle, start | 1, 0, 0, 0);
  if (cpu->stop == FAILED || cpu->faults.raised || cpu->interrupted)
    return;
  if (cpu->trap)
    handle_trap(cpu);
  else if (!in_thumb_state(cpu))
    raise_fault(cpu, FAULT_ARM_STATE, get(cpu, CPU_PC));
  else if (execute_hint(cpu))
    return;
  else if (error == ENGINE_INVALID_INSTRUCTION)
    raise_fault(cpu, FAULT_UNDEFINED, 0);
  else
    fail(cpu, "the instruction at 0x%08x is not emulated", get(cpu, CPU_PC));
}

/* Ends the sleep if there is a reason (B1.5.18, B1.5.19). */
static bool is_awake(processor_t *cpu) {
  if (cpu->sleep == AWAKE)
    return true;
  if (cpu->sleep == WAITS_FOR_EVENT && cpu->event)
    cpu->event = false;
  else if (cpu->woken)
    cpu->woken = false;
  else if (!preempting_exception(cpu, cpu->sleep == WAITS_FOR_INTERRUPT))
    return false;
  cpu->sleep = AWAKE;
  return true;
}

static void advance(processor_t *cpu, bool until_asleep) {
  update_timers(cpu);
  int exception;
  if (cpu->faults.raised) {
    take_fault(cpu);
  } else if (current_cycle(cpu) >= cpu->deadline) {
    cpu->stop = DEADLINE;
  } else if (!is_awake(cpu)) {
    cpu->other_cycles += next_event(cpu) - current_cycle(cpu);
    cpu->board.slept = true;
  } else if ((exception = preempting_exception(cpu, false))) {
    enter_exception(cpu, exception);
  } else {
    execute(cpu);
    update_timers(cpu);
    if (is_awake(cpu))
      return;
    if (in_fault_handler(cpu))
      fail(cpu, "the fault handler sleeps");
    else if (until_asleep)
      cpu->stop = ASLEEP;
  }
}

/* Runs up to the cycle `deadline` or, with `until_asleep`, until the firmware goes to sleep. */
stop_t run(processor_t *cpu, uint64_t deadline, bool until_asleep) {
  cpu->deadline = deadline;
  if (cpu->stop != FAILED)
    cpu->stop = RUNNING;
  while (cpu->stop == RUNNING)
    advance(cpu, until_asleep);
  return cpu->stop;
}
