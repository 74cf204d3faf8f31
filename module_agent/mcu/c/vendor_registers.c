/* Stand-ins for the registers of vendor peripherals, which are not emulated.
 *
 * A register that the scenario lists always reads its value. If the scenario lists any, the others
 * are plain memory. Otherwise an access stops the firmware, except to the debug components.
 */
#include "processor.h"

/* Returns an address's entry in the hash table, a free entry for it, or NULL if there is neither.
 */
static struct vendor_register *find_entry(processor_t *cpu, uint32_t address) {
  uint32_t hash = address * 2654435761u >> 20;
  for (uint32_t i = 0; i < VENDOR_REGISTERS_MAX; i++) {
    struct vendor_register *entry = &cpu->vendor.table[(hash + i) % VENDOR_REGISTERS_MAX];
    if (!entry->used || entry->address == address)
      return entry;
  }
  return NULL;
}

/* Finds or adds an entry. Returns NULL if the table is full. */
static struct vendor_register *entry_of(processor_t *cpu, uint32_t address) {
  struct vendor_register *entry = find_entry(cpu, address);
  if (entry != NULL && !entry->used)
    *entry = (struct vendor_register){.address = address, .used = true};
  return entry;
}

void list_vendor_register(processor_t *cpu, uint32_t address, uint32_t value) {
  struct vendor_register *entry = entry_of(cpu, address);
  if (entry != NULL)
    *entry = (struct vendor_register){address, value, .used = true, .listed = true};
  cpu->vendor.any_listed = true;
}

static struct vendor_register *accessed(processor_t *cpu, uint32_t address, const char *access) {
  bool is_debug_component = address >= SYSTEM_START;
  struct vendor_register *entry = entry_of(cpu, address);
  if (entry == NULL)
    fail(cpu, "peripherals are not emulated (%s 0x%08x exceeds the limit of %d registers)", access,
         address, VENDOR_REGISTERS_MAX);
  else if (!is_debug_component && !cpu->vendor.any_listed) {
    cpu->faults.incident.asks_for_value |= !has_incident(cpu);
    fail(cpu, "peripherals are not emulated (%s 0x%08x; set read values in mcu.registers)", access,
         address);
  } else if (!is_debug_component && !entry->listed)
    log_note(cpu, NOTE_VENDOR_REGISTER,
             "peripherals are not emulated; 0x%08x and other registers that are not in "
             "mcu.registers are plain memory",
             address);
  return entry;
}

uint32_t vendor_read(processor_t *cpu, uint32_t address) {
  const struct vendor_register *entry = accessed(cpu, address, "read from");
  cpu->vendor.last_read = address;
  return entry ? entry->value : 0;
}

/* Reads without adding an entry or a note. Returns false if the read would stop the firmware. */
bool vendor_peek(processor_t *cpu, uint32_t address, uint32_t *value) {
  const struct vendor_register *entry = find_entry(cpu, address);
  *value = entry ? entry->value : 0;
  return entry != NULL && (cpu->vendor.any_listed || address >= SYSTEM_START);
}

void vendor_write(processor_t *cpu, uint32_t address, uint32_t value, uint32_t mask) {
  struct vendor_register *entry = accessed(cpu, address, "write to");
  if (entry != NULL && !entry->listed)
    entry->value = merged(entry->value, value, mask);
}
