/* The module `body_core`, which `native.py` uses. */
#include "binding.h"

static PyMethodDef FUNCTIONS[] = {{"load", load_body, METH_VARARGS, NULL}, {0}};
static struct PyModuleDef MODULE = {
    PyModuleDef_HEAD_INIT,
    .m_name = "body_core",
    .m_methods = FUNCTIONS,
};

PyMODINIT_FUNC PyInit_body_core(void) {
  PyObject *module = PyModule_Create(&MODULE);
  if (module != NULL && !add_equations(module))
    Py_CLEAR(module);
  return module;
}
