/* Copies a body from the tuples of `native.py` into C. */
#include "binding.h"
#include "free_body.h"

#define SPRING(s) &(s).rest_rad, &(s).stiffness_nm_rad, &(s).damping_nm_s_rad, &(s).sliding_nm
#define CUBIC(c) &(c).position, &(c).rate, &(c).acceleration, &(c).jerk

static int read_flag(PyObject *given, void *into) {
  int truth = PyObject_IsTrue(given);
  *(bool *)into = truth > 0;
  return truth >= 0;
}

static int read_stimulus(PyObject *fields, stimulus_t *s, PyObject *owner) {
  static const int COUNTS_MIN[] = {[PRTS] = 2, [SINES] = 3, [POINTS] = 2, [ABSOLUTE_POINTS] = 2};
  const char *bytes;
  Py_ssize_t size;
  if (!PyArg_Parse(fields, "(idddddiy#)", &s->kind, &s->duration_s, &s->interval_s, &s->rise_s,
                   &s->hold_s, &s->speed_per_s, &s->cycles, &bytes, &size))
    return 0;
  s->count = (int)(size / (Py_ssize_t)sizeof(double));
  bool known = s->kind >= PRTS && s->kind <= ABSOLUTE_POINTS;
  if (!require(known && s->count >= COUNTS_MIN[s->kind] && s->interval_s > 0.0, "stimulus"))
    return 0;
  void *table = allocate(owner, (size_t)size, 1);
  s->table = table ? memcpy(table, bytes, (size_t)size) : NULL;
  return table != NULL;
}

static int read_contact(PyObject *item, void *into, PyObject *Py_UNUSED(owner)) {
  contact_t *c = into;
  return PyArg_Parse(item, "(idddd)", &c->segment, &c->at_m, &c->forward_n, &c->up_n,
                     &c->moment_nm);
}

static int read_push(PyObject *item, void *into, PyObject *Py_UNUSED(owner)) {
  push_t *push = into;
  return PyArg_Parse(item, "(idL)", &push->segment, &push->force_n, &push->remaining_ticks);
}

static int read_wrench(PyObject *item, void *into, PyObject *owner) {
  wrench_t *wrench = into;
  PyObject *contact, *stimulus;
  return PyArg_ParseTuple(item, "OOL", &contact, &stimulus, &wrench->elapsed_ticks) &&
         read_contact(contact, &wrench->unscaled, owner) &&
         read_stimulus(stimulus, &wrench->stimulus, owner);
}

static int read_drive(PyObject *item, void *into, PyObject *owner) {
  drive_t *drive = into;
  PyObject *stimulus;
  return PyArg_ParseTuple(item, "LdO", &drive->first_tick, &drive->size, &stimulus) &&
         read_stimulus(stimulus, &drive->stimulus, owner);
}

static int read_axis(PyObject *fields, axis_t *axis, PyObject *owner) {
  PyObject *drives;
  return PyArg_ParseTuple(fields, "dO", &axis->offset, &drives) &&
         (axis->drives = read_list(drives, read_drive, sizeof(drive_t), &axis->drive_count, owner));
}

static int read_platform(PyObject *fields, body_t *body, PyObject *owner) {
  platform_t *platform = &body->platform;
  PyObject *tilt, *translation;
  platform->portable = body->chain.portable;
  platform->tick_s = body->tick_s;
  return PyArg_ParseTuple(fields, "O&OO", read_flag, &platform->moves, &tilt, &translation) &&
         read_axis(tilt, &platform->tilt, owner) &&
         read_axis(translation, &platform->translation, owner);
}

static int require_joint(const body_t *body, int joint) {
  return require(joint >= 0 && joint < body->chain.size, "joint index");
}

