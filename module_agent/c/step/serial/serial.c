/* The chip's side of the serial protocol. It needs no change for another Cortex-M.
 *
 * A packet is a kind, a session, a sequence number, a body and a CRC-32, between two FLAG bytes.
 * FLAG and ESCAPE are escaped inside it, so the next FLAG resynchronises after any garbage. The
 * chip sends only after a complete request, so a UART without a buffer loses nothing.
 *
 * A reset clears the session. The chip then rejects all steps until the host starts a new one.
 */
#include <stddef.h>

#include "decmesh.h"
#include "decmesh_serial.h"

/* Identifies the source of decmesh_step. `decmesh firmware` defines it; 0 is unknown. */
#ifndef DECMESH_SOURCE_ID
#define DECMESH_SOURCE_ID 0
#endif

/* Resets the chip. The default requests a Cortex-M's system reset in SCB->AIRCR. */
#ifndef DECMESH_RESET
#define DECMESH_RESET()                                                                            \
  do {                                                                                             \
    __asm__ volatile("dsb" ::: "memory");                                                          \
    *(volatile uint32_t *)0xE000ED0C = 0x05FA0004;                                                 \
  } while (0)
#endif

enum { VERSION = 1, FLAG = 0x7E, ESCAPE = 0x7D, ESCAPED_BIT = 0x20, TEXT_MAX = 256 };
enum { HELLO = 1, STEP, CONFIGURED_STEP };                         /* From the host. */
enum { IDENTITY = 0x81, OUTPUTS, TEXT, BOOTED, CORRUPT, CRASHED }; /* From the chip. */
enum { HEAD_BYTES = 9, CRC_BYTES = 4, FRAME_HEAD_BYTES = offsetof(decmesh_frame, data) };
#define CRC_START 0xFFFFFFFFu
#define CRC_RESIDUE 0xDEBB20E3u /* The CRC register after a valid packet and its CRC. */

static decmesh_config config;
static decmesh_inputs inputs;
static decmesh_outputs outputs = DECMESH_OUTPUTS_INIT;

static uint8_t request[HEAD_BYTES + sizeof config + sizeof inputs + CRC_BYTES];
static uint32_t request_size, read_size, sent_crc;
static uint32_t session, sequence; /* The sequence number counts the session's steps. */
static int stepping;

static uint32_t crc_after(uint32_t crc, uint8_t byte) {
  static const uint32_t NIBBLES[16] = {0x00000000, 0x1DB71064, 0x3B6E20C8, 0x26D930AC,
                                       0x76DC4190, 0x6B6B51F4, 0x4DB26158, 0x5005713C,
                                       0xEDB88320, 0xF00F9344, 0xD6D6A3E8, 0xCB61B38C,
                                       0x9B64C2B0, 0x86D3D2D4, 0xA00AE278, 0xBDBDF21C};
  crc ^= byte;
  crc = (crc >> 4) ^ NIBBLES[crc & 15];
  return (crc >> 4) ^ NIBBLES[crc & 15];
}

static void put(const void *data, uint32_t size) {
  for (const uint8_t *byte = data; size--; byte++) {
    int escaped = *byte == FLAG || *byte == ESCAPE;
    sent_crc = crc_after(sent_crc, *byte);
    if (escaped)
      decmesh_uart_write(ESCAPE);
    decmesh_uart_write(escaped ? *byte ^ ESCAPED_BIT : *byte);
  }
}

static void begin_packet(uint8_t kind) {
  decmesh_uart_write(FLAG);
  sent_crc = CRC_START;
  put(&kind, sizeof kind);
  put(&session, sizeof session);
  put(&sequence, sizeof sequence);
}

static void end_packet(void) {
  uint32_t crc = ~sent_crc;
  put(&crc, sizeof crc);
  decmesh_uart_write(FLAG);
}

static void send_packet(uint8_t kind, const void *body, uint32_t size) {
  begin_packet(kind);
  put(body, size);
  end_packet();
}

