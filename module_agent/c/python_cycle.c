#define PY_SSIZE_T_CLEAN
#include "python_cycle.h"

#include "trace.h"

typedef struct {
  PyObject ob_base;
  PyObject *owner;     /* the object that holds `board` */
  PyObject *actuation; /* the class of a slot's output */
  board_t *board;
  own_time_t time;
  trace_t trace;
  int64_t woke_ns;
  int64_t incarnations[NEIGHBOURS_MAX]; /* of the neighbours at the last wake-up */
} cycle_t;

static int cycle_init(PyObject *self, PyObject *arguments, PyObject *keywords) {
  cycle_t *cycle = (cycle_t *)self;
  PyObject *owner, *capsule, *actuation;
  (void)keywords;
  if (!PyArg_ParseTuple(arguments, "OOO", &owner, &capsule, &actuation))
    return -1;
  board_t *board = PyCapsule_GetPointer(capsule, BOARD_CAPSULE);
  if (board == NULL)
    return -1;
  cycle->board = board;
  Py_XSETREF(cycle->owner, Py_NewRef(owner));
  Py_XSETREF(cycle->actuation, Py_NewRef(actuation));
  time_begin(&cycle->time, board->file);
  trace_begin(&cycle->trace, board);
  return 0;
}

static void cycle_free(PyObject *self) {
  PyTypeObject *type = Py_TYPE(self);
  Py_XDECREF(((cycle_t *)self)->owner);
  Py_XDECREF(((cycle_t *)self)->actuation);
  type->tp_free(self);
  Py_DECREF(type);
}

static bool read_integer(PyObject *number, int64_t *value) {
  *value = PyLong_AsLongLong(number);
  return *value != -1 || !PyErr_Occurred();
}

static bool read_link(const cycle_t *cycle, PyObject *number, int64_t *link) {
  if (!read_integer(number, link))
    return false;
  if (*link >= 0 && *link < cycle->board->file->neighbours.count)
    return true;
  PyErr_SetString(PyExc_IndexError, "this board has no such link");
  return false;
}

static PyObject *cycle_receive(PyObject *self, PyObject *const *given, Py_ssize_t count) {
  cycle_t *cycle = (cycle_t *)self;
  char *payload;
  Py_ssize_t size;
  int64_t link;
  if (count != 2)
    return PyErr_BadArgument(), NULL;
  if (!read_link(cycle, given[0], &link) || PyBytes_AsStringAndSize(given[1], &payload, &size) < 0)
    return NULL;
  int64_t tick = board_hear(cycle->board, (int)link, (const uint8_t *)payload, (size_t)size);
  return PyLong_FromLongLong(tick);
}

static PyObject *cycle_observed(PyObject *self, PyObject *arrived) {
  cycle_t *cycle = (cycle_t *)self;
  int64_t arrived_ns;
  if (!read_integer(arrived, &arrived_ns))
    return NULL;
  time_observed(&cycle->time, cycle->board->now.about.tick, arrived_ns);
  Py_RETURN_NONE;
}

/* The bits of the links whose neighbour has left the roster since the last call. */
static long departed_links(cycle_t *cycle) {
  long bits = 0;
  for (int link = 0; link < cycle->board->file->neighbours.count; link++) {
    int64_t before = cycle->incarnations[link],
            now = cycle->board->now.neighbours[link].incarnation;
    bits |= (long)(before != 0 && before != now) << link;
    cycle->incarnations[link] = now;
  }
  return bits;
}

static PyObject *cycle_wake(PyObject *self, PyObject *now) {
  cycle_t *cycle = (cycle_t *)self;
  own_time_t *time = &cycle->time;
  int64_t now_ns;
  if (!read_integer(now, &now_ns))
    return NULL;
  if (!time->begun || now_ns < time->next_ns)
    Py_RETURN_NONE;
  cycle->woke_ns = now_ns;
  long long first = time_wake(time, now_ns), end = first == NO_TICK ? first : time->last_slot + 1;
  return Py_BuildValue("LLLLLl", first, end, (long long)time->skipped, (long long)time->late_ns,
                       (long long)time->into_slot_ns, departed_links(cycle));
}

