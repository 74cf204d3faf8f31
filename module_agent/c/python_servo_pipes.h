/* An ordinary tick of a control law in a host library, without Python. It mirrors `CompiledServo`
 * (module_agent/step/servo.py) and writes to the same pipes as `HostLibrary`.
 *
 * In an ordinary tick, all inputs fit single precision, and the law promptly returns a finite
 * torque without printing or naming a new signal. Python runs all other ticks. If the request has
 * been sent, Python continues with the part of the reply that has been read, so the law computes
 * each tick once.
 */
#pragma once

#include <Python.h>

#include <float.h>
#include <poll.h>
#include <stddef.h>
#include <unistd.h>

#include "../../protocol/process/bell.h"
#include "../../protocol/process/pipe_write.h"
#include "relay.h"
#include "step/decmesh_servo.h"
#include "step/runner_reply.h"

/* Only Python handles signals and locates a hang. It therefore runs one tick in each such interval,
 * and takes over the wait for a reply that needs longer. */
enum { PYTHON_INTERVAL_MS = 50 };

enum { /* As in `step/port/servo_adapter.c`, the input after the readings fills two frames. */
       SERVO_FRAMES = 2,
       SERVO_START = offsetof(decmesh_servo_input, tick),
       SERVO_TAIL_SIZE = sizeof(decmesh_servo_input) - SERVO_START - DECMESH_DATA_MAX,
};

typedef struct { /* the request of `step/runner.c` */
  decmesh_config config;
  decmesh_roll roll;
  decmesh_readings readings;
  uint32_t frame_count;
  decmesh_frame frames[SERVO_FRAMES];
} servo_request_t;

typedef struct { /* its reply without frames, names and text */
  reply_head_t head;
  float torque_nm;
  char other_outputs[offsetof(decmesh_outputs, frames) - sizeof(float)];
  char row[sizeof(signal_row_t)];
} servo_reply_t;

typedef struct { /* `ServoPipes.quiet_ticks` */
  long long count, last;
} quiet_ticks_t;

typedef struct {
  int requests, replies;
  int64_t python_due_ns;
  Py_buffer quiet_ticks; /* These two are held only while the pipes are open. */
  PyObject *signal_rows;
  servo_request_t request;
  servo_reply_t reply;
  Py_ssize_t reply_size;
} servo_pipes_t;

typedef enum { SERVO_NOT_SENT, SERVO_SENT, SERVO_ANSWERED } servo_progress_t;

static bool servo_pipes_are_open(const servo_pipes_t *pipes) {
  return pipes->quiet_ticks.obj != NULL;
}

static void servo_pipes_close(servo_pipes_t *pipes) {
  PyBuffer_Release(&pipes->quiet_ticks);
  Py_CLEAR(pipes->signal_rows);
}

/* Take the values of a `ServoPipes`. It can set an exception. */
static void servo_pipes_open(servo_pipes_t *pipes, PyObject *values) {
  const char *config;
  Py_ssize_t config_size;
  PyObject *signal_rows, *flush_signals;
  if (!PyArg_ParseTuple(values, "iiy#w*YO", &pipes->requests, &pipes->replies, &config,
                        &config_size, &pipes->quiet_ticks, &signal_rows, &flush_signals))
    return;
  pipes->signal_rows = Py_NewRef(signal_rows);
  if (config_size != sizeof(decmesh_config) || pipes->quiet_ticks.len != sizeof(quiet_ticks_t)) {
    servo_pipes_close(pipes);
    PyErr_BadArgument();
    return;
  }
  pipes->python_due_ns = monotonic_ns() + PYTHON_INTERVAL_MS * 1000000LL;
  pipes->request =
      (servo_request_t){.frame_count = SERVO_FRAMES,
                        .frames = {{.size = DECMESH_DATA_MAX}, {.size = SERVO_TAIL_SIZE}}};
  memcpy(&pipes->request.config, config, sizeof(decmesh_config));
}

/* Round to single precision. Clears `fits` if the value is too large. */
static float narrowed(double value, bool *fits) {
  if (fabs(value) > FLT_MAX) {
    *fits = false;
    return 0.0f;
  }
  return (float)value;
}

/* `pack_readings` */
static decmesh_readings servo_readings(const board_t *board, int64_t tick, bool *fits) {
  enum { START = offsetof(decmesh_readings, joint_rad) };
  double wide[READINGS_NUMBERS];
  float narrow[READINGS_NUMBERS];
  _Static_assert(START + sizeof narrow == sizeof(decmesh_readings), "a field for each reading");
  memcpy(wide, &board->now.readings, sizeof wide);
  for (int i = 0; i < READINGS_NUMBERS; i++)
    narrow[i] = narrowed(wide[i], fits);
  decmesh_readings readings = {.tick = (int32_t)tick};
  memcpy((char *)&readings + START, narrow, sizeof narrow);
  const neighbour_t *known = known_neighbours(board);
  for (uint32_t i = 0; i < board->now.neighbour_count; i++)
    readings.present |= (uint32_t)(known[i].incarnation != 0) << i;
  return readings;
}

