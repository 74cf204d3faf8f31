#include "board.h"

#include <math.h>
#include <string.h>

#include "frame_writer.h"

#define HELD_TICKS_MAX 10
#define BACK_TICKS 50
#define PROBABILITY {REAL, true, 0.0, 1.0}
#define TICKS {REAL, true, 0.0, 31.0}

static const field_t LINK_ORDER[PARAMETERS] = {
    PROBABILITY, PROBABILITY, PROBABILITY, PROBABILITY, TICKS, TICKS, PROBABILITY, PROBABILITY,
    PROBABILITY, PROBABILITY,
};
static const field_t REFERENCE[] = {{REAL, true, -3.2, 3.2}};
static const field_t SHEET[] = {
    {REAL, true, 1e-6, 1e6}, {REAL, true, 1e-4, 1e3}, {REAL, true, 1e-4, 1e3},
    {REAL, true, 0.0, 1e12},
};

/* What is thought of the own angles; the torque sensor is the witness of the encoder, and that of
 * the IMU. */
static void judge_begin(board_t *board) {
    const board_file_t *file = board->file;
    double step_rad = file->encoder_step_rad;
    angle_sheet_t joint = {
        .step_rad = step_rad, .own_rate = !file->differentiates, .witness_change = 1.0,
        .rate_noise_rad_s_per_sqrt_hz = file->joint_rate_noise_rad_s_per_sqrt_hz,
        .witness_leap_per_s = 1e4};
    angle_sheet_t imu = {
        .noise_rad_per_sqrt_hz = file->imu_noise_rad_per_sqrt_hz, .own_rate = true,
        .rate_noise_rad_s_per_sqrt_hz = file->imu_rate_noise_rad_s_per_sqrt_hz,
        .rate_bias_rad_s = file->imu_rate_bias_rad_s, .witness_change = 1e-4 + 2.0 * step_rad,
        .witness_leap_per_s = 100.0};
    board->joint = judge_of(&joint, board->view.tick_s);
    board->imu = judge_of(&imu, board->view.tick_s);
}

void board_begin(board_t *board, const board_file_t *file, int64_t run_id, int64_t incarnation) {
    int64_t own = file->ticks_per_period, delay = file->lumped_delay_ticks;
    memset(board, 0, sizeof *board);
    board->file = file;
    board->run_id = run_id;
    board->incarnation = incarnation;
    board->next_slot = board->sensed_slot = board->now.about.tick = NO_TICK;
    board->reference_rad = file->reference_rad;
    board->enabled = true;
    board->election.played_round = NO_TICK;
    board->election.epoch = NO_EPOCH;
    board->election.round = file->period_ticks > 0 ? file->rounds : 0;
    board->election.best.board = file->board;
    board->view.link = (body_link_t){file->mass_kg, file->length_m, file->com_m,
                                     file->inertia_kg_m2};
    board->view.tick_s = file->tick_s * (double)own;
    board->view.imu_height_m = file->imu_height_m;
    board->view.delay_ticks = !file->realtime ? delay : delay / own > 2 ? delay / own - 1 : 1;
    board->view.hold_ticks_max = file->age_ticks_max / own;
    board->view.pitch = file->realtime ? -floor_div(-file->longest_period, own) : 0;
    board->view.portable = file->portable != 0;
    board->view.has_imu = file->imu != 0;
    board->view.bottom = file->board == 0;
    board->view.top = true;
    for (int i = 0; i < file->neighbours.count; i++) {
        link_begin(&board->links[i], file, i, run_id);
        if (board->links[i].sender > file->board) board->view.top = false;
    }
    view_begin(&board->view);
    judge_begin(board);
}

int64_t board_hear(board_t *board, int link, const uint8_t *payload, size_t size) {
    return link_put(&board->links[link], payload, size);
}

/* Do what the plant says; false: it is no command. */
static bool obey(board_t *board) {
    reader_t from = {board->now.command, board->now.command + board->now.command_size};
    double is[PARAMETERS];
    uint32_t elements, others;
    int64_t tag, sender = -1;
    bool wrong = false;
    if (!read_array(&from, &elements) || !read_int(&from, &tag)) return false;
    if (tag == 1) {
        if (elements != 3 || !read_int(&from, &sender)) return false;
        if (!read_array(&from, &others) || others != PARAMETERS) return false;
        if (!read_numbers(&from, LINK_ORDER, PARAMETERS, is, &wrong) || wrong) return false;
        bool whole = is[DELAY] == floor(is[DELAY]) && is[JITTER] == floor(is[JITTER]);
        if (!whole || is[CUT] != floor(is[CUT]) || !link_can_simulate(is)) return false;
        for (int i = 0; i < board->file->neighbours.count; i++) {
            link_t *link = &board->links[i];
            if (sender == -1 || sender == link->sender) link_change(link, is);
        }
        return true;
    }
    if (tag == 2 && elements == 2 && read_numbers(&from, REFERENCE, 1, is, &wrong) && !wrong) {
        board->reference_rad = is[0];
        return true;
    }
    if (tag == 3 && elements == 5 && read_numbers(&from, SHEET, 4, is, &wrong) && !wrong) {
        memcpy(&board->view.link, is, sizeof board->view.link);
        return true;
    }
    return false;
}

