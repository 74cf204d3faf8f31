#include "frame_writer.h"

#define COUNTERS 16

static int64_t counted(const board_t *board, int64_t counter) {
  if (counter < 3)
    return board->state_ticks[HOLDING + counter];
  if (counter == 3)
    return board->wrong[NONSENSE];
  if (counter == 4)
    return board->election.incomplete_epochs;
  if (counter >= 5 + REASONS)
    return board->wrong[counter == 5 + REASONS ? INCONSISTENT : STUCK];
  int64_t refused = board->refused[counter - 5];
  for (int i = 0; i < board->file->neighbours.count; i++)
    refused += board->links[i].refused[counter - 5];
  return refused;
}

/* Add the current tick's header, receipts and counter to a statement, and encode it. */
static void encode(board_t *board, statement_t *statement) {
  int64_t slot = board->next_slot - 1, tick = slot * board->file->ticks_per_period;
  uint32_t links = (uint32_t)board->file->neighbours.count;
  link_use_t uses[LINKS_MAX];
  for (uint32_t i = 0; i < links; i++) {
    const link_t *link = &board->links[i];
    link_frame_t *frame = &statement->links[i];
    frame->tick = tick;
    frame->heard_tick = link->newest_tick;
    write_frame(&board->said[i], LINK_FRAME_KIND, LINK_FRAME, LINK_FRAME_FIELDS, frame);
    uses[i] =
        (link_use_t){(int64_t)link->heard_mask, sent_crc(&board->said[i]), link->unheard_ticks};
  }
  torque_frame_t *torque = &statement->torque;
  torque->tick = tick;
  torque->counter = (int64_t)((uint64_t)slot % COUNTERS);
  torque->counted = counted(board, torque->counter);
  write_torque_frame(&board->torque, torque, uses, links);
}

static void state_link(const board_t *board, int link, link_frame_t *frame) {
  const election_t *election = &board->election;
  *frame = (link_frame_t){.run_id = board->run_id,
                          .incarnation = board->incarnation,
                          .epoch = election->epoch,
                          .round = election->round,
                          .urgency = election->best.urgency,
                          .candidate = election->best.board,
                          .sample_tick = NO_TICK};
  view_tell(&board->view, board->state, frame, board->links[link].sender > board->file->board);
  if (frame->sample_tick != NO_TICK)
    frame->sample_tick *= board->file->ticks_per_period;
}

void write_output(board_t *board, double torque_nm, double controlled_rad) {
  const election_t *election = &board->election;
  output_t *output = &board->output;
  output->can_repeat = output->begun;
  output->begun = true;
  output->current = !output->current;
  statement_t *statement = &output->statements[output->current];
  for (int i = 0; i < board->file->neighbours.count; i++)
    state_link(board, i, &statement->links[i]);
  statement->torque = (torque_frame_t){.run_id = board->run_id,
                                       .incarnation = board->incarnation,
                                       .torque_nm = torque_nm,
                                       .state = board->state,
                                       .enabled = board->enabled,
                                       .controlled_rad = controlled_rad,
                                       .epoch = election->epoch,
                                       .round = election->round,
                                       .urgency = election->best.urgency,
                                       .candidate = election->best.board};
  encode(board, statement);
}

void board_overrun(board_t *board) {
  output_t *output = &board->output;
  if (!output->can_repeat)
    return;
  output->can_repeat = false;
  output->current = !output->current;
  encode(board, &output->statements[output->current]);
}
