/* The ordinary lockstep ticks of a board process; see `module_agent.process.native_ticks`. */
#pragma once

#include <Python.h>

/* Add the type `TickServer`. Returns -1 on failure. */
int add_tick_server(PyObject *module);
