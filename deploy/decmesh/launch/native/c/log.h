/* A growing array of bytes, for the results of the ticks. */
#pragma once

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

typedef struct {
  char *bytes; /* The owner frees them. */
  size_t size, capacity;
  bool failed; /* Memory ran out, so entries are missing. */
} log_t;

static inline void log_append(log_t *log, const void *entry, size_t size) {
  if (log->size + size >= log->capacity) {
    size_t capacity = 2 * (log->size + size) + 4096;
    char *bytes = realloc(log->bytes, capacity);
    if (bytes == NULL) {
      log->failed = true;
      return;
    }
    log->bytes = bytes;
    log->capacity = capacity;
  }
  memcpy(log->bytes + log->size, entry, size);
  log->size += size;
}
