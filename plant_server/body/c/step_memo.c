#include "step_memo.h"

#include "binding.h"

/* Two entries follow, each with a key and the outputs. A key of zeros matches no model. */
typedef struct { /* `SLOT_HEADER_BYTES` */
  int32_t is_used, kept;
} slot_t;

static size_t entry_bytes(const step_memo_t *memo) {
  return memo->inputs.bytes + memo->outputs.bytes;
}

static size_t slot_bytes(const step_memo_t *memo) { return sizeof(slot_t) + 2 * entry_bytes(memo); }

static slot_t *slot_of(const step_memo_t *memo, int64_t tick) {
  bool exists = tick >= 0 && tick < memo->slot_count;
  return exists ? (slot_t *)(memo->slots + (size_t)tick * slot_bytes(memo)) : NULL;
}

static char *entry_of(const step_memo_t *memo, slot_t *slot, int index) {
  return (char *)(slot + 1) + (size_t)index * entry_bytes(memo);
}

static void gather(const memo_arrays_t *source, char *target) {
  for (int i = 0; i < source->count; target += source->arrays[i++].bytes)
    memcpy(target, source->arrays[i].memory, source->arrays[i].bytes);
}

static void scatter(const char *source, const memo_arrays_t *target) {
  for (int i = 0; i < target->count; source += target->arrays[i++].bytes)
    memcpy(target->arrays[i].memory, source, target->arrays[i].bytes);
}

bool memo_recall(step_memo_t *memo, int64_t tick) {
  slot_t *slot = slot_of(memo, tick);
  if (slot == NULL)
    return false;
  gather(&memo->inputs, memo->key);
  for (int i = 0; slot->is_used && i < 2; i++) {
    int index = slot->kept ^ i;
    const char *entry = entry_of(memo, slot, index);
    if (memcmp(entry, memo->key, memo->inputs.bytes) == 0) {
      scatter(entry + memo->inputs.bytes, &memo->outputs);
      slot->kept = index;
      *memo->is_stale = true;
      return true;
    }
  }
  return false;
}

/* Threads share the slots. This holds the GIL throughout, so no entry is ever half written. */
void memo_store(step_memo_t *memo, int64_t tick) {
  slot_t *slot = slot_of(memo, tick);
  if (slot == NULL)
    return;
  char *entry = entry_of(memo, slot, slot->is_used ? !slot->kept : slot->kept);
  memcpy(entry, memo->key, memo->inputs.bytes);
  gather(&memo->outputs, entry + memo->inputs.bytes);
  slot->is_used = true;
}

static int take_arrays(PyObject *tuple, memo_arrays_t *target) {
  tables_t tables = {.tuple = tuple};
  if (!require(PyTuple_GET_SIZE(tuple) <= MEMO_ARRAYS_MAX, "number of arrays"))
    return 0;
  for (; target->count < PyTuple_GET_SIZE(tuple); target->count++) {
    target->arrays[target->count].memory = take(&tables, sizeof(double), ANY_ROWS);
    target->bytes += target->arrays[target->count].bytes = (size_t)tables.rows * sizeof(double);
  }
  return !PyErr_Occurred();
}

int load_step_memo(PyObject *tuple, step_memo_t *memo) {
  PyObject *inputs, *outputs, *memory;
  if (!PyArg_ParseTuple(tuple, "O!O!O", &PyTuple_Type, &inputs, &PyTuple_Type, &outputs, &memory) ||
      !take_arrays(inputs, &memo->inputs) || !take_arrays(outputs, &memo->outputs))
    return 0;
  tables_t tables = {.tuple = memory};
  TAKE(memo->is_stale, 1);
  TAKE(memo->key, (Py_ssize_t)memo->inputs.bytes);
  memo->slots = take(&tables, (Py_ssize_t)slot_bytes(memo), ANY_ROWS);
  memo->slot_count = tables.rows;
  return !PyErr_Occurred();
}
