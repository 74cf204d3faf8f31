#include "encoding.h"

#include <string.h>

#include "module_agent/c/compact.h"

void encode_links(board_t *board) {
  for (int i = 0; i < board->file->neighbours.count; i++) {
    if (has_feature(board->file, FEATURE_COMPACT_FRAME))
      write_compact(&board->said[i], &current_output(board)->links[i]);
    else
      write_link_frame(&board->said[i], &current_output(board)->links[i]);
  }
}

void encode_torque(board_t *board) {
  uint32_t links = (uint32_t)board->file->neighbours.count;
  link_use_t receipts[LINKS_MAX];
  for (uint32_t i = 0; i < links; i++) {
    const link_t *link = &board->links[i];
    int64_t size = has_feature(board->file, FEATURE_BUS) ? (int64_t)board->said[i].size : 0;
    receipts[i] = (link_use_t){(int64_t)link->heard_mask, sent_crc(&board->said[i]),
                               link->unheard_ticks, size};
  }
  write_torque_frame(&board->torque, &current_output(board)->torque, receipts, links);
}

bool is_punctual(const board_t *board) {
  for (uint32_t i = 0; i < board->now.neighbour_count; i++) {
    if (board->links[i].delivered_mask != 1)
      return false;
  }
  return true;
}

/* Write the command, within a `BusOrder` if the board needs one. */
static void write_command(writer_t *to, const seen_t *now, const board_t *board) {
  if (is_punctual(board)) {
    write_bytes(to, now->command, now->command_size);
    return;
  }
  uint8_t bytes[FRAME_BYTES_MAX];
  writer_t order = {bytes, 0, sizeof bytes};
  write_array(&order, 3);
  write_int(&order, BUS_ORDER_TAG);
  write_array(&order, now->neighbour_count);
  for (uint32_t i = 0; i < now->neighbour_count; i++)
    write_unsigned(&order, board->links[i].delivered_mask);
  write_bytes(&order, now->command, now->command_size);
  write_bytes(to, bytes, order.size);
}

/* Without a `board`, the observation has no command. */
static void write_observation(const seen_t *now, const board_t *board, frame_t *frame) {
  writer_t to = {frame->bytes, 0, FRAME_BYTES_MAX};
  double readings[READINGS_NUMBERS];
  memcpy(readings, &now->readings, sizeof readings);
  write_array(&to, 3);
  write_int(&to, WIRE_VERSION);
  write_int(&to, OBSERVATION_KIND);
  write_array(&to, OBSERVATION_FIELDS + now->roll.present);
  write_int(&to, now->about.run_id);
  write_int(&to, now->about.incarnation);
  write_int(&to, now->about.tick);
  write_array(&to, READINGS_FIELDS);
  for (int i = 0; i < READINGS_NUMBERS; i++)
    write_float(&to, readings[i]);
  if (board == NULL)
    write_bytes(&to, "", 0);
  else
    write_command(&to, now, board);
  write_array(&to, now->neighbour_count);
  for (uint32_t i = 0; i < now->neighbour_count; i++) {
    write_array(&to, NEIGHBOUR_FIELDS);
    write_int(&to, now->neighbours[i].incarnation);
    write_int(&to, now->neighbours[i].completed_tick);
    write_int(&to, now->neighbours[i].waits);
  }
  if (now->roll.present) {
    write_array(&to, ROLL_READINGS);
    write_float(&to, now->roll.rad);
    write_float(&to, now->roll.rad_s);
  }
  frame->size = write_crc32(&to);
}

FLATTEN void encode_observation(const seen_t *now, const board_t *board, frame_t *frame) {
  write_observation(now, board, frame);
}

void encode_plain_observation(const seen_t *now, frame_t *frame) {
  write_observation(now, NULL, frame);
}
