/* Max-consensus over a channel that superposes (Molinari, Agrawal, Stanczak and Raisch 2021).
 *
 * Every authorised board transmits its level x and then a one, through the same fading h. A
 * receiver gets only sum(h x) and sum(h), whose ratio never exceeds the largest level. A board that
 * receives more than it knows adopts that value and is silent in the next round. All values are
 * integers, so the sums do not depend on their order.
 */
#pragma once

#include "board_file.h"

#define FULL_STRENGTH 1024 /* h without fading */

typedef struct {
  double urgency;
  int64_t board;
} candidate_t;

typedef struct {
  int64_t levels, ones; /* sum(h x) and sum(h) */
} superposition_t;

typedef struct {
  int64_t own, known; /* levels: this board's, and the largest so far */
  bool silent;
} wireless_t;

void wireless_open(wireless_t *wireless, const board_file_t *file, double urgency);
/* Add a neighbour's transmission, whose level is encoded as an urgency, to a round's sums. */
void wireless_add(superposition_t *sums, const board_file_t *file, int64_t round, int64_t link,
                  double urgency);
void wireless_receive(wireless_t *wireless, const board_file_t *file, int64_t round,
                      superposition_t sums);
candidate_t wireless_best(const wireless_t *wireless, const board_file_t *file);
