#include "link.h"

#include <string.h>

#include "board_file.h"
#include "chance.h"

#define STALE_PERIODS 64 /* What was said longer ago is of no use in realtime. */
#define BEFORE_PERIODS_MAX 63 /* A trace cannot name an older frame of the same slot. */
#define OWN_PERIOD(link) PERIOD_TICKS((link)->file->ticks_per_period)
#define SENDER_PERIOD(link) PERIOD_TICKS((link)->period)

int64_t floor_div(int64_t value, int64_t by) {
    return value / by - (value % by < 0);
}

static uint64_t drawn(const link_t *link, int64_t tick, purpose_t purpose) {
    return chance_draw(link->file->seed, link->sender, link->file->board, tick, purpose);
}

static bool happens(const link_t *link, parameter_t probability, int64_t tick, purpose_t purpose) {
    double p = link->parameters[probability];
    return p > 0.0 && chance_uniform(drawn(link, tick, purpose)) < p;
}

static int64_t lateness(const link_t *link, int64_t tick, purpose_t purpose) {
    uint64_t jitter = (uint64_t)link->parameters[JITTER_TICKS];
    uint64_t more = jitter > 0 ? drawn(link, tick, purpose) % (jitter + 1) : 0;
    return (int64_t)link->parameters[DELAY_TICKS] + (int64_t)more;
}

static bool is_lost(link_t *link, int64_t tick) {
    if (link->parameters[BURST_START] > 0.0) {
        link->bad ^= happens(link, link->bad ? BURST_END : BURST_START, tick, FOR_BURST);
    }
    if (link->parameters[CUT] != 0.0 || happens(link, LOSS, tick, FOR_LOSS)) return true;
    return link->bad && happens(link, BURST_LOSS, tick, FOR_BURST_LOSS);
}

/* The frame has crossed the bus: count its corruption, or turn its delays into due periods. */
static void deliver(link_t *link, heard_t *frame, int64_t slot) {
    frame->on_bus = false;
    link->refused[REFUSED_CORRUPT] += frame->corrupt; /* The CRC-32 finds any flipped bit. */
    for (int i = 0; i < 2 && frame->due[i] != NO_TICK; i++) {
        frame->due[i] += slot;
        if (frame->due[i] > link->late_slot && frame->due[i] > slot) link->late_slot = frame->due[i];
    }
    if (frame->due[0] == slot && frame->due[1] == slot) frame->due[1] = NO_TICK;
}

/* Release the older frames that the bus has delivered. */
static void deliver_older(link_t *link, int64_t slot) {
    for (int age = 1; link->delivered_mask >> age != 0; age++) {
        heard_t *frame = &link->under_way[(uint64_t)(slot - 1 - age) % LATE_FRAMES];
        bool held = frame->on_bus && frame->said.tick == slot - 1 - age;
        if (!held || !(link->delivered_mask >> age & 1)) continue;
        deliver(link, frame, slot);
        if (slot > link->late_slot) link->late_slot = slot;
    }
}

/* In realtime, a place in `under_way` that holds no frame that is still to be consumed. A late
 * board holds frames that are far apart, so their ticks cannot select the places. */
static int free_place(link_t *link) {
    int oldest = 0;
    for (int i = 0; i < link->places; i++) {
        const heard_t *frame = &link->under_way[i];
        bool passed = frame->due[0] <= link->heard_slot && frame->due[1] <= link->heard_slot;
        if (passed || frame->said.tick <= link->newest_tick) return i;
        if (frame->said.tick < link->under_way[oldest].said.tick) oldest = i;
    }
    return link->places < LATE_FRAMES ? link->places++ : oldest;
}

#if SPARE_LINKS
static void move_copies(link_frame_t *frame, uint8_t *buffer) {
    if (frame->copies.size > 0) memcpy(buffer, frame->copies.at, frame->copies.size);
    frame->copies.at = buffer;
}

/* Find a buffer that no waiting frame uses. There is one for each place in the queue. */
static uint8_t *unused_buffer(link_t *link) {
    for (int index = 0;; index++) {
        uint8_t *buffer = link->buffers->waiting[index];
        uint32_t place = 0;
        while (place < link->waiting_count && link->waiting[place].said.copies.at != buffer) place++;
        if (place == link->waiting_count) return buffer;
    }
}

/* A stored frame must not point to its sender's memory, or to a buffer that is reused. */
#define RETAIN_COPIES(link, frame, buffer) \
    ((link)->buffers == NULL ? (void)0 : move_copies(frame, buffer))
#else
#define RETAIN_COPIES(link, frame, buffer) ((void)0)
#endif

