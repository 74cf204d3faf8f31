#include "step.h"

static int64_t ready_ns(const loop_t *loop, const queued_t *frame) {
  return frame->user.tick * loop->bus.rules->tick_ns + loop->steps->rules->ready_ns;
}

static queued_t dequeue(port_t *port, size_t place) {
  queued_t frame = port->queue[place];
  size_t rest = --port->queued_count + port->upcoming_count - place;
  memmove(&port->queue[place], &port->queue[place + 1], rest * sizeof frame);
  return frame;
}

static void count_frame(tally_t *tally, bool arrived, int64_t delay_ns, int64_t age) {
  tally->dropped += !arrived;
  if (!arrived)
    return;
  tally->delivered++;
  tally->late += age > 0;
  tally->delay_ns += delay_ns;
  tally->delay_ns_max = later(tally->delay_ns_max, delay_ns);
}

void add_arrival(steps_t *steps, bus_arrival_t arrival) {
  if (steps->arrival_count == steps->arrival_capacity) /* Never, as `take_steps` has sized it. */
    return;
  size_t place = steps->arrival_count++;
  for (; place > 0 && steps->arrivals[place - 1].arrived_ns > arrival.arrived_ns; place--)
    steps->arrivals[place] = steps->arrivals[place - 1];
  steps->arrivals[place] = arrival;
}

port_t *port_of(const steps_t *steps, int64_t line, int64_t board) {
  port_t *port = steps->lines[line].ports;
  while (port->row.board != board)
    port++;
  return port;
}

static bool is_same_frame(const user_frame_t *one, const user_frame_t *other) {
  return one->sender == other->sender && one->tick == other->tick && one->place == other->place;
}

bool is_on_line(const steps_t *steps, int64_t line, const user_frame_t *user) {
  const queued_t *ending = &steps->lines[line].ending;
  const port_t *port = port_of(steps, line, user->sender);
  for (size_t i = 0; i < port->queued_count; i++) {
    if (is_same_frame(&port->queue[i].user, user))
      return true;
  }
  return ending->is_ending && is_same_frame(&ending->user, user);
}

/* Pass a frame's status on to the rest of its batch; return whether there is no rest. */
static bool update_batch(user_line_t *line, port_t *port, const queued_t *frame) {
  size_t count = port->queued_count + port->upcoming_count;
  bool is_last = true;
  for (size_t i = 0; i < count + (size_t)line->ending.is_ending; i++) {
    queued_t *other = i < count ? &port->queue[i] : &line->ending;
    if (other->user.sender == frame->user.sender && other->user.tick == frame->user.tick) {
      other->batch_dropped = frame->batch_dropped;
      is_last = false;
    }
  }
  return is_last;
}

/* Count a frame that has left its queue, and has arrived at `free_ns` or was dropped. */
static void settle(loop_t *loop, queued_t frame, bool arrived) {
  steps_t *steps = loop->steps;
  int64_t sender = frame.user.sender, age = loop->bus.tick - frame.user.tick;
  user_line_t *line = &steps->lines[frame.line];
  port_t *port = port_of(steps, frame.line, sender);
  int64_t free_ns = line->arbiter->free_ns, delay_ns = free_ns - ready_ns(loop, &frame);
  count_frame(&steps->senders[sender], arrived, delay_ns, age);
  frame.batch_dropped |= !arrived;
  bool is_last = update_batch(line, port, &frame);
  if (arrived) {
    port->reached |= frame.routes;
    add_arrival(steps, (bus_arrival_t){free_ns, sender, frame.user.tick, frame.user.place,
                                       frame.line, frame.routes});
  }
  for (int link = 0; link < NEIGHBOURS_MAX; link++) {
    if (!(frame.routes >> link & 1))
      continue;
    tally_t *route = &steps->routes[sender][link];
    count_frame(route, arrived, delay_ns, age);
    if (is_last)
      bus_log_status(&loop->bus, route->number, frame.user.tick,
                     frame.batch_dropped ? DROPPED : DELIVERED);
  }
}

static void settle_ending(loop_t *loop, user_line_t *line, bool arrived) {
  line->ending.is_ending = false;
  settle(loop, line->ending, arrived);
}

/* Add a board's new frames to one of its ports, as upcoming ones. */
static void offer(loop_t *loop, port_t *port) {
  steps_t *steps = loop->steps;
  int64_t board = port->row.board, routes = 0;
  const station_t *station = &steps->stations[board];
  for (int link = 0; link < NEIGHBOURS_MAX; link++) {
    if (!(port->row.routes >> link & 1) || !is_present(loop, loop->cables[board][link].neighbour))
      continue;
    routes |= 1 << link;
    steps->routes[board][link].sent += (int64_t)station->sent_count;
    if (station->sent_count == 0)
      bus_log_status(&loop->bus, steps->routes[board][link].number, loop->bus.tick, DELIVERED);
  }
  steps->senders[board].sent += (int64_t)station->sent_count;
  port->upcoming_count = station->sent_count;
  for (size_t i = 0; i < station->sent_count; i++)
    port->queue[port->queued_count + i] =
        (queued_t){.line = port->row.line, .routes = routes, .user = station->sent[i]};
}

