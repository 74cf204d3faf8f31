/* Commands from the plant, which arrive inside an observation. */
#pragma once

#include "board.h"

/* Apply the command of `board->now`. Returns false if it is malformed, or asks for link delays
 * that exceed LATE_FRAMES. */
bool obey_command(board_t *board);
