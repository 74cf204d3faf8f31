#include "step.h"

#include "module_agent/c/chance.h"

enum { PURPOSES_PER_FRAME = 16 };

typedef struct { /* one link of a board in one tick */
  loop_t *loop;
  int64_t board, sender, tick;
  const double *parameters;
  receiver_t *receiver;
} reception_t;

bool reserve_flights(receiver_t *receiver, size_t count) {
  if (count <= receiver->capacity)
    return true;
  flight_t *flights = PyMem_Realloc(receiver->flights, 2 * count * sizeof *flights);
  if (flights == NULL) {
    PyErr_NoMemory();
    return false;
  }
  receiver->flights = flights;
  receiver->capacity = 2 * count;
  return true;
}

static uint64_t draw(const reception_t *at, int64_t place, purpose_t purpose) {
  return chance_draw(at->loop->sensors.seed, at->sender, at->board, at->tick - 1,
                     (purpose_t)(purpose + PURPOSES_PER_FRAME * place));
}

static bool occurs(const reception_t *at, parameter_t parameter, int64_t place, purpose_t purpose) {
  double probability = at->parameters[parameter];
  return probability > 0.0 && chance_uniform(draw(at, place, purpose)) < probability;
}

static int64_t late_ticks(const reception_t *at, int64_t place, purpose_t purpose) {
  uint64_t jitter = (uint64_t)at->parameters[JITTER_TICKS];
  uint64_t extra = jitter > 0 ? draw(at, place, purpose) % (jitter + 1) : 0;
  return (int64_t)at->parameters[DELAY_TICKS] + (int64_t)extra;
}

static void draw_faults(const reception_t *at, flight_t *flight) {
  int64_t place = flight->user.place;
  if (flight->user.tick < 0) {
    flight->copies = 1;
    return;
  }
  if (at->parameters[CUT] != 0.0 || occurs(at, LOSS, place, FOR_LOSS))
    return;
  if (at->receiver->state.in_burst && occurs(at, BURST_LOSS, place, FOR_BURST_LOSS))
    return;
  flight->corrupt = occurs(at, CORRUPT, place, FOR_CORRUPT);
  if (flight->corrupt)
    return;
  flight->late_ticks[flight->copies++] =
      late_ticks(at, place, FOR_JITTER) + occurs(at, REORDER, place, FOR_REORDER);
  if (occurs(at, DUPLICATE, place, FOR_DUPLICATE))
    flight->late_ticks[flight->copies++] = late_ticks(at, place, FOR_DUPLICATE_JITTER);
}

static void switch_burst(const reception_t *at, int64_t *in_burst) {
  if (at->tick > 0 && at->parameters[BURST_START] > 0.0)
    *in_burst ^= occurs(at, *in_burst ? BURST_END : BURST_START, 0, FOR_BURST);
}

static reception_t cable_end(loop_t *loop, int64_t sender, int link, receiver_t *receiver) {
  return (reception_t){loop,
                       loop->cables[sender][link].neighbour,
                       sender,
                       loop->progress->tick,
                       loop->steps->cables[sender][link].parameters,
                       receiver};
}

void switch_cable_burst(loop_t *loop, int64_t sender, int link) {
  reception_t at = cable_end(loop, sender, link, NULL);
  switch_burst(&at, &loop->steps->cables[sender][link].in_burst);
}

flight_t draw_on_cable(loop_t *loop, int64_t sender, int link, int64_t number) {
  receiver_t receiver = {.state.in_burst = loop->steps->cables[sender][link].in_burst};
  reception_t at = cable_end(loop, sender, link, &receiver);
  flight_t flight = {.user = {.tick = at.tick - 1, .place = number}};
  draw_faults(&at, &flight);
  return flight;
}

bool add_to_inbox(steps_t *steps, int64_t board, const decmesh_frame *frame) {
  decmesh_inputs *inputs = &steps->stations[board].request.inputs;
  if (inputs->frame_count == DECMESH_RECEIVED_MAX)
    return false;
  inputs->frames[inputs->frame_count] = *frame;
  inputs->frames[inputs->frame_count++].size = (uint32_t)steps->padded_sizes[frame->size];
  return true;
}

static void add_receipt(const reception_t *at, const flight_t *flight) {
  step_link_t *state = &at->receiver->state;
  int64_t sent_tick = flight->user.tick;
  at->receiver->heard_mask |= UINT64_C(1) << (at->tick - 1 - sent_tick);
  if (sent_tick > state->newest_tick) {
    state->newest_tick = sent_tick;
    state->unheard_ticks = earlier(later(sent_tick - 1 - flight->heard_tick, 0), UNHEARD_TICKS_MAX);
  }
}

