/* The classical Runge-Kutta method (`runge_kutta.py`). v and a have a row for each stage. */
#pragma once

static inline double runge_kutta_time_s(int stage, double step_s) {
  return stage == 3 ? step_s : 0.5 * step_s;
}

/* Set the angles q and the rates v[k] of stage k. The caller then sets a[k]. */
static inline void runge_kutta_stage(int n, int k, double step_s, const double *angles,
                                     const double *rates, double *q, double v[4][n],
                                     double a[4][n]) {
  double time_s = runge_kutta_time_s(k, step_s);
  for (int i = 0; i < n; i++) {
    q[i] = k == 0 ? angles[i] : angles[i] + time_s * v[k - 1][i];
    v[k][i] = k == 0 ? rates[i] : rates[i] + time_s * a[k - 1][i];
  }
}

static inline void runge_kutta_finish(int n, double step_s, double *angles, double *rates,
                                      double v[4][n], double a[4][n]) {
  double sixth = step_s / 6.0;
  for (int i = 0; i < n; i++) {
    angles[i] += sixth * (v[0][i] + 2.0 * (v[1][i] + v[2][i]) + v[3][i]);
    rates[i] += sixth * (a[0][i] + 2.0 * (a[1][i] + a[2][i]) + a[3][i]);
  }
}