static int read_disturbances(PyObject *fields, body_t *body, PyObject *owner) {
  disturbances_t *d = &body->disturbances;
  loads_t *loads = &body->loads;
  PyObject *pushes, *wrenches, *contacts;
  const contact_t *last;
  d->tick_s = body->tick_s;
  if (!PyArg_ParseTuple(fields, "OOOO&", &pushes, &wrenches, &contacts, read_flag,
                        &loads->acting) ||
      !(d->pushes = read_list(pushes, read_push, sizeof(push_t), &d->push_count, owner)) ||
      !(d->wrenches = read_list(wrenches, read_wrench, sizeof(wrench_t), &d->wrench_count, owner)))
    return 0;
  last = read_list(contacts, read_contact, sizeof *last, &loads->contact_count, owner);
  size_t room = (size_t)(loads->contact_count + d->wrench_count);
  int ok = last && (loads->contacts = allocate(owner, room, sizeof *last));
  for (int i = 0; ok && i < loads->contact_count; i++) {
    loads->contacts[i] = last[i];
    ok = require_joint(body, last[i].segment);
  }
  for (int i = 0; ok && i < d->push_count; i++)
    ok = require_joint(body, d->pushes[i].segment);
  for (int i = 0; ok && i < d->wrench_count; i++)
    ok = require_joint(body, d->wrenches[i].unscaled.segment);
  return ok;
}

static int read_joint(PyObject *item, body_t *body, int i) {
  simulated_body_t *public = &body->public;
  joint_t *j = &body->joints[i];
  if (!PyArg_Parse(item, "(ddddO&O&ddO&(dddd)O&(dd))", &public->angles_rad[i],
                   &public->rates_rad_s[i], &public->torques_nm[i], &body->loads.forces_n[i],
                   read_flag, &body->braked[i], read_flag, &j->stuck, &j->pressed, &j->friction_nm,
                   read_flag, &j->has_spring, SPRING(j->spring), read_flag, &j->has_stops,
                   &j->low_rad, &j->high_rad))
    return 0;
  body->stop_count += j->has_stops;
  return 1;
}

static int read_passive(PyObject *item, body_t *body) {
  spring_t spring;
  int joint;
  if (!PyArg_Parse(item, "(i(dddd))", &joint, SPRING(spring)) || !require_joint(body, joint) ||
      !require(!body->joints[joint].is_passive, "passive joint"))
    return 0;
  body->joints[joint].is_passive = true;
  body->joints[joint].passive = spring;
  body->passive_joints[body->passive_count++] = joint;
  return 1;
}

static int read_joints(PyObject *joints, PyObject *passive, body_t *body, PyObject *owner) {
  simulated_body_t *public = &body->public;
  size_t n = (size_t)(public->size = body->chain.size);
  int ok = require(PyList_GET_SIZE(joints) == public->size, "number of joints") &&
           (public->angles_rad = allocate(owner, n, sizeof(double))) &&
           (public->rates_rad_s = allocate(owner, n, sizeof(double))) &&
           (public->torques_nm = allocate(owner, n, sizeof(double))) &&
           (body->accelerations_rad_s2 = allocate(owner, n, sizeof(double))) &&
           (body->loads.forces_n = allocate(owner, n, sizeof(double))) &&
           (body->joints = allocate(owner, n, sizeof(joint_t))) &&
           (body->braked = allocate(owner, n, sizeof(bool))) &&
           (body->passive_joints = allocate(owner, n, sizeof(int)));
  for (int i = 0; ok && i < public->size; i++)
    ok = read_joint(PyList_GET_ITEM(joints, i), body, i);
  for (Py_ssize_t i = 0; ok && i < PyList_GET_SIZE(passive); i++)
    ok = read_passive(PyList_GET_ITEM(passive, i), body);
  return ok;
}

/* Read the fields that both engines have. */
static int read_common(PyObject *fields, body_t *body, PyObject *owner) {
  simulated_body_t *public = &body->public;
  support_t *support = &body->support;
  PyObject *linkage, *joints, *passive, *disturbances, *platform;
  if (!PyArg_ParseTuple(fields, "O(did)(O&O&dd)O&(dddddddd)O!O!OO", &linkage, &body->tick_s,
                        &body->substeps, &body->fallen_below_m, read_flag, &public->fallen,
                        read_flag, &public->diverged, &public->foot_force_n, &public->foot_cop_m,
                        read_flag, &support->moves, CUBIC(support->tilt),
                        CUBIC(support->translation), &PyList_Type, &joints, &PyList_Type, &passive,
                        &disturbances, &platform))
    return 0;
  body_publish_support(body);
  return require(body->substeps > 0, "substeps") && read_linkage(linkage, &body->chain, owner) &&
         read_joints(joints, passive, body, owner) &&
         read_disturbances(disturbances, body, owner) && read_platform(platform, body, owner);
}

