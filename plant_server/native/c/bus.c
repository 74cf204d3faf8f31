#include "bus.h"

void bus_log_status(bus_t *bus, int64_t link, int64_t sent_tick, bus_status_t status) {
  int64_t row[] = {link, sent_tick, status}; /* `SettledRow` */
  log_append(bus->settled_log, row, sizeof row);
  bus->totals.settled++;
}

void bus_settle(bus_t *bus, int64_t link, int64_t ready_ns, bus_status_t status,
                int64_t arrived_ns) {
  bus_link_t *state = &bus->links[link];
  int64_t sent_tick = ready_ns / bus->rules->tick_ns;
  bus_log_status(bus, link, sent_tick, status);
  state->dropped += status == DROPPED;
  if (status != DELIVERED)
    return;
  state->mask |= INT64_C(1) << (bus->tick - sent_tick);
  state->delivered++;
  state->late += bus->tick > sent_tick;
  state->delay_ns += arrived_ns - ready_ns;
  state->delay_ns_max = later(state->delay_ns_max, arrived_ns - ready_ns);
}

void bus_occupy(bus_t *bus, const arbiter_t *arbiter, int64_t link, queued_frame_t frame) {
  line_t *line = &bus->lines[arbiter->line];
  int64_t start_ns = arbiter->now_ns, stop_ns = arbiter->free_ns;
  line->tick_busy_ns += earlier(stop_ns, (bus->tick + 1) * bus->rules->tick_ns) - start_ns;
  line->free_ns = later(line->free_ns, stop_ns);
  /* `TransmissionRow` */
  int64_t row[] = {arbiter->line, start_ns, stop_ns, link, frame.size_bytes, frame.ready_ns};
  log_append(bus->transmission_log, row, sizeof row);
  bus->totals.transmissions++;
}

void bus_begin_tick(bus_t *bus, int64_t tick) {
  int64_t tick_ns = bus->rules->tick_ns;
  bus->tick = tick;
  bus->totals = (bus_tick_t){0};
  for (size_t i = 0; i < bus->line_count; i++)
    bus->lines[i].tick_busy_ns = earlier(later(bus->lines[i].free_ns - tick * tick_ns, 0), tick_ns);
}

void bus_offer(bus_t *bus, int64_t link, int64_t sender_incarnation, int64_t receiver_incarnation,
               int64_t size_bytes) {
  bus_link_t *state = &bus->links[link];
  state->mask = state->offered_bytes = 0;
  if (sender_incarnation != state->sender_incarnation ||
      receiver_incarnation != state->receiver_incarnation) {
    state->sender_incarnation = sender_incarnation;
    state->receiver_incarnation = receiver_incarnation;
    discard_frames(bus, link, NEVER_NS, ABANDONED);
  }
  if (sender_incarnation == 0 || receiver_incarnation == 0)
    return;
  if (bus->tick % bus->rules->every_ticks != 0) {
    bus_log_status(bus, link, bus->tick, SKIPPED);
    return;
  }
  state->offered_bytes = size_bytes;
  state->sent++;
}

static void count_gap(bus_link_t *state) {
  bool connected = state->sender_incarnation != 0 && state->receiver_incarnation != 0;
  state->gap_ticks = state->mask != 0 || !connected ? 0 : state->gap_ticks + 1;
  state->gap_ticks_max = later(state->gap_ticks_max, state->gap_ticks);
}

/* Add the busy time of the tick to the totals; return the busiest line's share. */
static double load(bus_t *bus) {
  int64_t busiest_ns = 0;
  for (size_t i = 0; i < bus->line_count; i++) {
    bus->lines[i].busy_ns += bus->lines[i].tick_busy_ns;
    busiest_ns = later(busiest_ns, bus->lines[i].tick_busy_ns);
  }
  return (double)busiest_ns / (double)bus->rules->tick_ns;
}

void bus_log_tick(bus_t *bus) {
  bus->totals.load = load(bus);
  log_append(bus->tick_log, &bus->totals, sizeof bus->totals);
}

void bus_end_tick(bus_t *bus) {
  const bus_rules_t *rules = bus->rules;
  int64_t start_ns = bus->tick * rules->tick_ns, end_ns = start_ns + rules->tick_ns;
  int64_t expired_ns = end_ns - (rules->age_ticks_max - 1) * rules->tick_ns;
  for (size_t i = 0; i < bus->arbiter_count; i++)
    arbiter_run(bus, &bus->arbiters[i], start_ns + rules->ready_ns, end_ns);
  for (size_t i = 0; i < bus->link_count; i++) {
    discard_frames(bus, (int64_t)i, expired_ns, DROPPED);
    count_gap(&bus->links[i]);
  }
  bus_log_tick(bus);
}
