/* Wakes the main thread from a Zenoh callback. Shared by the C tick loops of plant and boards.
 *
 * A thread that is woken while its waker holds the GIL must sleep a second time, so `bell_ring`
 * releases the GIL first. Call every function here with the GIL held: it guards `is_awaited`.
 * A ring without a waiter is lost, so check the awaited condition directly before `bell_wait`. */
#pragma once

#include <Python.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/* The longest wait. Python then gets to check its timeouts and to run signal handlers. */
#define BELL_TIMEOUT_US 100000

/* For one waiting thread. Zero-initialise it. */
typedef struct {
  PyThread_type_lock lock; /* Held, except between a ring and the waiter's return. */
  bool is_awaited;
} bell_t;

static inline void bell_ring(bell_t *bell) {
  if (!bell->is_awaited)
    return;
  bell->is_awaited = false;
  PyThread_type_lock lock = bell->lock;
  PyThreadState *thread = PyEval_SaveThread();
  PyThread_release_lock(lock);
  PyEval_RestoreThread(thread);
}

/* Return whether the bell rang; false after the timeout or a signal. Sets no exception. */
static inline bool bell_wait(bell_t *bell, int64_t timeout_us) {
  if (bell->lock == NULL) {
    if ((bell->lock = PyThread_allocate_lock()) == NULL)
      return false;
    PyThread_acquire_lock(bell->lock, WAIT_LOCK);
  }
  bell->is_awaited = true;
  PyThreadState *thread = PyEval_SaveThread();
  PyLockStatus status = PyThread_acquire_lock_timed(bell->lock, timeout_us, 1);
  PyEval_RestoreThread(thread);
  bool rang = !bell->is_awaited;
  if (rang && status != PY_LOCK_ACQUIRED) /* It rang after the timeout: consume that ring. */
    PyThread_acquire_lock(bell->lock, WAIT_LOCK);
  bell->is_awaited = false;
  return rang;
}

static inline void bell_free(bell_t *bell) {
  if (bell->lock != NULL)
    PyThread_free_lock(bell->lock);
  bell->lock = NULL;
}

/* The clock of `time.monotonic_ns`. */
static inline int64_t monotonic_ns(void) {
  struct timespec now;
#ifdef __APPLE__
  clock_gettime(CLOCK_UPTIME_RAW, &now);
#else
  clock_gettime(CLOCK_MONOTONIC, &now);
#endif
  return now.tv_sec * 1000000000LL + now.tv_nsec;
}

/* Call this in a callback. Otherwise Python creates and destroys a thread state for each call. */
static inline void keep_thread_state(void) {
  static _Thread_local bool kept;
  if (!kept)
    PyGILState_Ensure();
  kept = true;
}

/* Release the result of a call, and return whether there was one. */
static inline bool succeeded(PyObject *result) {
  Py_XDECREF(result);
  return result != NULL;
}

/* Return `predicate() is True`; false if it raises. */
static inline bool is_true(PyObject *predicate) {
  PyObject *result = PyObject_CallNoArgs(predicate);
  bool value = result == Py_True;
  Py_XDECREF(result);
  return value;
}

/* Return `sample.payload.to_bytes()` as a new `bytes` reference, or NULL with an exception. */
static inline PyObject *payload_of(PyObject *sample) {
  static PyObject *attribute, *method;
  if (attribute == NULL && (attribute = PyUnicode_InternFromString("payload")) == NULL)
    return NULL;
  if (method == NULL && (method = PyUnicode_InternFromString("to_bytes")) == NULL)
    return NULL;
  PyObject *payload = PyObject_GetAttr(sample, attribute);
  if (payload != NULL)
    Py_SETREF(payload, PyObject_CallMethodNoArgs(payload, method));
  if (payload != NULL && !PyBytes_Check(payload)) {
    Py_CLEAR(payload);
    PyErr_SetString(PyExc_TypeError, "the payload of a sample must be bytes");
  }
  return payload;
}
