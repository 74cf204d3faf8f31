/* The module `body_core`, which `native.py` uses. It copies a body's state back to Python. */
#include "binding.h"
#include "free_body.h"

#define CUBIC(c) (c).position, (c).rate, (c).acceleration, (c).jerk

static PyObject *joint_of(const body_t *body, int i) {
  const simulated_body_t *public = &body->public;
  const joint_t *j = &body->joints[i];
  return Py_BuildValue("ddddNNdd", public->angles_rad[i], public->rates_rad_s[i],
                       public->torques_nm[i], body->loads.forces_n[i],
                       PyBool_FromLong(body->braked[i]), PyBool_FromLong(j->stuck), j->pressed,
                       j->spring.sliding_nm);
}

static PyObject *impact_of(const body_t *body, int i) {
  return Py_BuildValue("id", body->public.impacts[i].joint, body->public.impacts[i].lost_j);
}

static PyObject *contact_of(const body_t *body, int i) {
  const contact_t *c = &body->loads.contacts[i];
  return Py_BuildValue("idddd", c->segment, c->at_m, c->forward_n, c->up_n, c->moment_nm);
}

static PyObject *push_of(const body_t *body, int i) {
  const push_t *push = &body->disturbances.pushes[i];
  return Py_BuildValue("idL", push->segment, push->force_n, push->remaining_ticks);
}

static PyObject *elapsed_ticks_of(const body_t *body, int i) {
  const wrench_t *wrench = &body->disturbances.wrenches[i];
  return wrench->finished ? Py_NewRef(Py_None) : PyLong_FromLongLong(wrench->elapsed_ticks);
}

static PyObject *list_of(const body_t *body, int count, PyObject *(*item_of)(const body_t *, int)) {
  PyObject *list = PyList_New(count);
  for (int i = 0; list != NULL && i < count; i++) {
    PyObject *item = item_of(body, i);
    if (item == NULL)
      Py_CLEAR(list);
    else
      PyList_SET_ITEM(list, i, item);
  }
  return list;
}

static PyObject *built_in_state(const body_t *body) {
  return Py_BuildValue("(LdddNdddd)N", body->ticks, body->ankle_nm, body->ankle_impulse_nms,
                       body->rise_m_s, PyBool_FromLong(body->has_momentum), body->momentum_kg_m_s,
                       body->energy.minimum_j, body->energy.work_j, body->energy.turnover_j,
                       list_of(body, body->public.impact_count, impact_of));
}

static PyObject *motion_of(const body_t *body, int i) {
  const free_joint_t *joint = &((const free_body_t *)body)->joints[i];
  return Py_BuildValue("ddd", joint->rad, joint->rad_s, joint->rad_s2);
}

static PyObject *free_body_state(const free_body_t *body) {
  const simulated_body_t *public = &body->base.public;
  const foot_state_t *foot = &public->foot;
  return Py_BuildValue("(NN(dd)(dddddddd))dN", PyBool_FromLong(public->tipping),
                       PyBool_FromLong(body->loaded), body->ankle_m_s2.x, body->ankle_m_s2.y,
                       foot->tilt_rad, foot->tilt_rad_s, foot->forward_m, foot->up_m, foot->slip_m,
                       foot->force_n, foot->shear_n, foot->cop_m, public->foot_cop_m,
                       list_of(&body->base, public->size, motion_of));
}

/* The fields of `native.State`. */
static PyObject *state(PyObject *Py_UNUSED(module), PyObject *capsule) {
  const body_t *body = PyCapsule_GetPointer(capsule, SIMULATED_BODY_CAPSULE);
  if (body == NULL)
    return NULL;
  const simulated_body_t *public = &body->public;
  return Py_BuildValue(
      "NNdN(dddddddd)NNNNN", PyBool_FromLong(public->fallen), PyBool_FromLong(public->diverged),
      public->foot_force_n, PyBool_FromLong(body->support.moves), CUBIC(body->support.tilt),
      CUBIC(body->support.translation), list_of(body, public->size, joint_of),
      list_of(body, body->loads.contact_count, contact_of),
      list_of(body, body->disturbances.push_count, push_of),
      list_of(body, body->disturbances.wrench_count, elapsed_ticks_of),
      public->has_free_foot ? free_body_state((const free_body_t *)body) : built_in_state(body));
}

static PyObject *load(void *(*read)(PyObject *, PyObject *), PyObject *arguments) {
  PyObject *owner = PyList_New(0);
  void *body = owner ? read(arguments, owner) : NULL;
  PyObject *capsule = body ? body_capsule(body, owner) : NULL;
  Py_XDECREF(owner);
  return capsule;
}

static PyObject *load_built_in(PyObject *Py_UNUSED(module), PyObject *arguments) {
  return load(read_built_in, arguments);
}

static PyObject *load_free_body(PyObject *Py_UNUSED(module), PyObject *arguments) {
  return load(read_free_body, arguments);
}

static PyObject *step(PyObject *Py_UNUSED(module), PyObject *arguments) {
  PyObject *capsule, *torques;
  long long tick;
  if (!PyArg_ParseTuple(arguments, "OLO!", &capsule, &tick, &PyList_Type, &torques))
    return NULL;
  simulated_body_t *body = PyCapsule_GetPointer(capsule, SIMULATED_BODY_CAPSULE);
  if (body == NULL || !require(PyList_GET_SIZE(torques) == body->size, "number of torques"))
    return NULL;
  double torques_nm[body->size];
  for (int i = 0; i < body->size; i++) {
    if (!PyArg_Parse(PyList_GET_ITEM(torques, i), "d", &torques_nm[i]))
      return NULL;
  }
  return body->step(body, tick, torques_nm) ? PyBool_FromLong(body->fallen || body->diverged)
                                            : NULL;
}

static PyObject *truth(PyObject *Py_UNUSED(module), PyObject *arguments) {
  PyObject *capsule;
  int i;
  double at_m;
  if (!PyArg_ParseTuple(arguments, "Oid", &capsule, &i, &at_m))
    return NULL;
  simulated_body_t *body = PyCapsule_GetPointer(capsule, SIMULATED_BODY_CAPSULE);
  if (body == NULL || !require(i >= 0 && i < body->size, "joint index"))
    return NULL;
  imu_truth_t imu = body->imu(body, i, at_m);
  return Py_BuildValue("dddddddddd", body->angles_rad[i], body->rates_rad_s[i], body->torques_nm[i],
                       imu.rad, imu.rad_s, body->foot_force_n, body->foot_cop_m, imu.across_m_s2,
                       imu.along_m_s2, body->passive_nm(body, i));
}

static PyMethodDef FUNCTIONS[] = {
    {"load_built_in", load_built_in, METH_VARARGS, NULL},
    {"load_free_body", load_free_body, METH_VARARGS, NULL},
    {"state", state, METH_O, NULL},
    {"step", step, METH_VARARGS, NULL},
    {"truth", truth, METH_VARARGS, NULL},
    {0},
};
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
