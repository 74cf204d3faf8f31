#include "loop.h"

#include "module_agent/c/commands.h"
#include "module_agent/c/frame_writer.h"

#define ANY_STATE (-1)

static const frame_t ABSENT = {.size = 0};
static const torque_frame_t NO_FRAME = {.tick = NO_TICK, .epoch = NO_EPOCH, .candidate = -1};

static void take_command(board_t *board, PyObject *command) {
  seen_t *now = &board->now;
  Py_ssize_t size = command == NULL ? -1 : PyBytes_Size(command);
  if (size <= 0)
    return;
  if (size > (Py_ssize_t)sizeof now->command) {
    PyErr_SetString(PyExc_ValueError, "a command is longer than a frame");
    return;
  }
  memcpy(now->command, PyBytes_AS_STRING(command), (size_t)size);
  now->command_size = (uint32_t)size;
  if (!obey_command(board))
    board->refused[REFUSED_MALFORMED]++;
}

/* Advance an observation to this tick, without a command and with its old readings. */
static inline void observe_roster(const loop_t *loop, int index, seen_t *now) {
  now->about.tick = loop->progress->tick;
  now->command_size = 0;
  for (uint32_t i = 0; i < now->neighbour_count; i++) {
    int64_t other = loop->cables[index][i].neighbour;
    int64_t incarnation = incarnation_of(loop->boards[other]);
    now->neighbours[i] = (neighbour_t){incarnation, loop->joints[other].completed_tick, 1};
  }
}

/* Give a board what it would read from its observation. */
static void observe(loop_t *loop, int index) {
  board_t *board = loop->boards[index];
  seen_t *now = &board->now;
  observe_roster(loop, index, now);
  now->readings = sensors_read(&loop->sensors, loop->body, index, now->about.tick, &now->roll);
  if (loop->link_steps.commands != NULL)
    take_command(board, PyList_GetItem(loop->link_steps.commands, index));
}

static void announce_bus_arrivals(loop_t *loop) {
  for (size_t i = 0; i < loop->bus.link_count; i++) {
    const bus_link_t *link = &loop->bus.links[i];
    board_t *receiver = loop->boards[link->receiver];
    if (receiver != NULL)
      receiver->links[link->receiver_place].delivered_mask = (uint64_t)link->mask;
  }
}

/* The size of the readings is constant, so the sensors need not be read for this. */
static size_t free_bytes_of(const loop_t *loop, int index) {
  const board_t *board = loop->boards[index];
  if (board == NULL || is_punctual(board))
    return FRAME_BYTES_MAX;
  seen_t next = board->now;
  frame_t observation;
  observe_roster(loop, index, &next);
  encode_observation(&next, board, &observation);
  return FRAME_BYTES_MAX - observation.size;
}

PyObject *free_command_bytes(loop_t *loop) {
  announce_bus_arrivals(loop);
  PyObject *sizes = PyList_New(loop->size);
  for (int i = 0; sizes != NULL && i < loop->size; i++) {
    PyObject *size = PyLong_FromSize_t(free_bytes_of(loop, i));
    if (size == NULL)
      Py_CLEAR(sizes);
    else
      PyList_SET_ITEM(sizes, i, size);
  }
  return sizes;
}

/* Compact frames round their values, so they travel encoded. Full frames travel as structs. */
static void deliver_frames(loop_t *loop, int index) {
  board_t *board = loop->boards[index];
  bool compact = has_feature(board->file, FEATURE_COMPACT_FRAME);
  if (compact || loop->detail != NUMBERS || loop->bus.rules != NULL)
    encode_links(board);
  for (int i = 0; i < board->file->neighbours.count; i++) {
    cable_t cable = loop->cables[index][i];
    if (loop->boards[cable.neighbour] == NULL)
      continue;
    link_t *link = &loop->boards[cable.neighbour]->links[cable.place_there];
    if (compact)
      link_put(link, board->said[i].bytes, board->said[i].size);
    else
      link_put_direct(link, &current_output(board)->links[i]);
  }
}

static void encode_answer(board_t *board) {
  encode_torque(board);
  report_vote_details(board);
}

static bool is_interrupted(const board_t *board) {
  return board != NULL && board->custom != NULL && board->custom->interrupted;
}

static void step_board(loop_t *loop, int index) {
  board_t *board = loop->boards[index];
  observe(loop, index);
  bool needs_bus_order = loop->bus.rules != NULL && has_custom_servo(board);
  if (loop->detail == FRAMES || needs_bus_order) {
    frame_t observation;
    encode_observation(&board->now, board, &observation);
    if (loop->detail == FRAMES)
      log_frame(&loop->logs[OBSERVATION_LOG], &observation);
    if (needs_bus_order) /* A custom servo can read the command, which only the encoding has. */
      read_observation(observation.bytes, observation.size, &board->now);
  }
  bool had_failed = has_failed(board);
  board_play(board, loop->progress->tick);
  if (is_interrupted(board))
    board_overrun(board); /* Its latest frames keep the content of the last complete tick. */
  if (has_failed(board) != had_failed || is_interrupted(board))
    loop->joints[index].mode_change_states = ANY_STATE; /* Return to Python with the tick open. */
  motor_command(&loop->motors[index], current_output(board)->torque.torque_nm);
  deliver_frames(loop, index);
  if (loop->detail != NUMBERS)
    encode_answer(board);
}

static void log_links(loop_t *loop, int index) {
  const board_t *board = loop->boards[index];
  for (int i = 0; i < NEIGHBOURS_MAX && loop->cables[index][i].neighbour >= 0; i++) {
    draw_t draw = board == NULL ? (draw_t){.there = false} : board->links[i].drawn;
    /* `DrawRow` */
    int64_t row[] = {draw.there,  draw.corrupt,       draw.cut,
                     draw.copies, draw.late_ticks[0], draw.late_ticks[1]};
    log_append(&loop->logs[DRAW_LOG], row, sizeof row);
    log_frame(&loop->logs[LINK_LOG], board == NULL ? &ABSENT : &board->said[i]);
  }
}

void step_place(loop_t *loop, int index) {
  const board_t *board = loop->boards[index];
  if (board != NULL)
    step_board(loop, index);
  else if (loop->detail == FRAMES)
    log_frame(&loop->logs[OBSERVATION_LOG], &ABSENT);
  const torque_frame_t *torque = board == NULL ? &NO_FRAME : &current_output(board)->torque;
  log_append(&loop->logs[TORQUE_FRAME_LOG], torque, sizeof *torque);
  if (loop->detail != NUMBERS)
    log_frame(&loop->logs[ANSWER_LOG], board == NULL ? &ABSENT : &board->torque);
  if (loop->detail == FRAMES)
    log_links(loop, index);
}

void step_boards(loop_t *loop) {
  announce_bus_arrivals(loop);
  for (int i = 0; i < loop->size; i++) {
    step_place(loop, i);
    if (is_interrupted(loop->boards[i]))
      return;
  }
}

void log_latest_frame(loop_t *loop, int index) {
  board_t *board = loop->boards[index];
  if (board != NULL) {
    encode_links(board);
    encode_answer(board);
  }
  log_frame(&loop->logs[LATEST_LOG], board == NULL ? &ABSENT : &board->torque);
}
