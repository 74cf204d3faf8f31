/* Serves decmesh_step over the UART, and forwards printf and crashes to the host. */
#include <stddef.h>

#include "decmesh_serial.h"

enum { STACKED_PC = 6 };

int main(void) { decmesh_serve(); }

/* The C library writes all its output through this function. */
int _write_r(void *context, int file, const void *text, size_t size) {
  (void)context;
  (void)file;
  decmesh_serial_log(text, size);
  return (int)size;
}

__attribute__((used)) static void report_crash(const uint32_t *exception_frame) {
  decmesh_serial_crash(exception_frame[STACKED_PC]);
}

/* All faults escalate to this one, as do abort and exit. */
__attribute__((naked)) void HardFault_Handler(void) {
  __asm__ volatile("mov r0, sp\n\tb report_crash");
}
