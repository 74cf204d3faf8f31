/* The body on a free foot (`free_body.py`). MuJoCo is called through its Python binding. */
#pragma once

#include "table.h"

#include "body.h"
#include "step_memo.h"

enum { TRANSLATION, TILT, SLIP, LIFT, TIP, ANKLE };
#define WRENCH_SIZE 6
#define TIPPED_M 1e-4
#define FLAT_M 1e-5

/* `MujocoModel`: two bound methods, and views of MuJoCo's memory. */
typedef struct {
  PyObject *step, *evaluate;
  double *positions, *rates, *accelerations, *forces, *reactions, *wrenches;
  int wrench_size; /* of all rows together */
  double step_s;   /* MuJoCo's time step, once it has made a step for this body; else 0. */
} model_t;

typedef struct { /* `FreeJointRow` */
  int64_t coordinate, wrench_row;
  double rad, rad_s, rad_s2; /* The ankle's are measured from the vertical. */
} free_joint_t;

typedef struct { /* `AnkleRow` */
  double ahead_m, behind_m;
  int64_t loaded;
  pair_t m_s2;
} ankle_t;

typedef struct {
  body_t base; /* Only the fields that both engines have. */
  model_t model;
  free_joint_t *joints;
  ankle_t *ankle;
  step_memo_t memo;
  int64_t tick;
} free_body_t;

/* `MujocoBody`, which the body with two legs shares. */
void mujoco_apply_torques(free_body_t *body, const double *torques_nm);
bool mujoco_step(free_body_t *body, double time_s);
/* Call `compute`, whose steps span `time_s` each, or copy its results from the memo. */
bool mujoco_memoised(free_body_t *body, double time_s, bool (*compute)(free_body_t *));
void mujoco_pin_braked_joints(free_body_t *body);
void mujoco_check_motion(body_t *body);

bool free_body_step(simulated_body_t *public, int64_t tick, const double *torques_nm);
imu_truth_t free_body_imu(simulated_body_t *public, int segment, double at_m);
double free_body_passive_nm(const simulated_body_t *public, int joint);
