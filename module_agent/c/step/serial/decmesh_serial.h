/* Runs decmesh_step on a real microcontroller, in lockstep with the emulated robot.
 *
 * To port it, write the two UART functions. In a project of your own, add serial.c and your step
 * function, set up the UART (8N1, no flow control), and call decmesh_serve.
 */
#ifndef DECMESH_SERIAL_H
#define DECMESH_SERIAL_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Waits for the next byte. A request is a burst, so keep up with the baud rate or buffer it. */
uint8_t decmesh_uart_read(void);

/* Sends one byte, and waits if the UART is busy. */
void decmesh_uart_write(uint8_t byte);

/* Answers the host's requests, and never returns. It resets the chip whenever a run starts or the
 * board is plugged in, so that all variables have their initial values. */
void decmesh_serve(void);

/* Adds text to the board's log. Outside decmesh_step, the text is dropped. */
void decmesh_serial_log(const char *text, uint32_t size);

/* Reports a crash at a code address, and resets the chip. Call it from a fault handler. */
void decmesh_serial_crash(uint32_t address);

#ifdef __cplusplus
}
#endif

#endif
