/* The trunk's roll on its way through the boards of two legs, and the knees' use of it (S37).
 * Each board keeps the newest roll that it knows, and sends it to its neighbours.
 * Ticks are the board's own periods here, except in frames. */
#pragma once

#include "../../protocol/arithmetic/functions.h"
#include "balance_guard.h"
#include "sensing.h"

#if SIDEWAYS_BALANCE
#define OWN_IMU (-1)

typedef struct {
  const board_file_t *file; /* NULL: the board takes no part. */
  judge_t checker;
  int64_t rejected_ticks, good_ticks;
  int64_t read_tick; /* of the last observation whose roll was checked */
  int64_t roll_tick; /* NO_TICK: no recent roll is known. */
  angle_t roll;
  int source; /* the link on which the roll arrived */
} sideways_t;

/* `sensing` has not read yet. The roll has the data sheet of its pitch. */
static inline void sideways_begin(sideways_t *sideways, const board_file_t *file,
                                  const sensing_t *sensing) {
  if (has_feature(file, FEATURE_SIDEWAYS_BALANCE))
    *sideways = (sideways_t){
        .file = file, .checker = sensing->imu, .read_tick = NO_TICK, .roll_tick = NO_TICK};
}

/* Check the roll of a new observation, and keep it if it is plausible. */
static inline void sideways_read(sideways_t *sideways, int64_t tick, int64_t seen_tick,
                                 const seen_t *now, bool pitch_plausible) {
  sideways->read_tick = seen_tick;
  angle_t roll = {now->roll.rad, now->roll.rad_s};
  bool failed = sideways->rejected_ticks > HELD_TICKS_MAX;
  verdict_t verdict =
      judge(&sideways->checker, seen_tick, roll.rad, roll.rad_s, now->readings.imu_rad);
  bool good = verdict == PLAUSIBLE && pitch_plausible;
  sideways->good_ticks = good ? sideways->good_ticks + 1 : 0;
  if (good && (!failed || sideways->good_ticks >= BACK_TICKS)) {
    sideways->roll_tick = seen_tick < tick ? seen_tick : tick;
    sideways->roll = roll;
    sideways->source = OWN_IMU;
    sideways->rejected_ticks = 0;
  } else if (!failed) {
    sideways->rejected_ticks++;
  } else if (!good) {
    judge_anew(&sideways->checker);
  }
}

/* Start a tick: read the IMU if the board is on the trunk, and drop a stale roll. In realtime, one
 * observation can serve several periods. */
static inline void sideways_advance(sideways_t *sideways, int64_t tick, int64_t seen_tick,
                                    const seen_t *now, bool pitch_plausible) {
  if (sideways->file == NULL)
    return;
  if (now->roll.present && seen_tick != sideways->read_tick)
    sideways_read(sideways, tick, seen_tick, now, pitch_plausible);
  if (tick - sideways->roll_tick > GAP_TICKS_MAX)
    sideways->roll_tick = NO_TICK;
}

/* Keep the roll of a frame if it is newer than the known one, and recent. */
static inline void sideways_receive(sideways_t *sideways, int64_t tick, int link,
                                    const link_frame_t *frame) {
  const board_file_t *file = sideways->file;
  if (file == NULL || frame->roll_tick == NO_TICK)
    return;
  int64_t roll_tick = floor_div(frame->roll_tick, PERIOD_TICKS(file->ticks_per_period));
  int64_t newest_tick = IS_REALTIME(file) ? tick : tick - 1; /* A neighbour can run first. */
  if (roll_tick <= sideways->roll_tick || roll_tick < tick - GAP_TICKS_MAX ||
      roll_tick > newest_tick)
    return;
  sideways->roll_tick = roll_tick;
  sideways->roll = (angle_t){frame->roll_rad, frame->roll_rad_s};
  sideways->source = link;
}

/* Add the roll to a frame. To save bus time, no compact frame echoes it. */
static inline void sideways_send(const sideways_t *sideways, int link, link_frame_t *frame) {
  if (sideways->file == NULL || sideways->roll_tick == NO_TICK ||
      (link == sideways->source && has_feature(sideways->file, FEATURE_COMPACT_FRAME)))
    return;
  frame->roll_tick = sideways->roll_tick * PERIOD_TICKS(sideways->file->ticks_per_period);
  frame->roll_rad = sideways->roll.rad;
  frame->roll_rad_s = sideways->roll.rad_s;
}

/* The servo's torque plus a knee's term, within the motor's limit. */
static inline double sideways_torque_nm(const sideways_t *sideways, double servo_nm,
                                        double joint_rad) {
  const board_file_t *file = sideways->file;
  if (file == NULL || file->sideways_limit_nm == 0.0 || sideways->roll_tick == NO_TICK)
    return servo_nm;
  double shift_nm = file->sideways_kp_nm_rad * sideways->roll.rad +
                    file->sideways_kd_nm_s_rad * sideways->roll.rad_s;
  shift_nm = clamp(shift_nm, -file->sideways_limit_nm, file->sideways_limit_nm);
  double sine = arithmetic_sincos(PORTABLE_ONLY || file->portable, 0.5 * joint_rad).sine;
  return clamp(servo_nm - shift_nm * sine, -file->torque_limit_nm, file->torque_limit_nm);
}
#endif
