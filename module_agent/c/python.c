/* The board for Python: what `module_agent.firmware.board_in_c` is asked in every tick. */
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "board.h"
#include "python_callbacks.h"
#include "python_cycle.h"
#include "python_lockstep.h"
#include "relay.h"

typedef struct {
    PyObject_HEAD
    PyObject *actuation, *state; /* The classes of what a tick says, and of states. */
    board_file_t file;
    board_t board;
    relay_t *relay; /* allocated only for a robot with spare links */
    callbacks_t callbacks;
} core_t;

static PyObject *core_begin(PyObject *self, PyObject *arguments) {
    core_t *core = (core_t *)self;
    const char *text;
    long long run_id, incarnation;
    PyObject *said, *state, *types;
    if (!PyArg_ParseTuple(arguments, "yLLOOO", &text, &run_id, &incarnation, &said, &state,
                          &types)) {
        return NULL;
    }
    bool custom = types != Py_None;
    const char *wrong = (custom ? read_custom_board_file : read_board_file)(text, &core->file);
    if (wrong != NULL) return PyErr_SetString(PyExc_ValueError, wrong), NULL;
    board_begin(&core->board, &core->file, run_id, incarnation);
#if SPARE_LINKS
    if (has_feature(&core->file, FEATURE_SPARE_LINKS)) {
        if (core->relay == NULL) core->relay = PyMem_Malloc(sizeof *core->relay);
        if (core->relay == NULL) return PyErr_NoMemory();
        relay_begin(&core->board, core->relay);
    }
#endif
    if (custom && !callbacks_begin(&core->callbacks, &core->board, self, types)) return NULL;
    Py_XSETREF(core->actuation, Py_NewRef(said));
    Py_XSETREF(core->state, Py_NewRef(state));
    Py_RETURN_NONE;
}

static int link_of(core_t *core, PyObject *number) {
    long link = PyLong_AsLong(number);
    if (link >= 0 && link < core->file.neighbours.count) return (int)link;
    if (!PyErr_Occurred()) PyErr_SetString(PyExc_IndexError, "this board has no such link");
    return -1;
}

static PyObject *core_hear(PyObject *self, PyObject *const *given, Py_ssize_t count) {
    core_t *core = (core_t *)self;
    char *payload;
    Py_ssize_t size;
    if (count != 2) return PyErr_BadArgument(), NULL;
    int link = link_of(core, given[0]);
    if (link < 0 || PyBytes_AsStringAndSize(given[1], &payload, &size) < 0) return NULL;
    return PyLong_FromLongLong(
        board_hear(&core->board, link, (const uint8_t *)payload, (size_t)size));
}

/* The tick of an observation that is to be played. Python says what is wrong with any other, and
 * its driver counts it. */
static PyObject *core_observe(PyObject *self, PyObject *observation) {
    board_t *board = &((core_t *)self)->board;
    int64_t refused[REASONS];
    char *payload;
    Py_ssize_t size;
    if (PyBytes_AsStringAndSize(observation, &payload, &size) < 0) return NULL;
    memcpy(refused, board->refused, sizeof refused);
    if (board_read(board, (const uint8_t *)payload, (size_t)size) == TO_TICK) {
        return PyLong_FromLongLong(board->now.about.tick);
    }
    memcpy(board->refused, refused, sizeof refused);
    return PyObject_CallMethod(self, "_reject", "O", observation);
}

static PyObject *core_missing(PyObject *self, PyObject *none) {
    int link = board_missing(&((core_t *)self)->board);
    (void)none;
    return link < 0 ? Py_NewRef(Py_None) : PyLong_FromLong(link);
}

static PyObject *bytes_of(const frame_t *frame) {
    return PyBytes_FromStringAndSize((const char *)frame->bytes, (Py_ssize_t)frame->size);
}

PyObject *actuation_of(const board_t *board, PyObject *actuation) {
    PyObject *links = PyTuple_New((Py_ssize_t)board->file->neighbours.count);
    for (Py_ssize_t i = 0; links != NULL && i < board->file->neighbours.count; i++) {
        PyObject *frame = bytes_of(&board->said[i]);
        if (frame == NULL) Py_CLEAR(links);
        else PyTuple_SET_ITEM(links, i, frame);
    }
    PyObject *parts[] = {links == NULL ? NULL : bytes_of(&board->torque), links};
    PyObject *said = parts[0] == NULL ? NULL : PyObject_Vectorcall(actuation, parts, 2, NULL);
    Py_XDECREF(parts[0]);
    Py_XDECREF(links);
    return said;
}

static PyObject *core_play(PyObject *self, PyObject *none) {
    core_t *core = (core_t *)self;
    (void)none;
    if (!core->board.pending) {
        PyErr_SetString(PyExc_RuntimeError, "there is no observation to tick with");
        return NULL;
    }
    board_play(&core->board, core->board.now.about.tick);
    return actuation_of(&core->board, core->actuation);
}

static PyObject *core_take_interruption(PyObject *self, PyObject *none) {
    callbacks_t *callbacks = &((core_t *)self)->callbacks;
    PyObject *error = callbacks->interruption;
    (void)none;
    callbacks->interruption = NULL;
    return error == NULL ? Py_NewRef(Py_None) : error;
}

/* Of each link, what its model made of the frame of the tick before: the copies' delays in ticks,
 * whether a bit was flipped, and whether the link is cut; None: there was no frame to be used. */
