/* One joint board: what its firmware does in one tick. Pure: no clock, no network, no allocation.
 *
 *     board_hear(&board, link, payload, size);         whenever a neighbour's frame comes
 *     board_read(&board, payload, size)                an observation
 *     if (board_missing(&board) < 0)                   in lockstep; in realtime nobody is waited
 *         board_play(&board, board.now.about.tick);    for, and the own period is played that it is
 */
#pragma once

#include "body_view.h"
#include "plausibility.h"

typedef struct { double urgency; int64_t board; } candidate_t;
typedef struct { int64_t link, epoch; candidate_t best; } vote_t;

typedef enum {
    TO_TICK,  /* It is of the next tick, and in `now`. */
    ANSWERED, /* It is of the last one: say that again. */
    REPLACED, /* The joint has another driver. */
    GIVEN_UP, /* The plant went on without this board: begin anew. */
    USELESS
} reading_t;

typedef struct { /* Section 6 of the specification; rounds are counted from the release on. */
    bool playing, complete;     /* Whether all were heard so far. */
    int64_t played_round;       /* the last one; NO_TICK: none */
    int64_t epoch, round, incomplete_epochs;
    candidate_t best, claim;    /* the largest that is known, and what this board stands with */
    uint32_t heard_count;
    vote_t heard[HEARD_MAX];
} election_t;

typedef struct { /* The content of one tick's frames. */
    link_frame_t links[LINKS_MAX];
    torque_frame_t torque;
} statement_t;

typedef struct {
    statement_t statements[2]; /* the current one, and the one that an overrun repeats */
    bool current, begun, can_repeat;
} output_t;

typedef struct {
    const board_file_t *file;
    int64_t run_id, incarnation;
    int64_t next_slot; /* NO_TICK: none has been played. */
    int64_t synced_slot;
    state_t state;
    bool enabled;            /* y */
    bool holds;              /* it was disabled in the tick before, */
    double held_rad;         /* and stays here */
    double reference_rad, integral_rad_s;
    own_t own;               /* the last good readings */
    judge_t joint, imu;      /* and what is thought of the next */
    int64_t sensed_slot, held_ticks, good_ticks;
    int64_t wrong[NONSENSE + 1]; /* Readings, by what is wrong with them. */
    election_t election;
    view_t view;
    link_t links[LINKS_MAX];
    int64_t refused[REASONS], state_ticks[STATES];
    bool pending;
    seen_t now, incoming; /* the accepted observation, and one that is being checked */
    output_t output;
    frame_t said[NEIGHBOURS_MAX], torque;
} board_t;

/* Parse the JSON board configuration, without heap or stdio. Returns NULL on success, else the
 * invalid key or the feature that this build does not support. */
const char *read_board_file(const char *text, board_file_t *file);

void board_begin(board_t *board, const board_file_t *file, int64_t run_id, int64_t incarnation);
int64_t board_hear(board_t *board, int link, const uint8_t *payload, size_t size);
reading_t board_read(board_t *board, const uint8_t *payload, size_t size);
int board_missing(const board_t *board); /* the link whose frame has yet to come; negative: none */
void board_play(board_t *board, int64_t slot); /* says `said` and `torque` */
/* Declare the last `board_play` late: rewrite `said` and `torque` by the overrun rule
 * (frame_writer.h). Has no effect on the first tick, or if the tick is already late. */
void board_overrun(board_t *board);
