/* Exception priorities (B1.5.4), and the registers that enable, pend and prioritise (B3.2, B3.4).
 */
#include "processor.h"

/* Four priority bits, as in an STM32. */
#define PRIORITY_BITS 0xF0F0F0F0u
#define THREAD_PRIORITY 256
#define NMIPENDSET (1u << 31)
enum { PENDSVSET = 1 << 28, PENDSVCLR = 1 << 27, PENDSTSET = 1 << 26, PENDSTCLR = 1 << 25 };
enum { BANK_BYTES = 0x80, SHPR_BYTES = 12 };

static int priority_of(const processor_t *cpu, int number) {
  const uint8_t *bytes = (const uint8_t *)cpu->system;
  if (number <= HARD_FAULT)
    return number - MEMORY_FAULT;
  return bytes[number < FIRST_IRQ ? SHPR + number - MEMORY_FAULT : NVIC_IPR + number - FIRST_IRQ];
}

/* Subpriorities order pending exceptions, but do not preempt. */
static int group_of(const processor_t *cpu, int priority) {
  return priority < 0 ? priority : priority & 0x1FE << (SYSTEM(cpu, AIRCR) >> 8 & 7);
}

/* Returns the most urgent exception that is in both sets, or 0. */
static int most_urgent(const processor_t *cpu, const exception_set_t *a, const exception_set_t *b) {
  int best = 0;
  for (int word = 0; word < EXCEPTIONS / 64; word++) {
    for (uint64_t bits = a->words[word] & b->words[word]; bits; bits &= bits - 1) {
      int number = 64 * word + __builtin_ctzll(bits);
      if (best == 0 || priority_of(cpu, number) < priority_of(cpu, best))
        best = number;
    }
  }
  return best;
}

static int execution_priority(processor_t *cpu, bool ignore_primask) {
  int boosted = THREAD_PRIORITY, basepri = (int)(get_privileged(cpu, CPU_BASEPRI) & PRIORITY_BITS);
  if (get_privileged(cpu, CPU_FAULTMASK))
    boosted = priority_of(cpu, HARD_FAULT);
  else if (!ignore_primask && get_privileged(cpu, CPU_PRIMASK))
    boosted = 0;
  else if (basepri)
    boosted = group_of(cpu, basepri);
  int active = most_urgent(cpu, &cpu->active, &cpu->active);
  int priority = active ? group_of(cpu, priority_of(cpu, active)) : THREAD_PRIORITY;
  return priority < boosted ? priority : boosted;
}

bool can_preempt(processor_t *cpu, int number) {
  return contains(&cpu->enabled, number) &&
         group_of(cpu, priority_of(cpu, number)) < execution_priority(cpu, false);
}

/* The pending exception to take now, or 0. */
int preempting_exception(processor_t *cpu, bool ignore_primask) {
  int number = most_urgent(cpu, &cpu->pending, &cpu->enabled);
  if (number && group_of(cpu, priority_of(cpu, number)) < execution_priority(cpu, ignore_primask))
    return number;
  return 0;
}

void set_pending(processor_t *cpu, int number) {
  if (SYSTEM(cpu, SCR) & SCR_SEVONPEND && !contains(&cpu->pending, number))
    cpu->event = true;
  assign(&cpu->pending, number, true);
  request_check(cpu);
}

int active_count(const processor_t *cpu) {
  int count = 0;
  for (int word = 0; word < EXCEPTIONS / 64; word++)
    count += __builtin_popcountll(cpu->active.words[word]);
  return count;
}

/* ISER, ICER, ISPR, ICPR and IABR are banks with one bit per interrupt. */
static bool is_in_bank(uint32_t offset) { return offset - NVIC_ISER < 5 * BANK_BYTES; }

static int first_in_word(uint32_t offset) { return FIRST_IRQ + 8 * (offset % BANK_BYTES); }

static uint32_t read_bank(const processor_t *cpu, uint32_t offset) {
  const exception_set_t *bank = offset < NVIC_ISPR   ? &cpu->enabled
                                : offset < NVIC_IABR ? &cpu->pending
                                                     : &cpu->active;
  uint32_t value = 0;
  for (int bit = 0, first = first_in_word(offset); bit < 32 && first + bit < EXCEPTIONS; bit++)
    value |= (uint32_t)contains(bank, first + bit) << bit;
  return value;
}

static void write_bank(processor_t *cpu, uint32_t offset, uint32_t value) {
  uint32_t bank = offset - offset % BANK_BYTES;
  for (; value; value &= value - 1) {
    int number = first_in_word(offset) + __builtin_ctz(value);
    if (number >= EXCEPTIONS)
      return;
    if (bank == NVIC_ISER || bank == NVIC_ICER)
      assign(&cpu->enabled, number, bank == NVIC_ISER);
    else if (bank == NVIC_ISPR)
      set_pending(cpu, number);
    else if (bank == NVIC_ICPR)
      assign(&cpu->pending, number, false);
  }
}