/* Take up a frame: draw when its copies are heard, in own periods from this one on. */
static void meet_fate(link_t *link, heard_t frame, int64_t slot) {
    int64_t tick = frame.said.tick, own = OWN_PERIOD(link);
    draw_t drawn = {.there = tick >= 0, .cut = link->parameters[CUT] != 0.0};
    frame.due[0] = frame.due[1] = NO_TICK;
    if (tick < 0) {
        frame.due[0] = 0; /* Warm-up knows no faults. */
    } else if (!is_lost(link, tick)) {
        drawn.corrupt = happens(link, CORRUPT, tick, FOR_CORRUPT);
        if (!drawn.corrupt) {
            drawn.late_ticks[drawn.copies++] = lateness(link, tick, FOR_JITTER) +
                                               happens(link, REORDER, tick, FOR_REORDER);
            if (happens(link, DUPLICATE, tick, FOR_DUPLICATE)) {
                drawn.late_ticks[drawn.copies++] = lateness(link, tick, FOR_DUPLICATE_JITTER);
            }
        }
        for (int i = 0; i < drawn.copies; i++) frame.due[i] = -floor_div(-drawn.late_ticks[i], own);
    }
    frame.on_bus = true;
    frame.corrupt = drawn.corrupt;
    if (tick < 0 || IS_REALTIME(link->file) || link->delivered_mask & 1) {
        deliver(link, &frame, slot);
    }
    link->drawn = drawn;
    link->used_tick = tick;
    int place = IS_REALTIME(link->file) ? free_place(link) : (int)((uint64_t)tick % LATE_FRAMES);
    link->under_way[place] = frame;
    RETAIN_COPIES(link, &link->under_way[place].said, link->buffers->under_way[place]);
}

static void forget(link_t *link) {
    for (int i = 0; i < LATE_FRAMES; i++) {
        link->under_way[i].due[0] = link->under_way[i].due[1] = NO_TICK;
        link->under_way[i].on_bus = false;
    }
    link->places = 0;
    link->bad = false;
}

void link_begin(link_t *link, const board_file_t *file, int64_t index, int64_t run_id) {
    memset(link, 0, sizeof *link);
    link->file = file;
    link->run_id = run_id;
    link->delivered_mask = 1;
    link->sender = file->neighbour_boards.at[index];
    link->period = file->neighbour_periods.at[index];
    link->newest_tick = link->used_tick = link->heard_slot = NO_TICK;
    link_change(link, &file->link_faults.at[index * PARAMETERS]);
    forget(link);
}

bool link_can_simulate(const double *parameters) {
    double late_ticks = parameters[DELAY_TICKS] + parameters[JITTER_TICKS];
    return late_ticks + (parameters[REORDER] > 0.0) < LATE_FRAMES;
}

void link_change(link_t *link, const void *parameters) {
    memcpy(link->parameters, parameters, sizeof link->parameters);
    link->bad = false;
}

static refusal_t check(const link_t *link, const link_frame_t *said, bool out_of_range) {
    int64_t tick = said->tick, incarnation = said->incarnation;
    int64_t next = link->heard_slot; /* In lockstep, of a frame said in it. */
    if (said->run_id != link->run_id) return REFUSED_RUN;
    if (incarnation <= 0 || incarnation < link->incarnation) return REFUSED_INCARNATION;
    if (tick % SENDER_PERIOD(link) != 0) return REFUSED_TICK;
    if (!IS_REALTIME(link->file) && next != NO_TICK) {
        if (tick < next - 2 || tick > next - 1 + EARLY_TICKS_MAX) return REFUSED_TICK;
    }
    return out_of_range || said->candidate >= link->file->boards ? REFUSED_RANGE : FINE;
}

static void drop(link_t *link, uint32_t place) {
    heard_t *frame = &link->waiting[place];
    memmove(frame, frame + 1, (--link->waiting_count - place) * sizeof *frame);
}

/* Keep a frame among those that wait, by tick and then by incarnation; false: it is there. */
static bool keep(link_t *link, const heard_t *heard) {
    int64_t tick = heard->said.tick, from = heard->said.incarnation;
    uint32_t place = 0;
    for (; place < link->waiting_count; place++) {
        const link_frame_t *other = &link->waiting[place].said;
        int64_t later = other->tick - tick;
        if (later == 0) later = other->incarnation - from;
        if (later == 0) return false;
        if (later > 0) break;
    }
    heard_t *frame = &link->waiting[place];
    memmove(frame + 1, frame, (link->waiting_count++ - place) * sizeof *frame);
    *frame = *heard;
    RETAIN_COPIES(link, &frame->said, unused_buffer(link));
    return true;
}