reading_t board_read(board_t *board, const uint8_t *payload, size_t size) {
    seen_t *seen = &board->incoming;
    bool realtime = board->file->realtime, begun = realtime || board->next_slot != NO_TICK;
    int64_t last = realtime ? board->now.about.tick : board->next_slot - 1;
    refusal_t refusal = read_observation(payload, size, seen);
    if (refusal == FINE && seen->about.run_id != board->run_id) refusal = REFUSED_RUN;
    if (refusal == FINE) {
        int64_t incarnation = seen->about.incarnation, tick = seen->about.tick;
        if (incarnation != board->incarnation) return incarnation == 0 ? GIVEN_UP : REPLACED;
        if (begun && tick == last) return ANSWERED;
        if (begun && (realtime ? tick < last : tick != last + 1)) refusal = REFUSED_TICK;
        else if (seen->neighbour_count != board->file->neighbours.count) refusal = REFUSED_RANGE;
    }
    if (refusal != FINE) {
        board->refused[refusal]++;
        return USELESS;
    }
    board->now = *seen;
    board->pending = true;
    if (seen->command_size > 0 && !obey(board)) board->refused[REFUSED_MALFORMED]++;
    return TO_TICK;
}

int board_missing(const board_t *board) {
    int64_t said_tick = board->now.about.tick - 1;
    for (int i = 0; i < board->file->neighbours.count; i++) {
        const neighbour_t *other = &board->now.neighbours[i];
        bool there = other->incarnation != 0 && other->waits != 0;
        if (!there || other->completed_tick != said_tick) continue;
        if (!link_has(&board->links[i], said_tick, other->incarnation)) return i;
    }
    return -1;
}

static verdict_t judge_readings(board_t *board, int64_t slot, const own_t *own) {
    double torque_nm = board->now.readings.joint_torque_nm;
    if (slot != board->sensed_slot + 1) {
        judge_skips(&board->joint);
        judge_skips(&board->imu);
    }
    verdict_t verdict = judge(&board->joint, slot, own->joint.rad, own->joint.rad_s, torque_nm);
    if (!board->file->imu) return verdict;
    verdict_t other = judge(&board->imu, slot, own->imu.rad, own->imu.rad_s, own->joint.rad);
    return other > verdict ? other : verdict;
}

/* Whether the own sensors are good enough to drive on. The last good readings stand in. */
static bool sense(board_t *board, int64_t slot) {
    const readings_t *now = &board->now.readings;
    const own_t last = board->own;
    own_t own = {.joint = {now->joint_rad, now->joint_rad_s}, .imu = {now->imu_rad, now->imu_rad_s},
                 .across_m_s2 = now->imu_across_m_s2, .along_m_s2 = now->imu_along_m_s2};
    bool safe = board->held_ticks <= HELD_TICKS_MAX, follows = slot == board->sensed_slot + 1;
    if (slot == board->sensed_slot) return safe; /* It holds for several periods. */
    verdict_t verdict = judge_readings(board, slot, &own);
    bool good = verdict == PLAUSIBLE;
    board->sensed_slot = slot;
    board->good_ticks = good ? board->good_ticks + 1 : 0;
    board->wrong[verdict]++;
    if (good && (safe || board->good_ticks >= BACK_TICKS)) {
        own.felt = follows && board->held_ticks == 0; /* There is a reading to compare with. */
        own.joint_rad_s2 = (own.joint.rad_s - last.joint.rad_s) / board->view.tick_s;
        own.link_rad_s2 = (own.imu.rad_s - last.imu.rad_s) / board->view.tick_s;
        board->own = own;
        board->held_ticks = 0;
    } else if (!good) {
        board->own.felt = false;
        board->held_ticks += safe;
        if (!safe) { /* Wherever the joint is when they are back. */
            judge_anew(&board->joint);
            judge_anew(&board->imu);
        }
    }
    return board->held_ticks <= HELD_TICKS_MAX;
}

/* Take what the neighbours say that is heard in this tick: of the body, and of the election. */
static void hear(board_t *board, int64_t slot) {
    election_t *election = &board->election;
    const link_frame_t *arrived[2 * LATE_FRAMES];
    for (int i = 0; i < board->file->neighbours.count; i++) {
        int count = link_take(&board->links[i], slot, &board->now.neighbours[i], arrived);
        for (int j = 0; j < count; j++) {
            const link_frame_t *said = arrived[j];
            view_hear(&board->view, said, board->links[i].sender > board->file->board);
            if (election->heard_count == HEARD_MAX) continue;
            vote_t vote = {i, said->epoch, {said->urgency, said->candidate}};
            election->heard[election->heard_count++] = vote;
        }
    }
}

static bool is_larger(candidate_t one, candidate_t other) {
    bool equal = one.urgency == other.urgency;
    return equal ? one.board > other.board : one.urgency > other.urgency;
}

