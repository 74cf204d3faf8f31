/* What a `Chain` is asked in every tick, in C (`chain_in_c`).
 *
 * The same floating-point operations in the same order as in `Chain`, and its errors too: a body
 * that flies apart does so in the same tick.
 */
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <math.h>

#include "../../protocol/arithmetic/functions.h"

#define LINKS_MAX 8
#define GROUND (-1)

typedef double vector_t[LINKS_MAX]; /* A number for each link, or for each joint. */

typedef struct {
    PyObject_HEAD
    int links;
    bool portable;
    double mass_kg, gravity_m_s2;
    vector_t length_m, com_m, com_forward_m;
    vector_t moment, ahead, own_inertia; /* B_i, C_i, A_ii */
} equations_t;

/* How the links lie in space. */
typedef struct { vector_t sine, cosine; } pose_t;

static const vector_t ZEROS;

/* Of the links from that of the joints, in place. */
static void in_space(int n, double *values) {
    for (int i = 1; i < n; i++) values[i] += values[i - 1];
}

/* Of the joints from that of the links, in place. */
static void differences(int n, double *values) {
    for (int i = n - 1; i > 0; i--) values[i] -= values[i - 1];
}

/* Of each joint, the sum over the links that it carries, in place. */
static void gather(int n, double *values) {
    for (int i = n - 1; i > 0; i--) values[i - 1] += values[i];
}

/* `theta` is what the sum of the angles begins with: -0.0 leaves the first one as it is. */
static int pose_of(const equations_t *of, int n, const double *q, double theta, pose_t *pose) {
    for (int i = 0; i < n; i++) {
        theta += q[i];
        if (isinf(theta)) return PyErr_SetString(PyExc_ValueError, "infinite angle"), -1;
        sincos_t both = arithmetic_sincos(of->portable, theta);
        pose->sine[i] = both.sine;
        pose->cosine[i] = both.cosine;
    }
    return 0;
}

/* Solve A x = b by L D L^T; overwrites both. */
static int solve(int n, vector_t *lower, double *right) {
    vector_t pivots;
    for (int i = 0; i < n; i++) {
        double *row = lower[i], total = right[i], pivot = row[i];
        for (int j = 0; j < i; j++) {
            for (int k = 0; k < j; k++) row[j] -= row[k] * lower[j][k];
        }
        for (int j = 0; j < i; j++) {
            double scaled = row[j], factor = scaled / pivots[j];
            row[j] = factor;
            pivot -= scaled * factor;
            total -= factor * right[j];
        }
        pivots[i] = pivot;
        right[i] = total;
        if (pivot == 0.0) return PyErr_SetString(PyExc_ZeroDivisionError, "no inertia"), -1;
    }
    for (int i = n - 1; i >= 0; i--) {
        double total = right[i] / pivots[i];
        for (int k = i + 1; k < n; k++) total -= lower[k][i] * right[k];
        right[i] = total;
    }
    return 0;
}

/* As `clusters.solve_held`; overwrites `right`. */
static int solve_held(int n, vector_t *lower, double *right, const double *braked) {
    vector_t matrix[LINKS_MAX] = {{0.0}}, forces = {0.0};
    int cluster[LINKS_MAX], into = GROUND;
    for (int i = 0; i < n; i++) {
        cluster[i] = into += braked[i] == 0.0;
        if (into == GROUND) continue;
        forces[into] += right[i];
        for (int j = 0; j <= i; j++) {
            if (cluster[j] == GROUND) continue;
            matrix[into][cluster[j]] += cluster[j] == into && j < i ? 2.0 * lower[i][j] : lower[i][j];
        }
    }
    if (solve(into + 1, matrix, forces) < 0) return -1;
    for (int i = 0; i < n; i++) right[i] = cluster[i] == GROUND ? 0.0 : forces[cluster[i]];
    return 0;
}

/* As `clusters.product`. */
static void product(int n, vector_t *lower, const double *vector, double *into) {
    for (int i = 0; i < n; i++) {
        into[i] = lower[i][i] * vector[i];
        for (int j = 0; j < i; j++) {
            into[i] += lower[i][j] * vector[j];
            into[j] += lower[i][j] * vector[i];
        }
    }
}