static int64_t put(link_t *link, const heard_t *heard, refusal_t refusal, bool out_of_range) {
    bool realtime = IS_REALTIME(link->file);
    if (refusal == FINE) refusal = check(link, &heard->said, out_of_range);
    if (refusal != FINE) {
        link->refused[refusal]++;
        return NO_TICK;
    }
    int64_t tick = heard->said.tick;
    bool again = !realtime && tick < link->heard_slot;
    if (again || !keep(link, heard)) return tick;
    uint32_t rivals = 0, oldest = link->waiting_count;
    for (uint32_t i = link->waiting_count; i-- > 0;) {
        int64_t from = link->waiting[i].said.incarnation;
        if (realtime && from != heard->said.incarnation) continue;
        rivals++;
        oldest = i;
    }
    if (rivals <= WAITING_MAX && link->waiting_count <= 2 * WAITING_MAX) return tick;
    /* The newest count in realtime, and while the others go on before the first tick; else it is a
     * storm, and nobody can be far ahead. */
    bool newest_count = realtime || link->heard_slot == NO_TICK;
    drop(link, newest_count ? oldest : link->waiting_count - 1);
    link->refused[REFUSED_TICK] += !realtime;
    return tick;
}

int64_t link_put(link_t *link, const uint8_t *payload, size_t size) {
    heard_t heard;
    bool out_of_range;
    refusal_t refusal = read_link_frame(payload, size, &heard.said, &out_of_range);
    return put(link, &heard, refusal, out_of_range);
}

#if DIRECT_FRAMES
int64_t link_put_direct(link_t *link, const link_frame_t *frame) {
    bool out_of_range = is_out_of_range(frame);
    uint32_t count = link->waiting_count;
    int64_t last = count == 0 ? link->heard_slot - 1 : link->waiting[count - 1].said.tick;
    bool in_order = count < WAITING_MAX && frame->tick > last && frame->tick >= link->heard_slot;
    if (!in_order || check(link, frame, out_of_range) != FINE) {
        return put(link, &(heard_t){.said = *frame}, FINE, out_of_range);
    }
    link->waiting[link->waiting_count++].said = *frame;
    RETAIN_COPIES(link, &link->waiting[count].said, unused_buffer(link));
    return frame->tick;
}
#endif

bool link_has(const link_t *link, int64_t said_tick, int64_t incarnation) {
    for (uint32_t i = 0; i < link->waiting_count; i++) {
        const link_frame_t *said = &link->waiting[i].said;
        if (said->tick == said_tick && said->incarnation == incarnation) return true;
    }
    return false;
}

/* The tick of the newest waiting frame of an incarnation, up to a limit; NO_TICK if none. */
static int64_t newest_waiting(const link_t *link, int64_t incarnation, int64_t tick_max) {
    for (uint32_t i = link->waiting_count; i-- > 0;) {
        const link_frame_t *frame = &link->waiting[i].said;
        if (frame->incarnation == incarnation && frame->tick <= tick_max) return frame->tick;
    }
    return NO_TICK;
}

/* In lockstep take up the frame said in the tick before, in realtime all that are new. */
static void take_up(link_t *link, int64_t slot, const neighbour_t *neighbour) {
    bool realtime = IS_REALTIME(link->file);
    int64_t now = slot * OWN_PERIOD(link), stale = now - STALE_PERIODS * SENDER_PERIOD(link);
    int64_t newest = NO_TICK;
    if (realtime) {
        newest = newest_waiting(link, neighbour->incarnation, now + link->file->ahead_ticks_max);
        int64_t oldest = newest - BEFORE_PERIODS_MAX * SENDER_PERIOD(link);
        if (oldest > stale) stale = oldest;
        link->used_before = 0;
    }
    for (uint32_t i = 0; i < link->waiting_count;) {
        heard_t frame = link->waiting[i];
        int64_t tick = frame.said.tick;
        bool of_another = frame.said.incarnation != neighbour->incarnation;
        if (realtime ? of_another : tick >= now) {
            i++;
            continue;
        }
        drop(link, i);
        if (realtime && tick <= link->used_tick) continue; /* It was said again, or overtaken. */
        if (realtime ? tick < stale || tick > now + link->file->ahead_ticks_max : tick < now - 1) {
            link->refused[REFUSED_TICK]++;
        } else if (of_another) {
            link->refused[REFUSED_INCARNATION]++;
        } else if (realtime || tick <= neighbour->completed_tick) {
            meet_fate(link, frame, slot);
            if (realtime && tick < newest) {
                link->used_before |= (int64_t)1 << ((newest - tick) / SENDER_PERIOD(link) - 1);
            }
        }
    }
}

