#include "trace.h"

#include <string.h>

enum { TRACE_FRAME_KIND = 8, ENTRY_FIELDS = 9, BEFORE_PERIODS_MAX = 63 };
enum { MARK_LATE = 1, MARK_BEGAN = 2, MARK_LATCHED = 4, MARK_MISSED_EPOCH = 8 };

static void clear_arrivals(trace_t *trace, int link) {
  for (int i = 0; i < WAITING_MAX; i++)
    trace->arrived[link][i] = NO_TICK;
}

void trace_begin(trace_t *trace, const board_t *board) {
  memset(trace, 0, sizeof *trace);
  trace->board = board;
  trace->played_round = NO_TICK;
  for (int link = 0; link < NEIGHBOURS_MAX; link++)
    clear_arrivals(trace, link);
}

void trace_arrived(trace_t *trace, int link, int64_t tick) {
  int64_t *ticks = trace->arrived[link];
  for (int i = 0; i < WAITING_MAX && tick != ticks[i]; i++) {
    if (tick > ticks[i]) {
      int64_t older = ticks[i];
      ticks[i] = tick;
      tick = older;
    }
  }
}

/* The bits of `before`: which older frames the slot consumed together with the newest one. */
static int64_t older_frames(const trace_t *trace, int index) {
  const link_t *link = &trace->board->links[index];
  bool same_sender = link->incarnation == trace->incarnation[index];
  int64_t consumed_until = same_sender ? trace->used_tick[index] : NO_TICK, bits = 0;
  for (int i = 0; i < WAITING_MAX; i++) {
    int64_t tick = trace->arrived[index][i], age = (link->used_tick - tick) / link->period;
    if (tick > consumed_until && age >= 1 && age <= BEFORE_PERIODS_MAX)
      bits |= (int64_t)1 << (age - 1);
  }
  return bits;
}

static int election_marks(const trace_t *trace) {
  const board_file_t *file = trace->board->file;
  const election_t *election = &trace->board->election;
  int64_t before = trace->played_round, now = election->played_round;
  if (now == before)
    return 0;
  int64_t round = now % (file->period_ticks / file->ticks_per_round);
  if (round == 0)
    return MARK_BEGAN;
  if (before == NO_TICK)
    return 0; /* The board joined during this epoch. */
  int latched = election->playing ? 0 : MARK_LATCHED;
  if (before < now - round)
    return MARK_MISSED_EPOCH | (round < file->rounds ? latched : 0);
  return trace->electing ? latched : 0;
}

/* Append an entry, unless the frame is too full for it. */
static bool append(trace_t *trace, const own_time_t *time, int64_t woke_ns, int64_t sent_ns) {
  const board_t *board = trace->board;
  const trace_deltas_t *previous = &trace->previous;
  trace_deltas_t now = {time->last_slot, floor_div(woke_ns, 1000), board->now.about.tick, {0}};
  writer_t to = {trace->body, trace->size, TRACE_BODY_BYTES};
  write_array(&to, ENTRY_FIELDS);
  write_int(&to, now.slot - previous->slot);
  write_int(&to, now.woke_us - previous->woke_us);
  write_int(&to, time->late_ns / 1000);
  write_int(&to, (sent_ns - woke_ns) / 1000);
  write_int(&to, floor_div(time->into_slot_ns, 1000));
  write_int(&to, now.seen_tick - previous->seen_tick);
  write_int(&to, time->skipped);
  write_int(&to, election_marks(trace) | (sent_ns > time->next_ns ? MARK_LATE : 0));
  write_array(&to, (uint32_t)board->file->neighbours.count);
  for (int link = 0; link < board->file->neighbours.count; link++) {
    now.newest_tick[link] = board->links[link].used_tick;
    write_array(&to, 2);
    write_int(&to, now.newest_tick[link] - previous->newest_tick[link]);
    write_int(&to, older_frames(trace, link));
  }
  if (to.size > to.room)
    return false;
  trace->size = to.size;
  trace->entries++;
  trace->previous = now;
  return true;
}

bool trace_add(trace_t *trace, const own_time_t *time, int64_t woke_ns, int64_t sent_ns,
               frame_t *full) {
  const board_t *board = trace->board;
  bool flushed = !append(trace, time, woke_ns, sent_ns) && trace_flush(trace, full);
  if (flushed)
    append(trace, time, woke_ns, sent_ns);
  trace->played_round = board->election.played_round;
  trace->electing = board->election.playing;
  for (int link = 0; link < board->file->neighbours.count; link++) {
    trace->used_tick[link] = board->links[link].used_tick;
    trace->incarnation[link] = board->links[link].incarnation;
    if (board->now.neighbours[link].incarnation != 0) /* Otherwise its frames keep waiting. */
      clear_arrivals(trace, link);
  }
  return flushed;
}

bool trace_flush(trace_t *trace, frame_t *frame) {
  if (trace->entries == 0)
    return false;
  writer_t to = {frame->bytes, 0, FRAME_BYTES_MAX};
  write_array(&to, 3);
  write_int(&to, WIRE_VERSION);
  write_int(&to, TRACE_FRAME_KIND);
  write_array(&to, 3);
  write_int(&to, trace->board->run_id);
  write_int(&to, trace->board->incarnation);
  write_array(&to, trace->entries);
  memcpy(to.bytes + to.size, trace->body, trace->size);
  to.size += trace->size;
  frame->size = write_crc32(&to);
  trace->size = trace->entries = 0;
  memset(&trace->previous, 0, sizeof trace->previous);
  return true;
}