void *read_built_in(PyObject *arguments, PyObject *owner) {
  body_t *body = allocate(owner, 1, sizeof *body);
  PyObject *common;
  if (body == NULL ||
      !PyArg_ParseTuple(arguments, "OO&(LdddO&dddd)", &common, read_flag, &body->has_friction,
                        &body->ticks, &body->ankle_nm, &body->ankle_impulse_nms, &body->rise_m_s,
                        read_flag, &body->has_momentum, &body->momentum_kg_m_s,
                        &body->energy.minimum_j, &body->energy.work_j, &body->energy.turnover_j) ||
      !read_common(common, body, owner))
    return NULL;
  /* Every part of a step can end in an impact. */
  int parts =
      body->has_friction ? FRICTION_ITERATIONS_PER_JOINT * body->chain.size : 2 * body->stop_count;
  size_t impacts_max = body->stop_count ? (size_t)parts * (size_t)body->substeps : 0;
  body->public.impacts = allocate(owner, impacts_max, sizeof(impact_t));
  body->public.step = body_step;
  body->public.imu = body_imu;
  body->public.passive_nm = body_passive_nm;
  return body->public.impacts ? body : NULL;
}

/* Point to the memory of an array of `count` doubles. The caller keeps the array alive. */
static int read_array(PyObject *array, int count, double **values) {
  Py_buffer view;
  if (PyObject_GetBuffer(array, &view, PyBUF_CONTIG) < 0)
    return 0;
  bool fits = view.itemsize == sizeof(double) && view.len == count * view.itemsize;
  *values = view.buf;
  PyBuffer_Release(&view);
  return require(fits, "array of the model");
}

static int read_model(PyObject *fields, int coordinates, model_t *model, PyObject *owner) {
  PyObject *positions, *rates, *accelerations, *forces, *reactions, *wrenches;
  return PyList_Append(owner, fields) == 0 &&
         PyArg_ParseTuple(fields, "OOOOOOOOi", &model->step, &model->evaluate, &positions, &rates,
                          &accelerations, &forces, &reactions, &wrenches, &model->wrench_rows) &&
         read_array(positions, coordinates, &model->positions) &&
         read_array(rates, coordinates, &model->rates) &&
         read_array(accelerations, coordinates, &model->accelerations) &&
         read_array(forces, coordinates, &model->forces) &&
         read_array(reactions, coordinates, &model->reactions) &&
         read_array(wrenches, model->wrench_rows * WRENCH_SIZE, &model->wrenches);
}

static int read_free_joint(PyObject *item, void *into, PyObject *Py_UNUSED(owner)) {
  free_joint_t *j = into;
  return PyArg_Parse(item, "(iiddd)", &j->coordinate, &j->wrench_row, &j->rad, &j->rad_s,
                     &j->rad_s2);
}

void *read_free_body(PyObject *arguments, PyObject *owner) {
  free_body_t *body = allocate(owner, 1, sizeof *body);
  if (body == NULL)
    return NULL;
  simulated_body_t *public = &body->base.public;
  foot_state_t *foot = &public->foot;
  PyObject *common, *model, *joints;
  int count = 0;
  int ok =
      PyArg_ParseTuple(arguments, "OOO(dd)(O&O&(dd)(dddddddd))", &common, &model, &joints,
                       &body->ahead_m, &body->behind_m, read_flag, &public->tipping, read_flag,
                       &body->loaded, &body->ankle_m_s2.x, &body->ankle_m_s2.y, &foot->tilt_rad,
                       &foot->tilt_rad_s, &foot->forward_m, &foot->up_m, &foot->slip_m,
                       &foot->force_n, &foot->shear_n, &foot->cop_m) &&
      read_common(common, &body->base, owner) &&
      read_model(model, ANKLE + public->size, &body->model, owner) &&
      (body->joints = read_list(joints, read_free_joint, sizeof(free_joint_t), &count, owner)) &&
      require(count == public->size, "number of joints");
  for (int i = 0; ok && i < count; i++) {
    int row = body->joints[i].wrench_row;
    ok = require_joint(&body->base, body->joints[i].coordinate - ANKLE) &&
         require(row >= 0 && row < body->model.wrench_rows, "row of a wrench");
  }
  public->has_free_foot = true;
  public->step = free_body_step;
  public->imu = free_body_imu;
  public->passive_nm = free_body_passive_nm;
  return ok ? body : NULL;
}
