/* The encoded frames of a board's tick. In the loop, boards leave the encoding to their caller. */
#pragma once

#include "module_agent/c/board.h"

static inline const statement_t *current_output(const board_t *board) {
  return &board->output.statements[board->output.current];
}

/* Encode the link frames into `board->said`. */
void encode_links(board_t *board);
/* Encode the torque frame into `board->torque`. Its receipts need `encode_links` first. */
void encode_torque(board_t *board);
/* Whether exactly the frames of the last tick have arrived, so that no `BusOrder` is needed. */
bool is_punctual(const board_t *board);
/* Encode a board's observation as `Plant.observation` does. Call it before the tick. */
void encode_observation(const seen_t *now, const board_t *board, frame_t *frame);
/* The same for a robot without a bus, whose observations need no board. */
void encode_plain_observation(const seen_t *now, frame_t *frame);
