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

static inline bool log_reserve(log_t *log, size_t capacity) {
  char *bytes = realloc(log->bytes, capacity);
  if (bytes == NULL) {
    log->failed = true;
    return false;
  }
  log->bytes = bytes;
  log->capacity = capacity;
  return true;
}

static inline void log_append(log_t *log, const void *entry, size_t size) {
  if (log->size + size >= log->capacity && !log_reserve(log, 2 * (log->size + size) + 4096))
    return;
  memcpy(log->bytes + log->size, entry, size);
  log->size += size;
}