/* `CompiledServo._packed`. Returns false if a value does not fit single precision. */
static bool fill_servo_request(servo_request_t *request, const board_t *board,
                               const servo_input_t *input, angle_t controlled) {
  const board_file_t *file = board->file;
  const sample_t *body = input->body;
  angle_t lean = sway(board->servo.portable, &body->carried);
  double load_nm_rad = load_stiffness_nm_rad(board->servo.portable, &body->carried);
  double scale = feedback_scale(&board->servo, &body->carried);
  double gravity_nm_rad = has_feature(file, FEATURE_LOAD_GRAVITY)
                              ? file->gravity_weight * load_nm_rad
                              : file->gravity_nm_rad;
  bool fits = true;
  decmesh_servo_input seen = {
      .tick = (int32_t)input->tick,
      .enabled = board_is_enabled(board),
      .state = input->state,
      .reference_rad = narrowed(board->reference_rad, &fits),
      .error_rad = narrowed(input->error.rad, &fits),
      .rate_rad_s = narrowed(input->error.rad_s, &fits),
      .controlled_rad = narrowed(controlled.rad, &fits),
      .controlled_rad_s = narrowed(controlled.rad_s, &fits),
      .joint_rad = narrowed(body->joint.rad, &fits),
      .joint_rad_s = narrowed(body->joint.rad_s, &fits),
      .segment_rad = narrowed(body->link.rad, &fits),
      .segment_rad_s = narrowed(body->link.rad_s, &fits),
      .sway_rad = narrowed(lean.rad, &fits),
      .sway_rad_s = narrowed(lean.rad_s, &fits),
      .supported_kg = narrowed(body->carried.mass_kg, &fits),
      .load_nm_rad = narrowed(load_nm_rad, &fits),
      .kp_nm_rad = narrowed(scale * file->kp_nm_rad, &fits),
      .kd_nm_s_rad = narrowed(scale * file->kd_nm_s_rad, &fits),
      .ki_nm_rad_s = narrowed(scale * file->ki_nm_rad_s, &fits),
      .gravity_nm_rad = narrowed(gravity_nm_rad, &fits),
  };
  const char *data = (const char *)&seen + SERVO_START;
  memcpy(request->frames[0].data, data, DECMESH_DATA_MAX);
  memcpy(request->frames[1].data, data + DECMESH_DATA_MAX, SERVO_TAIL_SIZE);
  request->readings = servo_readings(board, input->tick, &fits);
  return fits;
}

static bool has_ordinary_reply(const servo_pipes_t *pipes) {
  const servo_reply_t *reply = &pipes->reply;
  return (size_t)pipes->reply_size == offsetof(servo_reply_t, row) + reply->head.row_size &&
         is_quiet_reply(&reply->head) &&
         reply->head.outputs_size == offsetof(decmesh_outputs, frames) &&
         isfinite(reply->torque_nm);
}

/* Append the reply's row of signals, if any. Returns false if memory has run out. */
static bool keep_signal_row(servo_pipes_t *pipes) {
  Py_ssize_t start = PyByteArray_GET_SIZE(pipes->signal_rows), size = pipes->reply.head.row_size;
  if (size == 0)
    return true;
  if (PyByteArray_Resize(pipes->signal_rows, start + size) < 0) {
    PyErr_Clear();
    return false;
  }
  memcpy(PyByteArray_AS_STRING(pipes->signal_rows) + start, pipes->reply.row, (size_t)size);
  return true;
}

/* Returns the number of bytes read, which is 0 after a timeout, a signal or an error. A partial
 * reply is not an ordinary one, so Python reads the rest. */
static ssize_t read_servo_reply(servo_pipes_t *pipes) {
  if (poll(&(struct pollfd){.fd = pipes->replies, .events = POLLIN}, 1, PYTHON_INTERVAL_MS) <= 0)
    return 0;
  ssize_t size = read(pipes->replies, &pipes->reply, sizeof pipes->reply);
  return size < 0 ? 0 : size;
}

static servo_progress_t servo_pipes_exchange(servo_pipes_t *pipes, const board_t *board,
                                             const servo_input_t *input, angle_t controlled) {
  if (monotonic_ns() > pipes->python_due_ns ||
      !fill_servo_request(&pipes->request, board, input, controlled))
    return SERVO_NOT_SENT;
  PyThreadState *thread = PyEval_SaveThread();
  bool is_sent = write_all(pipes->requests, &pipes->request, sizeof pipes->request);
  pipes->reply_size = is_sent ? read_servo_reply(pipes) : 0;
  PyEval_RestoreThread(thread);
  if (!has_ordinary_reply(pipes) || !keep_signal_row(pipes))
    return is_sent ? SERVO_SENT : SERVO_NOT_SENT;
  quiet_ticks_t *quiet = pipes->quiet_ticks.buf;
  quiet->count++;
  quiet->last = input->tick;
  return SERVO_ANSWERED;
}