/* Count a frame as heard; its sample is then one of the own periods. */
static const link_frame_t *use(link_t *link, link_frame_t *said, int64_t slot) {
    int64_t tick = said->tick, own = OWN_PERIOD(link);
    int64_t sampled = said->sample_tick;
    if (sampled != NO_TICK) said->sample_tick = floor_div(sampled + own / 2, own);
    link->heard_mask |= (uint64_t)1 << (IS_REALTIME(link->file) ? 0 : slot - 1 - tick);
    if (tick <= link->newest_tick) return said;
    link->newest_tick = tick;
    int64_t now = IS_REALTIME(link->file) ? slot : tick;
    int64_t unheard = now - 1 - floor_div(said->heard_tick, own);
    if (unheard > UNHEARD_TICKS_MAX) unheard = UNHEARD_TICKS_MAX;
    link->unheard_ticks = unheard < 0 ? 0 : unheard;
    return said;
}

/* Whether exactly the last tick's frame is due, and can only arrive on time or be lost. */
static bool is_punctual(const link_t *link, int64_t slot, const neighbour_t *other) {
    const double *p = link->parameters;
    const link_frame_t *first = &link->waiting[0].said;
    if (link->waiting_count == 0 || first->tick != slot - 1 || first->tick < 0) return false;
    if (link->waiting_count > 1 && link->waiting[1].said.tick < slot) return false;
    return first->incarnation == other->incarnation && first->incarnation == link->incarnation &&
           first->tick <= other->completed_tick && link->delivered_mask == 1 &&
           slot > link->late_slot &&
           p[CORRUPT] + p[DELAY_TICKS] + p[JITTER_TICKS] + p[REORDER] + p[DUPLICATE] == 0.0;
}

/* `link_take` for that case. It bypasses `under_way`, whose size exceeds the CPU's first cache. */
static int take_punctual(link_t *link, int64_t slot, const link_frame_t **arrived) {
    link_frame_t *frame = &link->waiting[2 * WAITING_MAX].said; /* Only `put` needs this place. */
    int copies = !is_lost(link, slot - 1);
    *frame = link->waiting[0].said;
    if (link->waiting_count == 1) link->waiting_count = 0; else drop(link, 0);
    link->drawn = (draw_t){.there = true, .cut = link->parameters[CUT] != 0.0, .copies = copies};
    link->used_tick = slot - 1;
    link->heard_slot = slot;
    link->heard_mask = 0;
    if (copies > 0) arrived[0] = use(link, frame, slot);
    return copies;
}

/* In realtime, consume the frames that are due by `slot`, by due slot and then by tick. A frame that
 * a newer one has overtaken is left out. */
static int take_due(link_t *link, int64_t slot, const link_frame_t **arrived) {
    for (int count = 0;; count++) {
        heard_t *next = NULL;
        int64_t next_due = slot;
        for (int i = 0; i < 2 * link->places; i++) {
            heard_t *frame = &link->under_way[i / 2];
            int64_t due = frame->due[i % 2];
            if (due <= link->heard_slot || due > next_due) continue;
            if (frame->said.tick <= link->newest_tick) continue;
            if (next != NULL && due == next_due && frame->said.tick >= next->said.tick) continue;
            next = frame;
            next_due = due;
        }
        if (next == NULL) return count;
        arrived[count] = use(link, &next->said, slot);
    }
}

/* In lockstep, consume the frame that is on time and then the delayed ones, oldest first. */
static int take_tick(link_t *link, int64_t slot, const link_frame_t **arrived) {
    int count = 0, places = slot <= link->late_slot ? LATE_FRAMES : 1;
    for (int i = 0; i < places; i++) {
        int64_t of = i > 0 ? slot - 1 - LATE_FRAMES + i : slot - 1;
        heard_t *frame = &link->under_way[(uint64_t)of % LATE_FRAMES];
        for (int copy = 0; copy < 2; copy++) {
            bool too_old = slot - 1 - frame->said.tick >= LATE_FRAMES;
            if (frame->due[copy] != slot || frame->on_bus || too_old) continue;
            arrived[count++] = use(link, &frame->said, slot);
        }
    }
    return count;
}

int link_take(link_t *link, int64_t slot, const neighbour_t *other, const link_frame_t **arrived) {
    if (DIRECT_FRAMES && is_punctual(link, slot, other)) return take_punctual(link, slot, arrived);
    bool realtime = IS_REALTIME(link->file);
    int64_t incarnation = other->incarnation;
    if (incarnation != 0 && incarnation != link->incarnation) {
        link->incarnation = incarnation;
        if (realtime) link->newest_tick = link->used_tick = NO_TICK;
        forget(link);
    }
    link->drawn.there = false;
    take_up(link, slot, other);
    deliver_older(link, slot);
    link->delivered_mask = 1;
    link->heard_mask = 0;
    int count = realtime ? take_due(link, slot, arrived) : take_tick(link, slot, arrived);
    link->heard_slot = slot;
    return count;
}
