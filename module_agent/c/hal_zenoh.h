/* The interface between hal_zenoh.c and its two backends, hal_zenoh_c.c and hal_zenoh_pico.c.
 * A backend owns the sessions, the clock and the lock of the receive queue. */
#pragma once

#ifdef WITH_ZENOH_C
#include <zenoh.h>
#else
#include <zenoh-pico.h>
#endif

#include "hal.h"

typedef struct connection connection_t;

typedef struct {
  connection_t *connection;
  int kind;
  z_owned_subscriber_t subscriber;
} subscription_t;

/* A session and the board's declarations on it. */
struct connection {
  z_owned_session_t session;
  bool to_plant; /* If false, it carries only link frames. */
  z_owned_liveliness_token_t alive;
  subscription_t subscriptions[HAL_LINK + NEIGHBOURS_MAX];
  z_owned_publisher_t publishers[HAL_TO_LINK + NEIGHBOURS_MAX];
};

/* hal_zenoh.c */
/* Open a session and declare the board's keys. On failure nothing is left to close. */
bool connection_open(connection_t *connection, z_moved_config_t *config, bool to_plant);
void connection_close(connection_t *connection);
/* Send a frame if a peer of this session subscribes to it. */
void connection_send(connection_t *connection, int place, const frame_t *frame);
uint32_t connection_links_up(const connection_t *connection);

/* The backend, which also implements hal_now_ns, hal_say and hal_close. */
bool backend_open(const board_file_t *file);     /* as hal_open */
void backend_received(connection_t *connection); /* Called in the library's receive callbacks. */
void queue_lock(void);
void queue_unlock(void);
void queue_signal(void);
bool queue_wait(int64_t until_ns); /* Call with the lock held. Returns false on timeout. */
