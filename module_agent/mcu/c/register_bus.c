/* Routes the accesses to memory-mapped registers. Each becomes an access to one aligned word. */
#include "processor.h"

enum { BOARD_BYTES = 0x1000, PUSH_BYTES_MAX = 128 };

static bool is_system(uint32_t address) { return address - SYSTEM_START < SYSTEM_BYTES; }

static bool is_board(uint32_t address) { return address - BOARD_START < BOARD_BYTES; }

/* In the aliases at 0x22000000 and 0x42000000, each word stands for one bit. */
static bool is_bit_band(uint32_t address) { return address >> 25 == 0x11 || address >> 25 == 0x21; }

static uint32_t aliased_word(uint32_t address) {
  return (address & 0xF0000000) | (address >> 5 & 0xFFFFC);
}

static uint32_t aliased_bit(uint32_t address) { return 1u << (address >> 2 & 31); }

static bool is_permitted(processor_t *cpu, uint32_t address) {
  uint32_t offset = address - SYSTEM_START;
  if (offset < SYSTEM_CONTROL_SPACE || is_privileged(cpu) ||
      (offset == STIR && SYSTEM(cpu, CCR) & CCR_USERSETMPEND))
    return true;
  raise_fault(cpu, FAULT_PRIVILEGE, address);
  return false;
}

static uint32_t read_system(processor_t *cpu, uint32_t address) {
  abandon_probe(cpu); /* Only these registers change between events. */
  if (!is_permitted(cpu, address))
    return 0;
  uint32_t value = system_read(cpu, address - SYSTEM_START);
  if (address - SYSTEM_START == SYST_CSR)
    SYSTEM(cpu, SYST_CSR) &= ~SYST_COUNTFLAG;
  return value;
}

static bool is_in_sram_space(uint32_t address) { return address >> 29 == 1; }

/* A push writes before it moves the stack pointer, which therefore does not show the overflow. */
static bool is_push_below_sram(processor_t *cpu, uint32_t address) {
  return is_in_sram_space(address + PUSH_BYTES_MAX) && get(cpu, CPU_SP) - address <= PUSH_BYTES_MAX;
}

static uint32_t read_word(processor_t *cpu, uint32_t address) {
  const uint32_t *memory = (uint32_t *)memory_at(cpu, address, 4);
  if (memory)
    return *memory;
  if (is_system(address))
    return read_system(cpu, address);
  if (is_board(address))
    return board_read(cpu, address - BOARD_START);
  if (is_bit_band(address))
    return (read_word(cpu, aliased_word(address)) & aliased_bit(address)) != 0;
  if (!is_in_sram_space(address))
    return vendor_read(cpu, address);
  raise_fault(cpu, FAULT_READ, address);
  return 0;
}

static void write_word(processor_t *cpu, uint32_t address, uint32_t value, uint32_t mask) {
  uint32_t *memory = (uint32_t *)ram_at(cpu, address, 4);
  if (memory) {
    *memory = merged(*memory, value, mask);
  } else if (is_system(address)) {
    if (is_permitted(cpu, address))
      system_write(cpu, address - SYSTEM_START, value, mask);
  } else if (is_board(address)) {
    board_write(cpu, address - BOARD_START, value, mask);
  } else if (is_bit_band(address)) {
    uint32_t bit = aliased_bit(address);
    write_word(cpu, aliased_word(address), value & 1 ? bit : 0, bit);
  } else if (is_in_sram_space(address)) {
    raise_fault(cpu, FAULT_WRITE, address);
  } else if (is_push_below_sram(cpu, address)) {
    fail(cpu, "stack overflow (a push to 0x%08x, below the RAM)", address);
  } else {
    vendor_write(cpu, address, value, mask);
  }
}

static uint32_t size_mask(unsigned size) { return size < 4 ? (1u << 8 * size) - 1 : UINT32_MAX; }

static uint64_t on_read(void *handle, uint64_t offset, unsigned size, void *context) {
  const window_t *window = context;
  uint32_t address = window->start + offset;
  (void)handle;
  return read_word(window->cpu, address & ~3u) >> address % 4 * 8 & size_mask(size);
}

static void on_write(void *handle, uint64_t offset, unsigned size, uint64_t value, void *context) {
  const window_t *window = context;
  uint32_t address = window->start + offset, shift = address % 4 * 8;
  uint32_t mask = size_mask(size) << shift;
  (void)handle;
  abandon_probe(window->cpu);
  write_word(window->cpu, address & ~3u, (uint32_t)value << shift & mask, mask);
}

bool map_registers(processor_t *cpu, uint32_t start, uint32_t size) {
  if (cpu->window_count == WINDOWS_MAX)
    return false;
  window_t *window = &cpu->windows[cpu->window_count++];
  *window = (window_t){cpu, start, size};
  return cpu->engine.mmio_map(cpu->engine.handle, start, size, on_read, window, on_write, window) ==
         ENGINE_OK;
}

static bool is_in_window(const processor_t *cpu, uint32_t address) {
  for (const window_t *window = cpu->windows; window < cpu->windows + cpu->window_count; window++) {
    if (address - window->start < window->size)
      return true;
  }
  return false;
}

/* Reads an aligned word for the debugger, as `read_word` but without side effects. */
bool peek_register(processor_t *cpu, uint32_t address, uint32_t *value) {
  const uint32_t *memory = (uint32_t *)memory_at(cpu, address, 4);
  if (memory) {
    *value = *memory;
  } else if (is_system(address)) {
    *value = system_read(cpu, address - SYSTEM_START);
  } else if (is_board(address)) {
    *value = board_read(cpu, address - BOARD_START);
  } else if (is_bit_band(address)) {
    if (!peek_register(cpu, aliased_word(address), value))
      return false;
    *value = (*value & aliased_bit(address)) != 0;
  } else {
    return is_in_window(cpu, address) && vendor_peek(cpu, address, value);
  }
  return true;
}
