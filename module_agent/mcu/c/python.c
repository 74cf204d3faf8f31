/* The module `processor`. processor.pyi describes its methods. */
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "processor.h"

typedef struct {
  processor_t cpu; /* first, so that `halt` finds the callback */
  PyObject *on_halt;
} state_t;

typedef struct {
  PyObject ob_base;
  PyObject *engine;
  state_t *state;
} processor_object_t;

#define METHOD(name) static PyObject *py_##name(PyObject *self, PyObject *arguments)
#define QUERY(name) static PyObject *py_##name(PyObject *self, PyObject *Py_UNUSED(none))

static state_t *state_of(PyObject *self) { return ((processor_object_t *)self)->state; }

static processor_t *cpu_of(PyObject *self) { return &state_of(self)->cpu; }

static void py_free(PyObject *self) {
  PyTypeObject *type = Py_TYPE(self);
  Py_XDECREF(((processor_object_t *)self)->engine); /* before the memory that it maps */
  if (state_of(self) != NULL) {
    Py_XDECREF(state_of(self)->on_halt);
    free_memory(cpu_of(self));
    free(state_of(self));
  }
  type->tp_free(self);
  Py_DECREF(type);
}

static PyObject *py_new(PyTypeObject *type, PyObject *arguments, PyObject *Py_UNUSED(keywords)) {
  PyObject *engine;
  const char *pointers;
  Py_ssize_t size;
  double cycles_per_instruction;
  unsigned clock_hz;
  if (!PyArg_ParseTuple(arguments, "Oy#dI", &engine, &pointers, &size, &cycles_per_instruction,
                        &clock_hz))
    return NULL;
  if (size != sizeof(engine_t))
    return PyErr_Format(PyExc_ValueError, "expected %zu bytes of pointers", sizeof(engine_t));
  processor_object_t *object = (processor_object_t *)type->tp_alloc(type, 0);
  if (object == NULL)
    return NULL;
  object->engine = Py_NewRef(engine);
  object->state = calloc(1, sizeof(state_t));
  if (object->state != NULL) {
    processor_t *cpu = &object->state->cpu;
    memcpy(&cpu->engine, pointers, sizeof(engine_t));
    cpu->cycles_per_instruction = cycles_per_instruction;
    cpu->clock_hz = clock_hz;
    if (attach_hooks(cpu))
      return (PyObject *)object;
  }
  Py_DECREF(object);
  return PyErr_NoMemory();
}

METHOD(map_memory) {
  unsigned start, size;
  int writable;
  if (!PyArg_ParseTuple(arguments, "IIp", &start, &size, &writable))
    return NULL;
  return PyBool_FromLong(map_memory(cpu_of(self), start, size, writable));
}

METHOD(map_registers) {
  unsigned start, size;
  if (!PyArg_ParseTuple(arguments, "II", &start, &size))
    return NULL;
  return PyBool_FromLong(map_registers(cpu_of(self), start, size));
}

METHOD(watch_accesses) {
  unsigned first, last;
  if (!PyArg_ParseTuple(arguments, "II", &first, &last))
    return NULL;
  return watch_accesses(cpu_of(self), first, last) ? Py_NewRef(Py_None) : PyErr_NoMemory();
}

METHOD(list_register) {
  unsigned address, value;
  if (!PyArg_ParseTuple(arguments, "II", &address, &value))
    return NULL;
  list_vendor_register(cpu_of(self), address, value);
  Py_RETURN_NONE;
}

METHOD(reset) {
  unsigned vector_table;
  int is_m7;
  if (!PyArg_ParseTuple(arguments, "Ip", &vector_table, &is_m7))
    return NULL;
  reset_processor(cpu_of(self), vector_table, is_m7);
  Py_RETURN_NONE;
}

METHOD(run) {
  unsigned long long deadline;
  int until_asleep;
  if (!PyArg_ParseTuple(arguments, "Kp", &deadline, &until_asleep))
    return NULL;
  PyThreadState *thread = PyEval_SaveThread();
  stop_t stop = run(cpu_of(self), deadline, until_asleep);
  PyEval_RestoreThread(thread);
  return PyErr_Occurred() ? NULL : PyLong_FromLong(stop);
}

QUERY(wake) {
  cpu_of(self)->woken = true;
  Py_RETURN_NONE;
}

QUERY(is_asleep) { return PyBool_FromLong(cpu_of(self)->sleep != AWAKE); }

QUERY(cycle) { return PyLong_FromUnsignedLongLong(current_cycle(cpu_of(self))); }

QUERY(instructions) { return PyLong_FromUnsignedLongLong(cpu_of(self)->instructions); }

METHOD(instructions_between) {
  unsigned start, end;
  if (!PyArg_ParseTuple(arguments, "II", &start, &end))
    return NULL;
  return PyLong_FromUnsignedLongLong(instructions_between(cpu_of(self), start, end));
}

QUERY(clear_counts) {
  clear_counts(cpu_of(self));
  Py_RETURN_NONE;
}

