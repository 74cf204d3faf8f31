#include "remote.h"
#include "step.h"

#define TIPPING_EVENT (-1)
#define LINK_STEP_EVENT (-2)

typedef struct { /* `EventRow` */
  int64_t tick, joint;
  double value;
} event_t;

static void log_event(loop_t *loop, event_t event) {
  log_append(&loop->logs[EVENT_LOG], &event, sizeof event);
}

static void log_joints(loop_t *loop, const double *values) {
  log_append(&loop->logs[MOTION_LOG], values, (size_t)loop->size * sizeof *values);
}

static void log_support(loop_t *loop, const support_t *support) {
  double row[] = {support->tilt.position, support->tilt.rate, support->translation.position,
                  support->translation.rate};
  log_append(&loop->logs[SUPPORT_LOG], row, sizeof row);
}

static bool needs_mode_change(const loop_t *loop) {
  for (int i = 0; i < loop->size; i++) {
    const board_t *board = loop->boards[i];
    int64_t states = loop->joints[i].mode_change_states;
    if (board != NULL && states >> current_output(board)->torque.state & 1)
      return true;
  }
  return false;
}

static void log_state(loop_t *loop) {
  const simulated_body_t *body = loop->body;
  log_joints(loop, body->angles_rad);
  log_joints(loop, body->rates_rad_s);
  if (body->foot != NULL)
    log_append(&loop->logs[FOOT_LOG], body->foot, sizeof *body->foot);
  if (body->stance != NULL)
    log_append(&loop->logs[STANCE_LOG], body->stance, sizeof *body->stance);
}

static void apply_torques(loop_t *loop, double *applied_nm) {
  progress_t *progress = loop->progress;
  for (int i = 0; i < loop->size; i++)
    applied_nm[i] = motor_torque_nm(&loop->motors[i], loop->joints[i].driven);
  bool powered = motor_is_powered(&loop->motors[0], loop->joints[0].driven);
  applied_nm[0] = sole_limit_nm(loop->sole, loop->body, applied_nm[0], powered);
  for (int i = 0; i < loop->size; i++)
    loop->motors[i].applied_nm = applied_nm[i];
  bool tipping = loop->sole->tipping || loop->body->status->tipping;
  if (tipping != progress->tipping)
    log_event(loop, (event_t){progress->tick, TIPPING_EVENT, tipping});
  progress->tipping = tipping;
}

static void step_bus(loop_t *loop) {
  bus_t *bus = &loop->bus;
  bus_begin_tick(bus, loop->progress->tick);
  for (size_t i = 0; i < bus->link_count; i++) {
    const bus_link_t *link = &bus->links[i];
    const board_t *sender = loop->boards[link->sender], *receiver = loop->boards[link->receiver];
    size_t size = sender == NULL ? 0 : sender->said[link->sender_place].size;
    bus_offer(bus, (int64_t)i, incarnation_of(sender), incarnation_of(receiver), (int64_t)size);
  }
  bus_end_tick(bus);
}

static bool is_step_board(const loop_t *loop, int index) {
  return loop->steps != NULL && is_present(loop, index);
}

static bool close_tick(loop_t *loop) {
  simulated_body_t *body = loop->body;
  int64_t tick = loop->progress->tick;
  double applied_nm[loop->size];
  if (tick >= 0)
    apply_torques(loop, applied_nm);
  else
    memset(applied_nm, 0, sizeof applied_nm);
  log_joints(loop, applied_nm);
  for (int i = 0; i < loop->size; i++) {
    if (loop->boards[i] != NULL || is_step_board(loop, i))
      loop->joints[i].completed_tick = tick;
  }
  if (loop->bus.rules != NULL && tick >= 0)
    (loop->steps == NULL ? step_bus : step_user_bus)(loop);
  if (!body->step(body, tick, applied_nm))
    return false;
  log_support(loop, body->support);
  for (int i = 0; i < body->status->impact_count; i++) {
    impact_t impact = body->impacts[i];
    if (impact.lost_j > loop->progress->impact_j_min)
      log_event(loop, (event_t){tick + 1, impact.joint, impact.lost_j});
  }
  loop->progress->tick++;
  return true;
}

/* Let Python apply the link step that is due, if any. Returns false if it must run the tick. */
static bool apply_link_step(loop_t *loop) {
  link_steps_t *steps = &loop->link_steps;
  long long tick = loop->progress->tick;
  if (steps->apply == NULL || tick < steps->tick)
    return true;
  PyObject *result = PyObject_CallFunction(steps->apply, "LN", tick, free_command_bytes(loop));
  PyObject *commands;
  int is_applied;
  if (result != NULL && result != Py_None &&
      PyArg_ParseTuple(result, "pO!L", &is_applied, &PyList_Type, &commands, &steps->tick)) {
    steps->commands = Py_NewRef(commands);
    if (is_applied)
      log_event(loop, (event_t){tick, LINK_STEP_EVENT, 0.0});
  }
  Py_XDECREF(result);
  return steps->commands != NULL;
}

static bool continues(const loop_t *loop, int64_t stop_tick) {
  const simulated_body_t *body = loop->body;
  return loop->progress->tick < stop_tick && !body->status->fallen && !body->status->diverged;
}

bool loop_run(loop_t *loop, int64_t stop_tick) {
  progress_t *progress = loop->progress;
  size_t rows = (size_t)(stop_tick - progress->tick + 1) * (size_t)loop->size;
  log_resize(&loop->logs[MOTION_LOG], rows * 3 * sizeof(double));
  log_resize(&loop->logs[TORQUE_FRAME_LOG], rows * sizeof(torque_frame_t));
  if (progress->is_open && !close_tick(loop))
    return false;
  progress->is_open = false;
  while (continues(loop, stop_tick)) {
    if (loop->steps != NULL && !step_user_boards(loop))
      break;
    if (loop->remote != NULL && !step_remote_boards(loop))
      break;
    if (!apply_link_step(loop))
      break;
    log_state(loop);
    if (loop->steps == NULL && loop->remote == NULL)
      step_boards(loop);
    Py_CLEAR(loop->link_steps.commands);
    if (PyErr_Occurred())
      return false;
    progress->is_open = needs_mode_change(loop);
    if (progress->is_open)
      break;
    if (!close_tick(loop))
      return false;
  }
  for (int i = 0; i < loop->size && !PyErr_Occurred(); i++) {
    if (is_step_board(loop, i))
      log_user_torque(loop, i, &loop->logs[LATEST_LOG]);
    else
      log_latest_frame(loop, i);
  }
  return !PyErr_Occurred();
}
