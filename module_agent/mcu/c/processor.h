/* A Cortex-M4F or M7 in simulated time. Unicorn executes the instructions; exceptions, timers and
 * registers are modelled here. Section numbers refer to the Armv7-M Architecture Reference Manual.
 *
 * A hook runs before each instruction. It counts the instruction, which advances the time, and
 * checks for the faults that Unicorn omits. At `check_at` it also looks for events, and stops the
 * engine if one is due. Exceptions are entered and left only while the engine is stopped.
 *
 * Unicorn cannot stop within an IT block, so the block is counted and executed as a whole.
 */
#pragma once

#include "engine.h"

#define NEVER UINT64_MAX
#define THUMB_STATE (1u << 24)
#define EXCEPTION_NUMBER 0x1FFu

enum {
  PAGE_BYTES = 1024,
  REGIONS_MAX = 16,
  WINDOWS_MAX = 288,
  VENDOR_REGISTERS_MAX = 4096,
  EXCEPTIONS = 256,
  BREAKPOINTS_MAX = 64,
  LOG_BYTES = 16384,
  LOOP_INSTRUCTIONS_MAX = 128,
  LOOP_REGISTERS = 55,
  FRAME_BYTES_MAX = 64,
  RECEIVED_MAX = 64,
  SENT_MAX = 16,
  STATUS_WORDS = 16,
  MPU_REGIONS = 8,
};

enum {
  NMI = 2,
  HARD_FAULT = 3,
  MEMORY_FAULT = 4,
  BUS_FAULT = 5,
  USAGE_FAULT = 6,
  SVCALL = 11,
  DEBUG_MONITOR = 12,
  PENDSV = 14,
  SYSTICK = 15,
  FIRST_IRQ = 16,
};

enum { CONTROL_UNPRIVILEGED = 1, CONTROL_PROCESS_STACK = 2, CONTROL_FP_ACTIVE = 4 };

/* The system registers, by their offset from SYSTEM_START (B3.2.2, C1.7, C1.8). */
#define SYSTEM_START 0xE0000000u
#define SYSTEM(cpu, offset) ((cpu)->system[(offset) / 4])
enum {
  ITM_PORT = 0x0000,
  ITM_TER = 0x0E00,
  ITM_TCR = 0x0E80,
  DWT_CTRL = 0x1000,
  DWT_CYCCNT = 0x1004,
  SYSTEM_CONTROL_SPACE = 0xE000,
  ICTR = 0xE004,
  ACTLR = 0xE008,
  SYST_CSR = 0xE010,
  SYST_RVR = 0xE014,
  SYST_CVR = 0xE018,
  NVIC_ISER = 0xE100,
  NVIC_ICER = 0xE180,
  NVIC_ISPR = 0xE200,
  NVIC_ICPR = 0xE280,
  NVIC_IABR = 0xE300,
  NVIC_IPR = 0xE400,
  CPUID = 0xED00,
  ICSR = 0xED04,
  VTOR = 0xED08,
  AIRCR = 0xED0C,
  SCR = 0xED10,
  CCR = 0xED14,
  SHPR = 0xED18,
  SHCSR = 0xED24,
  CFSR = 0xED28,
  HFSR = 0xED2C,
  MMFAR = 0xED34,
  BFAR = 0xED38,
  ID_PFR0 = 0xED40,
  CSSELR = 0xED84,
  CPACR = 0xED88,
  MPU_TYPE = 0xED90,
  MPU_CTRL = 0xED94,
  MPU_RNR = 0xED98,
  MPU_RBAR = 0xED9C,
  DEMCR = 0xEDFC,
  STIR = 0xEF00,
  FPCCR = 0xEF34,
  FPCAR = 0xEF38,
  FPDSCR = 0xEF3C,
  MVFR0 = 0xEF40,
  ITCMCR = 0xEF90,
  ABFSR = 0xEFA8,
  PID0 = 0xEFE0,
  SYSTEM_BYTES = 0x10000,
};
enum { SYST_ENABLE = 1, SYST_TICKINT = 2, SYST_CLKSOURCE = 4, SYST_COUNTFLAG = 1 << 16 };
enum { SCR_SLEEPONEXIT = 2, SCR_SEVONPEND = 16 };
enum { CCR_NONBASETHRDENA = 1, CCR_USERSETMPEND = 2, CCR_UNALIGN_TRP = 8, CCR_DIV_0_TRP = 16 };

#define BOARD_START 0x4F000000u

typedef enum { AWAKE, WAITS_FOR_INTERRUPT, WAITS_FOR_EVENT } sleep_t;

/* The reason why `run` returns. `Stop` in chip.py has the same values. */
typedef enum { RUNNING, DEADLINE, ASLEEP, STARTED, SEMIHOSTING, FAILED } stop_t;

