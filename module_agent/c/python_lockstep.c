/* A copy of the ordinary path of `BoardLockstepLoop.process_next`, for several ticks in one call.
 *
 * It uses the queue, the frame buffers and the publishers of the Python loop, so that loop can take
 * over at any point. Zenoh's threads and the watchdog run whenever a call releases the GIL. */
#define PY_SSIZE_T_CLEAN
#include "python_lockstep.h"

#include "../../protocol/process/bell.h"
#include "board.h"
#include "python_timing.h"

#define OUTPUTS_KEPT 2 /* for retransmission */

typedef struct {
  PyObject ob_base;
  bell_t bell;
  const PyObject *awaited_frames; /* the buffer of the link that the open tick waits for */
  bool has_open_tick;             /* from its observation until its torque is sent */
  long long tick, started_ns, sent_ns;
} server_t;

typedef struct { /* The arguments of `serve`, as borrowed references. */
  board_t *board;
  long long deadline_ns;
  PyObject *has_no_arrivals, *take_arrival, *buffers, *histories, *puts, *sent;
  timing_t timing;
  PyObject *read_usage, *put_timing; /* None instead of the publisher leaves reports to Python. */
} block_t;

/* Append a new reference to a list. Returns false if it is NULL or cannot be appended. */
static bool append_new(PyObject *list, PyObject *item) {
  bool appended = item != NULL && PyList_Append(list, item) == 0;
  Py_XDECREF(item);
  return appended;
}

/* Returns false at the deadline, after a signal, or if an exception is set. */
static bool wait_for_ring(server_t *server, const block_t *block) {
  int64_t left_us = (block->deadline_ns - monotonic_ns()) / 1000;
  return !PyErr_Occurred() && left_us > 0 &&
         bell_wait(&server->bell, left_us < BELL_TIMEOUT_US ? left_us : BELL_TIMEOUT_US);
}

/* Open a tick if the item is the next observation. Python counts or handles any other item. */
static bool open_tick(server_t *server, board_t *board, PyObject *item) {
  PyObject *payload = PyTuple_Check(item) ? NULL : payload_of(item);
  if (payload == NULL)
    return false;
  int64_t rejected[REASONS];
  memcpy(rejected, board->refused, sizeof rejected);
  reading_t reading = board_read(board, (const uint8_t *)PyBytes_AS_STRING(payload),
                                 (size_t)PyBytes_GET_SIZE(payload));
  Py_DECREF(payload);
  if (reading != TO_TICK) {
    memcpy(board->refused, rejected, sizeof rejected);
    return false;
  }
  server->has_open_tick = true;
  server->tick = board->now.about.tick;
  server->started_ns = monotonic_ns();
  return true;
}

static bool deliver_frame(const block_t *block, int link, PyObject *sample, PyObject *arrived_ns) {
  PyObject *payload = payload_of(sample);
  if (payload == NULL)
    return false;
  long long tick = board_hear(block->board, link, (const uint8_t *)PyBytes_AS_STRING(payload),
                              (size_t)PyBytes_GET_SIZE(payload));
  PyObject *appended = PyObject_CallFunction(PyTuple_GET_ITEM(block->histories, link), "((LN))",
                                             (long long)block->board->now.about.tick, payload);
  Py_XDECREF(appended);
  return appended != NULL && timing_arrived(&block->timing, link, tick, arrived_ns);
}

/* `LockstepInbox.deliver`. Returns false if an exception is set. */
static bool deliver(const block_t *block) {
  bool delivered = true;
  for (int link = 0; delivered && link < PyTuple_GET_SIZE(block->buffers); link++) {
    PyObject *frames = PyTuple_GET_ITEM(block->buffers, link);
    if (PyDict_GET_SIZE(frames) == 0)
      continue;
    PyObject *arrivals = PyDict_Items(frames);
    if (arrivals == NULL)
      return false;
    PyDict_Clear(frames); /* No other thread has run since the copy. */
    for (Py_ssize_t i = 0; delivered && i < PyList_GET_SIZE(arrivals); i++) {
      PyObject *arrival = PyList_GET_ITEM(arrivals, i);
      delivered =
          deliver_frame(block, link, PyTuple_GET_ITEM(arrival, 0), PyTuple_GET_ITEM(arrival, 1));
    }
    Py_DECREF(arrivals);
  }
  return delivered;
}