/* As `Chain._equations`. */
static int equations(const equations_t *of, const double *q, const double *v, const double *tau,
                     vector_t *matrix, double *forces) {
    vector_t squares;
    pose_t pose;
    double omega = 0.0, g = of->gravity_m_s2;
    if (pose_of(of, of->links, q, 0.0, &pose) < 0) return -1;
    for (int i = 0; i < of->links; i++) {
        omega += v[i];
        double sine = pose.sine[i], cosine = pose.cosine[i], square = omega * omega;
        double force = tau[i] - (i + 1 < of->links ? tau[i + 1] : 0.0) + g * of->moment[i] * sine;
        if (of->ahead[i] != 0.0) force += g * of->ahead[i] * cosine;
        for (int j = 0; j < i; j++) {
            double inertia = of->length_m[j] * of->moment[i], across = of->length_m[j] * of->ahead[i];
            double apart = sine * pose.cosine[j] - cosine * pose.sine[j];
            double along = cosine * pose.cosine[j] + sine * pose.sine[j];
            double coupling = inertia * apart, entry = inertia * along;
            if (of->ahead[i] != 0.0) {
                coupling += across * along;
                entry -= across * apart;
            }
            matrix[i][j] = entry;
            force -= coupling * squares[j];
            forces[j] += coupling * square;
        }
        matrix[i][i] = of->own_inertia[i];
        squares[i] = square;
        forces[i] = force;
    }
    return 0;
}

static int accelerate(const equations_t *of, const double *q, const double *v, const double *tau,
                      double *into) {
    vector_t matrix[LINKS_MAX];
    if (equations(of, q, v, tau, matrix, into) < 0 || solve(of->links, matrix, into) < 0) return -1;
    differences(of->links, into);
    return 0;
}

static int read_number(PyObject *given, double *into) {
    *into = PyFloat_AsDouble(given);
    return *into == -1.0 && PyErr_Occurred() ? -1 : 0;
}

static int read_vector(int n, PyObject *given, double *into) {
    PyObject *items = PySequence_Fast(given, "a number for each link is needed");
    int read = 0;
    if (items == NULL) return -1;
    while (read < n && PySequence_Fast_GET_SIZE(items) == n &&
           read_number(PySequence_Fast_GET_ITEM(items, read), &into[read]) == 0) read++;
    Py_DECREF(items);
    if (read < n && !PyErr_Occurred()) PyErr_Format(PyExc_ValueError, "%d numbers are needed", n);
    return read < n ? -1 : 0;
}

/* Read arguments: so many vectors, then single numbers. `into` ends with NULL. */
static int read_all(int n, PyObject *const *given, Py_ssize_t count, int vectors, double **into) {
    int i = 0;
    for (; i < count && into[i] != NULL; i++) {
        if (i < vectors ? read_vector(n, given[i], into[i]) : read_number(given[i], into[i])) return -1;
    }
    return i == count && into[i] == NULL ? 0 : (PyErr_BadArgument(), -1);
}

static PyObject *list_of(int count, const double *values) {
    PyObject *list = PyList_New(count);
    for (int i = 0; list != NULL && i < count; i++) {
        PyObject *number = PyFloat_FromDouble(values[i]);
        if (number == NULL) Py_CLEAR(list);
        else PyList_SET_ITEM(list, i, number);
    }
    return list;
}

/* Each method is that of `Chain` with the same name. */
#define METHOD(name) static PyObject *name(equations_t *of, PyObject *const *given, Py_ssize_t count)
#define READ(vectors, ...) read_all(of->links, given, count, vectors, (double *[]){__VA_ARGS__, NULL})

METHOD(accelerations_rad_s2) {
    vector_t q, v, tau, found;
    if (READ(3, q, v, tau) < 0 || accelerate(of, q, v, tau, found) < 0) return NULL;
    return list_of(of->links, found);
}

METHOD(braked_accelerations_rad_s2) {
    vector_t q, v, tau, braked, matrix[LINKS_MAX], found;
    if (READ(4, q, v, tau, braked) < 0 || equations(of, q, v, tau, matrix, found) < 0) return NULL;
    if (solve_held(of->links, matrix, found, braked) < 0) return NULL;
    differences(of->links, found);
    return list_of(of->links, found);
}

METHOD(inverse_nm) {
    vector_t q, v, a, matrix[LINKS_MAX], forces, found;
    if (READ(3, q, v, a) < 0 || equations(of, q, v, ZEROS, matrix, forces) < 0) return NULL;
    in_space(of->links, a);
    product(of->links, matrix, a, found);
    for (int i = 0; i < of->links; i++) found[i] -= forces[i];
    gather(of->links, found);
    return list_of(of->links, found);
}

METHOD(impulses_nms) {
    vector_t q, changes, matrix[LINKS_MAX], found;
    if (READ(2, q, changes) < 0 || equations(of, q, ZEROS, ZEROS, matrix, found) < 0) return NULL;
    in_space(of->links, changes);
    product(of->links, matrix, changes, found);
    gather(of->links, found);
    return list_of(of->links, found);
}

