/* Flash and RAM, and the instruction counts by address. */
#include <stdlib.h>
#include <string.h>

#include "processor.h"

/* The size of the aligned block of addresses that is taken for the chip's flash. */
#define FLASH_BLOCK_BYTES (2u << 20)

bool map_memory(processor_t *cpu, uint32_t start, uint32_t size, bool writable) {
  if (cpu->region_count == REGIONS_MAX || (uint64_t)start + size > SYSTEM_START)
    return false;
  region_t *region = cpu->code = &cpu->regions[cpu->region_count++];
  *region = (region_t){
      .start = start,
      .size = size,
      .writable = writable,
      .bytes = calloc(size + 2, 1), /* Two halfwords are read of every instruction. */
      .saved = calloc(size, 1),
      .page_flags = calloc(size / PAGE_BYTES, 1),
      .counts = calloc(size / 2, sizeof(uint64_t)),
  };
  uint32_t permissions = MAY_READ | MAY_EXECUTE | (writable ? MAY_WRITE : 0);
  return region->bytes && region->saved && region->page_flags && region->counts &&
         cpu->engine.mem_map_ptr(cpu->engine.handle, start, size, permissions, region->bytes) ==
             ENGINE_OK;
}

void free_memory(processor_t *cpu) {
  for (region_t *region = cpu->regions; region < cpu->regions + cpu->region_count; region++) {
    free(region->bytes);
    free(region->saved);
    free(region->page_flags);
    free(region->counts);
  }
}

region_t *region_at(processor_t *cpu, uint32_t address) {
  for (region_t *region = cpu->regions; region < cpu->regions + cpu->region_count; region++) {
    if (address - region->start < region->size)
      return region;
  }
  return NULL;
}

/* Returns NULL unless one region contains all `size` bytes. */
uint8_t *memory_at(processor_t *cpu, uint32_t address, size_t size) {
  region_t *region = region_at(cpu, address);
  if (region == NULL || size > region->size - (address - region->start))
    return NULL;
  return region->bytes + (address - region->start);
}

uint8_t *ram_at(processor_t *cpu, uint32_t address, size_t size) {
  uint8_t *bytes = memory_at(cpu, address, size);
  return bytes && region_at(cpu, address)->writable ? bytes : NULL;
}

/* Copies the pages to which the firmware has ever stored. */
void memory_save(processor_t *cpu) {
  for (region_t *region = cpu->regions; region < cpu->regions + cpu->region_count; region++) {
    for (uint32_t at = 0; region->writable && at < region->size; at += PAGE_BYTES) {
      if (region->page_flags[at / PAGE_BYTES] & PAGE_WRITTEN)
        memcpy(region->saved + at, region->bytes + at, PAGE_BYTES);
    }
  }
}

bool memory_equals_saved(processor_t *cpu) {
  for (region_t *region = cpu->regions; region < cpu->regions + cpu->region_count; region++) {
    for (uint32_t at = 0; region->writable && at < region->size; at += PAGE_BYTES) {
      if (region->page_flags[at / PAGE_BYTES] & PAGE_WRITTEN &&
          memcmp(region->saved + at, region->bytes + at, PAGE_BYTES) != 0)
        return false;
    }
  }
  return true;
}

uint64_t instructions_between(processor_t *cpu, uint32_t start, uint32_t end) {
  uint64_t total = 0;
  for (region_t *region = cpu->regions; region < cpu->regions + cpu->region_count; region++) {
    if (end <= region->start)
      continue;
    uint32_t last = earlier(end - region->start, region->size);
    for (uint32_t at = start > region->start ? start - region->start : 0; at < last;) {
      if (region->page_flags[at / PAGE_BYTES] & PAGE_HAS_CODE) {
        total += region->counts[at / 2];
        at += 2;
      } else {
        at += PAGE_BYTES - at % PAGE_BYTES;
      }
    }
  }
  return total;
}

