#include "step.h"

static int64_t ready_ns(const loop_t *loop, const queued_t *frame) {
  return frame->user.tick * loop->bus.rules->tick_ns + loop->steps->rules->ready_ns;
}

static queued_t dequeue(station_t *station, size_t place) {
  queued_t frame = station->queue[place];
  size_t rest = --station->queued_count + station->upcoming_count - place;
  memmove(&station->queue[place], &station->queue[place + 1], rest * sizeof frame);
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

static void add_delivery(steps_t *steps, delivery_t delivery) {
  if (steps->delivery_count < steps->delivery_capacity) /* Always, as `take_steps` has sized it. */
    steps->deliveries[steps->delivery_count++] = delivery;
}

/* Pass a frame's status on to the rest of its batch; return whether there is no rest. */
static bool update_batch(steps_t *steps, const queued_t *frame) {
  station_t *station = &steps->stations[frame->user.sender];
  size_t count = station->queued_count + station->upcoming_count;
  bool is_last = true;
  for (size_t i = 0; i < count + (size_t)steps->ending.is_ending; i++) {
    queued_t *other = i < count ? &station->queue[i] : &steps->ending;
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
  int64_t delay_ns = loop->bus.arbiters->free_ns - ready_ns(loop, &frame);
  count_frame(&steps->senders[sender], arrived, delay_ns, age);
  frame.batch_dropped |= !arrived;
  bool is_last = update_batch(steps, &frame);
  for (int link = 0; link < NEIGHBOURS_MAX; link++) {
    if (!(frame.routes >> link & 1))
      continue;
    tally_t *route = &steps->routes[sender][link];
    cable_t cable = loop->cables[sender][link];
    count_frame(route, arrived, delay_ns, age);
    if (arrived) {
      steps->stations[sender].arrivals |= 1u << link;
      add_delivery(steps, (delivery_t){cable.neighbour, cable.place_there, age, frame.user.place});
    }
    if (is_last)
      bus_log_status(&loop->bus, route->number, frame.user.tick,
                     frame.batch_dropped ? DROPPED : DELIVERED);
  }
}

static void settle_ending(loop_t *loop, bool arrived) {
  loop->steps->ending.is_ending = false;
  settle(loop, loop->steps->ending, arrived);
}

/* Add a board's new frames as upcoming ones. */
static void offer(loop_t *loop, int board) {
  steps_t *steps = loop->steps;
  station_t *station = &steps->stations[board];
  int64_t routes = 0;
  for (int link = 0; link < link_count(loop, board); link++) {
    if (!is_present(loop, loop->cables[board][link].neighbour))
      continue;
    routes |= 1 << link;
    steps->routes[board][link].sent += (int64_t)station->sent_count;
    if (station->sent_count == 0)
      bus_log_status(&loop->bus, steps->routes[board][link].number, loop->bus.tick, DELIVERED);
  }
  steps->senders[board].sent += (int64_t)station->sent_count;
  station->upcoming_count = station->sent_count;
  for (size_t i = 0; i < station->sent_count; i++)
    station->queue[station->queued_count + i] = (queued_t){routes, false, false, station->sent[i]};
}

/* Deliver the frame that has ended, and queue the upcoming frames if they are ready. */
static void advance_to(loop_t *loop, int64_t time_ns, int64_t *offers_ns) {
  loop->bus.arbiters->now_ns = time_ns;
  if (loop->steps->ending.is_ending && loop->bus.arbiters->free_ns <= time_ns)
    settle_ending(loop, true);
  if (*offers_ns > time_ns)
    return;
  *offers_ns = NEVER_NS;
  for (int board = 0; board < loop->size; board++) {
    station_t *station = &loop->steps->stations[board];
    station->queued_count += station->upcoming_count;
    station->upcoming_count = 0;
    while (station->queued_count > DECMESH_SENT_MAX)
      settle(loop, dequeue(station, 0), false);
  }
}

/* Return the queued frame with the lowest identifier, and of those the oldest; NULL if none. */
static const queued_t *winner(const loop_t *loop) {
  const queued_t *best = NULL;
  for (int board = 0; board < loop->size; board++) {
    const station_t *station = &loop->steps->stations[board];
    for (const queued_t *one = station->queue; one < station->queue + station->queued_count;
         one++) {
      if (best == NULL || one->user.frame.id < best->user.frame.id ||
          (one->user.frame.id == best->user.frame.id && one->user.tick < best->user.tick))
        best = one;
    }
  }
  return best;
}

static void transmit(loop_t *loop) {
  arbiter_t *arbiter = loop->bus.arbiters;
  const queued_t *best = winner(loop);
  station_t *station = &loop->steps->stations[best->user.sender];
  queued_t *frame = &loop->steps->ending;
  *frame = dequeue(station, (size_t)(best - station->queue));
  frame->is_ending = true;
  int64_t size = frame->user.frame.size;
  arbiter->free_ns = arbiter->now_ns + loop->bus.fragments[size].last_ns;
  bus_occupy(&loop->bus, arbiter, frame->user.sender,
             (queued_frame_t){size, ready_ns(loop, frame), 0});
}

static void run_until(loop_t *loop, int64_t offers_ns, int64_t end_ns) {
  arbiter_t *arbiter = loop->bus.arbiters;
  for (;;) {
    int64_t waiting_ns = earlier(winner(loop) == NULL ? offers_ns : 0, arbiter->background_ns);
    int64_t start_ns = later(later(arbiter->now_ns, arbiter->free_ns), waiting_ns);
    if (start_ns >= end_ns)
      break;
    advance_to(loop, start_ns, &offers_ns);
    if (arbiter->background_ns <= start_ns)
      transmit_background(&loop->bus, arbiter);
    else
      transmit(loop);
  }
  advance_to(loop, end_ns, &offers_ns);
}

/* Drop a board's frames that have timed out, and count the gaps of its routes. */
static void finish(loop_t *loop, int board, int64_t expired_ns) {
  steps_t *steps = loop->steps;
  station_t *station = &steps->stations[board];
  bool is_ending = steps->ending.is_ending && steps->ending.user.sender == board;
  if (is_ending && ready_ns(loop, &steps->ending) < expired_ns) {
    settle_ending(loop, false);
    is_ending = false;
  }
  while (station->queued_count > 0 && ready_ns(loop, station->queue) < expired_ns)
    settle(loop, dequeue(station, 0), false);
  for (int link = 0; link < link_count(loop, board); link++) {
    tally_t *route = &steps->routes[board][link];
    bool is_gap = (is_ending || station->queued_count > 0) && !(station->arrivals >> link & 1) &&
                  is_present(loop, loop->cables[board][link].neighbour);
    route->gap_ticks = is_gap ? route->gap_ticks + 1 : 0;
    route->gap_ticks_max = later(route->gap_ticks_max, route->gap_ticks);
  }
  station->arrivals = 0;
}

void step_user_bus(loop_t *loop) {
  const bus_rules_t *rules = loop->bus.rules;
  int64_t start_ns = loop->progress->tick * rules->tick_ns, end_ns = start_ns + rules->tick_ns;
  int64_t offers_ns = NEVER_NS;
  bus_begin_tick(&loop->bus, loop->progress->tick);
  loop->steps->delivery_count = 0;
  for (int board = 0; board < loop->size; board++) {
    if (is_present(loop, board))
      offer(loop, board);
    if (loop->steps->stations[board].upcoming_count > 0)
      offers_ns = start_ns + loop->steps->rules->ready_ns;
  }
  run_until(loop, offers_ns, end_ns);
  for (int board = 0; board < loop->size; board++)
    finish(loop, board, end_ns - (rules->age_ticks_max - 1) * rules->tick_ns);
  bus_log_tick(&loop->bus);
}
