/* The registers through which step firmware reaches its UART, CAN controller and motor. */
#include <string.h>

#include "processor.h"

enum {
  UART = 0x00,
  CLOCK_HZ = 0x04,
  START = 0x08,
  CAN_WAITING = 0x0C,
  CAN_RECEIVE = 0x10,
  CAN_SEND = 0x14,
  CAN_FREE = 0x18,
  ROLL_COPY = 0x1C,
  STATUS = 0x40,
};
enum { ROLL_ADDRESS = 0x4F00142C, ROLL_BYTES = 8 };
enum { IRQ_TICK = FIRST_IRQ, IRQ_CAN };

uint32_t board_read(processor_t *cpu, uint32_t offset) {
  const board_registers_t *board = &cpu->board;
  switch (offset) {
  case CLOCK_HZ:
    return cpu->clock_hz;
  case CAN_WAITING:
    return board->waiting;
  case CAN_FREE:
    return SENT_MAX - board->sent_count;
  default:
    return offset - STATUS < sizeof board->status ? board->status[(offset - STATUS) / 4] : 0;
  }
}

static void take_frame(processor_t *cpu, uint32_t address) {
  board_registers_t *board = &cpu->board;
  uint8_t *destination = ram_at(cpu, address, sizeof(can_frame_t));
  if (destination == NULL) {
    fail(cpu, "invalid address for can_receive (0x%08x; expected a frame in RAM)", address);
  } else if (board->waiting) {
    memcpy(destination, &board->received[board->oldest], sizeof(can_frame_t));
    board->oldest = (board->oldest + 1) % RECEIVED_MAX;
    board->waiting--;
  }
}

static void send_frame(processor_t *cpu, uint32_t address) {
  board_registers_t *board = &cpu->board;
  const uint8_t *source = memory_at(cpu, address, sizeof(can_frame_t));
  can_frame_t frame;
  if (source == NULL) {
    fail(cpu, "invalid address for can_send (0x%08x; expected a frame in memory)", address);
    return;
  }
  memcpy(&frame, source, sizeof frame);
  if (frame.size > FRAME_BYTES_MAX) {
    fail(cpu, "invalid frame (%u bytes; the limit is %d)", frame.size, FRAME_BYTES_MAX);
  } else if (board->sent_count == SENT_MAX) {
    log_note(cpu, NOTE_SEND_FULL, "frames beyond %d per tick are lost; check can_free", SENT_MAX);
  } else {
    board->sent_at[board->sent_count] = current_cycle(cpu);
    board->sent[board->sent_count++] = frame;
  }
}

static void set_roll_copy(processor_t *cpu, uint32_t address) {
  if (address != 0 && ram_at(cpu, address, ROLL_BYTES) == NULL)
    fail(cpu, "invalid address for roll_copy (0x%08x; expected a decmesh_roll in RAM)", address);
  else
    cpu->board.roll_copy = address;
}

void board_write(processor_t *cpu, uint32_t offset, uint32_t value, uint32_t mask) {
  board_registers_t *board = &cpu->board;
  if (offset - STATUS < sizeof board->status) {
    uint32_t *word = &board->status[(offset - STATUS) / 4];
    *word = merged(*word, value, mask);
    board->torque_written |= offset == STATUS;
  } else if (offset == UART) {
    log_bytes(cpu, &(uint8_t){(uint8_t)value}, 1);
  } else if (offset == CAN_RECEIVE) {
    take_frame(cpu, value);
  } else if (offset == CAN_SEND) {
    send_frame(cpu, value);
  } else if (offset == ROLL_COPY) {
    set_roll_copy(cpu, value);
  } else if (offset == START && !board->started && cpu->stop == RUNNING) {
    board->started = true;
    cpu->stop = STARTED;
    request_check(cpu);
  }
}

void receive_frame(processor_t *cpu, const can_frame_t *frame) {
  board_registers_t *board = &cpu->board;
  if (board->waiting == RECEIVED_MAX)
    log_note(cpu, NOTE_RECEIVE_FULL, "the CAN receive FIFO is full; new frames are lost");
  else
    board->received[(board->oldest + board->waiting++) % RECEIVED_MAX] = *frame;
}

void begin_tick(processor_t *cpu) {
  cpu->board.torque_written = cpu->board.slept = false;
  if (cpu->board.roll_copy != 0)
    memcpy(ram_at(cpu, cpu->board.roll_copy, ROLL_BYTES), memory_at(cpu, ROLL_ADDRESS, ROLL_BYTES),
           ROLL_BYTES);
  set_pending(cpu, IRQ_TICK);
  if (cpu->board.waiting)
    set_pending(cpu, IRQ_CAN);
}
