/* The state of step boards from and to Python (`step_transfer.py`). */
#include "step.h"

/* A block of slow libraries ends after this time, so that Python handles signals. */
#define BLOCK_S_MAX 0.1

/* The places in `StepTables` of the tables whose size changes, the replies and the signals. */
enum { FLIGHTS, QUEUED, ARRIVALS, PASSAGES, SENT, REPLIES, SIGNAL_ROWS, FIXED_TABLES };

/* Give each line its arbiter and its ports, which are consecutive. */
static void connect_ports(loop_t *loop, const port_row_t *rows, size_t count) {
  steps_t *steps = loop->steps;
  steps->lines = PyMem_Calloc(loop->bus.line_count, sizeof(user_line_t));
  steps->ports = PyMem_Calloc(count, sizeof(port_t));
  if (steps->lines == NULL || steps->ports == NULL) {
    PyErr_NoMemory();
    return;
  }
  steps->port_count = count;
  for (size_t i = 0; i < count; i++) {
    user_line_t *line = &steps->lines[rows[i].line];
    steps->ports[i].row = rows[i];
    line->arbiter = &loop->bus.arbiters[rows[i].line];
    line->ports = line->ports == NULL ? &steps->ports[i] : line->ports;
    line->ports_end = &steps->ports[i + 1];
  }
}

static void take_fixed(loop_t *loop, PyObject *tuple) {
  tables_t tables = {.tuple = tuple, .next = FIXED_TABLES};
  steps_t *steps = loop->steps;
  TAKE(steps->rules, 1);
  TAKE(steps->padded_sizes, DECMESH_DATA_MAX + 1);
  TAKE(steps->boards, loop->size);
  TAKE(steps->configs, loop->size);
  TAKE(steps->counters, loop->size);
  TAKE(steps->links, loop->size);
  TAKE(steps->parameters, loop->size);
  TAKE(steps->present_bits, loop->size);
  TAKE(steps->cables, ANY_ROWS);
  if (TAKE(steps->recorded, ANY_ROWS) != NULL)
    steps->recorded_end = steps->recorded + tables.rows;
  if (PyErr_Occurred() || !steps->rules->has_bus)
    return;
  TAKE(steps->senders, loop->size);
  TAKE(steps->routes, loop->size);
  TAKE(loop->bus.rules, 1);
  TAKE(loop->bus.fragments, FRAME_BYTES_MAX + 1);
  TAKE(loop->bus.lines, ANY_ROWS);
  loop->bus.line_count = (size_t)tables.rows;
  TAKE(loop->bus.arbiters, (Py_ssize_t)loop->bus.line_count);
  const port_row_t *ports = TAKE(ports, ANY_ROWS);
  if (!PyErr_Occurred())
    connect_ports(loop, ports, (size_t)tables.rows);
}

static void take_frames(loop_t *loop, PyObject *tuple) {
  tables_t tables = {.tuple = tuple};
  steps_t *steps = loop->steps;
  const flight_t *flight = TAKE(flight, ANY_ROWS);
  for (int i = 0; i < tables.rows && !PyErr_Occurred(); i++, flight++) {
    station_t *station = &steps->stations[flight->link / NEIGHBOURS_MAX];
    receiver_t *receiver = &station->receivers[flight->link % NEIGHBOURS_MAX];
    if (reserve_flights(receiver, receiver->count + 1))
      receiver->flights[receiver->count++] = *flight;
  }
  const queued_t *queued = TAKE(queued, ANY_ROWS);
  for (int i = 0; queued != NULL && i < tables.rows; i++) {
    port_t *port = port_of(steps, queued[i].line, queued[i].user.sender);
    queued_t *ending = &steps->lines[queued[i].line].ending;
    *(queued[i].is_ending ? ending : &port->queue[port->queued_count++]) = queued[i];
  }
  const bus_arrival_t *arrivals = TAKE(arrivals, ANY_ROWS);
  for (int i = 0; arrivals != NULL && i < tables.rows; i++)
    add_arrival(steps, arrivals[i]);
  const passage_t *passage = TAKE(passage, ANY_ROWS);
  for (int i = 0; i < tables.rows && !PyErr_Occurred(); i++, passage++) {
    passages_t *held = &steps->stations[passage->user.sender].held;
    add_passage(passage->due_tick == ON_BUS ? held : &steps->late, passage);
  }
  const user_frame_t *sent = TAKE(sent, ANY_ROWS);
  for (int i = 0; sent != NULL && i < tables.rows; i++) {
    station_t *station = &steps->stations[sent[i].sender];
    station->sent[station->sent_count++] = sent[i];
  }
}

