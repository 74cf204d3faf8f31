/* Memory layout at the addresses of an STM32. The regions are generous, so that a firmware that is
 * too large for its target can still be measured. There is no heap: malloc does not link.
 */
MEMORY {
  FLASH (rx) : ORIGIN = 0x08000000, LENGTH = 2M
  RAM (rw)   : ORIGIN = 0x20000000, LENGTH = 1M
}

STACK_BYTES = DEFINED(STACK_BYTES) ? STACK_BYTES : 2048;

ENTRY(reset_handler)

SECTIONS {
  .text : {
    KEEP(*(.vectors))
    *(.text .text.*)
    *(.rodata .rodata.*)
  } > FLASH
  .ARM.exidx : { *(.ARM.exidx*) } > FLASH
  . = ALIGN(8);
  __data_load = .;

  /* The stack is at the start of RAM, so an overflow faults instead of overwriting variables. */
  .stack (NOLOAD) : {
    __stack_limit = .;
    . += STACK_BYTES;
    . = ALIGN(8);
    __stack_top = .;
  } > RAM

  .data : AT(__data_load) ALIGN(8) {
    __data_start = .;
    *(.data .data.*)
  } > RAM
  /* The linker inserts other sections of variables, such as .ccmram, before this assignment, so the
   * start-up code copies them with .data. */
  . = .;
  __data_end = .;

  .bss (NOLOAD) : ALIGN(8) {
    __bss_start = .;
    *(.bss .bss.* COMMON)
    __bss_end = .;
  } > RAM AT > RAM
}

ASSERT(__data_load + (__data_end - __data_start) <= ORIGIN(FLASH) + LENGTH(FLASH),
       "region FLASH overflowed with the initial values of variables")
