/* Plausibility: which readings of an angle and its rate a sensor that works cannot have made. */
#pragma once

#include "wire_tables.h"

typedef enum { PLAUSIBLE, STUCK, INCONSISTENT, NONSENSE } verdict_t; /* the worst last */

typedef struct { /* as the data sheet has them; all zero: exact */
    double step_rad, noise_rad_per_sqrt_hz, rate_noise_rad_s_per_sqrt_hz, rate_bias_rad_s;
    bool own_rate;                             /* It has a sensor of its own for the rate. */
    bool uneven;                               /* Readings are not exactly a tick apart. */
    double witness_change, witness_leap_per_s; /* how much one must change, and how fast it may */
    bool witness_only_confirms; /* it needs the evidence of the rate */
} angle_sheet_t;

typedef struct { /* An angle that stays the same to the bit, and what others say meanwhile. */
    double tick_s, turn_rad, witness_change, witness_leap;
    bool only_confirms;
    bool exact;
    int64_t next_tick, ticks, accused_ticks;
    double turned_rad, witness, way, least, most; /* how far the witness went, and extremes */
} stillness_t;

typedef struct { /* One angle sensor with its rate, judged tick by tick. */
    double jump_rad, slack_rad, half_s, keeps_trusted, keeps_doubted, leap_rad_s;
    stillness_t stillness;
    double rad, rad_s, off_rad, good_rad, keeps;
    double room_rad; /* What may be passed without thinking; negative while there is a doubt. */
    int64_t ticks;   /* since the last good reading */
} judge_t;

judge_t judge_of(const angle_sheet_t *sheet, double tick_s);
/* To be called in every tick. A witness cannot change while an exact angle stays the same. */
verdict_t judge(judge_t *judge, int64_t tick, double rad, double rad_s, double witness);
void judge_anew(judge_t *judge); /* from the last reading on, wherever that is */
void judge_skips(judge_t *judge); /* Readings are missing before the next one. */