METHOD(read) {
  unsigned long long address, size;
  if (!PyArg_ParseTuple(arguments, "KK", &address, &size))
    return NULL;
  const uint8_t *bytes = address >> 32 ? NULL : memory_at(cpu_of(self), address, size);
  if (bytes != NULL)
    return PyBytes_FromStringAndSize((const char *)bytes, size);
  uint32_t words[64];
  size_t skipped = address % 4;
  if (address >> 32 || size == 0 || size > sizeof words - skipped)
    Py_RETURN_NONE;
  for (size_t i = 0; 4 * i < skipped + size; i++) {
    if (!peek_register(cpu_of(self), address - skipped + 4 * i, &words[i]))
      Py_RETURN_NONE;
  }
  return PyBytes_FromStringAndSize((const char *)words + skipped, size);
}

static PyObject *copy_into(PyObject *self, PyObject *arguments,
                           uint8_t *locate(processor_t *, uint32_t, size_t)) {
  unsigned long long address;
  const char *data;
  Py_ssize_t size;
  if (!PyArg_ParseTuple(arguments, "Ky#", &address, &data, &size))
    return NULL;
  uint8_t *bytes = address >> 32 ? NULL : locate(cpu_of(self), address, size);
  if (bytes != NULL)
    memcpy(bytes, data, size);
  return PyBool_FromLong(bytes != NULL);
}

METHOD(write) { return copy_into(self, arguments, ram_at); }

METHOD(load) { return copy_into(self, arguments, memory_at); }

METHOD(register) {
  int id;
  if (!PyArg_ParseTuple(arguments, "i", &id))
    return NULL;
  bool is_banked = id == CPU_MSP || id == CPU_PSP || (id >= CPU_PRIMASK && id <= CPU_FAULTMASK);
  return PyLong_FromUnsignedLong((is_banked ? get_privileged : get)(cpu_of(self), id));
}

METHOD(set_register) {
  int id;
  unsigned value;
  if (!PyArg_ParseTuple(arguments, "iI", &id, &value))
    return NULL;
  set(cpu_of(self), id, value);
  Py_RETURN_NONE;
}

QUERY(incident) {
  const processor_t *cpu = cpu_of(self);
  const incident_t *incident = &cpu->faults.incident;
  if (!has_incident(cpu))
    Py_RETURN_NONE;
  return Py_BuildValue("sNIIII", incident->text, PyBool_FromLong(incident->asks_for_value),
                       incident->pc, incident->lr, incident->sp, incident->msp);
}

QUERY(take_polled_register) {
  uint32_t address = cpu_of(self)->vendor.last_read;
  cpu_of(self)->vendor.last_read = 0;
  return PyLong_FromUnsignedLong(address);
}

/* Appends `item` and releases it. After an error, `list` is NULL. */
static void append(PyObject **list, PyObject *item) {
  if (item == NULL || PyList_Append(*list, item) < 0)
    Py_CLEAR(*list);
  Py_XDECREF(item);
}

QUERY(take_log) {
  log_t *log = &cpu_of(self)->log;
  PyObject *lines = PyList_New(0);
  for (Py_ssize_t start = 0, end; lines != NULL && start < log->size; start = end) {
    const uint8_t *newline = memchr(log->bytes + start, '\n', log->size - start);
    end = newline ? newline + 1 - log->bytes : log->size;
    append(&lines, Py_BuildValue("Ky#", (unsigned long long)log->cycles[start], log->bytes + start,
                                 end - start));
  }
  log->size = 0;
  return lines;
}

METHOD(write_log) {
  const char *data;
  Py_ssize_t size;
  if (!PyArg_ParseTuple(arguments, "y#", &data, &size))
    return NULL;
  log_bytes(cpu_of(self), data, size);
  Py_RETURN_NONE;
}

QUERY(lost_log_bytes) { return PyLong_FromUnsignedLongLong(cpu_of(self)->log.lost); }

/* An exception from the callback stays set until `py_run` returns. */
static void halt(processor_t *cpu, bool faulted) {
  PyGILState_STATE lock = PyGILState_Ensure();
  PyObject *callback = Py_NewRef(((state_t *)cpu)->on_halt);
  PyObject *result = PyObject_CallOneArg(callback, faulted ? Py_True : Py_False);
  if (result == NULL) {
    cpu->debugger.halt = NULL;
    fail(cpu, "stopped by the debugger");
  }
  Py_XDECREF(result);
  Py_DECREF(callback);
  PyGILState_Release(lock);
}

METHOD(debug) {
  PyObject *on_halt;
  if (!PyArg_ParseTuple(arguments, "O", &on_halt))
    return NULL;
  cpu_of(self)->debugger.halt = on_halt == Py_None ? NULL : halt;
  Py_XSETREF(state_of(self)->on_halt, Py_NewRef(on_halt));
  Py_RETURN_NONE;
}