typedef enum {
  FAULT_READ,
  FAULT_WRITE,
  FAULT_FETCH,
  FAULT_EXECUTE_NEVER,
  FAULT_PRIVILEGE,
  FAULT_UNDEFINED,
  FAULT_ARM_STATE,
  FAULT_FPU_DISABLED,
  FAULT_COPROCESSOR,
  FAULT_UNALIGNED,
  FAULT_DIVISION,
  FAULT_MASKED_SVC,
  FAULT_BREAKPOINT,
  FAULT_HANDLER_BREAKPOINT,
  FAULT_STACKING,
  FAULT_UNSTACKING,
  FAULT_RETURN,
} fault_t;

/* Each note is written to the log once. */
typedef enum {
  NOTE_MPU,
  NOTE_UNALIGN_TRP,
  NOTE_FPDSCR,
  NOTE_VENDOR_REGISTER,
  NOTE_RECEIVE_FULL,
  NOTE_SEND_FULL,
} note_t;

typedef struct processor processor_t;

enum { PAGE_HAS_CODE = 1, PAGE_WRITTEN = 2 };

typedef struct {
  uint32_t start, size;
  bool writable;
  uint8_t *bytes;
  uint8_t *saved; /* see `memory_save` */
  uint8_t *page_flags;
  uint64_t *counts; /* executed instructions, by halfword */
} region_t;

/* An address range of memory-mapped registers. */
typedef struct {
  processor_t *cpu;
  uint32_t start, size;
} window_t;

typedef struct {
  uint64_t words[EXCEPTIONS / 64];
} exception_set_t;

/* The description and position of a fault, or of another reason why the firmware cannot go on. */
typedef struct {
  char text[160];
  bool asks_for_value; /* The text asks for an entry in mcu.registers. */
  uint32_t pc, lr, sp, msp;
} incident_t;

typedef struct {
  incident_t incident;
  int raised;      /* the exception to take next, or 0 */
  bool unresolved; /* Further faults follow from the incident, until an exception returns. */
  uint32_t return_address;
  uint64_t timeout_at;  /* in instructions: the end of the time for the handler */
  uint64_t returned_at; /* in instructions: the last return from a handler */
} faults_t;

typedef struct {
  enum { LOOP_UNKNOWN, LOOP_REGISTERS_SAVED, LOOP_MEMORY_SAVED } stage;
  uint64_t probe_at, interval; /* in instructions */
  uint32_t registers[LOOP_REGISTERS];
  uint32_t length;
  struct {
    uint32_t address;
    uint64_t instructions; /* executed before this one */
  } path[LOOP_INSTRUCTIONS_MAX];
} idle_loop_t;

typedef struct {
  uint32_t id, size;
  uint8_t data[FRAME_BYTES_MAX];
} can_frame_t;

typedef struct {
  uint32_t status[STATUS_WORDS];
  bool started, torque_written, slept;
  can_frame_t received[RECEIVED_MAX]; /* a ring */
  uint32_t oldest, waiting;
  can_frame_t sent[SENT_MAX];
  uint64_t sent_at[SENT_MAX];
  uint32_t sent_count;
  uint32_t roll_copy; /* An address in RAM, or 0. */
} board_registers_t;

typedef struct {
  struct vendor_register {
    uint32_t address, value;
    bool used, listed;
  } table[VENDOR_REGISTERS_MAX];
  bool any_listed;
  uint32_t last_read;
} vendor_registers_t;

typedef struct {
  uint8_t bytes[LOG_BYTES];
  uint64_t cycles[LOG_BYTES];
  uint32_t size, notes;
  uint64_t lost;
  bool line_open;
} log_t;

typedef struct {
  void (*halt)(processor_t *cpu, bool faulted); /* NULL without a debugger */
  bool stepping;
  uint32_t breakpoints[BREAKPOINTS_MAX], count;
} debugger_t;

struct processor {
  uint64_t instructions, check_at;
  region_t *code;              /* the region of the current instruction */
  uint32_t pc;                 /* of the current or last instruction */
  uint32_t it_start, it_bytes; /* the conditional instructions of the current IT block */
  debugger_t debugger;
  engine_t engine;
  int trap;
  bool interrupted; /* The hook has stopped the engine. */
  stop_t stop;

  double cycles_per_instruction;
  uint32_t clock_hz;
  bool is_m7;
  uint64_t other_cycles; /* sleep, exception entry and return */
  uint64_t deadline, timers_updated_at;
  sleep_t sleep;
  bool event, woken, exclusive_access;

  exception_set_t enabled, pending, active;
  faults_t faults;
  idle_loop_t loop;

  region_t regions[REGIONS_MAX]; /* the first one is flash */
  window_t windows[WINDOWS_MAX];
  uint32_t region_count, window_count;
  uint32_t system[SYSTEM_BYTES / 4];
  uint32_t mpu[MPU_REGIONS][2]; /* RBAR and RASR */
  board_registers_t board;
  vendor_registers_t vendor;
  log_t log;
};

static inline uint32_t get(processor_t *cpu, int id) {
  uint32_t value = 0;
  cpu->engine.reg_read(cpu->engine.handle, id, &value);
  return value;
}

static inline void set(processor_t *cpu, int id, uint32_t value) {
  cpu->engine.reg_write(cpu->engine.handle, id, &value);
}