static PyObject *core_drawn(PyObject *self, PyObject *none) {
    core_t *core = (core_t *)self;
    PyObject *told = PyTuple_New((Py_ssize_t)core->file.neighbours.count);
    (void)none;
    for (Py_ssize_t i = 0; told != NULL && i < core->file.neighbours.count; i++) {
        const draw_t *drawn = &core->board.links[i].drawn;
        PyObject *corrupt = drawn->corrupt ? Py_True : Py_False;
        PyObject *cut = drawn->cut ? Py_True : Py_False;
        long long first = drawn->late_ticks[0], second = drawn->late_ticks[1];
        PyObject *one = !drawn->there        ? Py_NewRef(Py_None)
                        : drawn->copies == 0 ? Py_BuildValue("()OO", corrupt, cut)
                        : drawn->copies == 1 ? Py_BuildValue("(L)OO", first, corrupt, cut)
                                             : Py_BuildValue("(LL)OO", first, second, corrupt, cut);
        if (one == NULL) Py_CLEAR(told);
        else PyTuple_SET_ITEM(told, i, one);
    }
    return told;
}

/* For the reader of a stored run: see `decmesh.upgrade.earlier_rules`. */
static PyObject *core_use_first_encoder_check(PyObject *self, PyObject *none) {
    (void)none;
    ((core_t *)self)->board.sensing.joint.stillness.only_confirms = false;
    Py_RETURN_NONE;
}

static int64_t *counts_of(core_t *core, PyObject *number) {
    long link = PyLong_AsLong(number);
    if (link == -1 && !PyErr_Occurred()) return core->board.refused;
    int found = link_of(core, number);
    return found < 0 ? NULL : core->board.links[found].refused;
}

static PyObject *core_refused(PyObject *self, PyObject *link) {
    const int64_t *counts = counts_of((core_t *)self, link);
    PyObject *told = counts == NULL ? NULL : PyTuple_New(REASONS);
    for (Py_ssize_t i = 0; told != NULL && i < REASONS; i++) {
        PyTuple_SET_ITEM(told, i, PyLong_FromLongLong(counts[i]));
    }
    return told;
}

static PyObject *core_refuse(PyObject *self, PyObject *const *given, Py_ssize_t count) {
    if (count != 3) return PyErr_BadArgument(), NULL;
    int64_t *counts = counts_of((core_t *)self, given[0]);
    long reason = PyLong_AsLong(given[1]), frames = PyLong_AsLong(given[2]);
    if (counts == NULL || PyErr_Occurred()) return NULL;
    if (reason >= 0 && reason < REASONS) counts[reason] += frames;
    Py_RETURN_NONE;
}

static PyObject *state_of(PyObject *self, void *none) {
    core_t *core = (core_t *)self;
    (void)none;
    if (core->board.next_slot == NO_TICK) return PyObject_GetAttrString(core->state, "ENROLLING");
    return PyObject_CallFunction(core->state, "i", (int)core->board.state);
}

static PyObject *next_tick_of(PyObject *self, void *none) {
    int64_t tick = ((core_t *)self)->board.next_slot;
    (void)none;
    return tick == NO_TICK ? Py_NewRef(Py_None) : PyLong_FromLongLong(tick);
}

static PyObject *capsule_of(PyObject *self, void *none) {
    (void)none;
    return PyCapsule_New(&((core_t *)self)->board, BOARD_CAPSULE, NULL);
}

static void core_free(PyObject *self) {
    PyTypeObject *type = Py_TYPE(self);
    Py_XDECREF(((core_t *)self)->actuation);
    Py_XDECREF(((core_t *)self)->state);
    callbacks_free(&((core_t *)self)->callbacks);
    PyMem_Free(((core_t *)self)->relay);
    type->tp_free(self);
    Py_DECREF(type);
}

#define FAST(function) ((PyCFunction)(void (*)(void))(function))
static PyMethodDef METHODS[] = {
    {"_begin", core_begin, METH_VARARGS, NULL},
    {"hear", FAST(core_hear), METH_FASTCALL, NULL},
    {"observe", core_observe, METH_O, NULL},
    {"awaited_link", core_missing, METH_NOARGS, NULL},
    {"play", core_play, METH_NOARGS, NULL},
    {"take_interruption", core_take_interruption, METH_NOARGS, NULL},
    {"drawn", core_drawn, METH_NOARGS, NULL},
    {"use_first_encoder_check", core_use_first_encoder_check, METH_NOARGS, NULL},
    {"_refused", core_refused, METH_O, NULL},
    {"_refuse", FAST(core_refuse), METH_FASTCALL, NULL},
    {0},
};
static PyGetSetDef FIELDS[] = {
    {"state", state_of, NULL, NULL, NULL},
    {"capsule", capsule_of, NULL, NULL, NULL},
    {"next_tick", next_tick_of, NULL, NULL, NULL},
    {0},
};
static PyType_Slot SLOTS[] = {
    {Py_tp_dealloc, core_free}, {Py_tp_methods, METHODS}, {Py_tp_getset, FIELDS}, {0, NULL},
};
static PyType_Spec CORE = {
    "module_agent.firmware.board_core.Core", sizeof(core_t), 0,
    Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, SLOTS,
};
static struct PyModuleDef MODULE = {PyModuleDef_HEAD_INIT, .m_name = "board_core", .m_size = -1};

PyMODINIT_FUNC PyInit_board_core(void) {
    PyObject *module = PyModule_Create(&MODULE), *type = PyType_FromSpec(&CORE);
    if (module != NULL && type != NULL && PyModule_AddObjectRef(module, "Core", type) == 0 &&
        add_cycle(module) == 0 && add_tick_server(module) == 0) {
        Py_DECREF(type);
        return module;
    }
    Py_XDECREF(type);
    Py_XDECREF(module);
    return NULL;
}
