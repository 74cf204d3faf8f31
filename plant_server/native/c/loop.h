/* The ticks between two events: `boards.c` mirrors `Twin.step_boards`, `loop.c` `Plant.advance`.
 * The state is in tables (`table.h`). */
#pragma once

#include "bus.h" /* It includes Python.h, which must come first. */

#include "actuators.h"
#include "encoding.h"
#include "sensors.h"

typedef enum { NUMBERS, RECORDS, FRAMES } detail_t; /* `Detail` */

typedef enum { /* The results, in the order of `Stretch`. */
               MOTION_LOG,
               TORQUE_FRAME_LOG,
               SUPPORT_LOG,
               FOOT_LOG,
               STANCE_LOG,
               EVENT_LOG,
               DRAW_LOG,
               BUS_TICK_LOG,
               SETTLED_LOG,
               TRANSMISSION_LOG,
               USER_FRAME_LOG,
               /* The following are lists of encoded frames. */
               ANSWER_LOG,
               OBSERVATION_LOG,
               LINK_LOG,
               LATEST_LOG,
               LOGS
} log_index_t;

typedef struct { /* `PlantProgress` */
  int64_t tick, tipping, is_open;
  double impact_j_min;
} progress_t;

typedef struct { /* `JointState` */
  int64_t completed_tick, driven, mode_change_states;
} joint_t;

typedef struct { /* `Cable` */
  int64_t neighbour, place_there;
} cable_t;

typedef struct steps steps_t;   /* `step.h` */
typedef struct remote remote_t; /* `remote.c` */

typedef struct {      /* `LinkSteps` */
  PyObject *apply;    /* NULL if the stretch has no commands */
  long long tick;     /* of the next call */
  PyObject *commands; /* by board, while the boards step through the tick of a call; else NULL */
} link_steps_t;

enum { SENSOR_TABLES = 3 }; /* that a reading changes: boards, faults and fault memory */

typedef struct {
  int size;
  detail_t detail;
  progress_t *progress;
  board_t **boards;                        /* NULL where there is none */
  const cable_t (*cables)[NEIGHBOURS_MAX]; /* by board; unused ones have a negative neighbour */
  joint_t *joints;
  simulated_body_t *body;
  steps_t *steps;   /* NULL without step boards. With them, `boards` has only the holders. */
  remote_t *remote; /* NULL in an in-process run. Otherwise `boards` has no board. */
  link_steps_t link_steps;
  sensors_t sensors;
  size_t sensor_bytes[SENSOR_TABLES];
  motor_t *motors;
  sole_t *sole;
  bus_t bus;
  log_t logs[LOGS];
} loop_t;

/* Run until `stop_tick` or the end of the motion. If a board's state calls for another mode of its
 * joint, return with that tick open; the next call closes it. Returns false if a board, a link step
 * or the body's step has raised a Python exception. */
bool loop_run(loop_t *loop, int64_t stop_tick);

static inline int64_t incarnation_of(const board_t *board) {
  return board == NULL ? 0 : board->incarnation;
}

/* Return a list of the room for a command in each observation of this tick; NULL after an error. */
PyObject *free_command_bytes(loop_t *loop);
/* Step every board through the tick, deliver its link frames and pass its torque to the motor. */
void step_boards(loop_t *loop);
/* The same for one place, which may be empty. */
void step_place(loop_t *loop, int index);
/* Log a board's torque frame of its last tick. */
void log_latest_frame(loop_t *loop, int index);
