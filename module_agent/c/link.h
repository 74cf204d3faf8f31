/* The link from one neighbour: what it brought, and the faults that the scenario gives it. */
#pragma once

#include "frames.h"

#define EARLY_TICKS_MAX 2
#define WAITING_MAX 4  /* Of each board at the other end; there are two while one is replaced. */
#define UNHEARD_TICKS_MAX 255
#define BUS_AGE_TICKS_MAX 32

_Static_assert(LINKS_MAX >= 1 && LINKS_MAX <= NEIGHBOURS_MAX, "LINKS_MAX is out of range");
_Static_assert(LATE_FRAMES >= 1 && 64 % LATE_FRAMES == 0, "LATE_FRAMES must divide 64");

typedef struct {
    link_frame_t said;
    int64_t due[2]; /* Of each copy, the tick in which it is heard; NO_TICK: it is not. */
    bool on_bus;    /* It waits for the bus; until then `due` holds the delays of its copies. */
    bool corrupt;
} heard_t;

typedef struct { /* What the link model made of the frame that was taken up last. */
    bool there, cut, corrupt;
    int copies;
    int64_t late_ticks[2]; /* of each copy */
} draw_t;

typedef struct { /* The bytes to which the `copies` of a link's stored frames point. */
    uint8_t waiting[2 * WAITING_MAX + 1][COPIES_BYTES_MAX]; /* in any order */
    uint8_t under_way[LATE_FRAMES][COPIES_BYTES_MAX];
} copy_buffers_t;

typedef struct {
    const board_file_t *file;
#if SPARE_LINKS
    copy_buffers_t *buffers; /* NULL on a robot without spare links, which ignores copies */
#endif
    int64_t sender, run_id;
    int64_t period; /* of the neighbour, in ticks */
    double parameters[PARAMETERS];
    bool bad;            /* Gilbert and Elliott's state */
    draw_t drawn;        /* in the last tick */
    int64_t incarnation; /* of the neighbour */
    int64_t newest_tick; /* of the newest frame used; a neighbour's successor inherits it */
    int64_t used_tick;   /* of the newest frame that was taken up; of all up to there none is due */
    int64_t used_before; /* In realtime, bit j: the slot also used the frame j + 1 periods older. */
    int64_t heard_slot;  /* the last own period in which something could be heard */
    int64_t unheard_ticks, late_slot; /* the last own period in which a late frame is due */
    uint64_t heard_mask;
    uint64_t delivered_mask; /* by the bus, for the next `link_take`; bits as in `heard_mask` */
    int64_t refused[REASONS];
    uint32_t waiting_count;
    heard_t waiting[2 * WAITING_MAX + 1];
    heard_t under_way[LATE_FRAMES]; /* in lockstep by the sending tick */
    int places;                     /* in realtime, how many of them have been in use */
} link_t;

int64_t floor_div(int64_t value, int64_t by);

void link_begin(link_t *link, const board_file_t *file, int64_t index, int64_t run_id);
bool link_can_simulate(const double *parameters); /* whether the delays fit LATE_FRAMES */
void link_change(link_t *link, const void *parameters); /* so many doubles */
/* Take what the network brings; gives the tick in which it was said, NO_TICK if it is no use. */
int64_t link_put(link_t *link, const uint8_t *payload, size_t size);
#if DIRECT_FRAMES
/* As `link_put` with the full encoding of the frame. */
int64_t link_put_direct(link_t *link, const link_frame_t *frame);
#endif
bool link_has(const link_t *link, int64_t said_tick, int64_t incarnation);
/* Hear in a tick, or an own period: gives how many frames arrive, and which. */
int link_take(link_t *link, int64_t slot, const neighbour_t *other, const link_frame_t **arrived);
