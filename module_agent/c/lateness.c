#include "lateness.h"

#include <math.h>

#include "chance.h"

bool is_late(const board_file_t *file, int64_t tick) {
  if (tick < 0)
    return false;
  for (int i = 0; i < file->overrun_ticks.count; i++) {
    if (file->overrun_ticks.at[i] == tick)
      return true;
  }
  if (file->skew_ppm >= 0.0)
    return false;
  double skew = file->skew_ppm * 1e-6;
  double phase =
      chance_uniform(chance_draw(file->seed, file->board, file->board, 0, FOR_CLOCK_PHASE));
  return floor(phase + skew * (double)tick) < floor(phase + skew * (double)(tick - 1));
}
