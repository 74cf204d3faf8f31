/* The zenoh-pico backend.
 *
 * A zenoh-pico session sends every frame to all its peers, never redials a lost peer, and keeps the
 * declarations of all peers in one table, where equal IDs collide. So each cable has its own
 * session with one peer, and a task that replaces the session when that peer is gone.
 *
 * The shorter lease of the two ends applies, so build zenoh-pico with -DZ_TRANSPORT_LEASE=3600000.
 */
#include <stdio.h>
#include <string.h>

#include "hal_zenoh.h"

#ifndef Z_CONFIG_CONNECT_TIMEOUT_KEY
#error "needs a zenoh-pico later than 1.9.0, built with -DZ_FEATURE_UNSTABLE_API=1"
#endif

#define POLL_MS 50
#define US_PER_S 1000000

typedef struct {
  const char *endpoint;
  bool listens, to_plant;
  z_owned_mutex_t mutex; /* Guards the flags below, and the connection while it is open. */
  bool is_open, had_peer, stopped;
  connection_t connection;
} cable_t;

static cable_t cables[NEIGHBOURS_MAX + 2];
static int cable_count;
static z_owned_mutex_t queue_mutex, clock_mutex;
static z_owned_condvar_t arrived;
static z_clock_t epoch;
static int64_t epoch_s;

/* z_clock_t differs between platforms, and a 32-bit interval in µs overflows after 71 minutes. So
 * measure from an epoch that advances every second. */
int64_t hal_now_ns(void) {
  z_mutex_lock(z_loan_mut(clock_mutex));
  unsigned long elapsed_us = z_clock_elapsed_us(&epoch);
  int64_t now_us = epoch_s * US_PER_S + (int64_t)elapsed_us;
  z_clock_advance_s(&epoch, elapsed_us / US_PER_S);
  epoch_s += (int64_t)(elapsed_us / US_PER_S);
  z_mutex_unlock(z_loan_mut(clock_mutex));
  return now_us * 1000;
}

void queue_lock(void) { z_mutex_lock(z_loan_mut(queue_mutex)); }

void queue_unlock(void) { z_mutex_unlock(z_loan_mut(queue_mutex)); }

void queue_signal(void) { z_condvar_signal(z_loan_mut(arrived)); }

bool queue_wait(int64_t until_ns) {
  int64_t left_ns = until_ns - hal_now_ns();
  if (left_ns <= 0)
    return false;
  z_clock_t end = z_clock_now();
  z_clock_advance_us(&end, (unsigned long)(left_ns / 1000 + 1));
  return z_condvar_wait_until(z_loan_mut(arrived), z_loan_mut(queue_mutex), &end) == 0;
}

/* Work around a framing bug. If a read ends between the two length bytes of a batch, zenoh-pico
 * receives that batch correctly but stays in the state "length incomplete". It then takes the next
 * batch for the rest of a length and loses the stream. While a batch is being delivered, that state
 * is always stale. The caller, the session's read task, holds the lock of the peer list. */
void backend_received(connection_t *connection) {
  _z_session_t *session = _Z_RC_IN_VAL(z_loan(connection->session));
  _z_transport_peer_unicast_slist_t *peers = session->_tp._transport._unicast._peers;
  if (_z_transport_peer_unicast_slist_len(peers) != 1)
    return;
  _z_transport_peer_unicast_t *peer = _z_transport_peer_unicast_slist_value(peers);
  if (peer->flow_state == _Z_FLOW_STATE_PENDING_SIZE)
    peer->flow_state = _Z_FLOW_STATE_INACTIVE;
}

/* One attempt. A handshake can take seconds, so the mutex is not held meanwhile. */
static bool open_cable(cable_t *cable) {
  z_owned_config_t config;
  z_config_default(&config);
  zp_config_insert(z_loan_mut(config), Z_CONFIG_MODE_KEY, "peer");
  zp_config_insert(z_loan_mut(config), cable->listens ? Z_CONFIG_LISTEN_KEY : Z_CONFIG_CONNECT_KEY,
                   cable->endpoint);
  if (!connection_open(&cable->connection, z_move(config), cable->to_plant))
    return false;
  z_mutex_lock(z_loan_mut(cable->mutex));
  cable->is_open = true;
  cable->had_peer = !cable->listens;
  z_mutex_unlock(z_loan_mut(cable->mutex));
  return true;
}

