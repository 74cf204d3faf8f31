#include "trace.h"

#include <string.h>

enum { TRACE_FRAME_KIND = 8, ENTRY_FIELDS = 9 };
enum { MARK_LATE = 1, MARK_BEGAN = 2, MARK_LATCHED = 4, MARK_MISSED_EPOCH = 8 };

void trace_begin(trace_t *trace, const board_t *board) {
  memset(trace, 0, sizeof *trace);
  trace->board = board;
  trace->played_round = NO_TICK;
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
  int64_t slot = board->next_slot - 1, behind = time->last_slot - slot;
  int64_t phase_ns = time->into_slot_ns + behind * time->period_ticks * time->tick_ns;
  trace_deltas_t now = {slot, floor_div(woke_ns, 1000), board->now.about.tick, {0}};
  writer_t to = {trace->body, trace->size, TRACE_BODY_BYTES};
  write_array(&to, ENTRY_FIELDS);
  write_int(&to, now.slot - previous->slot);
  write_int(&to, now.woke_us - previous->woke_us);
  write_int(&to, time->late_ns / 1000);
  write_int(&to, (sent_ns - woke_ns) / 1000);
  write_int(&to, floor_div(phase_ns, 1000));
  write_int(&to, now.seen_tick - previous->seen_tick);
  write_int(&to, slot == time->first_slot ? time->skipped : 0);
  write_int(&to, election_marks(trace) | (behind > 0 || sent_ns > time->next_ns ? MARK_LATE : 0));
  write_array(&to, (uint32_t)board->file->neighbours.count);
  for (int link = 0; link < board->file->neighbours.count; link++) {
    now.newest_tick[link] = board->links[link].used_tick;
    write_array(&to, 2);
    write_int(&to, now.newest_tick[link] - previous->newest_tick[link]);
    write_int(&to, board->links[link].used_before);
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
