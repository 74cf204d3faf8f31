/* The output of a tick: one frame for each neighbour, and the torque frame for the plant.
 *
 * Overrun rule: a late board still sends these frames with the current tick number, receipts and
 * counter, but their content repeats its last punctual tick.
 */
#pragma once

#include "board.h"

/* Record the result of the tick that was just computed, and encode `said` and `torque`. */
void write_output(board_t *board, double torque_nm, double controlled_rad);