static void on_peer(const z_id_t *id, void *found) {
  (void)id;
  *(bool *)found = true;
}

static bool has_lost_peer(cable_t *cable) {
  bool found = false;
  z_owned_closure_zid_t closure;
  z_closure(&closure, on_peer, NULL, &found);
  z_info_peers_zid(z_loan(cable->connection.session), z_move(closure));
  cable->had_peer |= found;
  return cable->had_peer && !found;
}

static void *maintain(void *argument) {
  cable_t *cable = argument;
  for (;; z_sleep_ms(POLL_MS)) {
    z_mutex_lock(z_loan_mut(cable->mutex));
    bool stopped = cable->stopped, was_open = cable->is_open;
    bool is_open = cable->is_open = was_open && !has_lost_peer(cable);
    z_mutex_unlock(z_loan_mut(cable->mutex));
    if (was_open && !is_open)
      connection_close(&cable->connection);
    if (stopped)
      return NULL;
    if (!is_open)
      open_cable(cable);
  }
}

static uint32_t links_up(void) {
  uint32_t up = 0;
  for (cable_t *cable = cables; cable < cables + cable_count; cable++) {
    z_mutex_lock(z_loan_mut(cable->mutex));
    up |= cable->is_open ? connection_links_up(&cable->connection) : 0;
    z_mutex_unlock(z_loan_mut(cable->mutex));
  }
  return up;
}

/* The reason why zenoh-pico cannot run this board; NULL if it can. */
static const char *unsupported(const board_file_t *file) {
  const char *session = hal_session();
  int above = 0;
  for (int i = 0; i < file->neighbours.count; i++)
    above += file->neighbour_boards.at[i] > file->board;
  if (strncmp(file->listen, "tls/", 4) == 0 || (session && strstr(session, "\"usrpwd\"")))
    return "the run requires authentication, which a board on zenoh-pico does not support; set "
           "rig.security=open";
  if (above > 1)
    return "a branch or a spare link starts at this joint, and zenoh-pico cannot address the "
           "neighbours on one listening port separately; use a built-in board here";
  return NULL;
}

static cable_t *add_cable(const char *endpoint) {
  cable_t *cable = &cables[cable_count++];
  cable->endpoint = endpoint;
  z_mutex_init(&cable->mutex);
  return cable;
}

bool backend_open(const board_file_t *file) {
  const char *reason = unsupported(file);
  if (reason != NULL) {
    fprintf(stderr, "%s, or build the board with zenoh-c\n", reason);
    return false;
  }
  z_mutex_init(&queue_mutex);
  z_mutex_init(&clock_mutex);
  z_condvar_init(&arrived);
  epoch = z_clock_now();
  hal_links_up = links_up;
  for (int i = 0; i < file->dial.count; i++)
    add_cable(file->dial.at[i])->to_plant = i == 0;
  cable_t *listener = add_cable(file->listen);
  listener->listens = true;
  if (!open_cable(listener)) {
    fprintf(stderr, "cannot listen on %s; stop any other board for %s\n", file->listen,
            file->joint);
    return false;
  }
  for (cable_t *cable = cables; cable < cables + cable_count; cable++) {
    z_owned_task_t task;
    if (z_task_init(&task, NULL, maintain, cable) != 0) {
      fprintf(stderr, "cannot start the task for %s; provide more memory\n", cable->endpoint);
      return false;
    }
    z_task_detach(z_move(task));
  }
  return true;
}

void hal_say(int place, const frame_t *frame) {
  for (cable_t *cable = cables; cable < cables + cable_count; cable++) {
    z_mutex_lock(z_loan_mut(cable->mutex));
    if (cable->is_open)
      connection_send(&cable->connection, place, frame);
    z_mutex_unlock(z_loan_mut(cable->mutex));
  }
}

void hal_close(void) {
  for (cable_t *cable = cables; cable < cables + cable_count; cable++) {
    z_mutex_lock(z_loan_mut(cable->mutex));
    if (cable->is_open)
      connection_close(&cable->connection);
    cable->is_open = false;
    cable->stopped = true;
    z_mutex_unlock(z_loan_mut(cable->mutex));
  }
}
