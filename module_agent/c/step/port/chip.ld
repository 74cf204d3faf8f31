/* Memory layout at the addresses of an STM32. Set the lengths to those of your chip. */
MEMORY {
  FLASH (rx) : ORIGIN = 0x08000000, LENGTH = 2M
  RAM (rwx)  : ORIGIN = 0x20000000, LENGTH = 1M
}

STACK_BYTES = DEFINED(STACK_BYTES) ? STACK_BYTES : 8K;

ENTRY(Reset_Handler)

SECTIONS {
  .text : {
    KEEP(*(.vectors))
    *(.text .text.*)
    *(.rodata .rodata.*)
    . = ALIGN(4);
    __init_array_start = .;
    KEEP(*(.preinit_array))
    KEEP(*(SORT(.init_array.*)))
    KEEP(*(.init_array))
    __init_array_end = .;
    KEEP(*(.fini_array*))
  } > FLASH

  /* The unwind tables of C++ exceptions. */
  .ARM.extab : { *(.ARM.extab*) } > FLASH
  .ARM.exidx : {
    __exidx_start = .;
    *(.ARM.exidx*)
    __exidx_end = .;
  } > FLASH

  /* The stack is at the start of RAM, so an overflow faults instead of overwriting variables. */
  .stack (NOLOAD) : {
    __stack_limit = .;
    . += STACK_BYTES;
    . = ALIGN(8);
    __stack_top = .;
  } > RAM

  .data : ALIGN(8) {
    __data_start = .;
    *(.data .data.*)
    __data_end = .;
  } > RAM AT > FLASH
  __data_load = LOADADDR(.data);

  .bss (NOLOAD) : ALIGN(8) {
    __bss_start = .;
    *(.bss .bss.* COMMON)
    . = ALIGN(8);
    __bss_end = .;
  } > RAM AT > RAM

  __heap_start = __bss_end;
  __heap_end = ORIGIN(RAM) + LENGTH(RAM);
}
