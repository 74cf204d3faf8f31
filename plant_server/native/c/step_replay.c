/* Step boards in a replay: their outputs come from the recording (`step_replay.py`), and their
 * observations are encoded as in `Plant.observation`. */
#include "step.h"

enum {
  ENTRY_BYTES = 3,                          /* of `FrameOrder.delivered` */
  PASSED_BYTES_MAX = DECMESH_DATA_MAX + 32, /* of an encoded `PassedFrame` */
};

static bool take_bytes(steps_t *steps, void *target, size_t size) {
  if (size > (size_t)(steps->recorded_end - steps->recorded))
    return false;
  memcpy(target, steps->recorded, size);
  steps->recorded += size;
  return true;
}

bool take_recorded_outputs(loop_t *loop) {
  steps_t *steps = loop->steps;
  for (int board = 0; board < loop->size; board++) {
    if (!runs_library(loop, board))
      continue;
    decmesh_outputs *outputs = &steps->stations[board].reply.outputs;
    if (!take_bytes(steps, outputs, offsetof(decmesh_outputs, frames)) ||
        outputs->frame_count > DECMESH_SENT_MAX ||
        !take_bytes(steps, outputs->frames, outputs->frame_count * sizeof(decmesh_frame)))
      return false;
  }
  return true;
}

static bool is_connected(const user_line_t *line, int64_t board) {
  for (const port_t *port = line->ports; port < line->ports_end; port++) {
    if (port->row.board == board)
      return true;
  }
  return false;
}

/* Return the link over which a board's order lists an arrival; -1 if it does not. A broadcast also
 * lists the frames that were queued before the board was plugged in. */
static int listed_link(const loop_t *loop, int board, const bus_arrival_t *arrival) {
  const steps_t *steps = loop->steps;
  for (int link = 0; link < link_count(loop, board); link++) {
    cable_t cable = loop->cables[board][link];
    if (cable.neighbour != arrival->sender)
      continue;
    bool is_listed = steps->rules->broadcasts ? is_connected(&steps->lines[arrival->line], board)
                                              : arrival->routes >> cable.place_there & 1;
    return is_listed ? link : -1;
  }
  return -1;
}

/* `entries_before` has the number of listed frames among the first 0, 1, ... arrivals. */
static void write_passed(writer_t *to, const steps_t *steps, const station_t *station,
                         const int64_t *entries_before) {
  int64_t kept = earlier((int64_t)station->passed_count, DECMESH_RECEIVED_MAX);
  write_array(to, (uint32_t)kept);
  for (const passed_t *passed = station->passed; passed < station->passed + kept; passed++) {
    write_array(to, 4);
    write_int(to, entries_before[passed->arrivals_before]);
    write_int(to, passed->frame.id);
    write_bytes(to, passed->frame.data, passed->frame.size);
    write_int(to, steps->rules->ready_ns);
  }
  write_int(to, (int64_t)station->passed_count - kept);
}

/* Write the `FrameOrder` or `BroadcastOrder` of a tick after the bus's first. */
static void write_order(writer_t *to, const loop_t *loop, int board) {
  const steps_t *steps = loop->steps;
  uint8_t delivered[ENTRY_BYTES * (steps->arrival_count + 1)], *end = delivered;
  int64_t entries_before[steps->arrival_count + 1];
  entries_before[0] = 0;
  for (size_t i = 0; i < steps->arrival_count; i++) {
    const bus_arrival_t *arrival = &steps->arrivals[i];
    int link = listed_link(loop, board, arrival);
    entries_before[i + 1] = entries_before[i] + (link >= 0);
    if (link < 0)
      continue;
    *end++ = (uint8_t)link;
    *end++ = (uint8_t)(loop->progress->tick - 1 - arrival->tick);
    *end++ = (uint8_t)arrival->place;
  }
  write_array(to, steps->rules->broadcasts ? 5 : 3);
  write_int(to, steps->rules->order_tag);
  write_bytes(to, delivered, (size_t)(end - delivered));
  write_bytes(to, "", 0);
  if (steps->rules->broadcasts)
    write_passed(to, steps, &steps->stations[board], entries_before);
}

static void write_readings(writer_t *to, const readings_t *readings) {
  double numbers[READINGS_NUMBERS];
  memcpy(numbers, readings, sizeof numbers);
  write_array(to, READINGS_FIELDS);
  for (int i = 0; i < READINGS_NUMBERS; i++)
    write_float(to, numbers[i]);
}

static void write_neighbours(writer_t *to, const loop_t *loop, int board) {
  write_array(to, (uint32_t)link_count(loop, board));
  for (int link = 0; link < link_count(loop, board); link++) {
    int64_t other = loop->cables[board][link].neighbour;
    write_array(to, NEIGHBOUR_FIELDS);
    write_int(to, loop->steps->boards[other].incarnation);
    write_int(to, loop->joints[other].completed_tick);
    write_int(to, 1);
  }
}

void log_user_observation(loop_t *loop, int board) {
  const steps_t *steps = loop->steps;
  const station_t *station = &steps->stations[board];
  size_t lists_size = ENTRY_BYTES * steps->arrival_count + DECMESH_RECEIVED_MAX * PASSED_BYTES_MAX;
  uint8_t order_bytes[FRAME_BYTES_MAX + lists_size], bytes[FRAME_BYTES_MAX + sizeof order_bytes];
  writer_t order = {order_bytes, 0, sizeof order_bytes}, to = {bytes, 0, sizeof bytes};
  if (steps->rules->has_bus)
    write_order(&order, loop, board);
  uint32_t fields = OBSERVATION_FIELDS + station->roll.present;
  write_frame_head(&to, OBSERVATION_KIND, fields, &station->torque);
  write_readings(&to, &station->readings);
  write_bytes(&to, order_bytes, order.size);
  write_neighbours(&to, loop, board);
  if (station->roll.present) {
    write_array(&to, ROLL_READINGS);
    write_float(&to, station->roll.rad);
    write_float(&to, station->roll.rad_s);
  }
  log_bytes(&loop->logs[OBSERVATION_LOG], bytes, seal_frame(&to));
}
