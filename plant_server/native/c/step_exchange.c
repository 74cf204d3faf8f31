/* The pipes to the host libraries' processes, as in module_agent/step/host_library.py. */
#include "step.h"

#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "protocol/process/pipe_write.h"

/* Python waits for a slower reply, because it handles signals meanwhile. */
enum { REPLY_TIMEOUT_MS = 100 };

double monotonic_s(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}

static bool send_request(int pipe, const request_t *request) {
  size_t frames_size = request->inputs.frame_count * sizeof(decmesh_frame);
  return write_all(pipe, request, offsetof(request_t, inputs.frames) + frames_size);
}

static bool receive_reply(int pipe, station_t *station) {
  const reply_t *reply = &station->reply;
  if (poll(&(struct pollfd){.fd = pipe, .events = POLLIN}, 1, REPLY_TIMEOUT_MS) <= 0)
    return false;
  station->reply_size = (size_t)later(read(pipe, &station->reply, sizeof *reply), 0);
  if (station->reply_size < offsetof(reply_t, outputs.frames) ||
      reply->outputs.frame_count > DECMESH_SENT_MAX)
    return false;
  size_t outputs_size =
      offsetof(decmesh_outputs, frames) + reply->outputs.frame_count * sizeof(decmesh_frame);
  return is_quiet_reply(&reply->head) && reply->head.outputs_size == outputs_size &&
         station->reply_size == offsetof(reply_t, outputs) + outputs_size + reply->head.row_size;
}

bool exchange_with_libraries(loop_t *loop) {
  steps_t *steps = loop->steps;
  bool is_ordinary = true;
  PyThreadState *thread = PyEval_SaveThread();
  for (int i = 0; i < loop->size; i++) {
    station_t *station = &steps->stations[i];
    station->reply_size = 0;
    station->is_requested =
        runs_library(loop, i) && send_request((int)steps->boards[i].requests, &station->request);
  }
  /* The last request is answered last, so awaiting it first saves switches between processes. */
  for (int i = loop->size - 1; i >= 0 && is_ordinary; i--) {
    station_t *station = &steps->stations[i];
    if (runs_library(loop, i))
      is_ordinary = station->is_requested && receive_reply((int)steps->boards[i].replies, station);
  }
  PyEval_RestoreThread(thread);
  return is_ordinary;
}