METHOD(push_torques_nm) {
    vector_t q, forces, found;
    pose_t pose;
    double above = 0.0;
    if (READ(2, q, forces) < 0 || pose_of(of, of->links, q, -0.0, &pose) < 0) return NULL;
    for (int i = of->links - 1; i >= 0; i--) {
        found[i] = (of->com_m[i] * forces[i] + of->length_m[i] * above) * pose.cosine[i];
        if (of->com_forward_m[i] != 0.0) found[i] -= of->com_forward_m[i] * forces[i] * pose.sine[i];
        above += forces[i];
    }
    gather(of->links, found);
    return list_of(of->links, found);
}

METHOD(com_m) {
    vector_t q;
    pose_t pose;
    double x = 0.0, y = 0.0;
    if (READ(1, q) < 0 || pose_of(of, of->links, q, -0.0, &pose) < 0) return NULL;
    for (int i = 0; i < of->links; i++) {
        x += of->moment[i] * pose.sine[i];
        y += of->moment[i] * pose.cosine[i];
        if (of->ahead[i] == 0.0) continue;
        x += of->ahead[i] * pose.cosine[i];
        y -= of->ahead[i] * pose.sine[i];
    }
    return Py_BuildValue("dd", x / of->mass_kg, y / of->mass_kg);
}

/* Of all links together, forward and upward; the arguments are angles and rates. */
static int momentum(equations_t *of, PyObject *const *given, Py_ssize_t count, double *x, double *y) {
    vector_t q, v;
    pose_t pose;
    if (READ(2, q, v) < 0 || pose_of(of, of->links, q, -0.0, &pose) < 0) return -1;
    in_space(of->links, v);
    *x = *y = 0.0;
    for (int i = 0; i < of->links; i++) {
        *x += of->moment[i] * pose.cosine[i] * v[i];
        *y -= of->moment[i] * pose.sine[i] * v[i];
        if (of->ahead[i] == 0.0) continue;
        *x -= of->ahead[i] * pose.sine[i] * v[i];
        *y -= of->ahead[i] * pose.cosine[i] * v[i];
    }
    return 0;
}

METHOD(com_rise_m_s) {
    double x, y;
    return momentum(of, given, count, &x, &y) < 0 ? NULL : PyFloat_FromDouble(y / of->mass_kg);
}

METHOD(momentum_kg_m_s) {
    double x, y;
    return momentum(of, given, count, &x, &y) < 0 ? NULL : PyFloat_FromDouble(x);
}

METHOD(specific_force_m_s2) {
    vector_t q, v, a;
    pose_t pose;
    double x, y = of->gravity_m_s2, link, at_m, sine = 0.0, cosine = 0.0;
    if (READ(3, q, v, a, &x, &link, &at_m) < 0) return NULL;
    if (!(link >= 0 && link < of->links)) return PyErr_Format(PyExc_IndexError, "no such link");
    if (pose_of(of, (int)link + 1, q, -0.0, &pose) < 0) return NULL;
    in_space(of->links, v);
    in_space(of->links, a);
    for (int i = 0; i <= link; i++) {
        double lever_m = i == link ? at_m : of->length_m[i], inward = v[i] * v[i];
        sine = pose.sine[i];
        cosine = pose.cosine[i];
        x += lever_m * (a[i] * cosine - inward * sine);
        y -= lever_m * (a[i] * sine + inward * cosine);
    }
    return Py_BuildValue("dd", x * cosine - y * sine, x * sine + y * cosine);
}

METHOD(orientation) {
    vector_t q, v;
    double link;
    if (READ(2, q, v, &link) < 0) return NULL;
    if (!(link >= 0 && link < of->links)) return PyErr_Format(PyExc_IndexError, "no such link");
    in_space(of->links, q);
    in_space(of->links, v);
    return Py_BuildValue("dd", q[(int)link], v[(int)link]);
}

/* Read `vectors` arguments of equal, unlimited length *n into one block that the caller frees. */
static double *read_block(PyObject *const *given, int vectors, int *n) {
    Py_ssize_t length = PyObject_Length(given[0]);
    if (length < 0) return NULL;
    double *block = length > INT_MAX / vectors ? NULL : PyMem_New(double, length * vectors);
    if (block == NULL) return PyErr_NoMemory(), NULL;
    *n = (int)length;
    for (int i = 0; i < vectors; i++) {
        if (read_vector(*n, given[i], block + i * length) < 0) return PyMem_Free(block), NULL;
    }
    return block;
}