METHOD(set_breakpoints) {
  debugger_t *debugger = &cpu_of(self)->debugger;
  const char *addresses;
  Py_ssize_t size;
  int stepping;
  if (!PyArg_ParseTuple(arguments, "y#p", &addresses, &size, &stepping))
    return NULL;
  if ((size_t)size > sizeof debugger->breakpoints)
    return PyErr_Format(PyExc_ValueError, "more than %d breakpoints", BREAKPOINTS_MAX);
  memcpy(debugger->breakpoints, addresses, size);
  debugger->count = size / sizeof(uint32_t);
  debugger->stepping = stepping;
  Py_RETURN_NONE;
}

METHOD(set_status) {
  board_registers_t *board = &cpu_of(self)->board;
  const char *status;
  Py_ssize_t size;
  if (!PyArg_ParseTuple(arguments, "y#", &status, &size))
    return NULL;
  memcpy(board->status, status, earlier(size, sizeof board->status));
  Py_RETURN_NONE;
}

METHOD(receive_frame) {
  can_frame_t frame = {0};
  const char *data;
  Py_ssize_t size;
  if (!PyArg_ParseTuple(arguments, "Iy#", &frame.id, &data, &size))
    return NULL;
  frame.size = earlier(size, FRAME_BYTES_MAX);
  memcpy(frame.data, data, frame.size);
  receive_frame(cpu_of(self), &frame);
  Py_RETURN_NONE;
}

QUERY(begin_tick) {
  begin_tick(cpu_of(self));
  Py_RETURN_NONE;
}

QUERY(end_tick) {
  board_registers_t *board = &cpu_of(self)->board;
  PyObject *frames = PyList_New(0);
  for (uint32_t i = 0; frames != NULL && i < board->sent_count; i++) {
    const can_frame_t *frame = &board->sent[i];
    append(&frames, Py_BuildValue("Iy#K", frame->id, frame->data, (Py_ssize_t)frame->size,
                                  (unsigned long long)board->sent_at[i]));
  }
  board->sent_count = 0;
  return Py_BuildValue("y#NNN", board->status, (Py_ssize_t)sizeof board->status,
                       PyBool_FromLong(board->torque_written), frames,
                       PyBool_FromLong(board->slept));
}

static PyMethodDef METHODS[] = {
    {"map_memory", py_map_memory, METH_VARARGS, NULL},
    {"map_registers", py_map_registers, METH_VARARGS, NULL},
    {"watch_accesses", py_watch_accesses, METH_VARARGS, NULL},
    {"list_register", py_list_register, METH_VARARGS, NULL},
    {"reset", py_reset, METH_VARARGS, NULL},
    {"run", py_run, METH_VARARGS, NULL},
    {"wake", py_wake, METH_NOARGS, NULL},
    {"is_asleep", py_is_asleep, METH_NOARGS, NULL},
    {"cycle", py_cycle, METH_NOARGS, NULL},
    {"instructions", py_instructions, METH_NOARGS, NULL},
    {"instructions_between", py_instructions_between, METH_VARARGS, NULL},
    {"clear_counts", py_clear_counts, METH_NOARGS, NULL},
    {"read", py_read, METH_VARARGS, NULL},
    {"write", py_write, METH_VARARGS, NULL},
    {"load", py_load, METH_VARARGS, NULL},
    {"register", py_register, METH_VARARGS, NULL},
    {"set_register", py_set_register, METH_VARARGS, NULL},
    {"incident", py_incident, METH_NOARGS, NULL},
    {"take_polled_register", py_take_polled_register, METH_NOARGS, NULL},
    {"take_log", py_take_log, METH_NOARGS, NULL},
    {"write_log", py_write_log, METH_VARARGS, NULL},
    {"lost_log_bytes", py_lost_log_bytes, METH_NOARGS, NULL},
    {"debug", py_debug, METH_VARARGS, NULL},
    {"set_breakpoints", py_set_breakpoints, METH_VARARGS, NULL},
    {"set_status", py_set_status, METH_VARARGS, NULL},
    {"receive_frame", py_receive_frame, METH_VARARGS, NULL},
    {"begin_tick", py_begin_tick, METH_NOARGS, NULL},
    {"end_tick", py_end_tick, METH_NOARGS, NULL},
    {0},
};
static PyType_Slot SLOTS[] = {
    {Py_tp_new, py_new},
    {Py_tp_dealloc, py_free},
    {Py_tp_methods, METHODS},
    {0, NULL},
};
static PyType_Spec PROCESSOR = {
    .name = "module_agent.mcu.processor.Processor",
    .basicsize = sizeof(processor_object_t),
    .flags = Py_TPFLAGS_DEFAULT,
    .slots = SLOTS,
};
static struct PyModuleDef MODULE = {PyModuleDef_HEAD_INIT, .m_name = "processor", .m_size = -1};

PyMODINIT_FUNC PyInit_processor(void) {
  PyObject *module = PyModule_Create(&MODULE), *type = PyType_FromSpec(&PROCESSOR);
  if (module == NULL || type == NULL || PyModule_AddObjectRef(module, "Processor", type) < 0)
    Py_CLEAR(module);
  Py_XDECREF(type);
  return module;
}
