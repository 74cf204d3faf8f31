/* Boards in other processes: `Lockstep.open` and `Lockstep.receive_torque` for ordinary ticks.
 * `remote.py` states the rules. The GIL guards everything here. */
#pragma once

#include "loop.h"

/* Like `loop_run`, with the boards that the tuple `Remote` describes. */
bool run_remote(loop_t *loop, PyObject *remote, int64_t stop_tick);
/* Send the observations, wait for the replies and pass their torques to the motors. Returns false
 * if the block ends, either before this tick or with this tick left open for Python. */
bool step_remote_boards(loop_t *loop);

/* The functions of the same names in `loop_core.pyi`. */
PyObject *new_gatherer(PyObject *module, PyObject *unused);
PyObject *gatherer_callback(PyObject *module, PyObject *arguments);
