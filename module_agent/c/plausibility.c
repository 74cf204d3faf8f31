#include "plausibility.h"

#include <math.h>

#include "frames.h"

#define RAD_MAX 100.0
#define RAD_S_MAX 1000.0
#define JUMP_RAD_S_MAX 100.0
#define LEAP_RAD_S2_MAX 1e4
#define OFF_RAD 1e-3
#define OFF_RAD_S 2.5
#define FADES_S 0.128
#define NOISE_DEVIATIONS 10.0
#define UNEVEN_RAD_S 20.0
#define STUCK_RAD 1e-4
#define STUCK_TICKS 20
#define WINDOW_TICKS 250
#define FOR_GOOD_TICKS 1000000000

/* How far an angle and a rate by this sheet can be off each other, but for steps. */
static double slack_rad(const angle_sheet_t *sheet, double tick_s) {
    double deviation_rad = sheet->noise_rad_per_sqrt_hz / sqrt(tick_s);
    deviation_rad += sheet->rate_noise_rad_s_per_sqrt_hz * sqrt(0.5 * FADES_S);
    double slack = OFF_RAD + OFF_RAD_S * tick_s + NOISE_DEVIATIONS * deviation_rad;
    slack += fabs(sheet->rate_bias_rad_s) * FADES_S;
    return sheet->uneven ? slack + 2.0 * UNEVEN_RAD_S * tick_s : slack;
}

judge_t judge_of(const angle_sheet_t *sheet, double tick_s) {
    double noise = NOISE_DEVIATIONS * sheet->rate_noise_rad_s_per_sqrt_hz;
    double window_s = WINDOW_TICKS * tick_s;
    double error_rad = 2.0 * sheet->step_rad + noise * sqrt(window_s) +
                       fabs(sheet->rate_bias_rad_s) * window_s;
    stillness_t stillness = {
        .tick_s = tick_s, .turn_rad = sheet->own_rate ? STUCK_RAD + error_rad : INFINITY,
        .witness_change = sheet->witness_change, .witness_leap = sheet->witness_leap_per_s * tick_s,
        .only_confirms = sheet->witness_only_confirms,
        .exact = sheet->step_rad == 0.0, .next_tick = NO_TICK};
    judge_t judge = {.jump_rad = JUMP_RAD_S_MAX * tick_s, .stillness = stillness,
                     .leap_rad_s = INFINITY, .rad = NAN, .ticks = FOR_GOOD_TICKS, .room_rad = -1.0};
    judge.slack_rad = judge.jump_rad;
    if (sheet->own_rate) {
        judge.slack_rad = slack_rad(sheet, tick_s);
        judge.half_s = 0.5 * tick_s;
        judge.keeps_trusted = tick_s < FADES_S ? 1.0 - tick_s / FADES_S : 0.0;
        judge.keeps_doubted = judge.keeps = 1.0;
        judge.leap_rad_s = LEAP_RAD_S2_MAX * tick_s + noise * sqrt(2.0 / tick_s);
    }
    judge.slack_rad += 1.5 * sheet->step_rad;
    return judge;
}

/* Hear the witnesses of a tick with the same angle as in the one before. */
static bool is_stuck(stillness_t *still, int64_t tick, double rad_s, double witness) {
    bool follows = tick == still->next_tick;
    if (!follows) still->accused_ticks = 0;
    if (!follows || still->ticks == WINDOW_TICKS) {
        still->ticks = 0;
        still->turned_rad = 0.0;
        still->witness = NAN;
    }
    double change = witness - still->witness, most = still->witness_change / STUCK_TICKS;
    if (fabs(change) <= still->witness_leap) still->way += fmin(fmax(change, -most), most);
    else still->way = still->least = still->most = 0.0; /* Also if one is a NaN. */
    still->next_tick = tick + 1;
    still->witness = witness;
    still->ticks++;
    still->turned_rad += rad_s * still->tick_s;
    if (still->way < still->least) still->least = still->way;
    if (still->way > still->most) still->most = still->way;
    still->accused_ticks--;
    if (fabs(still->turned_rad) > still->turn_rad && still->accused_ticks < WINDOW_TICKS) {
        still->accused_ticks = WINDOW_TICKS;
    }
    bool is_evidence = still->only_confirms ? still->accused_ticks > 0 : still->exact;
    bool moved = is_evidence && still->most - still->least > still->witness_change;
    if (moved) still->accused_ticks = FOR_GOOD_TICKS;
    return still->accused_ticks > 0;
}

static verdict_t consider(judge_t *judge, int64_t tick, double rad, double rad_s, double witness,
                          double off_rad) {
    if (!(fabs(rad) <= RAD_MAX && fabs(rad_s) <= RAD_S_MAX)) {
        judge->rad = NAN; /* The next reading has nothing to be compared with. */
        return NONSENSE;
    }
    /* A joint that turns round between two readings may well be where it was. */
    bool same = rad == judge->rad, turns = rad_s * judge->rad_s < 0.0;
    judge->off_rad = isnan(judge->rad) ? 0.0 : off_rad;
    judge->rad = rad;
    judge->rad_s = rad_s;
    double reach_rad = judge->jump_rad * (double)judge->ticks + judge->slack_rad;
    if (fabs(judge->off_rad) > judge->slack_rad) return INCONSISTENT;
    if (fabs(rad - judge->good_rad) > reach_rad) return INCONSISTENT;
    return same && is_stuck(&judge->stillness, tick, turns ? 0.0 : rad_s, witness) ? STUCK : PLAUSIBLE;
}

verdict_t judge(judge_t *judge, int64_t tick, double rad, double rad_s, double witness) {
    double beyond_rad = judge->half_s * (rad_s + judge->rad_s) - (rad - judge->rad);
    double between_rad = judge->half_s * fabs(rad_s - judge->rad_s);
    if (beyond_rad > between_rad) {
        beyond_rad -= between_rad;
    } else if (beyond_rad < -between_rad) {
        beyond_rad += between_rad;
    } else if (-between_rad <= beyond_rad) { /* Not so of a NaN. */
        beyond_rad = 0.0;
    }
    double off_rad = judge->keeps * judge->off_rad + beyond_rad;
    if (fabs(off_rad) <= judge->room_rad && rad != judge->rad && fabs(rad_s) <= RAD_S_MAX) {
        judge->off_rad = off_rad;
        judge->rad = rad;
        judge->rad_s = rad_s;
        return PLAUSIBLE;
    }
    bool doubted = judge->room_rad < 0.0;
    if (!doubted) {
        judge->good_rad = judge->rad;
        judge->ticks = 0;
        judge->room_rad = -1.0;
        judge->keeps = judge->keeps_doubted;
    }
    judge->ticks++;
    bool leaps = doubted && fabs(rad_s - judge->rad_s) > judge->leap_rad_s && !isnan(judge->rad);
    verdict_t verdict = consider(judge, tick, rad, rad_s, witness, off_rad);
    if (verdict == PLAUSIBLE && leaps) return INCONSISTENT;
    if (verdict == PLAUSIBLE) {
        judge->room_rad = judge->slack_rad;
        judge->keeps = judge->keeps_trusted;
    }
    return verdict;
}

void judge_anew(judge_t *judge) {
    judge->off_rad = 0.0;
    judge->ticks = FOR_GOOD_TICKS;
}

void judge_skips(judge_t *judge) {
    judge->rad = NAN;
}
