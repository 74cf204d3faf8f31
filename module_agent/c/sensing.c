#include "sensing.h"

#define HELD_TICKS_MAX 10
#define BACK_TICKS 50

/* The joint torque is the encoder's cross-check signal, and the joint angle is the IMU's. */
void sensing_begin(sensing_t *sensing, const board_file_t *file) {
  bool uneven = has_feature(file, FEATURE_UNEVEN_CLOCK);
  angle_sheet_t joint = {.step_rad = file->encoder_step_rad,
                         .rate_noise_rad_s_per_sqrt_hz = file->joint_rate_noise_rad_s_per_sqrt_hz,
                         .own_rate = !file->differentiates,
                         .uneven = uneven,
                         .witness_change = 1.0,
                         .witness_leap_per_s = 1e4};
  angle_sheet_t imu = {.noise_rad_per_sqrt_hz = file->imu_noise_rad_per_sqrt_hz,
                       .rate_noise_rad_s_per_sqrt_hz = file->imu_rate_noise_rad_s_per_sqrt_hz,
                       .rate_bias_rad_s = file->imu_rate_bias_rad_s,
                       .own_rate = true,
                       .uneven = uneven,
                       .witness_change = 1e-4 + 2.0 * file->encoder_step_rad,
                       .witness_leap_per_s = 100.0};
  *sensing = (sensing_t){.tick_s = period_s(file), .has_imu = file->imu, .sensed_slot = NO_TICK};
  sensing->joint = judge_of(&joint, sensing->tick_s);
  sensing->imu = judge_of(&imu, sensing->tick_s);
}

static verdict_t check(sensing_t *sensing, int64_t slot, const readings_t *now) {
  if (slot != sensing->sensed_slot + 1) {
    judge_skips(&sensing->joint);
    judge_skips(&sensing->imu);
  }
  verdict_t joint =
      judge(&sensing->joint, slot, now->joint_rad, now->joint_rad_s, now->joint_torque_nm);
  if (!sensing->has_imu)
    return joint;
  verdict_t imu = judge(&sensing->imu, slot, now->imu_rad, now->imu_rad_s, now->joint_rad);
  return imu > joint ? imu : joint;
}

/* `consecutive`: the previous tick's reading was good, so the rates can be differentiated. */
static void accept(sensing_t *sensing, const readings_t *now, bool consecutive) {
  own_t *own = &sensing->own;
  own->felt = consecutive;
  own->joint_rad_s2 = (now->joint_rad_s - own->joint.rad_s) / sensing->tick_s;
  own->link_rad_s2 = (now->imu_rad_s - own->imu.rad_s) / sensing->tick_s;
  own->joint = (angle_t){now->joint_rad, now->joint_rad_s};
  own->imu = (angle_t){now->imu_rad, now->imu_rad_s};
  own->across_m_s2 = now->imu_across_m_s2;
  own->along_m_s2 = now->imu_along_m_s2;
  sensing->held_ticks = 0;
}

bool sensing_read(sensing_t *sensing, int64_t slot, const readings_t *readings) {
  bool safe = sensing->held_ticks <= HELD_TICKS_MAX, follows = slot == sensing->sensed_slot + 1;
  if (slot == sensing->sensed_slot)
    return safe; /* In realtime, one observation can serve several periods. */
  verdict_t verdict = check(sensing, slot, readings);
  bool good = verdict == PLAUSIBLE;
  sensing->sensed_slot = slot;
  sensing->good_ticks = good ? sensing->good_ticks + 1 : 0;
  sensing->verdicts[verdict]++;
  if (good && (safe || sensing->good_ticks >= BACK_TICKS)) {
    accept(sensing, readings, follows && sensing->held_ticks == 0);
  } else if (!good) {
    sensing->own.felt = false;
    sensing->held_ticks += safe;
    if (!safe) { /* The joint may be anywhere when the sensors recover. */
      judge_anew(&sensing->joint);
      judge_anew(&sensing->imu);
    }
  }
  return sensing->held_ticks <= HELD_TICKS_MAX;
}