/* The engine's identifier of r0 to r15. */
static inline int core_register(unsigned number) {
  static const int SPECIAL[] = {CPU_SP, CPU_LR, CPU_PC};
  return number < 13 ? CPU_R0 + (int)number : SPECIAL[number - 13];
}

static inline uint64_t current_cycle(const processor_t *cpu) {
  return cpu->other_cycles + (uint64_t)((double)cpu->instructions * cpu->cycles_per_instruction);
}

static inline uint64_t earlier(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* Look for events before the next instruction. */
static inline void request_check(processor_t *cpu) { cpu->check_at = 0; }

static inline bool contains(const exception_set_t *exceptions, int number) {
  return exceptions->words[number / 64] >> number % 64 & 1;
}

static inline void assign(exception_set_t *exceptions, int number, bool member) {
  uint64_t *word = &exceptions->words[number / 64], bit = 1ull << number % 64;
  *word = member ? *word | bit : *word & ~bit;
}

/* The bits of `mask` from `value`, and the others from `old`. */
static inline uint32_t merged(uint32_t old, uint32_t value, uint32_t mask) {
  return (old & ~mask) | (value & mask);
}

/* execution.c */
bool attach_hooks(processor_t *cpu);
stop_t run(processor_t *cpu, uint64_t deadline, bool until_asleep);
void clear_exclusive_monitor(processor_t *cpu);

/* instructions.c */
extern const bool NEEDS_INSPECTION[1 << 12];
void inspect_instruction(processor_t *cpu, uint16_t first, uint16_t second);
unsigned begin_it_block(processor_t *cpu, uint32_t start, unsigned mask);
bool execute_hint(processor_t *cpu);

/* idle_loop.c */
void probe_idle_loop(processor_t *cpu, uint32_t address, uint64_t limit);
void abandon_probe(processor_t *cpu);

/* memory.c */
bool map_memory(processor_t *cpu, uint32_t start, uint32_t size, bool writable);
void free_memory(processor_t *cpu);
region_t *region_at(processor_t *cpu, uint32_t address);
uint8_t *memory_at(processor_t *cpu, uint32_t address, size_t size);
uint8_t *ram_at(processor_t *cpu, uint32_t address, size_t size);
void memory_save(processor_t *cpu);
bool memory_equals_saved(processor_t *cpu);
uint64_t instructions_between(processor_t *cpu, uint32_t start, uint32_t end);
void clear_counts(processor_t *cpu);
bool on_tlb_fill(void *handle, uint64_t page, int access, tlb_entry_t *entry, void *context);
fault_t fetch_fault(processor_t *cpu, uint32_t address);
bool watch_accesses(processor_t *cpu, uint32_t first, uint32_t last);

/* exceptions.c */
bool is_privileged(processor_t *cpu);
uint32_t get_privileged(processor_t *cpu, int id);
void enter_exception(processor_t *cpu, int number);
void return_from_exception(processor_t *cpu);

/* nvic.c */
void set_pending(processor_t *cpu, int number);
bool can_preempt(processor_t *cpu, int number);
int preempting_exception(processor_t *cpu, bool ignore_primask);
int active_count(const processor_t *cpu);
bool nvic_read(processor_t *cpu, uint32_t offset, uint32_t *value);
bool nvic_write(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask);

/* faults.c */
bool in_fault_handler(const processor_t *cpu);
bool has_incident(const processor_t *cpu);
void end_incident(processor_t *cpu);
void raise_fault(processor_t *cpu, fault_t fault, uint32_t address);
void take_fault(processor_t *cpu);
bool pend_fault(processor_t *cpu, fault_t fault);
void record_software_fault(processor_t *cpu, int number);
__attribute__((format(printf, 2, 3))) void record_cause(processor_t *cpu, const char *format, ...);
__attribute__((format(printf, 2, 3))) void fail(processor_t *cpu, const char *format, ...);

/* timers.c */
void update_timers(processor_t *cpu);
uint64_t next_timer_interrupt(const processor_t *cpu);

/* register_bus.c */
bool map_registers(processor_t *cpu, uint32_t start, uint32_t size);
bool peek_register(processor_t *cpu, uint32_t address, uint32_t *value);

/* system_registers.c */
void reset_processor(processor_t *cpu, uint32_t vector_table, bool is_m7);
uint32_t system_read(processor_t *cpu, uint32_t offset);
void system_write(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask);

/* board_registers.c */
uint32_t board_read(processor_t *cpu, uint32_t offset);
void board_write(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask);
void receive_frame(processor_t *cpu, const can_frame_t *frame);
void begin_tick(processor_t *cpu);

/* vendor_registers.c */
void list_vendor_register(processor_t *cpu, uint32_t address, uint32_t value);
uint32_t vendor_read(processor_t *cpu, uint32_t address);
bool vendor_peek(processor_t *cpu, uint32_t address, uint32_t *value);
void vendor_write(processor_t *cpu, uint32_t address, uint32_t value, uint32_t mask);

/* log.c */
void log_bytes(processor_t *cpu, const void *bytes, size_t size);
__attribute__((format(printf, 3, 4))) void log_note(processor_t *cpu, note_t note,
                                                    const char *format, ...);
