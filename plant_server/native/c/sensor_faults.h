/* Fault injection for sensors: plant_server/hardware/sensor_faults.py. */
#pragma once

#include "random_stream.h"

typedef struct { /* `ReadingFault` */
  int64_t reading, kind;
  double amount, full_scale;
  int64_t since_tick, until_tick;
  int64_t memory_start, capacity, filled, oldest;
} reading_fault_t;

/* Return a reading with an active fault applied. Call this once per sample. */
double faulty_reading(reading_fault_t *fault, double *memory, random_stream_t random, double value);
