/* The system control space, DWT and ITM. Reserved parts of the system control space read as zero
 * and ignore writes. A DWT or ITM register without behaviour here is plain memory.
 */
#include <string.h>

#include "processor.h"

enum { AIRCR_KEY = 0x05FA, AIRCR_PRIGROUP = 0x700, AIRCR_SYSRESETREQ = 4, MPU_ENABLE = 1 };

enum { RBAR_REGION = 15, RBAR_VALID = 16, MPU_ALIASES_BYTES = 32 };

/* The read-only registers that describe the core. The features are those of QEMU's models. */
static void identify(processor_t *cpu) {
  static const uint32_t FEATURES[2][13] = {
      {0x30, 0x200, 0x100000, 0, 0x30, 0, 0, 0, 0x01141110, 0x02111000, 0x21112231, 0x01111110,
       0x01310102},
      {0x30, 0x200, 0x100000, 0, 0x100030, 0, 0x1000000, 0, 0x01101110, 0x02112000, 0x20232231,
       0x01111131, 0x01310132},
  };
  static const uint32_t FPU[2][3] = {{0x10110021, 0x11000011, 0}, {0x10110221, 0x12000011, 0x40}};
  static const uint32_t COMPONENT[] = {0x00, 0xB0, 0x1B, 0x00, 0x0D, 0xE0, 0x05, 0xB1};
  memcpy(&SYSTEM(cpu, ID_PFR0), FEATURES[cpu->is_m7], sizeof *FEATURES);
  memcpy(&SYSTEM(cpu, MVFR0), FPU[cpu->is_m7], sizeof *FPU);
  memcpy(&SYSTEM(cpu, PID0), COMPONENT, sizeof COMPONENT);
  SYSTEM(cpu, CPUID) = cpu->is_m7 ? 0x411FC272 : 0x410FC241;
  SYSTEM(cpu, ICTR) = (EXCEPTIONS - FIRST_IRQ - 1) / 32;
  SYSTEM(cpu, MPU_TYPE) = MPU_REGIONS << 8;
}

void reset_processor(processor_t *cpu, uint32_t vector_table, bool is_m7) {
  static const int ALWAYS_ENABLED[] = {NMI, HARD_FAULT, SVCALL, PENDSV, SYSTICK};
  for (size_t i = 0; i < sizeof ALWAYS_ENABLED / sizeof *ALWAYS_ENABLED; i++)
    assign(&cpu->enabled, ALWAYS_ENABLED[i], true);
  cpu->is_m7 = is_m7;
  identify(cpu);
  SYSTEM(cpu, VTOR) = vector_table;
  SYSTEM(cpu, AIRCR) = 0xFA050000;
  SYSTEM(cpu, CCR) = 0x200;                        /* STKALIGN */
  SYSTEM(cpu, FPCCR) = 0xC0000000;                 /* ASPEN, LSPEN */
  SYSTEM(cpu, ITM_TCR) = SYSTEM(cpu, ITM_TER) = 1; /* as set by a debug probe */
}

/* RBAR and RASR, and their three aliases (B3.5). The regions are stored, but protect nothing. */
static bool is_mpu_region(uint32_t offset) { return offset - MPU_RBAR < MPU_ALIASES_BYTES; }

static bool is_rasr(uint32_t offset) { return (offset - MPU_RBAR) & 4; }

static uint32_t read_mpu_region(const processor_t *cpu, uint32_t offset) {
  uint32_t region = SYSTEM(cpu, MPU_RNR);
  return cpu->mpu[region][is_rasr(offset)] | (is_rasr(offset) ? 0 : region);
}

static bool select_mpu_region(processor_t *cpu, uint32_t region) {
  if (region < MPU_REGIONS)
    SYSTEM(cpu, MPU_RNR) = region;
  return region < MPU_REGIONS;
}

static void write_mpu_region(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask) {
  if (!is_rasr(offset) && value & RBAR_VALID && !select_mpu_region(cpu, value & RBAR_REGION))
    return;
  uint32_t *word = &cpu->mpu[SYSTEM(cpu, MPU_RNR)][is_rasr(offset)];
  *word = merged(*word, value, mask & (is_rasr(offset) ? 0x173FFF3F : ~0x1Fu));
}