/* Returns false if anything but a link frame arrives first, or if the wait ends early. */
static bool wait_for_frames(server_t *server, const block_t *block) {
  while (deliver(block)) {
    int link = board_missing(block->board);
    if (link < 0)
      return true;
    if (!is_true(block->has_no_arrivals) || monotonic_ns() > block->deadline_ns)
      return false;
    PyObject *frames = PyTuple_GET_ITEM(block->buffers, link);
    server->awaited_frames = frames;
    bool has_frames = PyDict_GET_SIZE(frames) > 0 || wait_for_ring(server, block);
    server->awaited_frames = NULL;
    if (!has_frames)
      return false;
  }
  return false;
}

/* `BoardNetwork.send`: the link frames, then the torque. Returns false if an exception is set. */
static bool send_output(const block_t *block) {
  Py_ssize_t links = PyTuple_GET_SIZE(block->buffers);
  PyObject *payloads = PyTuple_New(links + 1);
  bool sent = payloads != NULL;
  for (Py_ssize_t i = 0; sent && i <= links; i++) {
    const frame_t *frame = i < links ? &block->board->said[i] : &block->board->torque;
    PyObject *payload =
        PyBytes_FromStringAndSize((const char *)frame->bytes, (Py_ssize_t)frame->size);
    PyTuple_SET_ITEM(payloads, i, payload);
    sent = payload != NULL &&
           succeeded(PyObject_CallOneArg(PyTuple_GET_ITEM(block->puts, i), payload));
  }
  if (!sent)
    Py_CLEAR(payloads);
  return append_new(block->sent, payloads) &&
         PyList_SetSlice(block->sent, 0, PyList_GET_SIZE(block->sent) - OUTPUTS_KEPT, NULL) == 0;
}

/* Returns false if a report is due that Python must send, or if an exception is set. */
static bool record_times(const server_t *server, const block_t *block, long long decided_ns) {
  const timing_t *timing = &block->timing;
  long long times_ns[] = {server->started_ns, decided_ns, server->sent_ns};
  if (!timing_ticked(timing, server->tick, times_ns))
    return false;
  if (timing_is_full(timing) && block->put_timing != Py_None &&
      !timing_report(timing, server->tick, block->read_usage, block->put_timing))
    return false;
  return !timing_is_full(timing);
}

/* Returns whether the block continues. */
static bool run_tick(server_t *server, const block_t *block) {
  board_play(block->board, server->tick);
  long long decided_ns = monotonic_ns();
  if (!send_output(block))
    return false;
  server->has_open_tick = false;
  server->sent_ns = monotonic_ns();
  return record_times(server, block, decided_ns) && server->sent_ns < block->deadline_ns;
}

/* Returns the item that ended the block, or NULL if none did. An exception may be set. */
static PyObject *run_block(server_t *server, const block_t *block) {
  while (true) {
    while (is_true(block->has_no_arrivals)) {
      if (!wait_for_ring(server, block))
        return NULL;
    }
    PyObject *item = PyErr_Occurred() ? NULL : PyObject_CallNoArgs(block->take_arrival);
    if (item == NULL || !open_tick(server, block->board, item))
      return item;
    Py_DECREF(item);
    if (!wait_for_frames(server, block) || !run_tick(server, block))
      return NULL;
  }
}

static bool has_valid_links(const block_t *block) {
  Py_ssize_t links = (Py_ssize_t)block->board->file->neighbours.count;
  bool valid = PyTuple_GET_SIZE(block->buffers) == links &&
               PyTuple_GET_SIZE(block->histories) == links &&
               PyTuple_GET_SIZE(block->puts) == links + 1 &&
               PyTuple_GET_SIZE(block->timing.arrivals) == links;
  for (Py_ssize_t i = 0; valid && i < links; i++)
    valid = PyDict_Check(PyTuple_GET_ITEM(block->buffers, i));
  if (!valid)
    PyErr_SetString(PyExc_ValueError, "expected three buffers and one publisher per link");
  return valid;
}