/* Deliver the frame that has ended, and queue the upcoming frames if they are ready. */
static void advance_to(loop_t *loop, user_line_t *line, int64_t time_ns, int64_t *offers_ns) {
  line->arbiter->now_ns = time_ns;
  if (line->ending.is_ending && line->arbiter->free_ns <= time_ns)
    settle_ending(loop, line, true);
  if (*offers_ns > time_ns)
    return;
  *offers_ns = NEVER_NS;
  for (port_t *port = line->ports; port < line->ports_end; port++) {
    port->queued_count += port->upcoming_count;
    port->upcoming_count = 0;
    while (port->queued_count > DECMESH_SENT_MAX)
      settle(loop, dequeue(port, 0), false);
  }
}

/* On CAN the lowest identifier goes first. Otherwise the older frame does. */
static bool precedes(const loop_t *loop, const user_frame_t *one, const user_frame_t *other) {
  if (loop->steps->rules->by_identifier && one->frame.id != other->frame.id)
    return one->frame.id < other->frame.id;
  return one->tick < other->tick;
}

/* Return the queued frame that is transmitted next; NULL if there is none. */
static const queued_t *winner(const loop_t *loop, const user_line_t *line) {
  const queued_t *best = NULL;
  for (const port_t *port = line->ports; port < line->ports_end; port++) {
    for (const queued_t *one = port->queue; one < port->queue + port->queued_count; one++) {
      if (best == NULL || precedes(loop, &one->user, &best->user))
        best = one;
    }
  }
  return best;
}

static void transmit(loop_t *loop, user_line_t *line) {
  arbiter_t *arbiter = line->arbiter;
  const queued_t *best = winner(loop, line);
  port_t *port = port_of(loop->steps, best->line, best->user.sender);
  queued_t *frame = &line->ending;
  *frame = dequeue(port, (size_t)(best - port->queue));
  frame->is_ending = true;
  int64_t size = frame->user.frame.size;
  arbiter->free_ns = arbiter->now_ns + loop->bus.fragments[size].last_ns;
  bus_occupy(&loop->bus, arbiter, frame->user.sender,
             (queued_frame_t){size, ready_ns(loop, frame), 0});
}

static void run_until(loop_t *loop, user_line_t *line, int64_t offers_ns, int64_t end_ns) {
  arbiter_t *arbiter = line->arbiter;
  for (;;) {
    int64_t waiting_ns =
        earlier(winner(loop, line) == NULL ? offers_ns : 0, arbiter->background_ns);
    int64_t start_ns = later(later(arbiter->now_ns, arbiter->free_ns), waiting_ns);
    if (start_ns >= end_ns)
      break;
    advance_to(loop, line, start_ns, &offers_ns);
    if (arbiter->background_ns <= start_ns)
      transmit_background(&loop->bus, arbiter);
    else
      transmit(loop, line);
  }
  advance_to(loop, line, end_ns, &offers_ns);
}

/* Drop a port's frames that have timed out, and count the gaps of its routes. */
static void finish(loop_t *loop, user_line_t *line, port_t *port, int64_t expired_ns) {
  int64_t board = port->row.board;
  bool is_ending = line->ending.is_ending && line->ending.user.sender == board;
  if (is_ending && ready_ns(loop, &line->ending) < expired_ns) {
    settle_ending(loop, line, false);
    is_ending = false;
  }
  while (port->queued_count > 0 && ready_ns(loop, port->queue) < expired_ns)
    settle(loop, dequeue(port, 0), false);
  for (int link = 0; link < NEIGHBOURS_MAX; link++) {
    if (!(port->row.routes >> link & 1))
      continue;
    tally_t *route = &loop->steps->routes[board][link];
    bool is_gap = (is_ending || port->queued_count > 0) && !(port->reached >> link & 1) &&
                  is_present(loop, loop->cables[board][link].neighbour);
    route->gap_ticks = is_gap ? route->gap_ticks + 1 : 0;
    route->gap_ticks_max = later(route->gap_ticks_max, route->gap_ticks);
  }
  port->reached = 0;
}

static void step_line(loop_t *loop, user_line_t *line) {
  const bus_rules_t *rules = loop->bus.rules;
  int64_t start_ns = loop->progress->tick * rules->tick_ns, end_ns = start_ns + rules->tick_ns;
  int64_t offers_ns = NEVER_NS;
  for (port_t *port = line->ports; port < line->ports_end; port++) {
    if (is_present(loop, port->row.board))
      offer(loop, port);
    if (port->upcoming_count > 0)
      offers_ns = start_ns + loop->steps->rules->ready_ns;
  }
  run_until(loop, line, offers_ns, end_ns);
  for (port_t *port = line->ports; port < line->ports_end; port++)
    finish(loop, line, port, end_ns - (rules->age_ticks_max - 1) * rules->tick_ns);
}

void step_user_bus(loop_t *loop) {
  bus_begin_tick(&loop->bus, loop->progress->tick);
  loop->steps->arrival_count = 0;
  for (size_t i = 0; i < loop->bus.line_count; i++)
    step_line(loop, &loop->steps->lines[i]);
  bus_log_tick(&loop->bus);
}
