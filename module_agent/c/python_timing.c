#define PY_SSIZE_T_CLEAN
#include "python_timing.h"

#include <limits.h>

#include "../../protocol/process/bell.h"
#include "board.h"
#include "msgpack.h"

enum { TIMING_KIND = 6, TIMING_FIELDS = 8, TICK_TIMING_FIELDS = 4, NOT_RECEIVED = -1 };
#define LINK_ARRIVALS_MAX 4 /* `ARRIVALS_MAX` */
#define NS_PER_US 1000
#define SPAN_NS_MAX (0xFFFFLL * NS_PER_US)
#define NEVER_NS LLONG_MAX

typedef struct { /* The ticks of one frame, in which each timestamp takes at least one byte. */
  long long stamps_ns[FRAME_BYTES_MAX], base_ns;
  Py_ssize_t rows, columns;
} batch_t;

int take_timing(PyObject *tuple, void *result) {
  timing_t *timing = result;
  if (!PyArg_ParseTuple(tuple, "OO!O!OLLLn", &timing->owner, &PyTuple_Type, &timing->arrivals,
                        &PyList_Type, &timing->ticks, &timing->never_ns, &timing->run_id,
                        &timing->incarnation, &timing->clock, &timing->ticks_max))
    return false;
  for (Py_ssize_t link = 0; link < PyTuple_GET_SIZE(timing->arrivals); link++) {
    if (!PyDict_Check(PyTuple_GET_ITEM(timing->arrivals, link)))
      return PyErr_BadArgument();
  }
  return true;
}

static bool drop_oldest(PyObject *arrivals) {
  PyObject *ticks = PyDict_Keys(arrivals);
  bool dropped = ticks != NULL && PyList_Sort(ticks) == 0 &&
                 PyDict_DelItem(arrivals, PyList_GET_ITEM(ticks, 0)) == 0;
  Py_XDECREF(ticks);
  return dropped;
}

bool timing_arrived(const timing_t *timing, int link, long long sent_tick, PyObject *now_ns) {
  PyObject *arrivals = PyTuple_GET_ITEM(timing->arrivals, link);
  PyObject *key = PyLong_FromLongLong(sent_tick);
  bool stored = key != NULL && PyDict_SetDefault(arrivals, key, now_ns) != NULL;
  Py_XDECREF(key);
  return stored && (PyDict_GET_SIZE(arrivals) <= LINK_ARRIVALS_MAX || drop_oldest(arrivals));
}

/* `arrivals.pop(sent_tick, NEVER_NS)`. Returns a new reference, or NULL with an exception. */
static PyObject *pop_arrival(const timing_t *timing, Py_ssize_t link, long long sent_tick) {
  PyObject *arrivals = PyTuple_GET_ITEM(timing->arrivals, link);
  PyObject *key = PyLong_FromLongLong(sent_tick);
  if (key == NULL)
    return NULL;
  PyObject *arrived_ns = Py_XNewRef(PyDict_GetItem(arrivals, key));
  if (arrived_ns == NULL)
    arrived_ns = Py_NewRef(timing->never_ns);
  else if (PyDict_DelItem(arrivals, key) < 0)
    Py_CLEAR(arrived_ns);
  Py_DECREF(key);
  return arrived_ns;
}

static bool set_next_tick(const timing_t *timing, long long tick) {
  static PyObject *attribute;
  if (attribute == NULL && (attribute = PyUnicode_InternFromString("next_tick")) == NULL)
    return false;
  PyObject *value = PyLong_FromLongLong(tick);
  bool is_set = value != NULL && PyObject_SetAttr(timing->owner, attribute, value) == 0;
  Py_XDECREF(value);
  return is_set;
}

bool timing_ticked(const timing_t *timing, long long tick,
                   const long long times_ns[FIRST_ARRIVAL_TIME]) {
  Py_ssize_t columns = FIRST_ARRIVAL_TIME + PyTuple_GET_SIZE(timing->arrivals);
  PyObject *stamps = PyList_New(columns);
  bool added = stamps != NULL;
  for (Py_ssize_t i = 0; added && i < columns; i++) {
    PyObject *stamp = i < FIRST_ARRIVAL_TIME
                          ? PyLong_FromLongLong(times_ns[i])
                          : pop_arrival(timing, i - FIRST_ARRIVAL_TIME, tick - 1);
    PyList_SET_ITEM(stamps, i, stamp);
    added = stamp != NULL;
  }
  added = added && PyList_Append(timing->ticks, stamps) == 0;
  Py_XDECREF(stamps);
  return added && set_next_tick(timing, tick + 1);
}

