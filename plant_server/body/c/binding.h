/* The parts of the Python module `body_core`, and their helpers. */
#pragma once

#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "linkage.h"

/* Return zeroed memory that is freed with the list `owner`, or NULL with an exception. */
void *allocate(PyObject *owner, size_t count, size_t size);
/* Return a capsule of a `simulated_body_t`, which keeps `owner` alive. */
PyObject *body_capsule(void *body, PyObject *owner);
/* Reads one item of a list. Like `PyArg_ParseTuple`, it returns 0 with an exception. */
typedef int item_reader_t(PyObject *item, void *into, PyObject *owner);
void *read_list(PyObject *list, item_reader_t *read, size_t size, int *count, PyObject *owner);
/* Read the result of `Linkage.c_fields`. */
int read_linkage(PyObject *fields, linkage_t *chain, PyObject *owner);
/* Read the arguments of `load_built_in` or `load_free_body`; return the body or NULL. */
void *read_built_in(PyObject *arguments, PyObject *owner);
void *read_free_body(PyObject *arguments, PyObject *owner);
/* Add the type `Equations` and the functions of `runge_kutta` to a module. */
int add_equations(PyObject *module);
/* Raise ValueError unless `valid`; return `valid`. */
int require(bool valid, const char *what);