static uint32_t read_icsr(processor_t *cpu) {
  enum { RETTOBASE = 1 << 11, ISRPENDING = 1 << 22 };
  const uint64_t *pending = cpu->pending.words;
  return get(cpu, CPU_IPSR) | (active_count(cpu) <= 1 ? RETTOBASE : 0) |
         most_urgent(cpu, &cpu->pending, &cpu->enabled) << 12 |
         (pending[0] >> FIRST_IRQ || pending[1] || pending[2] || pending[3] ? ISRPENDING : 0) |
         (contains(&cpu->pending, SYSTICK) ? PENDSTSET : 0) |
         (contains(&cpu->pending, PENDSV) ? PENDSVSET : 0) |
         (contains(&cpu->pending, NMI) ? NMIPENDSET : 0);
}

static void write_icsr(processor_t *cpu, uint32_t value) {
  if (value & PENDSVCLR)
    assign(&cpu->pending, PENDSV, false);
  if (value & PENDSTCLR)
    assign(&cpu->pending, SYSTICK, false);
  if (value & NMIPENDSET)
    set_pending(cpu, NMI);
  if (value & PENDSVSET)
    set_pending(cpu, PENDSV);
  if (value & PENDSTSET)
    set_pending(cpu, SYSTICK);
}

/* The exception of each bit of SHCSR. The bits are active, then pending, then enabled flags. */
enum { SHCSR_PENDING = 12, SHCSR_ENABLED = 16, SHCSR_BITS = 19 };
static const int SHCSR_EXCEPTIONS[SHCSR_BITS] = {
    [0] = MEMORY_FAULT,  [1] = BUS_FAULT,    [3] = USAGE_FAULT, [7] = SVCALL,
    [8] = DEBUG_MONITOR, [10] = PENDSV,      [11] = SYSTICK,    [12] = USAGE_FAULT,
    [13] = MEMORY_FAULT, [14] = BUS_FAULT,   [15] = SVCALL,     [16] = MEMORY_FAULT,
    [17] = BUS_FAULT,    [18] = USAGE_FAULT,
};

static exception_set_t *shcsr_set(processor_t *cpu, int bit) {
  return bit < SHCSR_PENDING ? &cpu->active : bit < SHCSR_ENABLED ? &cpu->pending : &cpu->enabled;
}

static uint32_t read_shcsr(processor_t *cpu) {
  uint32_t value = 0;
  for (int bit = 0; bit < SHCSR_BITS; bit++)
    value |= (uint32_t)contains(shcsr_set(cpu, bit), SHCSR_EXCEPTIONS[bit]) << bit;
  return value;
}

static void write_shcsr(processor_t *cpu, uint32_t value) {
  bool was_in_fault_handler = in_fault_handler(cpu);
  for (int bit = 0; bit < SHCSR_BITS; bit++) {
    if (bit < SHCSR_PENDING && value >> bit & 1)
      record_software_fault(cpu, SHCSR_EXCEPTIONS[bit]);
    if (SHCSR_EXCEPTIONS[bit])
      assign(shcsr_set(cpu, bit), SHCSR_EXCEPTIONS[bit], value >> bit & 1);
  }
  if (was_in_fault_handler && !in_fault_handler(cpu))
    end_incident(cpu);
}

/* Exceptions 7 to 10 and 13 are reserved. */
static uint32_t priority_bits(uint32_t offset) {
  static const uint32_t IMPLEMENTED[] = {0x00FFFFFF, 0xFF000000, 0xFFFF00FF};
  return PRIORITY_BITS & (offset < SHPR ? UINT32_MAX : IMPLEMENTED[(offset - SHPR) / 4]);
}

/* Both functions return false for a register that needs no handling here. */
bool nvic_read(processor_t *cpu, uint32_t offset, uint32_t *value) {
  if (is_in_bank(offset))
    *value = read_bank(cpu, offset);
  else if (offset == ICSR)
    *value = read_icsr(cpu);
  else if (offset == SHCSR)
    *value = read_shcsr(cpu);
  else
    return false;
  return true;
}

bool nvic_write(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask) {
  if (is_in_bank(offset)) {
    write_bank(cpu, offset, value);
  } else if (offset - NVIC_IPR < EXCEPTIONS - FIRST_IRQ || offset - SHPR < SHPR_BYTES) {
    SYSTEM(cpu, offset) = merged(SYSTEM(cpu, offset), value, mask & priority_bits(offset));
  } else if (offset == ICSR) {
    write_icsr(cpu, value);
  } else if (offset == STIR) {
    if (FIRST_IRQ + (value & EXCEPTION_NUMBER) < EXCEPTIONS)
      set_pending(cpu, FIRST_IRQ + (value & EXCEPTION_NUMBER));
  } else if (offset == SHCSR) {
    write_shcsr(cpu, merged(read_shcsr(cpu), value, mask));
  } else {
    return false;
  }
  return true;
}
