#include "sensors.h"

#include "quantise.h"

typedef union {
  struct {
    readings_t named;
    double roll_rad, roll_rad_s;
  };
  double at[READINGS_NUMBERS + ROLL_READINGS];
} indexed_readings_t;

static indexed_readings_t truth(const board_sensors_t *own, simulated_body_t *body, int board) {
  readings_t readings = {.joint_rad = body->angles_rad[board],
                         .joint_rad_s = body->rates_rad_s[board],
                         .joint_torque_nm = body->torques_nm[board] - body->rotors_nm[board]};
  imu_truth_t imu = {0};
  if (own->has_imu) {
    imu = body->imu(body, board, own->imu_height_m);
    readings.imu_rad = imu.rad;
    readings.imu_rad_s = imu.rad_s;
    readings.imu_across_m_s2 = imu.across_m_s2;
    readings.imu_along_m_s2 = imu.along_m_s2;
  }
  if (own->has_foot) {
    force_plate_t plate = body_force_plate(body, board);
    readings.foot_force_n = plate.force_n;
    readings.foot_cop_m = plate.cop_m;
  }
  return (indexed_readings_t){{readings, imu.roll_rad, imu.roll_rad_s}};
}

/* `Clock.age_ticks` */
static double age_ticks(const board_sensors_t *own, random_stream_t random) {
  double phase = own->clock_phase + own->clock_skew * (double)random.tick;
  double age = phase - floor(phase);
  if (own->clock_jitter_ticks != 0.0)
    age += own->clock_jitter_ticks * random_uniform(random, FOR_CLOCK_JITTER);
  return age;
}

/* Apply clock error, quantisation and bias. */
static void measure(const board_sensors_t *own, double age_s, indexed_readings_t *all) {
  readings_t *readings = &all->named;
  double joint_rad = readings->joint_rad - age_s * readings->joint_rad_s + own->encoder_offset_rad;
  if (own->encoder_step_rad != 0.0 && isfinite(joint_rad))
    joint_rad = quantise(joint_rad, own->encoder_step_rad);
  readings->joint_rad = joint_rad;
  if (own->has_imu) {
    readings->imu_rad = readings->imu_rad - age_s * readings->imu_rad_s + own->imu_bias_rad;
    readings->imu_rad_s += own->imu_rate_bias_rad_s;
    readings->imu_across_m_s2 += own->imu_force_bias_m_s2;
  }
  if (own->has_roll) {
    all->roll_rad = all->roll_rad - age_s * all->roll_rad_s + own->imu_bias_rad;
    all->roll_rad_s += own->imu_rate_bias_rad_s;
  }
}

/* `Differentiator.rate_rad_s` */
static double differentiate(const sensors_t *sensors, board_sensors_t *own, int64_t tick,
                            double rad) {
  if (!isfinite(rad))
    return rad;
  if (own->has_last) {
    if (own->hysteresis_rad != 0.0) {
      double half_rad = 0.5 * own->hysteresis_rad;
      rad = fmin(fmax(own->last_rad, rad - half_rad), rad + half_rad);
    }
    double elapsed_s = (double)(tick - own->last_tick) * sensors->tick_s;
    double raw_rad_s = (rad - own->last_rad) / elapsed_s, share = 1.0;
    if (own->filter_s != 0.0)
      share -= arithmetic_exp(sensors->portable, -elapsed_s / own->filter_s);
    own->rate_rad_s += share * (raw_rad_s - own->rate_rad_s);
  }
  own->has_last = true;
  own->last_tick = tick;
  own->last_rad = rad;
  return own->rate_rad_s;
}

readings_t sensors_read(sensors_t *sensors, simulated_body_t *body, int board, int64_t tick,
                        roll_reading_t *roll) {
  board_sensors_t *own = &sensors->boards[board];
  random_stream_t random = {sensors->seed, board, tick};
  indexed_readings_t readings = truth(own, body, board);
  if (own->modelled)
    measure(own, age_ticks(own, random) * sensors->tick_s, &readings);
  for (int64_t i = own->noise_start; i < own->noise_stop; i++) {
    const reading_noise_t *noise = &sensors->noises[i];
    double normal = random_normal(random, noise->purpose, sensors->portable);
    readings.at[noise->reading] += noise->deviation * normal;
  }
  /* Each fault follows the intact reading, and the last one that has not expired applies. */
  const indexed_readings_t intact = readings;
  for (int64_t i = own->fault_start; i < own->fault_stop; i++) {
    reading_fault_t *fault = &sensors->faults[i];
    if (tick < fault->until_tick)
      readings.at[fault->reading] =
          faulty_reading(fault, sensors->fault_memory, random, intact.at[fault->reading]);
  }
  if (own->differentiates)
    readings.named.joint_rad_s = differentiate(sensors, own, tick, readings.named.joint_rad);
  if (roll != NULL)
    *roll = own->has_roll ? (roll_reading_t){true, readings.roll_rad, readings.roll_rad_s}
                          : (roll_reading_t){0};
  return readings.named;
}
