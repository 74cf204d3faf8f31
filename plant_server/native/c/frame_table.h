/* The torque frames of a recording as one table. `recording/frame_table.py` states the rules. */
#pragma once

#include "loop.h"

/* The function of the same name in `loop_core.pyi`. */
PyObject *frame_table(PyObject *module, PyObject *arguments);