/* Open an epoch, or end a round of it and latch y if it was the last. */
static void play_round(board_t *board, int64_t round, int64_t rounds, double urgency, bool hears) {
    election_t *election = &board->election;
    if (round % rounds == 0) {
        election->epoch = round / rounds;
        election->round = 0;
        election->best = election->claim = (candidate_t){urgency, board->file->board};
        election->playing = election->complete = true;
        return;
    }
    if (!election->playing) return;
    uint32_t said = 0;
    for (uint32_t i = 0; hears && i < election->heard_count; i++) {
        const vote_t *vote = &election->heard[i];
        if (vote->epoch != election->epoch) continue;
        said |= 1u << vote->link;
        if (is_larger(vote->best, election->best)) election->best = vote->best;
    }
    for (int i = 0; i < board->file->neighbours.count; i++) {
        bool there = board->now.neighbours[i].incarnation != 0;
        if (there && !(said >> i & 1)) election->complete = false;
    }
    if (++election->round < board->file->rounds) return;
    election->playing = false;
    election->incomplete_epochs += !election->complete;
    if (!election->complete && board->file->keeps_last) return;
    board->enabled = !is_larger(election->best, election->claim);
}

/* Play all rounds since the last one: one in lockstep, and in realtime none, one or several. */
static void elect(board_t *board, int64_t slot, double urgency) {
    const board_file_t *file = board->file;
    election_t *election = &board->election;
    if (file->period_ticks == 0) return;
    int64_t tick = slot * file->ticks_per_period, round = file->ticks_per_round;
    int64_t rounds = file->period_ticks / round, in_epoch = tick % file->period_ticks / round;
    int64_t first = tick / file->period_ticks * rounds;
    int64_t now = first + (in_epoch < rounds ? in_epoch : rounds - 1), next = now;
    int64_t played = election->played_round;
    if (now == played) return;
    election->played_round = now;
    if (played == NO_TICK && now != first) return; /* It has come in the middle. */
    if (played != NO_TICK && played >= first) {
        next = played + 1;
    } else if (now != first) {
        next = now - first < file->rounds ? first : now + 1; /* Too late for the epoch. */
        urgency = 0.0;                                       /* Pass on what others say. */
    }
    for (; next <= now; next++) play_round(board, next, rounds, urgency, next == now);
    election->heard_count = 0;
}

/* The servo; the integral stands still while the torque is cut and the error drives it outwards. */
static double torque_nm(board_t *board, double error_rad, double rate_rad_s, double sway) {
    const board_file_t *file = board->file;
    double integral = board->integral_rad_s + error_rad * board->view.tick_s;
    double servo = file->kp_nm_rad * error_rad + file->kd_nm_s_rad * rate_rad_s +
                   file->ki_nm_rad_s * integral;
    double torque = -(file->gravity_nm_rad * sway + file->g_servo * servo);
    double limit = file->torque_limit_nm;
    bool outwards = torque > limit ? error_rad < 0.0 : torque < -limit && error_rad > 0.0;
    if (!outwards) board->integral_rad_s = integral;
    return torque > limit ? limit : torque < -limit ? -limit : torque;
}

static double drive(board_t *board, angle_t controlled, const sample_t *sample) {
    angle_t target = !board->enabled && board->file->holds_orientation ? sample->link : controlled;
    if (!board->enabled && !board->holds) board->held_rad = target.rad;
    board->holds = !board->enabled;
    double goal_rad = board->enabled ? board->reference_rad : board->held_rad;
    double sway_rad = sway(&board->view, &sample->carried).rad;
    return torque_nm(board, target.rad - goal_rad, target.rad_s, sway_rad);
}

void board_play(board_t *board, int64_t slot) {
    int64_t seen_slot = floor_div(board->now.about.tick, board->file->ticks_per_period);
    double torque = 0.0;
    angle_t controlled = {0.0, 0.0};
    sample_t sample;
    if (board->next_slot == NO_TICK) {
        int64_t synced_slot = slot + board->view.delay_ticks;
        board->synced_slot = synced_slot > 0 ? synced_slot : 0;
        board->enabled = synced_slot <= 0 || board->file->period_ticks == 0;
    }
    board->next_slot = slot + 1;
    board->pending = false;
    view_advance(&board->view, slot);
    bool safe = sense(board, seen_slot);
    if (safe) view_sense(&board->view, seen_slot, &board->own);
    hear(board, slot);

    board->state = safe ? view_at(&board->view, slot - board->view.delay_ticks, &sample) : SAFE;
    if (slot < board->synced_slot) {
        board->state = SYNCING;
        board->election.heard_count = 0;
    } else if (board->state == SAFE) {
        elect(board, slot, 0.0);
        board->enabled = false;
    } else {
        switch (board->file->controls[0]) {
            case 'b': controlled = sway(&board->view, &sample.carried); break;
            case 'j': controlled = sample.joint; break;
            default: controlled = sample.link; break;
        }
        elect(board, slot, fabs(controlled.rad - board->reference_rad));
        if (board->file->period_ticks == 0) board->enabled = true;
        torque = drive(board, controlled, &sample);
    }
    board->state_ticks[board->state]++;
    write_output(board, torque, controlled.rad);
}
