#include "bus.h"

static void remove_frame(queued_frame_t *queue, size_t place) {
  memmove(queue + place, queue + place + 1, (QUEUE_PLACES - 1 - place) * sizeof *queue);
}

/* Return the link of the highest priority that has a queued frame. */
static int64_t first_waiting(const bus_t *bus, const arbiter_t *arbiter) {
  for (int64_t link = arbiter->link_start; link < arbiter->link_stop; link++) {
    if (bus->queues[link][0].size_bytes != 0)
      return link;
  }
  return NO_LINK;
}

static bool has_offers(const bus_t *bus, const arbiter_t *arbiter) {
  for (int64_t link = arbiter->link_start; link < arbiter->link_stop; link++) {
    if (bus->links[link].offered_bytes != 0)
      return true;
  }
  return false;
}

static int64_t next_start_ns(const bus_t *bus, const arbiter_t *arbiter, int64_t offers_ns) {
  int64_t ready_ns = first_waiting(bus, arbiter) == NO_LINK ? offers_ns : 0;
  int64_t idle_ns = later(arbiter->now_ns, arbiter->free_ns), period_ns = arbiter->slot_period_ns;
  int64_t start_ns = later(idle_ns, earlier(ready_ns, arbiter->background_ns));
  if (period_ns == 0)
    return start_ns;
  start_ns = later(start_ns, arbiter->slot_first_ns);
  return start_ns + (period_ns - (start_ns - arbiter->slot_first_ns) % period_ns) % period_ns;
}

/* When a queue overflows, its oldest frame that has not started is dropped. */
static void enqueue(bus_t *bus, int64_t link, int64_t ready_ns) {
  queued_frame_t *queue = bus->queues[link];
  size_t length = 0, started = queue[0].fragments_sent != 0;
  while (queue[length].size_bytes != 0)
    length++;
  queue[length++] = (queued_frame_t){bus->links[link].offered_bytes, ready_ns, 0};
  if ((int64_t)(length - started) > bus->rules->queue_frames) {
    bus_settle(bus, link, queue[started].ready_ns, DROPPED, 0);
    remove_frame(queue, started);
  }
}

/* Deliver the frame that has ended, and queue the offered frames if they are ready. */
static void advance_to(bus_t *bus, arbiter_t *arbiter, int64_t time_ns, int64_t *offers_ns) {
  arbiter->now_ns = time_ns;
  if (arbiter->ending_link != NO_LINK && arbiter->free_ns <= time_ns) {
    bus_settle(bus, arbiter->ending_link, arbiter->ending_ready_ns, DELIVERED,
               arbiter->ending_arrived_ns);
    arbiter->ending_link = NO_LINK;
  }
  if (*offers_ns > time_ns)
    return;
  for (int64_t link = arbiter->link_start; link < arbiter->link_stop; link++) {
    if (bus->links[link].offered_bytes != 0)
      enqueue(bus, link, *offers_ns);
  }
  *offers_ns = NEVER_NS;
}

static void transmit_frame(bus_t *bus, arbiter_t *arbiter, int64_t link) {
  queued_frame_t *queue = bus->queues[link], frame = queue[0];
  fragments_t fragments = bus->fragments[frame.size_bytes];
  bool in_slot = arbiter->slot_period_ns != 0;
  bool ends = in_slot || frame.fragments_sent + 1 == fragments.number;
  int64_t length_ns = ends ? fragments.last_ns : fragments.first_ns;
  if (in_slot)
    length_ns += (fragments.number - 1) * fragments.first_ns;
  queue[0].fragments_sent++;
  if (ends)
    remove_frame(queue, 0);
  if (in_slot && length_ns > arbiter->slot_length_ns) {
    bus_settle(bus, link, frame.ready_ns, DROPPED, 0);
    return;
  }
  arbiter->free_ns = arbiter->now_ns + length_ns;
  if (ends) {
    arbiter->ending_link = link;
    arbiter->ending_bytes = frame.size_bytes;
    arbiter->ending_ready_ns = frame.ready_ns;
    arbiter->ending_arrived_ns = arbiter->free_ns;
  }
  bus_occupy(bus, arbiter, link, frame);
}

void transmit_background(bus_t *bus, arbiter_t *arbiter) {
  arbiter->background_ns += arbiter->background_period_ns;
  arbiter->free_ns = arbiter->now_ns + arbiter->background_length_ns;
  bus_occupy(bus, arbiter, NO_LINK, (queued_frame_t){0});
}

void arbiter_run(bus_t *bus, arbiter_t *arbiter, int64_t ready_ns, int64_t end_ns) {
  int64_t offers_ns = has_offers(bus, arbiter) ? ready_ns : NEVER_NS, start_ns;
  while ((start_ns = next_start_ns(bus, arbiter, offers_ns)) < end_ns) {
    advance_to(bus, arbiter, start_ns, &offers_ns);
    if (arbiter->background_ns <= start_ns)
      transmit_background(bus, arbiter);
    else
      transmit_frame(bus, arbiter, first_waiting(bus, arbiter));
  }
  advance_to(bus, arbiter, end_ns, &offers_ns);
}

void discard_frames(bus_t *bus, int64_t link, int64_t ready_before_ns, bus_status_t status) {
  arbiter_t *arbiter = &bus->arbiters[bus->links[link].arbiter];
  queued_frame_t *queue = bus->queues[link];
  if (arbiter->ending_link == link && arbiter->ending_ready_ns < ready_before_ns) {
    bus_settle(bus, link, arbiter->ending_ready_ns, status, 0);
    arbiter->ending_link = NO_LINK;
  }
  while (queue[0].size_bytes != 0 && queue[0].ready_ns < ready_before_ns) {
    bus_settle(bus, link, queue[0].ready_ns, status, 0);
    remove_frame(queue, 0);
  }
}
