/* The realtime cycle of a board for Python; see `module_agent.firmware.realtime.cycle_in_c`. */
#pragma once

#include <Python.h>

#include "board.h"

/* Add the type `CycleCore` and the function `append_with_time`. Returns -1 on failure. */
int add_cycle(PyObject *module);
/* From python.c: the output of the last tick, as an instance of the class `Actuation`. */
PyObject *actuation_of(const board_t *board, PyObject *actuation);
