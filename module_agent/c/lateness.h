/* The scenario's clock model in lockstep: a tick is late if it is a listed overrun, or if a slow
 * clock has fallen another whole tick behind. The plant applies skew and jitter to the readings. */
#pragma once

#include "board_file.h"

bool is_late(const board_file_t *file, int64_t tick);
