/* A copy of `BoardTiming` for the lockstep loop. It works on the Python object's own containers, so
 * Python can continue at any point. Each function returns false if it sets an exception. */
#pragma once

#include <Python.h>
#include <stdbool.h>

typedef struct { /* Borrowed references, valid during one block. */
  PyObject *owner, *arrivals, *ticks, *never_ns;
  long long run_id, incarnation, clock;
  Py_ssize_t ticks_max;
} timing_t;

/* A converter for "O&", from the tuple of `native_ticks._timing_state`. */
int take_timing(PyObject *tuple, void *timing);

bool timing_arrived(const timing_t *timing, int link, long long sent_tick, PyObject *now_ns);

enum { STARTED_TIME, DECIDED_TIME, SENT_TIME, FIRST_ARRIVAL_TIME }; /* the columns of `Stamps` */
bool timing_ticked(const timing_t *timing, long long tick,
                   const long long times_ns[FIRST_ARRIVAL_TIME]);

static inline bool timing_is_full(const timing_t *timing) {
  return PyList_GET_SIZE(timing->ticks) >= timing->ticks_max;
}

/* `put(timing.frame(read_usage()))`, directly after `last_tick`. */
bool timing_report(const timing_t *timing, long long last_tick, PyObject *read_usage,
                   PyObject *put);
