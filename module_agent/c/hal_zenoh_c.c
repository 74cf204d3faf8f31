/* The zenoh-c backend, for POSIX hosts. One session, configured by the `session` file, handles
 * routing, reconnection and authentication. */
#define _POSIX_C_SOURCE 200809L

#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include "hal_zenoh.h"

#define NS_PER_S 1000000000
#ifdef __APPLE__ /* It has no pthread_condattr_setclock. */
#define WAIT_CLOCK CLOCK_REALTIME
#else
#define WAIT_CLOCK CLOCK_MONOTONIC
#endif

static connection_t connection;
static bool is_open;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t arrived;

static int64_t read_ns(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return (int64_t)now.tv_sec * NS_PER_S + now.tv_nsec;
}

int64_t hal_now_ns(void) { return read_ns(CLOCK_MONOTONIC); }

void queue_lock(void) { pthread_mutex_lock(&mutex); }

void queue_unlock(void) { pthread_mutex_unlock(&mutex); }

void queue_signal(void) { pthread_cond_signal(&arrived); }

bool queue_wait(int64_t until_ns) {
  int64_t left_ns = until_ns - hal_now_ns(), end_ns = read_ns(WAIT_CLOCK) + left_ns;
  struct timespec end = {.tv_sec = end_ns / NS_PER_S, .tv_nsec = end_ns % NS_PER_S};
  return left_ns > 0 && pthread_cond_timedwait(&arrived, &mutex, &end) == 0;
}

void backend_received(connection_t *receiver) { (void)receiver; }

static uint32_t links_up(void) { return connection_links_up(&connection); }

bool backend_open(const board_file_t *file) {
  pthread_condattr_t attributes;
  pthread_condattr_init(&attributes);
#ifndef __APPLE__
  pthread_condattr_setclock(&attributes, WAIT_CLOCK);
#endif
  pthread_cond_init(&arrived, &attributes);
  pthread_condattr_destroy(&attributes);

  z_owned_config_t config;
  const char *text = hal_session();
  zc_try_init_log_from_env();
  if (text == NULL || zc_config_from_str(&config, text) != 0) {
    fputs("session: the board configuration must name a valid Zenoh configuration file\n", stderr);
    return false;
  }
  hal_links_up = links_up;
  is_open = connection_open(&connection, z_move(config), true);
  if (!is_open)
    fprintf(stderr,
            "cannot open a session on %s; stop any other board for %s, or set RUST_LOG=warn for "
            "details\n",
            file->listen, file->joint);
  return is_open;
}

void hal_say(int place, const frame_t *frame) { connection_send(&connection, place, frame); }

void hal_close(void) {
  if (is_open)
    connection_close(&connection);
  is_open = false;
}