/* Read the oldest ticks, as many as `BoardTiming.frame` takes. Returns false if it leaves them to
 * Python, or with an exception. */
static bool read_batch(const timing_t *timing, batch_t *batch) {
  Py_ssize_t unsent = PyList_GET_SIZE(timing->ticks);
  Py_ssize_t columns = batch->columns = FIRST_ARRIVAL_TIME + PyTuple_GET_SIZE(timing->arrivals);
  if (unsent == 0 || unsent * columns > FRAME_BYTES_MAX)
    return false;
  long long base_ns = batch->base_ns = NEVER_NS;
  for (batch->rows = 0; batch->rows < unsent; batch->rows++) {
    long long *row_ns = &batch->stamps_ns[batch->rows * columns];
    for (Py_ssize_t column = 0; column < columns; column++) {
      PyObject *stamp = PyList_GetItem(PyList_GET_ITEM(timing->ticks, batch->rows), column);
      if (stamp == NULL)
        return false;
      int is_never;
      long long ns = PyLong_AsLongLongAndOverflow(stamp, &is_never);
      row_ns[column] = is_never ? NEVER_NS : ns;
      if (row_ns[column] < base_ns)
        base_ns = row_ns[column];
    }
    if (batch->rows > 0 && row_ns[SENT_TIME] - base_ns > SPAN_NS_MAX)
      break;
    batch->base_ns = base_ns;
  }
  return !PyErr_Occurred();
}

static void write_ticks(writer_t *to, const batch_t *batch) {
  const long long *stamp_ns = batch->stamps_ns;
  write_array(to, (uint32_t)batch->rows);
  for (Py_ssize_t row = 0; row < batch->rows; row++) {
    write_array(to, TICK_TIMING_FIELDS);
    for (Py_ssize_t column = 0; column < batch->columns; column++, stamp_ns++) {
      write_int(to,
                *stamp_ns == NEVER_NS ? NOT_RECEIVED : (*stamp_ns - batch->base_ns) / NS_PER_US);
      if (column == SENT_TIME)
        write_array(to, (uint32_t)(batch->columns - FIRST_ARRIVAL_TIME));
    }
  }
}

bool timing_report(const timing_t *timing, long long last_tick, PyObject *read_usage,
                   PyObject *put) {
  batch_t batch;
  if (!read_batch(timing, &batch))
    return !PyErr_Occurred();
  long long cpu_us, memory_kb;
  PyObject *usage = PyObject_CallNoArgs(read_usage);
  bool has_usage = usage != NULL && PyArg_ParseTuple(usage, "LL", &cpu_us, &memory_kb);
  Py_XDECREF(usage);
  if (!has_usage)
    return false;
  long long first_tick = last_tick + 1 - PyList_GET_SIZE(timing->ticks);
  long long header[TIMING_FIELDS - 1] = {
      timing->run_id, timing->incarnation, first_tick, batch.base_ns, timing->clock,
      cpu_us,         memory_kb,
  };
  uint8_t bytes[FRAME_BYTES_MAX];
  writer_t to = {bytes, 0, sizeof bytes};
  write_array(&to, 3);
  write_int(&to, WIRE_VERSION);
  write_int(&to, TIMING_KIND);
  write_array(&to, TIMING_FIELDS);
  for (int i = 0; i < TIMING_FIELDS - 1; i++)
    write_int(&to, header[i]);
  write_ticks(&to, &batch);
  size_t size = write_crc32(&to);
  if (size > sizeof bytes)
    return true;
  return PyList_SetSlice(timing->ticks, 0, batch.rows, NULL) == 0 &&
         succeeded(PyObject_CallFunction(put, "y#", bytes, (Py_ssize_t)size));
}
