/* The frames of step boards on their way to the boards beyond the neighbours.
 *
 * A tick only appends to the lists, so that `undo_broadcast` can truncate them. `commit_broadcast`
 * removes the entries that are done. */
#include "step.h"

typedef struct { /* the copies of a frame that reach a board */
  int64_t count, late_ticks[2];
} copies_t;

bool add_passage(passages_t *list, const passage_t *passage) {
  if (list->count == list->capacity) {
    size_t capacity = 2 * list->capacity + DECMESH_SENT_MAX;
    passage_t *rows = PyMem_Realloc(list->rows, capacity * sizeof *rows);
    if (rows == NULL) {
      PyErr_NoMemory();
      return false;
    }
    list->rows = rows;
    list->capacity = capacity;
  }
  list->rows[list->count++] = *passage;
  return true;
}

/* Return the copies behind a cable. A frame is duplicated at most once. */
static copies_t behind(copies_t before, const flight_t *draw) {
  copies_t copies = {0};
  int64_t drawn = before.count == 1 ? draw->copies : earlier(draw->copies, 1);
  for (int64_t i = 0; i < before.count; i++) {
    for (int64_t j = 0; j < drawn; j++)
      copies.late_ticks[copies.count++] = before.late_ticks[i] + draw->late_ticks[j];
  }
  return copies;
}

/* Hold a frame for each board that it reaches over one cable and the rest of that cable's line. */
static bool cross(loop_t *loop, const user_frame_t *user, int64_t board, int link,
                  copies_t before) {
  steps_t *steps = loop->steps;
  bool is_first = board == user->sender;
  int64_t number = user->place + (is_first ? 0 : DECMESH_SENT_MAX * (1 + user->sender));
  flight_t draw = draw_on_cable(loop, board, link, number);
  copies_t copies = behind(before, &draw);
  if (copies.count == 0)
    return true;
  int64_t receiver = loop->cables[board][link].neighbour, line = steps->cables[board][link].line;
  if (!is_first && is_present(loop, receiver)) {
    passage_t passage = {
        receiver, line, ON_BUS, copies.count, {copies.late_ticks[0], copies.late_ticks[1]}, *user};
    if (!add_passage(&steps->stations[user->sender].held, &passage))
      return false;
  }
  for (int next = 0; next < link_count(loop, receiver); next++) {
    bool continues =
        next != loop->cables[board][link].place_there && steps->cables[receiver][next].line == line;
    if (continues && !cross(loop, user, receiver, next, copies))
      return false;
  }
  return true;
}

static bool draw_reach(loop_t *loop, int board) {
  const station_t *station = &loop->steps->stations[board];
  for (size_t place = 0; place < station->sent_count; place++) {
    for (int link = 0; link < link_count(loop, board); link++) {
      if (!cross(loop, &station->sent[place], board, link, (copies_t){.count = 1}))
        return false;
    }
  }
  return true;
}

static void pass_on(loop_t *loop, const passage_t *passage, size_t arrivals_before) {
  if (!is_present(loop, passage->receiver))
    return;
  station_t *station = &loop->steps->stations[passage->receiver];
  if (loop->detail == FRAMES && station->passed_count++ < DECMESH_RECEIVED_MAX)
    station->passed[station->passed_count - 1] = (passed_t){arrivals_before, passage->user.frame};
  if (!add_to_inbox(loop->steps, passage->receiver, &passage->user.frame))
    station->excess++;
}

bool open_broadcast(loop_t *loop) {
  steps_t *steps = loop->steps;
  steps->late.count_before = steps->late.count;
  for (int board = 0; board < loop->size; board++) {
    station_t *station = &steps->stations[board];
    station->held.count_before = station->held.count;
    station->excess = 0;
    station->passed_count = 0;
    for (int link = 0; link < link_count(loop, board); link++) {
      station->was_in_burst[link] = steps->cables[board][link].in_burst;
      switch_cable_burst(loop, board, link);
    }
  }
  for (int board = 0; board < loop->size; board++) {
    if (!draw_reach(loop, board))
      return false;
  }
  for (size_t i = 0; i < steps->late.count; i++) {
    if (steps->late.rows[i].due_tick == loop->progress->tick)
      pass_on(loop, &steps->late.rows[i], 0);
  }
  return true;
}

static bool is_passage_of(const passage_t *passage, const bus_arrival_t *arrival) {
  return passage->user.tick == arrival->tick && passage->user.place == arrival->place &&
         (passage->line == arrival->line || arrival->line == ALL_LINES);
}

bool broadcast_arrival(loop_t *loop, const bus_arrival_t *arrival) {
  const passages_t *held = &loop->steps->stations[arrival->sender].held;
  int64_t tick = loop->progress->tick, age = tick - 1 - arrival->tick;
  for (size_t i = 0; i < held->count; i++) {
    if (!is_passage_of(&held->rows[i], arrival))
      continue;
    passage_t passage = held->rows[i];
    for (int copy = 0; copy < passage.copies; copy++) {
      int64_t late = passage.late_ticks[copy];
      passage.due_tick = tick + late;
      if (late == 0)
        pass_on(loop, &passage, (size_t)(arrival - loop->steps->arrivals));
      else if (age + late <= LATE_TICKS_MAX && !add_passage(&loop->steps->late, &passage))
        return false;
    }
  }
  return true;
}

static void remove_done(const loop_t *loop, passages_t *list) {
  size_t kept = 0;
  for (size_t i = 0; i < list->count; i++) {
    const passage_t *passage = &list->rows[i];
    if (passage->due_tick == ON_BUS ? is_on_line(loop->steps, passage->line, &passage->user)
                                    : passage->due_tick > loop->progress->tick)
      list->rows[kept++] = *passage;
  }
  list->count = kept;
}

void commit_broadcast(loop_t *loop) {
  steps_t *steps = loop->steps;
  remove_done(loop, &steps->late);
  for (int board = 0; board < loop->size; board++) {
    remove_done(loop, &steps->stations[board].held);
    steps->boards[board].excess += steps->stations[board].excess;
  }
}

void undo_broadcast(loop_t *loop) {
  steps_t *steps = loop->steps;
  steps->late.count = steps->late.count_before;
  for (int board = 0; board < loop->size; board++) {
    station_t *station = &steps->stations[board];
    station->held.count = station->held.count_before;
    for (int link = 0; link < link_count(loop, board); link++)
      steps->cables[board][link].in_burst = station->was_in_burst[link];
  }
}
