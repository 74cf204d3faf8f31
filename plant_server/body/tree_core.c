/* Joint accelerations of a `Tree`, in C; `articulated` has the equations and the names.
 *
 * The same floating-point operations in the same order as there, and its errors too.
 */
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <math.h>
#include <stdbool.h>

#include "../../protocol/arithmetic/functions.h"

typedef struct { double mass, moment, length, inertia, ahead, parent; } constants_t;
typedef struct { double xx, xy, yy, px, py, kx, ky, turned, moment; } carried_t;
enum { ANGLE, RATE, TORQUE, BRAKED, GIVEN };

typedef struct link {
    constants_t is;
    double given[GIVEN];
    struct link *parent;
    double theta, omega, sx, sy, ex, ey, square, load; /* in its place */
    bool carries;
    carried_t carried;
    double hx, hy, turning, free; /* how it answers */
    double ax, ay, alpha;         /* how its end is accelerated, and how it turns */
} link_t;

/* As `Tree._on_links` and `Tree._pieces`, of a link whose parent has its place. */
static int place(link_t *link, bool portable) {
    link->theta = link->parent->theta + link->given[ANGLE];
    link->omega = link->parent->omega + link->given[RATE];
    if (isinf(link->theta)) return PyErr_SetString(PyExc_ValueError, "infinite angle"), -1;
    sincos_t both = arithmetic_sincos(portable, link->theta);
    double x = both.sine, y = both.cosine;
    link->sx = link->is.moment * x;
    link->sy = link->is.moment * y;
    if (link->is.ahead != 0.0) {
        link->sx += link->is.ahead * y;
        link->sy -= link->is.ahead * x;
    }
    link->ex = link->is.length * x;
    link->ey = link->is.length * y;
    link->square = link->omega * link->omega;
    link->load = link->given[TORQUE];
    link->parent->load -= link->load;
    return 0;
}

static void carry(link_t *link, carried_t b) {
    carried_t a = link->carried;
    carried_t both = {a.xx + b.xx, a.xy + b.xy, a.yy + b.yy, a.px + b.px, a.py + b.py,
                      a.kx + b.kx, a.ky + b.ky, a.turned + b.turned, a.moment + b.moment};
    link->carried = link->carries ? both : b;
    link->carries = true;
}

/* As `_taken_up`; its parent carries what the joint asks. */
static int take_up(link_t *link) {
    carried_t c = link->carried;
    double mass = link->is.mass, ex = link->ex, ey = link->ey, square = link->square;
    double wx = c.xx * ey - c.xy * ex, wy = c.xy * ey - c.yy * ex;
    double qx = c.px - square * (c.xx * ex + c.xy * ey);
    double qy = c.py - square * (c.xy * ex + c.yy * ey);
    double hx = link->hx = wx + link->sy + c.kx, hy = link->hy = wy - link->sx + c.ky;
    link->turning = link->is.inertia + ey * wx - ex * wy + (2.0 * (ey * c.kx - ex * c.ky) + c.turned);
    link->free = link->load - ey * qx + ex * qy + (square * (c.kx * ex + c.ky * ey) - c.moment);
    qx -= square * link->sx;
    qy -= square * link->sy;
    if (link->given[BRAKED] != 0.0) {
        carry(link->parent, (carried_t){c.xx + mass, c.xy, c.yy + mass, qx, qy, hx, hy,
                                        link->turning, -link->free});
        return 0;
    }
    if (link->turning == 0.0) return PyErr_SetString(PyExc_ZeroDivisionError, "no inertia"), -1;
    double gx = hx / link->turning, gy = hy / link->turning;
    carry(link->parent, (carried_t){c.xx + (mass - hx * gx), c.xy - hx * gy, c.yy + (mass - hy * gy),
                                    qx + gx * link->free, qy + gy * link->free, 0.0, 0.0, 0.0, 0.0});
    return 0;
}

/* The acceleration of its joint, once that of its parent is known. */
static double turn(link_t *link) {
    const link_t *below = link->parent;
    double unheld = (link->free - link->hx * below->ax - link->hy * below->ay) / link->turning;
    link->alpha = link->given[BRAKED] != 0.0 ? below->alpha : unheld;
    link->ax = below->ax + (link->ey * link->alpha - link->ex * link->square);
    link->ay = below->ay - (link->ex * link->alpha + link->ey * link->square);
    return link->alpha - below->alpha;
}

static int read_link(link_t *links, Py_ssize_t i, const char *constants, PyObject **given) {
    link_t *link = &links[i];
    memcpy(&link->is, constants + (size_t)i * sizeof link->is, sizeof link->is);
    if (!(link->is.parent >= -1.0 && link->is.parent < (double)i)) return PyErr_BadArgument(), -1;
    link->parent = &links[(Py_ssize_t)link->is.parent];
    for (int what = 0; what < GIVEN; what++) {
        PyObject *number = PySequence_GetItem(given[what], i);
        link->given[what] = number == NULL ? -1.0 : PyFloat_AsDouble(number);
        Py_XDECREF(number);
        if (link->given[what] == -1.0 && PyErr_Occurred()) return -1;
    }
    return 0;
}

/* The ground is links[-1]. */
static PyObject *solve(link_t *links, Py_ssize_t n, const char *constants, PyObject **given,
                       bool portable) {
    for (Py_ssize_t i = 0; i < n; i++) {
        if (read_link(links, i, constants, given) < 0 || place(&links[i], portable) < 0) return NULL;
    }
    for (Py_ssize_t i = n - 1; i >= 0; i--) {
        if (take_up(&links[i]) < 0) return NULL;
    }
    PyObject *found = PyList_New(n);
    for (Py_ssize_t i = 0; found != NULL && i < n; i++) {
        PyObject *number = PyFloat_FromDouble(turn(&links[i]));
        if (number == NULL) Py_CLEAR(found);
        else PyList_SET_ITEM(found, i, number);
    }
    return found;
}

static PyObject *tree_accelerations_rad_s2(PyObject *module, PyObject *arguments) {
    const char *constants;
    Py_ssize_t size;
    double gravity_m_s2;
    PyObject *given[GIVEN];
    int portable;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "y#dpOOOO", &constants, &size, &gravity_m_s2, &portable,
                          &given[ANGLE], &given[RATE], &given[TORQUE], &given[BRAKED])) return NULL;
    size_t n = (size_t)size / sizeof(constants_t);
    link_t *ground = PyMem_Calloc(1 + n, sizeof *ground);
    if (ground == NULL) return PyErr_NoMemory();
    *ground = (link_t){.theta = -0.0, .omega = -0.0, .ay = gravity_m_s2}; /* -0.0 adds nothing. */
    PyObject *found = solve(ground + 1, (Py_ssize_t)n, constants, given, portable);
    PyMem_Free(ground);
    return found;
}

static PyMethodDef FUNCTIONS[] = {
    {"tree_accelerations_rad_s2", tree_accelerations_rad_s2, METH_VARARGS, NULL}, {0},
};
static struct PyModuleDef MODULE = {PyModuleDef_HEAD_INIT, .m_name = "tree_core", .m_methods = FUNCTIONS};

PyMODINIT_FUNC PyInit_tree_core(void) {
    return PyModule_Create(&MODULE);
}
