/* A Unicorn block hook that counts Thumb instructions.
 *
 * A block's instructions are counted when it is entered, including those that an IT block skips,
 * which also take a cycle on a real core. Code runs only from flash, so a block is decoded once.
 */
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include <stdint.h>

typedef struct {
  uint64_t executed; /* instructions, over all entries */
  uint32_t bytes, instructions;
} block_t;

typedef struct {
  PyObject ob_base;
  PyObject *flash;
  uint64_t flash_start, flash_bytes;
  block_t *blocks; /* one for each halfword of flash */
  uint64_t instructions, limit, last_end;
  int (*stop)(void *engine);
} counter_t;

static uint32_t count_instructions(const counter_t *counter, uint64_t offset, uint32_t bytes) {
  const uint8_t *flash = (const uint8_t *)PyBytes_AS_STRING(counter->flash);
  uint32_t count = 0;
  for (uint64_t at = offset; at < offset + bytes && at + 1 < counter->flash_bytes; count++) {
    at += flash[at + 1] >= 0xE8 ? 4 : 2; /* Armv7-M Architecture Reference Manual, A5.1 */
  }
  return count;
}

/* Runs without the GIL. */
static void on_block(void *engine, uint64_t address, uint32_t bytes, void *context) {
  counter_t *counter = context;
  uint64_t offset = address - counter->flash_start;
  if (offset < counter->flash_bytes) {
    block_t *block = &counter->blocks[offset / 2];
    if (block->bytes != bytes) {
      block->bytes = bytes;
      block->instructions = count_instructions(counter, offset, bytes);
    }
    block->executed += block->instructions;
    counter->instructions += block->instructions;
    counter->last_end = address + bytes;
  } else { /* The padding of a flash page. */
    counter->instructions += bytes / 2;
  }
  if (counter->instructions > counter->limit)
    counter->stop(engine);
}

static size_t block_count(const counter_t *counter) { return counter->flash_bytes / 2 + 1; }

static PyObject *counter_new(PyTypeObject *type, PyObject *arguments, PyObject *keywords) {
  unsigned long long flash_start;
  PyObject *flash;
  (void)keywords;
  if (!PyArg_ParseTuple(arguments, "KS", &flash_start, &flash))
    return NULL;
  counter_t *counter = (counter_t *)type->tp_alloc(type, 0);
  if (counter == NULL)
    return NULL;
  counter->flash = Py_NewRef(flash);
  counter->flash_start = flash_start;
  counter->flash_bytes = (uint64_t)PyBytes_GET_SIZE(flash);
  counter->blocks = PyMem_RawCalloc(block_count(counter), sizeof(block_t));
  if (counter->blocks != NULL)
    return (PyObject *)counter;
  Py_DECREF(counter);
  return PyErr_NoMemory();
}

static void counter_free(PyObject *self) {
  PyTypeObject *type = Py_TYPE(self);
  Py_XDECREF(((counter_t *)self)->flash);
  PyMem_RawFree(((counter_t *)self)->blocks);
  type->tp_free(self);
  Py_DECREF(type);
}

/* Takes the address of uc_emu_stop; returns the callback and user data for uc_hook_add. */
static PyObject *counter_attach(PyObject *self, PyObject *stop) {
  ((counter_t *)self)->stop = (int (*)(void *))(uintptr_t)PyLong_AsVoidPtr(stop);
  if (PyErr_Occurred())
    return NULL;
  return Py_BuildValue("KK", (unsigned long long)(uintptr_t)on_block,
                       (unsigned long long)(uintptr_t)self);
}

/* Counts from zero, and stops the engine above `limit` instructions. */
static PyObject *counter_start(PyObject *self, PyObject *limit) {
  counter_t *counter = (counter_t *)self;
  counter->instructions = 0;
  counter->limit = PyLong_AsUnsignedLongLong(limit);
  return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
}

static PyObject *counter_instructions(PyObject *self, PyObject *none) {
  (void)none;
  return PyLong_FromUnsignedLongLong(((counter_t *)self)->instructions);
}

/* An address within the last instruction of the last block. */
static PyObject *counter_last_instruction(PyObject *self, PyObject *none) {
  (void)none;
  return PyLong_FromLongLong((long long)((counter_t *)self)->last_end - 2);
}

/* The executed instructions by the address of their block. */
static PyObject *counter_blocks(PyObject *self, PyObject *none) {
  const counter_t *counter = (counter_t *)self;
  PyObject *blocks = PyDict_New();
  (void)none;
  for (size_t i = 0; blocks != NULL && i < block_count(counter); i++) {
    if (counter->blocks[i].executed == 0)
      continue;
    PyObject *address = PyLong_FromUnsignedLongLong(counter->flash_start + 2 * i);
    PyObject *executed = PyLong_FromUnsignedLongLong(counter->blocks[i].executed);
    if (address == NULL || executed == NULL || PyDict_SetItem(blocks, address, executed) < 0)
      Py_CLEAR(blocks);
    Py_XDECREF(address);
    Py_XDECREF(executed);
  }
  return blocks;
}

static PyObject *counter_clear(PyObject *self, PyObject *none) {
  counter_t *counter = (counter_t *)self;
  (void)none;
  memset(counter->blocks, 0, block_count(counter) * sizeof(block_t));
  Py_RETURN_NONE;
}

static PyMethodDef METHODS[] = {
    {"attach", counter_attach, METH_O, NULL},
    {"start", counter_start, METH_O, NULL},
    {"instructions", counter_instructions, METH_NOARGS, NULL},
    {"last_instruction", counter_last_instruction, METH_NOARGS, NULL},
    {"blocks", counter_blocks, METH_NOARGS, NULL},
    {"clear", counter_clear, METH_NOARGS, NULL},
    {0},
};
static PyType_Slot SLOTS[] = {
    {Py_tp_new, counter_new},
    {Py_tp_dealloc, counter_free},
    {Py_tp_methods, METHODS},
    {0, NULL},
};
static PyType_Spec COUNTER = {
    "module_agent.mcu.block_counter.BlockCounter", sizeof(counter_t), 0, Py_TPFLAGS_DEFAULT, SLOTS,
};
static struct PyModuleDef MODULE = {PyModuleDef_HEAD_INIT, .m_name = "block_counter", .m_size = -1};

PyMODINIT_FUNC PyInit_block_counter(void) {
  PyObject *module = PyModule_Create(&MODULE), *type = PyType_FromSpec(&COUNTER);
  if (module == NULL || type == NULL || PyModule_AddObjectRef(module, "BlockCounter", type) < 0)
    Py_CLEAR(module);
  Py_XDECREF(type);
  return module;
}
