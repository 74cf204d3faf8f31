/* The mass-matrix solver for short chains (`chain.py`, `clusters.py`). */
#include <stddef.h>

#include "linkage.h"

typedef double vector_t[CHAIN_SEGMENTS_MAX];

static const vector_t ZEROS;

/* Call `function(chain, size, ...)` with a constant size, so that the compiler can unroll its loops
 * in a `flatten` caller. A robot with three joints and a socket has four segments. */
#define WITH_CONSTANT_SIZE(function, chain, size, ...)                                             \
  ((size) == 3   ? function(chain, 3, __VA_ARGS__)                                                 \
   : (size) == 4 ? function(chain, 4, __VA_ARGS__)                                                 \
   : (size) == 5 ? function(chain, 5, __VA_ARGS__)                                                 \
   : (size) == 6 ? function(chain, 6, __VA_ARGS__)                                                 \
                 : function(chain, size, __VA_ARGS__))

static void differences(int n, double *values) {
  for (int i = n - 1; i > 0; i--)
    values[i] -= values[i - 1];
}

/* Solve A x = b by L D L^T; overwrite both. */
static void solve(linkage_t *chain, int n, vector_t *lower, double *right) {
  vector_t pivots;
  for (int i = 0; i < n; i++) {
    double *row = lower[i], total = right[i], pivot = row[i];
    for (int j = 0; j < i; j++) {
      for (int k = 0; k < j; k++)
        row[j] -= row[k] * lower[j][k];
    }
    for (int j = 0; j < i; j++) {
      double scaled = row[j], factor = scaled / pivots[j];
      row[j] = factor;
      pivot -= scaled * factor;
      total -= factor * right[j];
    }
    pivots[i] = pivot;
    right[i] = total;
    if (pivot == 0.0)
      linkage_fail(chain, LINKAGE_NO_INERTIA);
  }
  for (int i = n - 1; i >= 0; i--) {
    double total = right[i] / pivots[i];
    for (int k = i + 1; k < n; k++)
      total -= lower[k][i] * right[k];
    right[i] = total;
  }
}

/* Solve with one unknown per rigid cluster; overwrite `right`. */
static void solve_held(linkage_t *chain, int n, vector_t *lower, double *right,
                       const bool *braked) {
  vector_t matrix[CHAIN_SEGMENTS_MAX], forces = {0.0};
  int cluster[CHAIN_SEGMENTS_MAX], last = GROUND;
  for (int i = 0; i < n; i++) {
    for (int j = 0; j <= i; j++)
      matrix[i][j] = 0.0;
  }
  for (int i = 0; i < n; i++) {
    cluster[i] = last += !braked[i];
    if (last == GROUND)
      continue;
    forces[last] += right[i];
    for (int j = 0; j <= i; j++) {
      if (cluster[j] != GROUND)
        matrix[last][cluster[j]] += cluster[j] == last && j < i ? 2.0 * lower[i][j] : lower[i][j];
    }
  }
  WITH_CONSTANT_SIZE(solve, chain, last + 1, matrix, forces);
  for (int i = 0; i < n; i++)
    right[i] = cluster[i] == GROUND ? 0.0 : forces[cluster[i]];
}

/* Multiply the matrix by the segments' values that follow from those of the joints. */
static void product(const linkage_t *chain, vector_t *lower, const double *joints, double *result) {
  vector_t vector;
  linkage_in_space(chain, joints, vector);
  for (int i = 0; i < chain->size; i++) {
    result[i] = lower[i][i] * vector[i];
    for (int j = 0; j < i; j++) {
      result[i] += lower[i][j] * vector[j];
      result[j] += lower[i][j] * vector[i];
    }
  }
}

static void equations(linkage_t *chain, int n, const double *q, const double *v,
                      const double *torques, vector_t *matrix, double *forces) {
  const segment_t *segments = linkage_pose(chain, q);
  vector_t sines, squares;
  double omega = 0.0, g = chain->gravity_m_s2;
  for (int i = 0; i < n; i++) {
    const segment_t *s = &segments[i];
    omega += v[i];
    /* Python starts this sum of angles at 0.0, so no sine is -0.0. */
    double sine = s->sine + 0.0, cosine = s->cosine, square = omega * omega;
    double above = i + 1 < n ? torques[i + 1] : 0.0;
    double force = torques[i] - above + g * s->moment_kg_m * sine;
    if (s->ahead_kg_m != 0.0)
      force += g * s->ahead_kg_m * cosine;
    for (int j = 0; j < i; j++) {
      double inertia = segments[j].length_m * s->moment_kg_m;
      double apart = sine * segments[j].cosine - cosine * sines[j];
      double along = cosine * segments[j].cosine + sine * sines[j];
      double coupling = inertia * apart, entry = inertia * along;
      if (s->ahead_kg_m != 0.0) {
        double off_axis = segments[j].length_m * s->ahead_kg_m;
        coupling += off_axis * along;
        entry -= off_axis * apart;
      }
      matrix[i][j] = entry;
      force -= coupling * squares[j];
      forces[j] += coupling * square;
    }
    if (i > 0)
      matrix[i][i - 1] -= s->armature_kg_m2;
    matrix[i][i] = s->solver_inertia_kg_m2;
    sines[i] = sine;
    squares[i] = square;
    forces[i] = force;
  }
}

static void sized_accelerations(linkage_t *chain, int n, const double *q, const double *v,
                                const double *torques, const bool *braked, double *a) {
  vector_t matrix[CHAIN_SEGMENTS_MAX];
  equations(chain, n, q, v, torques, matrix, a);
  if (braked)
    solve_held(chain, n, matrix, a, braked);
  else
    solve(chain, n, matrix, a);
  differences(n, a);
}

__attribute__((flatten)) static void accelerations(linkage_t *chain, const double *q,
                                                   const double *v, const double *torques,
                                                   const bool *braked, double *a) {
  WITH_CONSTANT_SIZE(sized_accelerations, chain, chain->size, q, v, torques, braked, a);
}

static void braked_rates(linkage_t *chain, const double *q, const double *v, const bool *braked,
                         double *after) {
  vector_t matrix[CHAIN_SEGMENTS_MAX], forces;
  equations(chain, chain->size, q, ZEROS, ZEROS, matrix, forces);
  product(chain, matrix, v, after);
  solve_held(chain, chain->size, matrix, after, braked);
  differences(chain->size, after);
}

static void inverse(linkage_t *chain, const double *q, const double *v, const double *a,
                    double *torques) {
  vector_t matrix[CHAIN_SEGMENTS_MAX], forces;
  equations(chain, chain->size, q, v, ZEROS, matrix, forces);
  product(chain, matrix, a, torques);
  for (int i = 0; i < chain->size; i++)
    torques[i] -= forces[i];
  linkage_subtree_sums(chain, torques);
}

static void impulses(linkage_t *chain, const double *q, const double *changes, double *result) {
  vector_t matrix[CHAIN_SEGMENTS_MAX], forces;
  equations(chain, chain->size, q, ZEROS, ZEROS, matrix, forces);
  product(chain, matrix, changes, result);
  linkage_subtree_sums(chain, result);
}

const solver_t CHAIN_SOLVER = {accelerations, braked_rates, inverse, impulses};