static PyObject *server_serve(PyObject *self, PyObject *arguments) {
  server_t *server = (server_t *)self;
  PyObject *capsule;
  block_t block;
  if (!PyArg_ParseTuple(arguments, "OL(OO)O!O!O!O!O&(OO)", &capsule, &block.deadline_ns,
                        &block.has_no_arrivals, &block.take_arrival, &PyTuple_Type, &block.buffers,
                        &PyTuple_Type, &block.histories, &PyTuple_Type, &block.puts, &PyList_Type,
                        &block.sent, take_timing, &block.timing, &block.read_usage,
                        &block.put_timing))
    return NULL;
  block.board = PyCapsule_GetPointer(capsule, BOARD_CAPSULE);
  if (block.board == NULL || !has_valid_links(&block))
    return NULL;
  PyObject *item = run_block(server, &block), *result = NULL;
  if (!PyErr_Occurred())
    result = server->has_open_tick
                 ? Py_BuildValue("O(LL)", Py_None, server->tick, server->started_ns)
                 : Py_BuildValue("OO", item == NULL ? Py_None : item, Py_None);
  server->has_open_tick = false;
  Py_XDECREF(item);
  return result;
}

/* enqueue(put, item) calls put(item) and wakes `serve`. */
static PyObject *server_enqueue(PyObject *self, PyObject *const *given, Py_ssize_t count) {
  if (count != 2)
    return PyErr_BadArgument(), NULL;
  keep_thread_state();
  PyObject *result = PyObject_CallOneArg(given[0], given[1]);
  bell_ring(&((server_t *)self)->bell);
  return result;
}

/* buffer_frame(frames, sample) evaluates frames[sample], and wakes `serve` if it waits for them. */
static PyObject *server_buffer_frame(PyObject *self, PyObject *const *given, Py_ssize_t count) {
  server_t *server = (server_t *)self;
  if (count != 2)
    return PyErr_BadArgument(), NULL;
  keep_thread_state();
  PyObject *result = PyObject_GetItem(given[0], given[1]);
  if (server->awaited_frames == given[0])
    bell_ring(&server->bell);
  return result;
}

static PyObject *server_open_tick(PyObject *self, void *none) {
  const server_t *server = (server_t *)self;
  (void)none;
  return server->has_open_tick ? PyLong_FromLongLong(server->tick) : Py_NewRef(Py_None);
}

static PyObject *server_sent_ns(PyObject *self, void *none) {
  (void)none;
  return PyLong_FromLongLong(((server_t *)self)->sent_ns);
}

static void server_free(PyObject *self) {
  PyTypeObject *type = Py_TYPE(self);
  bell_free(&((server_t *)self)->bell);
  type->tp_free(self);
  Py_DECREF(type);
}

#define FAST(function) ((PyCFunction)(void (*)(void))(function))
static PyMethodDef METHODS[] = {
    {"serve", server_serve, METH_VARARGS, NULL},
    {"enqueue", FAST(server_enqueue), METH_FASTCALL, NULL},
    {"buffer_frame", FAST(server_buffer_frame), METH_FASTCALL, NULL},
    {0},
};
static PyGetSetDef FIELDS[] = {
    {"open_tick", server_open_tick, NULL, NULL, NULL},
    {"sent_ns", server_sent_ns, NULL, NULL, NULL},
    {0},
};
static PyType_Slot SLOTS[] = {
    {Py_tp_dealloc, server_free},
    {Py_tp_methods, METHODS},
    {Py_tp_getset, FIELDS},
    {0, NULL},
};
static PyType_Spec SERVER = {"module_agent.firmware.board_core.TickServer", sizeof(server_t), 0,
                             Py_TPFLAGS_DEFAULT, SLOTS};

int add_tick_server(PyObject *module) {
  PyObject *type = PyType_FromSpec(&SERVER);
  int result = type == NULL ? -1 : PyModule_AddObjectRef(module, "TickServer", type);
  Py_XDECREF(type);
  return result;
}
