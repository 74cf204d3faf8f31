#include "mailbox.h"

#include <string.h>

enum { OWNER_HOST, OWNER_FIRMWARE };

/* The emulator finds this variable by its name. */
struct {
  volatile uint32_t version, owner, size;
  uint8_t records[MAILBOX_BYTES];
} decmesh_mailbox;

static size_t reply_size;

static size_t record_bytes(size_t payload_size) {
  return sizeof(record_t) + (payload_size + 3) / 4 * 4;
}

void mailbox_wait(void) {
  decmesh_mailbox.version = MAILBOX_VERSION;
  decmesh_mailbox.size = reply_size;
  decmesh_mailbox.owner = OWNER_HOST;
  do
    __asm__ volatile("wfi" ::: "memory");
  while (decmesh_mailbox.owner != OWNER_FIRMWARE);
  reply_size = 0;
}

const record_t *mailbox_next(const record_t *record) {
  const uint8_t *first = decmesh_mailbox.records;
  const uint8_t *next = record ? (const uint8_t *)record + record_bytes(record->size) : first;
  return next < first + decmesh_mailbox.size ? (const record_t *)(const void *)next : NULL;
}

void mailbox_reply(record_kind_t kind, int link, const void *payload, size_t size) {
  if (reply_size + record_bytes(size) > MAILBOX_BYTES)
    return; /* The host reports the missing record. */
  record_t *record = (record_t *)(void *)&decmesh_mailbox.records[reply_size];
  memmove(record->payload, payload, size);
  record->kind = (uint8_t)kind;
  record->link = (uint8_t)link;
  record->size = (uint16_t)size;
  reply_size += record_bytes(size);
}