void take_steps(loop_t *loop, PyObject *tables) {
  steps_t *steps = loop->steps;
  size_t size = (size_t)loop->size, sensor_bytes = 0;
  for (size_t i = 0; i < SENSOR_TABLES; i++)
    sensor_bytes += loop->sensor_bytes[i];
  steps->deadline_s = monotonic_s() + BLOCK_S_MAX;
  take_fixed(loop, tables);
  if (PyErr_Occurred())
    return;
  steps->signal_rows = PyTuple_GET_ITEM(tables, SIGNAL_ROWS);
  /* In one tick, each port's old and new queue can be sent, besides the frame on each line. Without
   * the bus, each board's new frames arrive. */
  steps->arrival_capacity = (2 * DECMESH_SENT_MAX + 1) * (steps->port_count + size);
  steps->arrivals = PyMem_Malloc(steps->arrival_capacity * sizeof(bus_arrival_t));
  steps->stations = PyMem_Calloc(size, sizeof(station_t));
  steps->sensors_before = PyMem_Malloc(sensor_bytes);
  if (steps->arrivals == NULL || steps->stations == NULL || steps->sensors_before == NULL) {
    PyErr_NoMemory();
    return;
  }
  take_frames(loop, tables);
  for (size_t board = 0; board < size; board++) {
    steps->stations[board].request.config = steps->configs[board];
    for (int link = 0; link < NEIGHBOURS_MAX; link++)
      steps->stations[board].receivers[link].state = steps->links[board][link];
  }
}

static void append(PyObject *tables, int index, const void *rows, size_t size) {
  PyObject *table = PyTuple_GET_ITEM(tables, index);
  Py_ssize_t start = PyByteArray_GET_SIZE(table);
  if (size > 0 && !PyErr_Occurred() && PyByteArray_Resize(table, start + (Py_ssize_t)size) == 0)
    memcpy(PyByteArray_AS_STRING(table) + start, rows, size);
}

void store_signal_row(const steps_t *steps, int board) {
  const reply_t *reply = &steps->stations[board].reply;
  const char *row = (const char *)reply + sizeof reply->head + reply->head.outputs_size;
  append(steps->signal_rows, board, row, reply->head.row_size);
}

static void store_station(loop_t *loop, int board, PyObject *tables) {
  const station_t *station = &loop->steps->stations[board];
  for (int link = 0; link < NEIGHBOURS_MAX; link++) {
    const receiver_t *receiver = &station->receivers[link];
    loop->steps->links[board][link] = receiver->state;
    for (size_t i = 0; i < receiver->count; i++) {
      if (receiver->flights[i].due_tick != CONSUMED)
        append(tables, FLIGHTS, &receiver->flights[i], sizeof(flight_t));
    }
  }
  append(tables, PASSAGES, station->held.rows, station->held.count * sizeof(passage_t));
  append(tables, SENT, station->sent, station->sent_count * sizeof(user_frame_t));
  if (!loop->steps->is_undone || !station->is_requested || PyErr_Occurred())
    return;
  PyObject *reply =
      Py_BuildValue("iy#", board, (const char *)&station->reply, (Py_ssize_t)station->reply_size);
  if (reply != NULL)
    PyList_Append(PyTuple_GET_ITEM(tables, REPLIES), reply);
  Py_XDECREF(reply);
}

void store_steps(loop_t *loop, PyObject *tables) {
  const steps_t *steps = loop->steps;
  for (int index = FLIGHTS; index <= SENT; index++) {
    if (PyByteArray_Resize(PyTuple_GET_ITEM(tables, index), 0) < 0)
      return;
  }
  for (int board = 0; board < loop->size; board++)
    store_station(loop, board, tables);
  for (size_t i = 0; i < steps->port_count; i++)
    append(tables, QUEUED, steps->ports[i].queue, steps->ports[i].queued_count * sizeof(queued_t));
  for (size_t i = 0; i < loop->bus.line_count; i++) {
    const queued_t *ending = &steps->lines[i].ending;
    append(tables, QUEUED, ending, ending->is_ending ? sizeof *ending : 0);
  }
  append(tables, ARRIVALS, steps->arrivals, steps->arrival_count * sizeof(bus_arrival_t));
  append(tables, PASSAGES, steps->late.rows, steps->late.count * sizeof(passage_t));
}

void release_steps(loop_t *loop) {
  steps_t *steps = loop->steps;
  for (int board = 0; steps->stations != NULL && board < loop->size; board++) {
    for (int link = 0; link < NEIGHBOURS_MAX; link++) {
      PyMem_Free(steps->stations[board].receivers[link].flights);
      PyMem_Free(steps->stations[board].before[link].flights);
    }
    PyMem_Free(steps->stations[board].held.rows);
  }
  PyMem_Free(steps->stations);
  PyMem_Free(steps->lines);
  PyMem_Free(steps->ports);
  PyMem_Free(steps->arrivals);
  PyMem_Free(steps->late.rows);
  PyMem_Free(steps->sensors_before);
}
