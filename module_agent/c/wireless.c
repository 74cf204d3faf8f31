#include "wireless.h"

#include "chance.h"
#include "link.h"

#define STEPS_PER_RAD (INT64_C(1) << 24)
#define LEVELS_PER_STEP 1024 /* A level ends with its board's number, from 1; 0 is silence. */
#define LEVELS_PER_RAD (STEPS_PER_RAD * LEVELS_PER_STEP)
#define URGENCY_MAX 63.0

static int64_t quantised(double urgency, double most, int64_t per_rad) {
  return (int64_t)((urgency < most ? urgency : most) * (double)per_rad);
}

void wireless_open(wireless_t *wireless, const board_file_t *file, double urgency) {
  int64_t own = quantised(urgency, URGENCY_MAX, STEPS_PER_RAD) * LEVELS_PER_STEP + file->board + 1;
  *wireless = (wireless_t){.own = own, .known = own};
}

void wireless_add(superposition_t *sums, const board_file_t *file, int64_t round, int64_t link,
                  double urgency) {
  int64_t level = quantised(urgency, URGENCY_MAX + 1.0, LEVELS_PER_RAD);
  if (level == 0)
    return;
  int64_t sender = file->neighbour_boards.at[link], weakest = file->wireless_weakest;
  uint64_t bits = chance_draw(file->seed, sender, file->board, round, FOR_FADING);
  int64_t strength = weakest + (int64_t)(bits % (uint64_t)(FULL_STRENGTH + 1 - weakest));
  sums->levels += strength * level;
  sums->ones += strength;
}

static int64_t noise(const board_file_t *file, int64_t round, purpose_t purpose) {
  int64_t most = file->wireless_noise;
  uint64_t bits = chance_draw(file->seed, file->board, file->board, round, purpose);
  return (int64_t)(bits % (uint64_t)(2 * most + 1)) - most;
}

void wireless_receive(wireless_t *wireless, const board_file_t *file, int64_t round,
                      superposition_t sums) {
  int64_t most = file->wireless_noise, received = 0;
  sums.levels += noise(file, round, FOR_LEVEL_NOISE) * LEVELS_PER_RAD;
  sums.ones += noise(file, round, FOR_ONE_NOISE);
  if (sums.ones > most) /* The smallest ratio that the noise allows, rounded up. */
    received = -floor_div(most * LEVELS_PER_RAD - sums.levels, sums.ones + most);
  wireless->silent = received > wireless->known;
  if (wireless->silent)
    wireless->known = received;
}

candidate_t wireless_best(const wireless_t *wireless, const board_file_t *file) {
  int64_t board = (wireless->known % LEVELS_PER_STEP - 1 + file->boards) % file->boards;
  return (candidate_t){(double)wireless->known / (double)LEVELS_PER_RAD, board};
}
