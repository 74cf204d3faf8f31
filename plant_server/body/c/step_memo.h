/* The memo of MuJoCo's steps. `step_memo.py` has its rules, and owns its memory. */
#pragma once

#include "table.h"

#include <stdbool.h>
#include <stdint.h>

#define MEMO_ARRAYS_MAX 8

typedef struct {
  struct {
    void *memory;
    size_t bytes;
  } arrays[MEMO_ARRAYS_MAX];
  int count;
  size_t bytes; /* of all arrays together */
} memo_arrays_t;

typedef struct {
  memo_arrays_t inputs, outputs;
  char *key;          /* The inputs of the latest lookup, which a step overwrites in place. */
  char *slots;        /* One per tick. */
  int64_t slot_count; /* 0 without a memo */
  int64_t *is_stale;  /* Whether MuJoCo has not computed the current state itself. */
} step_memo_t;

/* Read `MemoTables`. Return 0 with an exception. */
int load_step_memo(PyObject *tuple, step_memo_t *memo);
/* If the memo has a step with the current inputs, copy its outputs and return true. */
bool memo_recall(step_memo_t *memo, int64_t tick);
/* Store the current outputs, after `memo_recall` has returned false in this tick. */
void memo_store(step_memo_t *memo, int64_t tick);
