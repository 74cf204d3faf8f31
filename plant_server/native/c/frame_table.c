#include "frame_table.h"

static const torque_frame_t NO_FRAME = {.tick = NO_TICK, .epoch = NO_EPOCH, .candidate = -1};

typedef struct {
  const uint8_t *links; /* the number of links of each board */
  Py_ssize_t boards;
  long long valid_states; /* one bit for each */
} robot_t;

/* Whether a frame has only its required fields, in the encoding that every sender uses. */
static bool read_plain_torque(const uint8_t *bytes, size_t size, uint32_t links,
                              torque_frame_t *torque) {
  link_use_t receipts[NEIGHBOURS_MAX];
  frame_t canonical;
  if (links > NEIGHBOURS_MAX || !read_valid_torque(bytes, size, links, torque, receipts))
    return false;
  write_torque_frame(&canonical, torque, receipts, links);
  return canonical.size == size && memcmp(canonical.bytes, bytes, size) == 0;
}

static bool read_row(const robot_t *robot, Py_ssize_t board, PyObject *payload,
                     torque_frame_t *row) {
  if (!PyBytes_Check(payload))
    return false;
  size_t size = (size_t)PyBytes_GET_SIZE(payload);
  *row = NO_FRAME;
  return size == 0 || (read_plain_torque((const uint8_t *)PyBytes_AS_STRING(payload), size,
                                         robot->links[board], row) &&
                       row->candidate < robot->boards && (robot->valid_states >> row->state & 1));
}

static bool read_tick(const robot_t *robot, PyObject *answers, char *rows) {
  if (!PyTuple_Check(answers) || PyTuple_GET_SIZE(answers) != robot->boards)
    return false;
  for (Py_ssize_t board = 0; board < robot->boards; board++) {
    torque_frame_t row; /* A copy, since the bytes of the table need not be aligned. */
    if (!read_row(robot, board, PyTuple_GET_ITEM(answers, board), &row))
      return false;
    memcpy(rows + (size_t)board * sizeof row, &row, sizeof row);
  }
  return true;
}

PyObject *frame_table(PyObject *module, PyObject *arguments) {
  PyObject *ticks;
  robot_t robot;
  (void)module;
  if (!PyArg_ParseTuple(arguments, "O!y#L", &PyList_Type, &ticks, &robot.links, &robot.boards,
                        &robot.valid_states))
    return NULL;
  Py_ssize_t tick_bytes = robot.boards * (Py_ssize_t)sizeof(torque_frame_t);
  PyObject *table = PyBytes_FromStringAndSize(NULL, PyList_GET_SIZE(ticks) * tick_bytes);
  for (Py_ssize_t i = 0; table != NULL && i < PyList_GET_SIZE(ticks); i++) {
    if (!read_tick(&robot, PyList_GET_ITEM(ticks, i), PyBytes_AS_STRING(table) + i * tick_bytes)) {
      Py_DECREF(table);
      Py_RETURN_NONE;
    }
  }
  return table;
}
