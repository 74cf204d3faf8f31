/* The bus: `bus.c` mirrors plant_server/bus/robot_bus.py, and `scheduler.c` scheduler.py. */
#pragma once

#include "log.h"

#define QUEUE_PLACES 11 /* as in scheduler.py */
#define NEVER_NS (INT64_C(1) << 62)
#define NO_LINK (-1)

typedef enum { DELIVERED = 1, DROPPED, SKIPPED, ABANDONED } bus_status_t;

typedef struct { /* `QueuedFrame`; a size of 0 ends a queue */
  int64_t size_bytes, ready_ns, fragments_sent;
} queued_frame_t;

typedef struct { /* `ArbiterState` */
  int64_t line, link_start, link_stop;
  int64_t background_period_ns, background_length_ns;
  int64_t slot_first_ns, slot_period_ns, slot_length_ns;
  int64_t now_ns, free_ns, background_ns;
  int64_t ending_link, ending_bytes, ending_ready_ns, ending_arrived_ns;
} arbiter_t;

typedef struct { /* `LinkState` */
  int64_t sender, receiver, sender_place, receiver_place, arbiter;
  int64_t sender_incarnation, receiver_incarnation, mask;
  int64_t sent, delivered, late, dropped, delay_ns, delay_ns_max, gap_ticks, gap_ticks_max;
  int64_t offered_bytes; /* of the frame of the current tick; 0: none */
} bus_link_t;

typedef struct { /* `LineState` */
  int64_t busy_ns, free_ns, tick_busy_ns;
} line_t;

typedef struct { /* `Fragments` */
  int64_t number, first_ns, last_ns;
} fragments_t;

typedef struct { /* `BusRules` */
  int64_t tick_ns, ready_ns, every_ticks, queue_frames, age_ticks_max;
} bus_rules_t;

typedef struct { /* `BusTickRow` */
  double load;
  int64_t settled, transmissions;
} bus_tick_t;

typedef struct {
  const bus_rules_t *rules;     /* NULL without a bus */
  const fragments_t *fragments; /* by frame size */
  size_t link_count, arbiter_count, line_count;
  bus_link_t *links;
  queued_frame_t (*queues)[QUEUE_PLACES]; /* by link */
  arbiter_t *arbiters;
  line_t *lines;
  int64_t tick;
  bus_tick_t totals; /* of that tick */
  log_t *tick_log, *settled_log, *transmission_log;
} bus_t;

/* `RobotBus.step` in three parts: begin, an offer for every link, and end. An incarnation is 0 for
 * an absent board. */
void bus_begin_tick(bus_t *bus, int64_t tick);
void bus_offer(bus_t *bus, int64_t link, int64_t sender_incarnation, int64_t receiver_incarnation,
               int64_t size_bytes);
void bus_end_tick(bus_t *bus);

/* For the scheduler: the outcome of a frame, and a transmission from `now_ns` until `free_ns`. */
void bus_settle(bus_t *bus, int64_t link, int64_t ready_ns, bus_status_t status,
                int64_t arrived_ns);
void bus_occupy(bus_t *bus, const arbiter_t *arbiter, int64_t link, queued_frame_t frame);

/* The parts that the bus of step boards shares. */
void bus_log_status(bus_t *bus, int64_t link, int64_t sent_tick, bus_status_t status);
void bus_log_tick(bus_t *bus);
void transmit_background(bus_t *bus, arbiter_t *arbiter);

/* Queue the offered frames at `ready_ns`, and advance to `end_ns`. */
void arbiter_run(bus_t *bus, arbiter_t *arbiter, int64_t ready_ns, int64_t end_ns);
/* Remove a link's frames that were ready before a time. A fragment that has started still ends. */
void discard_frames(bus_t *bus, int64_t link, int64_t ready_before_ns, bus_status_t status);

static inline int64_t earlier(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t later(int64_t a, int64_t b) { return a > b ? a : b; }
