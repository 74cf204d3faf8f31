/* The two UART functions for an STM32F405. Replace this file for another chip.
 *
 * It uses USART1 (TX on PA9, RX on PA10) and the internal 16 MHz clock.
 */
#include "decmesh_serial.h"

/* decmesh firmware defines DECMESH_BAUD as the board's serial.baud in the scenario. */
#ifndef DECMESH_BAUD
#define DECMESH_BAUD 115200
#endif
#ifndef BAUD
#define BAUD DECMESH_BAUD
#endif

#define REGISTER(address) (*(volatile uint32_t *)(address))
#define RCC_AHB1ENR REGISTER(0x40023830)
#define RCC_APB2ENR REGISTER(0x40023844)
#define GPIOA_MODER REGISTER(0x40020000)
#define GPIOA_PUPDR REGISTER(0x4002000C)
#define GPIOA_AFRH REGISTER(0x40020024)
#define USART_SR REGISTER(0x40011000)
#define USART_DR REGISTER(0x40011004)
#define USART_BRR REGISTER(0x40011008)
#define USART_CR1 REGISTER(0x4001100C)
#define NVIC_ISER1 REGISTER(0xE000E104)
#define NVIC_ICER1 REGISTER(0xE000E184)
#define NVIC_ICPR1 REGISTER(0xE000E284)

enum {
  CLOCK_HZ = 16000000,
  DIVISOR = (CLOCK_HZ + BAUD / 2) / BAUD,
  GPIOA_CLOCK = 1 << 0,
  USART1_CLOCK = 1 << 4,
  PINS_ALTERNATE = 2 << 18 | 2 << 20,
  PINS_USART1 = 7 << 4 | 7 << 8,
  RX_PULL_UP = 1 << 20,
  SR_RECEIVED = 1 << 5,
  SR_CAN_SEND = 1 << 7,
  CR1_RECEIVER = 1 << 2,
  CR1_TRANSMITTER = 1 << 3,
  CR1_RECEIVE_INTERRUPT = 1 << 5,
  CR1_ENABLE = 1 << 13,
  USART1_IRQ = 1 << (37 - 32),
};

_Static_assert(DIVISOR >= 16, "serial.baud is too high for this clock; use at most 1000000");

/* Runs before main. */
__attribute__((constructor)) static void set_up_uart(void) {
  RCC_AHB1ENR |= GPIOA_CLOCK;
  RCC_APB2ENR |= USART1_CLOCK;
  (void)RCC_APB2ENR; /* The clocks need two cycles to start. */
  GPIOA_AFRH |= PINS_USART1;
  GPIOA_PUPDR |= RX_PULL_UP;
  GPIOA_MODER |= PINS_ALTERNATE;
  USART_BRR = DIVISOR;
  USART_CR1 = CR1_ENABLE | CR1_TRANSMITTER | CR1_RECEIVER | CR1_RECEIVE_INTERRUPT;
}

/* Optional: it saves power, and a core of the host under QEMU. The interrupt is never taken. */
static void sleep_until_received(void) {
  __asm__ volatile("cpsid i" ::: "memory");
  NVIC_ICPR1 = USART1_IRQ;
  NVIC_ISER1 = USART1_IRQ;
  if (!(USART_SR & SR_RECEIVED))
    __asm__ volatile("dsb\n\twfi" ::: "memory");
  NVIC_ICER1 = USART1_IRQ;
  __asm__ volatile("dsb\n\tisb\n\tcpsie i" ::: "memory");
}

uint8_t decmesh_uart_read(void) {
  while (!(USART_SR & SR_RECEIVED))
    sleep_until_received();
  return (uint8_t)USART_DR;
}

void decmesh_uart_write(uint8_t byte) {
  while (!(USART_SR & SR_CAN_SEND)) {
  }
  USART_DR = byte;
}