/* Reads up to the next FLAG, and returns whether that is a valid packet. */
static int receive_packet(void) {
  uint32_t crc = CRC_START;
  int fits = 1;
  uint8_t flip = 0;
  request_size = read_size = 0;
  for (uint8_t byte; (byte = decmesh_uart_read()) != FLAG;) {
    if (byte == ESCAPE) {
      flip = ESCAPED_BIT;
      continue;
    }
    fits = request_size < sizeof request;
    if (fits)
      request[request_size++] = byte ^ flip;
    crc = crc_after(crc, byte ^ flip);
    flip = 0;
  }
  return fits && request_size >= HEAD_BYTES + CRC_BYTES && crc == CRC_RESIDUE;
}

/* Copies the next bytes of the request, and returns whether it has as many. */
static int take(void *data, uint32_t size) {
  if (size > request_size - read_size)
    return 0;
  memcpy(data, request + read_size, size);
  read_size += size;
  return 1;
}

static int take_inputs(int with_config) {
  if (with_config && !take(&config, sizeof config))
    return 0;
  if (!take(&inputs.readings, sizeof inputs.readings) ||
      !take(&inputs.frame_count, sizeof inputs.frame_count) ||
      inputs.frame_count > DECMESH_RECEIVED_MAX)
    return 0;
  for (decmesh_frame *frame = inputs.frames; frame < inputs.frames + inputs.frame_count; frame++) {
    memset(frame, 0, sizeof *frame);
    if (!take(frame, FRAME_HEAD_BYTES) || frame->size > DECMESH_DATA_MAX ||
        !take(frame->data, frame->size))
      return 0;
  }
  return read_size + CRC_BYTES == request_size;
}

static void restart(void) {
  DECMESH_RESET();
  for (;;) {
  }
}

/* Starts a session, or resets a chip that has already stepped. The host then asks again. */
static void start_session(uint32_t new_session) {
  /* The structs travel as they are in memory, so the host compares their layout with its own. */
  static const struct {
    uint32_t version, source, layout[8];
    float probe;
  } identity = {VERSION,
                DECMESH_SOURCE_ID,
                {sizeof config, offsetof(decmesh_config, params), sizeof inputs.readings,
                 offsetof(decmesh_outputs, frame_count), FRAME_HEAD_BYTES, DECMESH_DATA_MAX,
                 DECMESH_RECEIVED_MAX, DECMESH_SENT_MAX},
                -1.2345678f};
  if (sequence != 0)
    restart();
  session = new_session;
  send_packet(IDENTITY, &identity, sizeof identity);
}

static void run_step(void) {
  sequence++;
  outputs.frame_count = 0;
  stepping = 1;
  decmesh_step(&config, &inputs, &outputs);
  stepping = 0;
  begin_packet(OUTPUTS);
  put(&outputs, offsetof(decmesh_outputs, frame_count));
  put(&outputs.frame_count, sizeof outputs.frame_count);
  for (uint32_t i = 0; i < outputs.frame_count && i < DECMESH_SENT_MAX; i++) {
    const decmesh_frame *frame = &outputs.frames[i];
    put(frame, FRAME_HEAD_BYTES + (frame->size <= DECMESH_DATA_MAX ? frame->size : 0));
  }
  end_packet();
}

void decmesh_serve(void) {
  send_packet(BOOTED, NULL, 0);
  for (;;) {
    uint8_t kind;
    uint32_t its_session, its_sequence;
    int valid = receive_packet();
    if (!take(&kind, 1) || !take(&its_session, 4) || !take(&its_sequence, 4))
      continue;
    int is_step = kind == STEP || kind == CONFIGURED_STEP;
    if (valid && kind == HELLO)
      start_session(its_session);
    else if (valid && is_step && session == 0)
      send_packet(BOOTED, NULL, 0);
    else if (!is_step || its_session != session)
      continue; /* Garbage gets no reply, which could overlap with a request. */
    else if (valid && its_sequence == sequence + 1 && take_inputs(kind == CONFIGURED_STEP))
      run_step();
    else
      send_packet(CORRUPT, NULL, 0);
  }
}

void decmesh_serial_log(const char *text, uint32_t size) {
  for (uint32_t part; stepping && size > 0; text += part, size -= part) {
    part = size < TEXT_MAX ? size : TEXT_MAX;
    send_packet(TEXT, text, part);
  }
}

void decmesh_serial_crash(uint32_t address) {
  send_packet(CRASHED, &address, sizeof address);
  for (int i = 0; i < 32; i++) /* Pushes the packet out of the UART's buffer before the reset. */
    decmesh_uart_write(FLAG);
  restart();
}