static void consume(const reception_t *at, const flight_t *flight) {
  steps_t *steps = at->loop->steps;
  receiver_t *receiver = at->receiver;
  if (flight->frame_count > 0) {
    if (!add_to_inbox(steps, at->board, &flight->user.frame)) {
      receiver->state.overflowed++;
      return;
    }
    receiver->state.expiry_tick = at->tick + steps->rules->neighbour_timeout_ticks;
  }
  int64_t bit = INT64_C(1) << flight->user.place;
  if (flight->unconsumed == bit)
    add_receipt(at, flight);
  for (size_t i = 0; i < receiver->count; i++) {
    if (receiver->flights[i].user.tick == flight->user.tick)
      receiver->flights[i].unconsumed &= ~bit;
  }
}

/* Apply the faults of a frame that has left the bus. */
static void deliver(const reception_t *at, int64_t age, int64_t place) {
  receiver_t *receiver = at->receiver;
  for (size_t i = receiver->count; i-- > 0;) {
    flight_t *flight = &receiver->flights[i];
    if (flight->due_tick != ON_BUS || flight->user.tick != at->tick - 1 - age ||
        flight->user.place != place)
      continue;
    flight->due_tick = CONSUMED;
    receiver->state.corrupt += flight->corrupt;
    for (int copy = 0; copy < flight->copies; copy++) {
      int64_t late = flight->late_ticks[copy];
      if (late == 0) {
        consume(at, flight);
      } else if (age + late <= LATE_TICKS_MAX) {
        receiver->flights[receiver->count] = *flight;
        receiver->flights[receiver->count++].due_tick = at->tick + late;
      }
    }
    return;
  }
}

/* Return the delay of a frame's first copy. A lost frame is later than any other. */
static int64_t first_copy_ticks(int64_t copies, const int64_t *late_ticks) {
  return copies == 0 ? LATE_TICKS_MAX + 1 : earlier(late_ticks[0], late_ticks[copies - 1]);
}

static void keep_worst_draw(const reception_t *at, const flight_t *flight) {
  draw_row_t *worst = &at->receiver->worst_draw;
  const int64_t *late = flight->late_ticks;
  bool is_cut = at->parameters[CUT] != 0.0;
  if (!worst->drawn ||
      first_copy_ticks(flight->copies, late) > first_copy_ticks(worst->copies, worst->late_ticks))
    *worst = (draw_row_t){true, flight->corrupt, is_cut, flight->copies, {late[0], late[1]}};
}

/* Hold the frames that the neighbour sent in the previous tick. None count as one empty frame. */
static void hold_newest(const reception_t *at, int link) {
  receiver_t *receiver = at->receiver;
  const station_t *sender = &at->loop->steps->stations[at->sender];
  int64_t place_there = at->loop->cables[at->board][link].place_there;
  int64_t count = later((int64_t)sender->sent_count, 1);
  switch_burst(at, &receiver->state.in_burst);
  for (int64_t place = 0; place < count; place++) {
    flight_t *flight = &receiver->flights[receiver->count++];
    *flight = (flight_t){.link = at->board * NEIGHBOURS_MAX + link,
                         .due_tick = ON_BUS,
                         .heard_tick = sender->before[place_there].state.newest_tick,
                         .frame_count = (int64_t)sender->sent_count,
                         .unconsumed = (INT64_C(1) << count) - 1,
                         .user = {.tick = at->tick - 1, .sender = at->sender}};
    if (sender->sent_count > 0)
      flight->user = sender->sent[place];
    draw_faults(at, flight);
    keep_worst_draw(at, flight);
  }
  if (sender->sent_count > 0)
    return;
  if (receiver->flights[receiver->count - 1].copies > 0)
    deliver(at, 0, 0);
  else
    receiver->count--;
}

static reception_t reception(loop_t *loop, int64_t board, int64_t link) {
  return (reception_t){loop,
                       board,
                       loop->cables[board][link].neighbour,
                       loop->progress->tick,
                       loop->steps->parameters[board][link],
                       &loop->steps->stations[board].receivers[link]};
}

