/* The board configuration (protocol/README.md, section 17). */
#pragma once

#include "wire_tables.h"

/* Parse the JSON text, without heap or stdio. Returns NULL on success, else a message that names
 * the invalid key, or the feature or size that this build does not support. */
const char *read_board_file(const char *text, board_file_t *file);
/* The same for a host that supplies the custom parts (custom.h). */
const char *read_custom_board_file(const char *text, board_file_t *file);

static inline bool has_feature(const board_file_t *file, feature_t feature) {
  return file->features >> feature & 1;
}

/* A board counts time in its loop periods, which are ticks in lockstep. */
#define IS_REALTIME(file) (!DIRECT_FRAMES && (file)->realtime)
#define PERIOD_TICKS(ticks) (DIRECT_FRAMES ? 1 : (ticks)) /* The constant saves divisions. */
double period_s(const board_file_t *file);
int64_t lumped_delay_periods(const board_file_t *file);
int64_t estimator_delay_periods(const board_file_t *file);

typedef enum {
  BELOW,
  ABOVE,
  IN_SOCKET,  /* above, and possibly absent */
  VOTES_ONLY, /* wireless or on a spare link: exchanges votes but no samples */
  OTHER_ANKLE /* exchanges neither, but its torque and the health of its leg */
} position_t;

position_t position_of(const board_file_t *file, int link);
/* The link to a board; negative if that board is not a neighbour. */
int link_to(const board_file_t *file, int64_t board);
