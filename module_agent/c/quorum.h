/* The votes and the lease of a quorum election (deploy/docs/reference/elections.md). */
#pragma once

#include "board_file.h"
#include "promises.h"

#define VOTERS_MAX 64

typedef uint64_t votes_t; /* bit i: voter i has voted for the candidate */

static inline bool is_quorum(const board_file_t *file) { return file->quorum_voters > 0; }
static inline int64_t vote_round(const board_file_t *file) {
  return has_promises(file) ? file->rounds / 4 : file->rounds / 2;
}

votes_t own_vote(const board_file_t *file); /* none for a module */
bool is_majority(const board_file_t *file, votes_t votes);
/* The votes in a frame's payload; none if the payload is invalid. */
votes_t read_votes(const board_file_t *file, const link_frame_t *frame);
void write_votes(const board_file_t *file, votes_t votes, link_frame_t *frame);
/* The first round that the lease of an epoch's winner does not cover. */
int64_t lease_end(const board_file_t *file, int64_t epoch);
/* Whether a y that a late board repeats is cleared from this lockstep tick on. */
bool revokes_repeated_y(const board_file_t *file, int64_t tick);
