/* The platform interface of the standalone board: configuration, clock, randomness and network.
 * `hal_file.c` reads the configuration from files. `hal_zenoh.c` implements the rest with zenoh-c or
 * zenoh-pico, and `hal_pipe.c` with pipes for tests.
 */
#pragma once

#include "board.h"

typedef enum { HAL_NOTHING, HAL_OBSERVATION, HAL_END, HAL_REPLY, HAL_LINK } hal_kind_t;

typedef struct {
    int kind; /* one of these; HAL_LINK + n: a frame of neighbour n */
    int64_t at_ns; /* when it came */
    size_t size;
    uint8_t payload[LINK_BYTES_MAX];
} hal_event_t;

typedef enum { HAL_TORQUE, HAL_STALLED, HAL_ENROL, HAL_TRACE, HAL_TO_LINK } hal_place_t;

/* The JSON board configuration; NULL, after printing the reason, if there is none. On a chip,
 * return a string in flash. */
const char *hal_board_file(int arguments, char **values);
/* The Zenoh configuration that the board configuration names under `session`; NULL if unavailable. */
const char *hal_session(void);

int64_t hal_now_ns(void);
uint64_t hal_random(void);
/* Join the network as this boot. On failure, print the reason and return false. */
bool hal_open(const board_file_t *file, uint64_t boot);
void hal_close(void);
void hal_next(hal_event_t *event, int64_t until_ns); /* What came first; waits so long at most. */
/* HAL_TO_LINK + n: to neighbour n. What answers HAL_ENROL comes as HAL_REPLY. */
void hal_say(int place, const frame_t *frame);

/* Optional; `hal_open` may set it. Bit n of the result: neighbour n receives this board's frames.
 * Without it, the board reports all links as up and relies on retransmission. */
extern uint32_t (*hal_links_up)(void);
