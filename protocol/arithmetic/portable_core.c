/* Python bindings of portable.h, with the exceptions of portable.py. */
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <math.h>

#include "portable.h"

static PyObject *call(double (*function)(double), PyObject *argument) {
  double x = PyFloat_AsDouble(argument);
  if (x == -1.0 && PyErr_Occurred())
    return NULL;
  double result = function(x);
  if ((isnan(result) && !isnan(x)) || result == -INFINITY)
    return PyErr_Format(PyExc_ValueError, "math domain error");
  if (isinf(result) && isfinite(x))
    return PyErr_Format(PyExc_OverflowError, "math range error");
  return PyFloat_FromDouble(result);
}

static PyObject *call_sin(PyObject *Py_UNUSED(module), PyObject *x) {
  return call(portable_sin, x);
}

static PyObject *call_cos(PyObject *Py_UNUSED(module), PyObject *x) {
  return call(portable_cos, x);
}

static PyObject *call_exp(PyObject *Py_UNUSED(module), PyObject *x) {
  return call(portable_exp, x);
}

static PyObject *call_expm1(PyObject *Py_UNUSED(module), PyObject *x) {
  return call(portable_expm1, x);
}

static PyObject *call_log(PyObject *Py_UNUSED(module), PyObject *x) {
  return call(portable_log, x);
}

static PyObject *call_atan2(PyObject *Py_UNUSED(module), PyObject *arguments) {
  double y, x;
  if (!PyArg_ParseTuple(arguments, "dd", &y, &x))
    return NULL;
  return PyFloat_FromDouble(portable_atan2(y, x));
}

static PyMethodDef FUNCTIONS[] = {
    {"sin", call_sin, METH_O, NULL},
    {"cos", call_cos, METH_O, NULL},
    {"exp", call_exp, METH_O, NULL},
    {"expm1", call_expm1, METH_O, NULL},
    {"log", call_log, METH_O, NULL},
    {"atan2", call_atan2, METH_VARARGS, NULL},
    {0},
};
static struct PyModuleDef MODULE = {
    PyModuleDef_HEAD_INIT,
    .m_name = "portable_core",
    .m_methods = FUNCTIONS,
};

PyMODINIT_FUNC PyInit_portable_core(void) { return PyModule_Create(&MODULE); }
