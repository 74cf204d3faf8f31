/* The results of the ticks: a growing `bytes` of rows, or a `list` with a `bytes` per frame. */
#pragma once

#include "plant_server/body/c/table.h"

#include "module_agent/c/frames.h"

typedef struct {
  PyObject *object; /* NULL after memory has run out */
  size_t size;      /* of the rows so far */
} log_t;

static inline void log_resize(log_t *log, size_t capacity) {
  if (log->object != NULL && _PyBytes_Resize(&log->object, (Py_ssize_t)capacity) < 0)
    PyErr_Clear();
}

static inline void log_append(log_t *log, const void *row, size_t size) {
  if (log->object != NULL && log->size + size > (size_t)PyBytes_GET_SIZE(log->object))
    log_resize(log, 2 * (log->size + size) + 4096);
  if (log->object != NULL)
    memcpy(PyBytes_AS_STRING(log->object) + log->size, row, size);
  log->size += size;
}

static inline void log_bytes(log_t *log, const uint8_t *bytes, size_t size) {
  PyObject *item = PyBytes_FromStringAndSize((const char *)bytes, (Py_ssize_t)size);
  if (item == NULL || log->object == NULL || PyList_Append(log->object, item) < 0) {
    PyErr_Clear();
    Py_CLEAR(log->object);
  }
  Py_XDECREF(item);
}

static inline void log_frame(log_t *log, const frame_t *frame) {
  log_bytes(log, frame->bytes, frame->size);
}
