#include "sensor_faults.h"

enum { OK, OFF, STUCK, GARBAGE, SLOW, DELAYED, INTERMITTENT, OFFSET, DRIFT }; /* `FaultKind` */

/* Store the value if it is fresh or the first, and return the oldest one in the ring. */
static double recall(reading_fault_t *fault, double *memory, double value, bool fresh) {
  double *ring = memory + fault->memory_start;
  if (fresh || fault->filled == 0) {
    ring[(fault->oldest + fault->filled) % fault->capacity] = value;
    if (fault->filled < fault->capacity)
      fault->filled++;
    else
      fault->oldest = (fault->oldest + 1) % fault->capacity;
  }
  return ring[fault->oldest];
}

double faulty_reading(reading_fault_t *fault, double *memory, random_stream_t random,
                      double value) {
  int64_t elapsed_ticks = random.tick - fault->since_tick;
  switch (fault->kind) {
  case OFF:
    return (double)NAN;
  case GARBAGE:
    return (2.0 * random_uniform(random, FOR_GARBAGE + fault->reading) - 1.0) * fault->full_scale;
  case INTERMITTENT:
    return random_uniform(random, FOR_INTERMITTENT) < fault->amount ? (double)NAN : value;
  case SLOW:
    return recall(fault, memory, value, elapsed_ticks % (int64_t)fmax(1.0, fault->amount) == 0);
  case STUCK:
    return recall(fault, memory, value, false);
  case DELAYED:
    return recall(fault, memory, value, true);
  case OFFSET:
    return value + fault->amount;
  case DRIFT:
    return value + fault->amount * (double)elapsed_ticks;
  default:
    return value;
  }
}
