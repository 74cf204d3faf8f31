/* The reply of runner.c: its head, the outputs, a row of signals, their new names, and text. */
#pragma once

#include <stdint.h>

/* Both exceed the limits in protocol/wire/signals.py, so that Python can report the violation. */
enum { RECORDED_NAMES_MAX = 33, RECORDED_NAME_BYTES = 64 };

typedef struct {
  uint16_t signal; /* The POSIX signal that ends the runner. */
  uint16_t outputs_size, row_size, names_size;
  uint64_t printed_size; /* Only the start of a long text is sent. */
} reply_head_t;

/* The calls of decmesh_record in one step. A step without calls has no row. */
typedef struct {
  int64_t tick;
  uint64_t written;                  /* Bit i: this step has set value i. */
  double values[RECORDED_NAMES_MAX]; /* One is sent for each name so far. */
} signal_row_t;

/* Returns whether a reply has no failure, text or new name, each of which needs Python. */
static inline int is_quiet_reply(const reply_head_t *head) {
  return head->signal == 0 && head->names_size == 0 && head->printed_size == 0;
}
