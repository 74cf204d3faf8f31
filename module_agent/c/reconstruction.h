/* The part of a fail-operational view that replaces missing data (S29) and a suspect sensor (S30).
 *
 * A segment's orientation is that of the segment below plus the joint angle, so any one of the
 * three follows from the other two. A sample with a suspect sensor waits for both sides.
 */
#pragma once

#include "body_view.h"

#define STALLED_FRAMES 10
#define HINGED_VELOCITY_SHARE 0.8 /* A hinged load lags behind a fast motion of its joint. */

/* Note whether a child's frame has a new sample. Returns false for the first one after a gap if it
 * has no accelerations, because by those the boards below recognise the end of dead reckoning. */
bool note_child_frame(view_t *view, const link_frame_t *frame);
/* Whether dead reckoning keeps the segment's rate from the supported mass. */
bool load_is_hinged(const view_t *view);
/* Whether the sample for the board below is to be dead-reckoned. */
bool reckons_for_below(const view_t *view, state_t state);

/* Keep a sample's part from above if it needs the board below. Returns false if it does not. */
bool defer_sample(view_t *view, int place, angle_t link, const carried_t *above);
/* Add the complete sample at `place` to the averaged offset of the encoders. */
void average_offset(view_t *view, int place);
/* The segment's orientation, given that of the segment below. */
angle_t by_encoders(const view_t *view, angle_t lower, angle_t joint);
/* The orientation from below has been stored at `place`. */
void reconstruct_from_below(view_t *view, int place);
/* Correct the result of the basic rules. `source` is the place of the complete sample they used. */
state_t reconstructed_state(const view_t *view, int own, int source, sample_t *sample,
                            state_t state);

/* From body_view.c. A negative place means that the tick is not stored. */
int view_find(const view_t *view, int64_t tick);
void view_complete(view_t *view, int place, angle_t link, const told_t *above, bool felt);

static inline bool view_is_top(const view_t *view) {
  return view->branches == view->empty_branches;
}
