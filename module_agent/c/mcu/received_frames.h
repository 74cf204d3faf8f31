/* The receive queue of a link on the chip, in place of the link-fault simulator. */
#pragma once

#include "../link.h"

/* Decodes a frame that arrived in this tick. Returns false if the queue is full. */
bool receive_frame(link_t *link, const uint8_t *payload, size_t size);
