/* Sensor models: plant_server/hardware/sensors.py. */
#pragma once

#include "module_agent/c/frames.h"
#include "plant_server/body/c/interface.h"
#include "sensor_faults.h"

typedef struct { /* `BoardSensors` */
  int64_t has_imu, has_foot, has_roll;
  double imu_height_m;
  int64_t noise_start, noise_stop, fault_start, fault_stop;
  int64_t modelled;
  double clock_phase, clock_skew, clock_jitter_ticks;
  double encoder_step_rad, encoder_offset_rad;
  double imu_bias_rad, imu_rate_bias_rad_s, imu_force_bias_m_s2;
  int64_t differentiates;
  double filter_s, hysteresis_rad;
  int64_t has_last, last_tick;
  double last_rad, rate_rad_s;
} board_sensors_t;

typedef struct { /* `ReadingNoise` */
  int64_t reading, purpose;
  double deviation;
} reading_noise_t;

typedef struct {
  int64_t seed;
  double tick_s;
  bool portable;
  board_sensors_t *boards;
  const reading_noise_t *noises;
  reading_fault_t *faults;
  double *fault_memory;
} sensors_t;

/* `roll`, unless NULL, receives the roll readings. */
readings_t sensors_read(sensors_t *sensors, simulated_body_t *body, int board, int64_t tick,
                        roll_reading_t *roll);
