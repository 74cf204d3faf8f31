/* The effects of instructions that Unicorn omits. The encodings are those of A5.2 and A5.3. */
#include "processor.h"

enum { HINT_YIELD = 1, HINT_WFE, HINT_WFI, HINT_SEV };
enum { SP = 13, PC = 15 };

/* By the upper 12 bits of an instruction's first halfword. */
const bool NEEDS_INSPECTION[1 << 12] = {
    [0xB66 ... 0xB67] = true, /* CPS */
    [0xBF0 ... 0xBFF] = true, /* IT, hints */
    [0xC00 ... 0xCFF] = true, /* LDM, STM */
    [0xE80 ... 0xE9F] = true, /* multiple, dual and exclusive accesses */
    [0xEC0 ... 0xEEF] = true, /* FPU */
    [0xF38] = true,           /* MSR */
    [0xF3A] = true,           /* wide hints */
    [0xFB9] = true,           /* SDIV */
    [0xFBB] = true,           /* UDIV */
    [0xFE0 ... 0xFEF] = true, /* FPU of the M7 */
};

/* The number of a hint instruction, or 0 for any other. */
static unsigned hint_of(uint16_t first, uint16_t second) {
  if ((first & 0xFF0F) == 0xBF00)
    return first >> 4 & 15;
  return first == 0xF3AF && (second & 0xFF00) == 0x8000 ? second & 0xFF : 0;
}

/* Marks the conditional instructions at `start`, and returns their number. */
unsigned begin_it_block(processor_t *cpu, uint32_t start, unsigned mask) {
  unsigned count = mask ? 4 - __builtin_ctz(mask) : 0;
  const region_t *code =
      start - cpu->code->start < cpu->code->size ? cpu->code : region_at(cpu, start);
  uint32_t size = 0;
  for (unsigned i = 0; code && i < count && start + size - code->start < code->size; i++)
    size += code->bytes[start + size - code->start + 1] >= 0xE8 ? 4 : 2; /* A5.1 */
  cpu->it_start = start;
  cpu->it_bytes = size;
  return count;
}

/* Instructions that the block skips take a cycle too. */
static void count_it_block(processor_t *cpu, unsigned mask) {
  unsigned count = begin_it_block(cpu, cpu->pc + 2, mask);
  cpu->instructions += count;
  cpu->code->counts[(cpu->pc - cpu->code->start) / 2] += count;
}

/* All offsets of these instructions are multiples of `bytes`, so the base decides (A3.2.1). */
static void require_alignment(processor_t *cpu, unsigned base, unsigned bytes) {
  if (base == SP || base == PC)
    return;
  uint32_t address = get(cpu, core_register(base));
  if (address % bytes)
    raise_fault(cpu, FAULT_UNALIGNED, address);
}

/* Multiple, dual and exclusive loads and stores, and table branches. */
static void inspect_wide_access(processor_t *cpu, uint16_t first, uint16_t second) {
  bool is_narrow = (first & 0xFFE0) == 0xE8C0;
  bool is_table_branch = is_narrow && (second & 0xE0) == 0;
  if ((first & 0xFF70) == 0xE850 && !is_table_branch)
    cpu->exclusive_access = true;
  if (!is_narrow)
    require_alignment(cpu, first & 15, 4);
  else if ((second & 0xF0) == 0x50) /* LDREXH, STREXH */
    require_alignment(cpu, first & 15, 2);
}

static void inspect_coprocessor(processor_t *cpu, uint16_t first, uint16_t second) {
  enum { PRIVILEGED_ACCESS = 1, FULL_ACCESS = 3 };
  if ((second & 0x0E00) != 0x0A00)
    return;
  unsigned access = SYSTEM(cpu, CPACR) >> 20 & 3;
  if (access != FULL_ACCESS && !(access == PRIVILEGED_ACCESS && is_privileged(cpu)))
    raise_fault(cpu, FAULT_FPU_DISABLED, 0);
  else if ((first & 0xFE00) == 0xEC00 && (first & 0xFFE0) != 0xEC40)
    require_alignment(cpu, first & 15, 4);
}

static void inspect_division(processor_t *cpu, uint16_t second) {
  if (SYSTEM(cpu, CCR) & CCR_DIV_0_TRP && get(cpu, core_register(second & 15)) == 0)
    raise_fault(cpu, FAULT_DIVISION, 0);
}

/* Called before the instruction is executed. */
void inspect_instruction(processor_t *cpu, uint16_t first, uint16_t second) {
  if ((first & 0xFF00) == 0xBF00 && first & 15)
    count_it_block(cpu, first & 15);
  else if ((first & 0xEC00) == 0xEC00)
    inspect_coprocessor(cpu, first, second);
  else if ((first & 0xFE00) == 0xE800)
    inspect_wide_access(cpu, first, second);
  else if ((first & 0xF000) == 0xC000)
    require_alignment(cpu, first >> 8 & 7, 4);
  else if ((first & 0xFFD0) == 0xFB90)
    inspect_division(cpu, second);
  else if ((first & 0xFFE0) == 0xB660 || (first & 0xFFF0) == 0xF380)
    request_check(cpu); /* CPS and MSR can unmask an exception. */
  else if (hint_of(first, second) == HINT_SEV)
    cpu->event = true;
}

/* Unicorn stops after WFI, WFE and YIELD. Returns whether the last instruction was one of them. */
bool execute_hint(processor_t *cpu) {
  const uint16_t *instruction = (const uint16_t *)memory_at(cpu, cpu->pc, 2);
  unsigned hint = instruction ? hint_of(instruction[0], instruction[1]) : 0;
  if (hint == HINT_WFI || hint == HINT_WFE)
    cpu->sleep = hint == HINT_WFI ? WAITS_FOR_INTERRUPT : WAITS_FOR_EVENT;
  return hint >= HINT_YIELD && hint <= HINT_WFI;
}
