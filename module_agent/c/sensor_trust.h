/* The decision to replace a sensor with the neighbours' data (S30). */
#pragma once

#include "body_view.h"

typedef struct { /* Distrust begins with one bad reading and ends after a run of good ones. */
  int32_t required_ticks, good_ticks;
} trust_t;

typedef struct {
  trust_t joint, imu;
  double tick_s, spike_rad_s;
  angle_t previous; /* the joint's last reading; NaN after a bad one */
} selector_t;

void selector_begin(selector_t *selector, const board_file_t *file);
/* Replace a rate that agrees with neither the previous one nor the change of the angle. */
double rate_without_spike(selector_t *selector, angle_t joint, bool consecutive);
/* Count a tick's verdicts. Returns the suspect sensor if there is exactly one. */
suspect_t select_suspect(selector_t *selector, bool joint_good, bool imu_good);
