/* The interface of a step board: decmesh calls your decmesh_step once per tick.
 *
 * The same source runs as a library on the host and as firmware on an emulated Cortex-M. All
 * fields have 32 bits, so the layout is the same on both. Positive angles and torques turn the
 * segment above the joint forward. Each board has its own copy of the code and its variables.
 */
#ifndef DECMESH_H
#define DECMESH_H

#include <math.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
  DECMESH_DATA_MAX = 64,     /* Bytes per frame. */
  DECMESH_RECEIVED_MAX = 64, /* Frames per tick. */
  DECMESH_SENT_MAX = 16,     /* Frames per tick. Further ones are lost, with a note in the log. */
  DECMESH_CHILDREN_MAX = 4,
  DECMESH_PARAMS_MAX = 16,
  DECMESH_NO_BOARD = -1,
};

/* The controlled variable. */
enum { DECMESH_BODY_SWAY, DECMESH_JOINT_ANGLE, DECMESH_SEGMENT_ORIENTATION };

/* A CAN frame. It reaches the sender's neighbours at the first tick after its transmission.
 * A CAN-FD bus pads more than 8 bytes with zeros to 12, 16, 20, 24, 32, 48 or 64, and the receiver
 * gets the padded size. Boards must not share an identifier: their frames would collide. */
typedef struct {
  uint32_t id; /* 11 bits, or 29 with bus.extended_ids. The lowest wins the arbitration. */
  uint32_t size;
  uint8_t data[DECMESH_DATA_MAX];
} decmesh_frame;

/* The board's part of the scenario. Commands can change the reference and the segment. */
typedef struct {
  int32_t board, boards; /* Boards are numbered from the ground up, starting at 0. */
  int32_t parent;        /* The neighbour below, or DECMESH_NO_BOARD. */
  int32_t child_count, children[DECMESH_CHILDREN_MAX]; /* The neighbours above. */
  int32_t controls;                                    /* DECMESH_BODY_SWAY, ... */
  int32_t has_imu, has_force_plate;

  /* An election opens when tick % period_ticks is 0, and is decided when it equals rounds. */
  int32_t elections, period_ticks, rounds;
  int32_t lumped_delay_ticks; /* For information: readings are not delayed. */
  int32_t frame_bytes_max;    /* 8 on classical CAN. */
  float tick_s;

  float reference_rad;
  float kp_nm_rad, kd_nm_s_rad, ki_nm_rad_s; /* Including g_servo. */
  float gravity_nm_rad;                      /* Gravity compensation, per radian of sway. */
  float torque_limit_nm;

  float mass_kg, length_m, com_m, com_forward_m, inertia_kg_m2; /* The segment above the joint. */
  float load_nm_rad;   /* m g h of all that the joint supports, in the scenario's upright body. */
  float segment_share; /* The part of load_nm_rad that turns with this segment, from 0 to 1. */

  int32_t param_count; /* The table [board.params]; see decmesh_param. */
  struct {
    char name[32];
    float value;
  } params[DECMESH_PARAMS_MAX];
} decmesh_config;

/* The sensors at the start of a tick, with noise and faults. An absent sensor reads 0, and a failed
 * one can read NaN. */
typedef struct {
  int32_t tick;     /* Negative in the warm-up, in which the torque is ignored. */
  uint32_t present; /* Bit i: neighbour i is plugged in. The parent comes before the children. */
  float joint_rad, joint_rad_s, joint_torque_nm;
  float imu_rad, imu_rad_s; /* Orientation in space of the segment above the joint. */
  float foot_force_n, foot_cop_m;
  float imu_across_m_s2, imu_along_m_s2; /* Specific force, forward and along the segment. */
} decmesh_readings;

typedef struct {
  decmesh_readings readings;
  uint32_t frame_count;
  decmesh_frame frames[DECMESH_RECEIVED_MAX]; /* In the order in which they left the bus. */
} decmesh_inputs;

/* Fields keep their values between ticks, except that frame_count starts at 0. Only the torque is
 * required. The next four fields feed the election figures, the warnings and the live page. */
typedef struct {
  float torque_nm;
  int32_t enabled;      /* Whether this joint may move to its reference. */
  float urgency;        /* The largest urgency known in this election, */
  int32_t leader;       /* and the board that has it. */
  float controlled_rad; /* The value of the controlled variable. */
  uint32_t frame_count;
  decmesh_frame frames[DECMESH_SENT_MAX];
} decmesh_outputs;

#define DECMESH_OUTPUTS_INIT                                                                       \
  { .enabled = 1, .leader = DECMESH_NO_BOARD, .controlled_rad = NAN }

/* Computes one tick. You define it. */
void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out);

/* Appends a frame to the outputs. A size above frame_bytes_max faults the board. */
static inline void decmesh_send(decmesh_outputs *out, uint32_t id, const void *data,
                                uint32_t size) {
  if (out->frame_count++ >= DECMESH_SENT_MAX)
    return;
  decmesh_frame *frame = &out->frames[out->frame_count - 1];
  frame->id = id;
  frame->size = size;
  memcpy(frame->data, data, size < sizeof frame->data ? size : sizeof frame->data);
}

/* Returns a value of [board.params], or the fallback if the scenario does not set it. */
static inline float decmesh_param(const decmesh_config *config, const char *name, float fallback) {
  for (int32_t i = 0; i < config->param_count; i++)
    if (strcmp(config->params[i].name, name) == 0)
      return config->params[i].value;
  return fallback;
}

#ifdef __cplusplus
}
#endif

#endif