/* As `runge_kutta.moved`. */
static PyObject *moved(PyObject *Py_UNUSED(module), PyObject *const *given, Py_ssize_t count) {
    double time_s, *values;
    int n;
    if (count != 3) return PyErr_BadArgument(), NULL;
    if (read_number(given[2], &time_s) < 0 || !(values = read_block(given, 2, &n))) return NULL;
    for (int i = 0; i < n; i++) values[i] += time_s * values[n + i];
    PyObject *found = list_of(n, values);
    PyMem_Free(values);
    return found;
}

/* As `runge_kutta.weighted`. */
static PyObject *weighted(PyObject *Py_UNUSED(module), PyObject *const *given, Py_ssize_t count) {
    int n;
    if (count != 4) return PyErr_BadArgument(), NULL;
    double *a = read_block(given, 4, &n);
    if (a == NULL) return NULL;
    const double *b = a + n, *c = b + n, *d = c + n;
    for (int i = 0; i < n; i++) a[i] = a[i] + 2.0 * (b[i] + c[i]) + d[i];
    PyObject *found = list_of(n, a);
    PyMem_Free(a);
    return found;
}

METHOD(free_step) {
    vector_t q, v, tau, a, b, c, d, at = {0.0}, u = {0.0}, w = {0.0}, z = {0.0};
    double h;
    int n = of->links;
    if (READ(3, q, v, tau, &h) < 0 || accelerate(of, q, v, tau, a) < 0) return NULL;
    double half = 0.5 * h, sixth = h / 6.0;
    for (int i = 0; i < n; i++) u[i] = v[i] + half * a[i], at[i] = q[i] + half * v[i];
    if (accelerate(of, at, u, tau, b) < 0) return NULL;
    for (int i = 0; i < n; i++) w[i] = v[i] + half * b[i], at[i] = q[i] + half * u[i];
    if (accelerate(of, at, w, tau, c) < 0) return NULL;
    for (int i = 0; i < n; i++) z[i] = v[i] + h * c[i], at[i] = q[i] + h * w[i];
    if (accelerate(of, at, z, tau, d) < 0) return NULL;
    for (int i = 0; i < n; i++) {
        q[i] = q[i] + sixth * (v[i] + 2.0 * (u[i] + w[i]) + z[i]);
        v[i] = v[i] + sixth * (a[i] + 2.0 * (b[i] + c[i]) + d[i]);
    }
    return Py_BuildValue("(NN)", list_of(n, q), list_of(n, v));
}

METHOD(take_constants) {
    Py_ssize_t links = count > 0 ? PyObject_Length(given[0]) : 0;
    if (links < 1 || links > LINKS_MAX) return PyErr_BadArgument(), NULL;
    of->links = (int)links;
    double portable;
    if (READ(6, of->length_m, of->com_m, of->com_forward_m, of->moment, of->ahead, of->own_inertia,
             &of->mass_kg, &of->gravity_m_s2, &portable) < 0) return NULL;
    of->portable = portable != 0.0;
    Py_RETURN_NONE;
}

#define FAST(name) {#name, (PyCFunction)(void (*)(void))name, METH_FASTCALL, NULL}
static PyMethodDef METHODS[] = {
    FAST(accelerations_rad_s2), FAST(braked_accelerations_rad_s2), FAST(inverse_nm),
    FAST(impulses_nms), FAST(push_torques_nm), FAST(com_m), FAST(com_rise_m_s),
    FAST(momentum_kg_m_s), FAST(specific_force_m_s2), FAST(orientation),
    FAST(free_step), FAST(take_constants), {0},
};
static PyType_Slot SLOTS[] = {{Py_tp_methods, METHODS}, {0, NULL}};
static PyType_Spec EQUATIONS = {
    "plant_server.body.chain_core.Equations", sizeof(equations_t), 0,
    Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, SLOTS,
};
static PyMethodDef FUNCTIONS[] = {FAST(moved), FAST(weighted), {0}};
static struct PyModuleDef MODULE = {
    PyModuleDef_HEAD_INIT, .m_name = "chain_core", .m_size = -1, .m_methods = FUNCTIONS,
};

PyMODINIT_FUNC PyInit_chain_core(void) {
    PyObject *module = PyModule_Create(&MODULE), *type = PyType_FromSpec(&EQUATIONS);
    if (module != NULL && type != NULL && PyModule_AddObjectRef(module, "Equations", type) == 0) {
        Py_DECREF(type);
        return module;
    }
    Py_XDECREF(type);
    Py_XDECREF(module);
    return NULL;
}
