/* Points a body to the tables that `native.py` has filled. */
#include "binding.h"
#include "biped_body.h"

int load_linkage(PyObject *fields, linkage_t *chain) {
  tables_t tables = {.tuple = fields};
  PyObject *segments;
  int is_tree, portable;
  if (!PyArg_ParseTuple(fields, "Oppdd", &segments, &is_tree, &portable, &chain->mass_kg,
                        &chain->gravity_m_s2))
    return 0;
  TAKE(chain->segments, ANY_ROWS);
  chain->size = tables.rows;
  chain->portable = portable;
  chain->solver = is_tree ? &TREE_SOLVER : &CHAIN_SOLVER;
  int size_max = is_tree ? TREE_SEGMENTS_MAX : CHAIN_SEGMENTS_MAX;
  int ok = !PyErr_Occurred() && require(chain->size > 0 && chain->size <= size_max, "size");
  for (int i = 0; ok && i < chain->size; i++) {
    int64_t parent = chain->segments[i].parent;
    ok = require(is_tree ? parent >= GROUND && parent < i : parent == i - 1, "parent");
  }
  tree_node_t *ground = ok ? PyMem_Calloc(1 + (size_t)chain->size, sizeof *ground) : NULL;
  if (ok && ground == NULL)
    PyErr_NoMemory();
  chain->nodes = ground ? ground + 1 : NULL;
  return ground != NULL;
}

void unload_linkage(linkage_t *chain) {
  if (chain->nodes != NULL)
    PyMem_Free(&chain->nodes[GROUND]);
}

/* `BodyTables` */
static void take_body(body_t *body, PyObject *tuple) {
  tables_t tables = {.tuple = tuple};
  int n = body->public.size = body->chain.size;
  TAKE(body->public.status, 1);
  TAKE(body->public.angles_rad, n);
  TAKE(body->public.rates_rad_s, n);
  TAKE(body->public.torques_nm, n);
  TAKE(body->public.rotors_nm, n);
  body->public.support = TAKE(body->support, 1);
  TAKE(body->braked, n);
  TAKE(body->joints, n);
  TAKE(body->springs, n);
  TAKE(body->passives, n);
  TAKE(body->passive_joints, ANY_ROWS);
  body->passive_count = tables.rows;
}

/* `LoadTables` */
static void take_loads(body_t *body, PyObject *tuple) {
  tables_t tables = {.tuple = tuple};
  disturbances_t *disturbances = &body->disturbances;
  platform_t *platform = &body->platform;
  TAKE(disturbances->pushes, ANY_ROWS);
  disturbances->push_count = tables.rows;
  TAKE(disturbances->wrenches, ANY_ROWS);
  disturbances->wrench_count = tables.rows;
  TAKE(body->loads.forces_n, body->chain.size);
  TAKE(body->loads.left_forces_n, body->chain.size);
  TAKE(body->loads.contacts, body->loads.contact_count + disturbances->wrench_count);
  TAKE(platform->tilt.drives, ANY_ROWS);
  platform->tilt.drive_count = tables.rows;
  TAKE(platform->translation.drives, ANY_ROWS);
  platform->translation.drive_count = tables.rows;
  disturbances->waveforms = TAKE(platform->waveforms, ANY_ROWS);
  disturbances->tick_s = platform->tick_s = body->tick_s;
  platform->portable = body->chain.portable;
}

/* `BuiltInTables` */
static void take_built_in(body_t *body, PyObject *tuple) {
  tables_t tables = {.tuple = tuple};
  TAKE(body->history, 1);
  TAKE(body->energy, 1);
  TAKE(body->accelerations_rad_s2, body->chain.size);
  /* Every part of a step can end in an impact. */
  Py_ssize_t parts =
      body->has_friction ? FRICTION_ITERATIONS_PER_JOINT * body->chain.size : 2 * body->stop_count;
  TAKE(body->public.impacts, body->stop_count ? parts * body->substeps : 0);
  body->public.step = body_step;
  body->public.imu = body_imu;
  body->public.passive_nm = body_passive_nm;
}

