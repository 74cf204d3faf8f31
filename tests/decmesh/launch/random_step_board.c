/* A step board whose outputs depend on every byte of its inputs so far. */
#include "decmesh.h"
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LEG_BOARDS = 3 };

static uint32_t state = 2166136261u;

static void mix(const void *data, size_t size) {
  for (size_t i = 0; i < size; i++)
    state = (state ^ ((const uint8_t *)data)[i]) * 16777619u;
}

static uint32_t below(uint32_t limit) {
  mix("x", 1);
  return (state >> 8) % limit;
}

static int occurs(const decmesh_config *config, const char *name) {
  return below(100000) < 100000 * decmesh_param(config, name, 0);
}

static void fail(decmesh_outputs *out) {
  switch (below(6)) {
  case 0:
    abort();
  case 1:
    exit(3);
  case 2:
    out->leader = 1000;
    break;
  case 3:
    out->frames[0] = (decmesh_frame){.id = 1u << 30};
    out->frame_count = 1;
    break;
  case 4:
    out->frames[0] = (decmesh_frame){.size = 65};
    out->frame_count = 1;
    break;
  default:
    for (int i = 0; i <= DECMESH_SENT_MAX; i++)
      decmesh_send(out, 1, "", 0);
  }
}

void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {
  mix(config, sizeof *config);
  mix(in, sizeof *in - (DECMESH_RECEIVED_MAX - in->frame_count) * sizeof(decmesh_frame));
  out->torque_nm = -config->kp_nm_rad * in->readings.joint_rad + 0.01f * below(100);
  out->torque_nm = below(200) ? out->torque_nm : -NAN;
  out->enabled = below(3);
  out->urgency = below(20) ? below(100) : -NAN;
  out->leader = (int32_t)below((config->leg.side ? LEG_BOARDS : config->boards) + 1) - 1;
  if (config->leg.side == DECMESH_RIGHT && out->leader != DECMESH_NO_BOARD)
    out->leader += LEG_BOARDS;
  out->controlled_rad = below(4) ? in->readings.joint_rad : NAN;
  uint8_t data[DECMESH_DATA_MAX];
  uint32_t count = below(decmesh_param(config, "frames", 0) + 1);
  for (count = count < DECMESH_SENT_MAX ? count : DECMESH_SENT_MAX; count > 0; count--) {
    memset(data, below(256), sizeof data);
    decmesh_send(out, below(12) * 150, data, below(config->frame_bytes_max + 1));
  }
  if (occurs(config, "prints"))
    printf(below(3) ? "%u\n" : "%u, ", state);
  for (int line = occurs(config, "floods") * 700; line > 0; line--)
    puts("flood");
  if (occurs(config, "fails"))
    fail(out);
  if (in->readings.tick == decmesh_param(config, "slow_tick", NAN))
    usleep(150000);
}
