#include "binding.h"

#include "interface.h"

static void free_block(PyObject *capsule) { PyMem_Free(PyCapsule_GetPointer(capsule, NULL)); }

void *allocate(PyObject *owner, size_t count, size_t size) {
  void *block = PyMem_Calloc(count, size);
  PyObject *capsule = block ? PyCapsule_New(block, NULL, free_block) : PyErr_NoMemory();
  if (capsule == NULL) {
    PyMem_Free(block);
    return NULL;
  }
  int status = PyList_Append(owner, capsule);
  Py_DECREF(capsule);
  return status == 0 ? block : NULL;
}

static void release_owner(PyObject *capsule) { Py_XDECREF(PyCapsule_GetContext(capsule)); }

PyObject *body_capsule(void *body, PyObject *owner) {
  PyObject *capsule = PyCapsule_New(body, SIMULATED_BODY_CAPSULE, release_owner);
  if (capsule != NULL)
    PyCapsule_SetContext(capsule, Py_NewRef(owner));
  return capsule;
}

int require(bool valid, const char *what) {
  if (!valid)
    PyErr_Format(PyExc_ValueError, "invalid %s", what);
  return valid;
}

void *read_list(PyObject *list, item_reader_t *read, size_t size, int *count, PyObject *owner) {
  if (!require(PyList_Check(list) && PyList_GET_SIZE(list) <= INT_MAX, "list"))
    return NULL;
  *count = (int)PyList_GET_SIZE(list);
  char *items = allocate(owner, (size_t)*count, size);
  for (int i = 0; items != NULL && i < *count; i++) {
    if (!read(PyList_GET_ITEM(list, i), items + (size_t)i * size, owner))
      return NULL;
  }
  return items;
}

static int read_segment(PyObject *item, void *into, PyObject *Py_UNUSED(owner)) {
  segment_t *s = into;
  s->cosine = 1.0;
  return PyArg_Parse(item, "(idddddddd)", &s->parent, &s->mass_kg, &s->length_m, &s->com_m,
                     &s->inertia_kg_m2, &s->com_forward_m, &s->moment_kg_m, &s->ahead_kg_m,
                     &s->solver_inertia_kg_m2);
}

int read_linkage(PyObject *fields, linkage_t *chain, PyObject *owner) {
  PyObject *segments;
  int is_tree, portable;
  if (!PyArg_ParseTuple(fields, "ppddO", &is_tree, &portable, &chain->mass_kg, &chain->gravity_m_s2,
                        &segments))
    return 0;
  chain->portable = portable;
  chain->solver = is_tree ? &TREE_SOLVER : &CHAIN_SOLVER;
  chain->segments = read_list(segments, read_segment, sizeof(segment_t), &chain->size, owner);
  int size_max = is_tree ? TREE_SEGMENTS_MAX : CHAIN_SEGMENTS_MAX;
  int ok = chain->segments && require(chain->size > 0 && chain->size <= size_max, "size");
  for (int i = 0; ok && i < chain->size; i++) {
    int parent = chain->segments[i].parent;
    ok = require(is_tree ? parent >= GROUND && parent < i : parent == i - 1, "parent");
  }
  tree_node_t *ground = ok ? allocate(owner, 1 + (size_t)chain->size, sizeof *ground) : NULL;
  chain->nodes = ground ? ground + 1 : NULL;
  return ground != NULL;
}
