/* A complete write to a blocking pipe. Shared by the C tick loops of plant and boards. */
#pragma once

#include <errno.h>
#include <stdbool.h>
#include <unistd.h>

/* A write of more than PIPE_BUF bytes, which is 512 on macOS, can be partial. Returns false after
 * an error, such as the exit of the reader. */
static inline bool write_all(int pipe, const void *data, size_t size) {
  for (size_t sent = 0; sent < size;) {
    ssize_t written = write(pipe, (const char *)data + sent, size - sent);
    if (written < 0 && errno != EINTR)
      return false;
    sent += written < 0 ? 0 : (size_t)written;
  }
  return true;
}