static PyObject *cycle_step(PyObject *self, PyObject *number) {
  cycle_t *cycle = (cycle_t *)self;
  int64_t slot;
  if (!read_integer(number, &slot))
    return NULL;
  if (!cycle->time.begun || slot < cycle->board->next_slot || slot > cycle->time.last_slot)
    return PyErr_Format(PyExc_ValueError, "slot %lld is not due", (long long)slot);
  board_play(cycle->board, slot);
  return actuation_of(cycle->board, cycle->actuation);
}

static PyObject *frame_if(bool full, const frame_t *frame) {
  if (!full)
    Py_RETURN_NONE;
  return PyBytes_FromStringAndSize((const char *)frame->bytes, (Py_ssize_t)frame->size);
}

static PyObject *cycle_record(PyObject *self, PyObject *sent) {
  cycle_t *cycle = (cycle_t *)self;
  frame_t frame;
  int64_t sent_ns;
  if (!read_integer(sent, &sent_ns))
    return NULL;
  return frame_if(trace_add(&cycle->trace, &cycle->time, cycle->woke_ns, sent_ns, &frame), &frame);
}

static PyObject *cycle_flush(PyObject *self, PyObject *none) {
  frame_t frame;
  (void)none;
  return frame_if(trace_flush(&((cycle_t *)self)->trace, &frame), &frame);
}

static PyObject *cycle_link_state(PyObject *self, PyObject *number) {
  cycle_t *cycle = (cycle_t *)self;
  int64_t link;
  if (!read_link(cycle, number, &link))
    return NULL;
  return Py_BuildValue("LO", (long long)cycle->board->links[link].used_tick,
                       cycle->incarnations[link] != 0 ? Py_True : Py_False);
}

static PyObject *cycle_next_ns(PyObject *self, void *none) {
  const own_time_t *time = &((cycle_t *)self)->time;
  (void)none;
  return time->begun ? PyLong_FromLongLong(time->next_ns) : Py_NewRef(Py_None);
}

/* append_with_time(append, clock, item) calls append((clock(), item)). As a callback on one of
 * Zenoh's threads, it needs no Python frame. */
static PyObject *append_with_time(PyObject *module, PyObject *const *given, Py_ssize_t count) {
  (void)module;
  if (count != 3)
    return PyErr_BadArgument(), NULL;
  PyObject *now = PyObject_CallNoArgs(given[1]);
  PyObject *pair = now == NULL ? NULL : PyTuple_Pack(2, now, given[2]);
  PyObject *result = pair == NULL ? NULL : PyObject_CallOneArg(given[0], pair);
  Py_XDECREF(now);
  Py_XDECREF(pair);
  return result;
}

#define FAST(function) ((PyCFunction)(void (*)(void))(function))
static PyMethodDef METHODS[] = {
    {"receive", FAST(cycle_receive), METH_FASTCALL, NULL},
    {"observed", cycle_observed, METH_O, NULL},
    {"wake", cycle_wake, METH_O, NULL},
    {"step", cycle_step, METH_O, NULL},
    {"record", cycle_record, METH_O, NULL},
    {"flush", cycle_flush, METH_NOARGS, NULL},
    {"link_state", cycle_link_state, METH_O, NULL},
    {0},
};
static PyGetSetDef FIELDS[] = {{"next_ns", cycle_next_ns, NULL, NULL, NULL}, {0}};
static PyType_Slot SLOTS[] = {
    {Py_tp_init, cycle_init},
    {Py_tp_dealloc, cycle_free},
    {Py_tp_methods, METHODS},
    {Py_tp_getset, FIELDS},
    {0, NULL},
};
static PyType_Spec CYCLE = {"module_agent.firmware.board_core.CycleCore", sizeof(cycle_t), 0,
                            Py_TPFLAGS_DEFAULT, SLOTS};
static PyMethodDef FUNCTIONS[] = {{"append_with_time", FAST(append_with_time), METH_FASTCALL, NULL},
                                  {0}};

int add_cycle(PyObject *module) {
  PyObject *type = PyType_FromSpec(&CYCLE);
  int result = type == NULL ? -1 : PyModule_AddObjectRef(module, "CycleCore", type);
  Py_XDECREF(type);
  return result < 0 ? result : PyModule_AddFunctions(module, FUNCTIONS);
}