void clear_counts(processor_t *cpu) {
  for (region_t *region = cpu->regions; region < cpu->regions + cpu->region_count; region++) {
    for (uint32_t at = 0; at < region->size; at += PAGE_BYTES) {
      if (region->page_flags[at / PAGE_BYTES] & PAGE_HAS_CODE)
        memset(&region->counts[at / 2], 0, PAGE_BYTES / 2 * sizeof(uint64_t));
    }
  }
}

/* Before a memory hook, Unicorn stores the IT state of the current instruction. Translated code
 * expects it to stay zero, and would pass it on to the next block.
 */
static void discard_it_state(processor_t *cpu) {
  if (cpu->it_bytes)
    set(cpu, CPU_EPSR, get(cpu, CPU_EPSR) & THUMB_STATE);
}

/* Unicorn checks each store to an executable page for self-modifying code, which is slow. So a page
 * becomes executable only when code is fetched from it.
 */
bool on_tlb_fill(void *handle, uint64_t page, int access, tlb_entry_t *entry, void *context) {
  processor_t *cpu = context;
  (void)handle;
  if (access != ACCESS_FETCH)
    discard_it_state(cpu);
  entry->address = page;
  region_t *region = region_at(cpu, page);
  if (region == NULL) {
    entry->permissions = access == ACCESS_FETCH ? MAY_EXECUTE : MAY_READ | MAY_WRITE;
    return true;
  }
  uint8_t *flags = &region->page_flags[(page - region->start) / PAGE_BYTES];
  if (access == ACCESS_WRITE && !(*flags & PAGE_WRITTEN))
    abandon_probe(cpu); /* The page is missing from the saved memory. */
  *flags |= access == ACCESS_FETCH ? PAGE_HAS_CODE : access == ACCESS_WRITE ? PAGE_WRITTEN : 0;
  entry->permissions = MAY_READ | (*flags & PAGE_HAS_CODE ? MAY_EXECUTE : 0) |
                       (*flags & PAGE_WRITTEN ? MAY_WRITE : 0);
  return true;
}

fault_t fetch_fault(processor_t *cpu, uint32_t address) {
  bool is_peripheral = address - 0x40000000u < 0x20000000u || address >= 0xA0000000u; /* B3.1 */
  if (is_peripheral)
    return FAULT_EXECUTE_NEVER;
  return get(cpu, CPU_EPSR) & THUMB_STATE ? FAULT_FETCH : FAULT_ARM_STATE;
}

static bool on_invalid_access(void *handle, int access, uint64_t address, int size, int64_t value,
                              void *context) {
  processor_t *cpu = context;
  (void)handle, (void)size, (void)value;
  if (access == ACCESS_FETCH_UNMAPPED || access == ACCESS_FETCH_PROTECTED) {
    raise_fault(cpu, fetch_fault(cpu, address), address);
    return false;
  }
  discard_it_state(cpu);
  if (access == ACCESS_WRITE_UNMAPPED || access == ACCESS_WRITE_PROTECTED)
    raise_fault(cpu, FAULT_WRITE, address);
  else if (address >= PAGE_BYTES && (address ^ cpu->regions[0].start) < FLASH_BLOCK_BYTES) {
    cpu->faults.incident.asks_for_value |= !has_incident(cpu);
    fail(cpu,
         "flash outside the ELF is not emulated (read from 0x%08x; set its value in "
         "mcu.registers)",
         (uint32_t)address);
  } else
    raise_fault(cpu, FAULT_READ, address);
  return false;
}

/* The range should exclude RAM, because stores within the range of a hook are slow. */
bool watch_accesses(processor_t *cpu, uint32_t first, uint32_t last) {
  size_t hook;
  return cpu->engine.hook_add(cpu->engine.handle, &hook, HOOK_INVALID_ACCESS, on_invalid_access,
                              cpu, first, last) == ENGINE_OK;
}
