#include "quorum.h"

#define WORD_BITS 24 /* votes per payload number: exact in a 32-bit float */
#define WORD_END (UINT32_C(1) << WORD_BITS)
#define GUARD_ROUNDS 1 /* from the end of a lease to the start of the next board's */

static votes_t all_voters(const board_file_t *file) {
  return UINT64_MAX >> (VOTERS_MAX - file->quorum_voters);
}

votes_t own_vote(const board_file_t *file) {
  if (has_feature(file, FEATURE_TWO_LEGS)) /* Each leg counts its own boards. */
    return UINT64_C(1) << (uint32_t)file->board % (uint32_t)file->quorum_voters;
  return file->board < file->quorum_voters ? UINT64_C(1) << file->board : 0;
}

bool is_majority(const board_file_t *file, votes_t votes) {
  int64_t count = 0;
  for (; votes != 0; votes &= votes - 1)
    count++;
  return 2 * count > file->quorum_voters;
}

votes_t read_votes(const board_file_t *file, const link_frame_t *frame) {
  votes_t votes = 0;
  for (int i = 0; i < frame->payload.count; i++) {
    double word = frame->payload.at[i];
    if (!(word >= 0.0 && word < WORD_END) || word != (uint32_t)word)
      return 0;
    if (i * WORD_BITS < VOTERS_MAX)
      votes |= (votes_t)(uint32_t)word << i * WORD_BITS;
  }
  return votes & all_voters(file);
}

void write_votes(const board_file_t *file, votes_t votes, link_frame_t *frame) {
  for (int shift = 0; shift < file->quorum_voters; shift += WORD_BITS)
    frame->payload.at[frame->payload.count++] = (uint32_t)(votes >> shift) % WORD_END;
}

int64_t lease_end(const board_file_t *file, int64_t epoch) {
  return (epoch + 1) * (file->period_ticks / file->ticks_per_round) + file->rounds - GUARD_ROUNDS;
}

bool revokes_repeated_y(const board_file_t *file, int64_t tick) {
  return is_quorum(file) && tick % file->period_ticks == file->rounds;
}