/* Has no effect that the firmware can observe. */
uint32_t system_read(processor_t *cpu, uint32_t offset) {
  enum { ITM_PORTS_BYTES = 128, ITM_READY = 1 };
  uint32_t value;
  update_timers(cpu);
  if (offset < ITM_PORTS_BYTES)
    return ITM_READY;
  if (is_mpu_region(offset))
    return read_mpu_region(cpu, offset);
  return nvic_read(cpu, offset, &value) ? value : SYSTEM(cpu, offset);
}

static void write_aircr(processor_t *cpu, uint32_t value) {
  if (value >> 16 != AIRCR_KEY)
    return;
  SYSTEM(cpu, AIRCR) = merged(SYSTEM(cpu, AIRCR), value, AIRCR_PRIGROUP);
  if (value & AIRCR_SYSRESETREQ)
    fail(cpu, "a system reset is not emulated (write to AIRCR)");
}

static uint32_t writable_bits(const processor_t *cpu, uint32_t offset) {
  switch (offset) {
  case SYST_CSR:
    return SYST_ENABLE | SYST_TICKINT | SYST_CLKSOURCE;
  case SYST_RVR:
    return 0xFFFFFF;
  case VTOR:
    return ~0x7Fu;
  case CCR: /* The M7 also has cache and branch prediction bits. */
    return cpu->is_m7 ? 0x7031B : 0x31B;
  case CSSELR:
    return 0xF;
  case CPACR:
    return 0xF00000;
  case MPU_CTRL:
    return 7;
  case FPCCR:
    return 0xC000017B;
  case FPCAR:
    return ~7u;
  case FPDSCR:
    return 0x07C00000;
  case ACTLR:
  case SCR:
  case MMFAR:
  case BFAR:
  case DEMCR:
    return UINT32_MAX;
  case ITCMCR ... ABFSR:
    return cpu->is_m7 ? UINT32_MAX : 0;
  default:
    return offset < SYSTEM_CONTROL_SPACE ? UINT32_MAX : 0;
  }
}

static void note_missing_feature(processor_t *cpu, uint32_t offset, uint32_t value) {
  if (offset == MPU_CTRL && value & MPU_ENABLE)
    log_note(cpu, NOTE_MPU, "the MPU is not emulated; it permits every access");
  else if (offset == CCR && value & CCR_UNALIGN_TRP)
    log_note(cpu, NOTE_UNALIGN_TRP, "CCR.UNALIGN_TRP is not emulated; LDR and STR do not trap");
  else if (offset == FPDSCR && value)
    log_note(cpu, NOTE_FPDSCR, "FPDSCR is not emulated; handlers start with FPSCR = 0");
}

/* `mask` selects the written bytes. The other bytes of `value` are zero. */
void system_write(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask) {
  update_timers(cpu);
  request_check(cpu);
  if (nvic_write(cpu, offset, value, mask))
    return;
  switch (offset) {
  case ITM_PORT:
    if (SYSTEM(cpu, ITM_TCR) & SYSTEM(cpu, ITM_TER) & 1)
      log_bytes(cpu, &value, __builtin_popcount(mask) / 8);
    break;
  case SYST_CVR:
    SYSTEM(cpu, SYST_CVR) = 0;
    SYSTEM(cpu, SYST_CSR) &= ~SYST_COUNTFLAG;
    break;
  case AIRCR:
    write_aircr(cpu, value);
    break;
  case MPU_RNR:
    select_mpu_region(cpu, merged(SYSTEM(cpu, MPU_RNR), value, mask));
    break;
  case MPU_RBAR ... MPU_RBAR + MPU_ALIASES_BYTES - 1:
    write_mpu_region(cpu, offset, value, mask);
    break;
  case CFSR:
  case HFSR:
    SYSTEM(cpu, offset) &= ~value;
    break;
  default:
    note_missing_feature(cpu, offset, value);
    SYSTEM(cpu, offset) = merged(SYSTEM(cpu, offset), value, mask & writable_bits(cpu, offset));
  }
}