/* `FreeTables` */
static void take_free_body(free_body_t *body, PyObject *tuple) {
  tables_t tables = {.tuple = tuple};
  simulated_body_t *public = &body->base.public;
  model_t *model = &body->model;
  TAKE(public->foot, 1);
  TAKE(body->ankle, 1);
  TAKE(body->joints, public->size);
  TAKE(model->positions, ANKLE + public->size);
  TAKE(model->rates, ANKLE + public->size);
  TAKE(model->accelerations, ANKLE + public->size);
  TAKE(model->forces, ANKLE + public->size);
  TAKE(model->reactions, ANKLE + public->size);
  TAKE(model->wrenches, ANY_ROWS);
  model->wrench_size = tables.rows;
  public->step = free_body_step;
  public->imu = free_body_imu;
  public->passive_nm = free_body_passive_nm;
}

/* `BipedTables` */
static void take_biped_body(biped_body_t *body, PyObject *tuple) {
  tables_t tables = {.tuple = tuple};
  simulated_body_t *public = &body->free.base.public;
  model_t *model = &body->free.model;
  TAKE(public->stance, 1);
  TAKE(body->loaded, 1);
  TAKE(body->free.joints, public->size);
  TAKE(body->imus, public->size);
  TAKE(body->shares, ANY_ROWS);
  body->share_count = tables.rows;
  TAKE(body->places_m, 2);
  TAKE(model->positions, BASE_COORDINATES + public->size);
  TAKE(model->rates, BASE_COORDINATES + public->size);
  TAKE(model->forces, BASE_COORDINATES + public->size);
  TAKE(model->wrenches, ANY_ROWS);
  model->wrench_size = tables.rows;
  TAKE(body->readings, ANY_ROWS);
  body->reading_count = tables.rows;
  TAKE(body->corners_m, SOLE_CORNERS);
  TAKE(body->rotations, ANY_ROWS);
  TAKE(body->frames, public->size);
  public->step = biped_body_step;
  public->imu = biped_body_imu;
  public->passive_nm = free_body_passive_nm;
}

static void unload_body(PyObject *capsule) {
  body_t *body = PyCapsule_GetPointer(capsule, SIMULATED_BODY_CAPSULE);
  Py_XDECREF(PyCapsule_GetContext(capsule));
  unload_linkage(&body->chain);
  PyMem_Free(body);
}

/* The arguments are those of `body_core.load`. The last two are methods of a MuJoCo model: a free
 * foot has both, and a body with two legs the first. */
static int read_body(biped_body_t *biped, PyObject *arguments) {
  free_body_t *free_body = &biped->free;
  body_t *body = &free_body->base;
  platform_t *platform = &body->platform;
  PyObject *linkage, *joints, *loads, *engine, *memo;
  if (!PyArg_ParseTuple(arguments, "O(didip)(pi)(pdd)OOOO|OO", &linkage, &body->tick_s,
                        &body->substeps, &body->fallen_below_m, &body->stop_count,
                        &body->has_friction, &body->loads.acting, &body->loads.contact_count,
                        &platform->moves, &platform->tilt.offset, &platform->translation.offset,
                        &joints, &loads, &engine, &memo, &free_body->model.step,
                        &free_body->model.evaluate) ||
      !load_linkage(linkage, &body->chain))
    return 0;
  take_body(body, joints);
  take_loads(body, loads);
  if (free_body->model.evaluate != NULL)
    take_free_body(free_body, engine);
  else if (free_body->model.step != NULL)
    take_biped_body(biped, engine);
  else
    take_built_in(body, engine);
  return !PyErr_Occurred() && (memo == Py_None || load_step_memo(memo, &free_body->memo));
}

PyObject *load_body(PyObject *Py_UNUSED(module), PyObject *arguments) {
  biped_body_t *body = PyMem_Calloc(1, sizeof *body); /* It begins with the other kinds. */
  if (body == NULL)
    return PyErr_NoMemory();
  PyObject *capsule = PyCapsule_New(body, SIMULATED_BODY_CAPSULE, unload_body);
  if (capsule == NULL)
    PyMem_Free(body);
  else if (read_body(body, arguments))
    PyCapsule_SetContext(capsule, Py_NewRef(arguments));
  else
    Py_CLEAR(capsule);
  return capsule;
}
