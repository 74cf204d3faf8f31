/* The parts of a lockstep board that its host supplies: a custom servo, an election, or both. */
#pragma once

#include "frames.h"
#include "servo.h"

#define ARRIVALS_MAX (LINKS_MAX * 2 * LATE_FRAMES)

typedef struct { /* A link frame that the board consumes in this tick. */
  int link;
  const link_frame_t *frame;
} arrival_t;

typedef struct custom custom_t;
struct custom {
  /* Return the torque. NULL: the built-in servo. */
  double (*torque_nm)(custom_t *custom, const servo_input_t *input, angle_t controlled);
  /* Run this tick's round on `arrivals`; update the board's `election`, and `vote`. It is called
   * when an epoch opens, and then while `election.playing`. NULL: the built-in election. */
  void (*elect)(custom_t *custom, double urgency);
  bool failed;      /* Set by either function: the board is in the fault state from now on. */
  bool interrupted; /* Set by either function: this tick's output is invalid, and the run ends. */
  vote_details_t vote;
  vote_details_t stated_votes[2]; /* one for each statement of the board's output */
  int arrival_count;
  arrival_t arrivals[ARRIVALS_MAX];
};
