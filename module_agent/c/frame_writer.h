/* The output of a tick: one frame for each neighbour, and the torque frame for the plant.
 *
 * Overrun rule: a late board still sends these frames with the current tick number, receipts and
 * counter, but their content repeats its last punctual tick.
 */
#pragma once

#include "board.h"

/* Record the result of the tick that was just computed, and encode `said` and `torque`. */
void write_output(board_t *board, double torque_nm, double controlled_rad);

/* Add the details of a custom election's vote to the encoded torque frame. */
static inline void report_vote_details(board_t *board) {
  if (has_custom_election(board))
    append_vote_details(&board->torque, &board->custom->stated_votes[board->output.current]);
}