static void begin(loop_t *loop, int board, int link) {
  reception_t at = reception(loop, board, link);
  receiver_t *receiver = at.receiver;
  if (is_present(loop, at.sender))
    hold_newest(&at, link);
  for (size_t i = 0; i < receiver->count; i++) {
    if (receiver->flights[i].due_tick == at.tick) {
      receiver->flights[i].due_tick = CONSUMED;
      consume(&at, &receiver->flights[i]);
    }
  }
}

/* Keep a receiver as `before`, and continue with a copy that lacks the frames that are done. */
static bool fork_receiver(receiver_t *receiver, receiver_t *before, int64_t tick) {
  receiver_t spare = *before;
  *before = *receiver;
  *receiver =
      (receiver_t){.state = before->state, .capacity = spare.capacity, .flights = spare.flights};
  if (!reserve_flights(receiver, 3 * (before->count + DECMESH_SENT_MAX)))
    return false;
  for (size_t i = 0; i < before->count; i++) {
    const flight_t *flight = &before->flights[i];
    bool expired = flight->due_tick == ON_BUS && flight->user.tick < tick - BUS_AGE_TICKS_MAX;
    if (flight->due_tick != CONSUMED && !expired)
      receiver->flights[receiver->count++] = *flight;
  }
  return true;
}

/* List the arrivals if transmission takes no time: all new frames, as queued. */
static void arrive_at_once(loop_t *loop) {
  steps_t *steps = loop->steps;
  steps->arrival_count = 0;
  for (int board = 0; board < loop->size; board++) {
    bus_arrival_t arrival = {.sender = board, .tick = loop->progress->tick - 1, .line = ALL_LINES};
    arrival.routes = (1 << link_count(loop, board)) - 1;
    for (; arrival.place < (int64_t)steps->stations[board].sent_count; arrival.place++)
      add_arrival(steps, arrival);
  }
}

static void deliver_to_neighbours(loop_t *loop, const bus_arrival_t *arrival) {
  for (int link = 0; link < NEIGHBOURS_MAX; link++) {
    if (!(arrival->routes >> link & 1))
      continue;
    cable_t cable = loop->cables[arrival->sender][link];
    reception_t at = reception(loop, cable.neighbour, cable.place_there);
    deliver(&at, at.tick - 1 - arrival->tick, arrival->place);
  }
}

/* The bits of the neighbours that a board takes for present, after the frames of this tick. */
static uint32_t present_mask(loop_t *loop, int board) {
  bool has_timeout = loop->steps->rules->neighbour_timeout_ticks != 0;
  uint32_t mask = 0;
  for (int link = 0; link < link_count(loop, board); link++) {
    reception_t at = reception(loop, board, link);
    bool is_recent = at.tick < at.receiver->state.expiry_tick;
    bool is_there = has_timeout ? is_recent : is_present(loop, at.sender);
    mask |= (uint32_t)is_there << loop->steps->present_bits[board][link];
  }
  return mask;
}

bool receive_user_frames(loop_t *loop) {
  steps_t *steps = loop->steps;
  for (int board = 0; board < loop->size; board++) {
    station_t *station = &steps->stations[board];
    station->request.inputs.frame_count = 0;
    for (int link = 0; link < link_count(loop, board); link++) {
      if (!fork_receiver(&station->receivers[link], &station->before[link], loop->progress->tick))
        return false;
    }
  }
  for (int board = 0; board < loop->size; board++) {
    if (!is_present(loop, board))
      continue;
    for (int link = 0; link < link_count(loop, board); link++)
      begin(loop, board, link);
  }
  if (!steps->rules->has_bus || loop->progress->tick <= 0)
    arrive_at_once(loop);
  if (steps->rules->broadcasts && !open_broadcast(loop))
    return false;
  for (size_t i = 0; i < steps->arrival_count; i++) {
    deliver_to_neighbours(loop, &steps->arrivals[i]);
    if (steps->rules->broadcasts && !broadcast_arrival(loop, &steps->arrivals[i]))
      return false;
  }
  for (int board = 0; board < loop->size; board++)
    steps->stations[board].request.inputs.readings.present = present_mask(loop, board);
  return true;
}

void undo_reception(loop_t *loop) {
  if (loop->steps->rules->broadcasts)
    undo_broadcast(loop);
  for (int board = 0; board < loop->size; board++) {
    station_t *station = &loop->steps->stations[board];
    for (int link = 0; link < link_count(loop, board); link++) {
      receiver_t spare = station->receivers[link];
      station->receivers[link] = station->before[link];
      station->before[link] = spare;
    }
  }
}
