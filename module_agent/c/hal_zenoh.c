/* The network of a board on zenoh-pico, later than 1.9.0.
 *
 * It keeps what its peers declare in one table, by numbers that each peer gives by itself. Two that
 * give the same number hide each other's subscribers, and of a token it hangs up on the second. So
 * frames are put without a publisher, which would hold back what it thinks nobody hears, and this
 * board begins to count at a random number. The shorter lease of both sides counts, so build it
 * with that of the specification: -DZ_TRANSPORT_LEASE=3600000.
 */
#include <stdio.h>
#include <zenoh-pico.h>

#include "fingerprint.h"
#include "hal.h"

#ifndef Z_CONFIG_CONNECT_TIMEOUT_KEY
#error "zenoh-pico later than 1.9.0 with -DZ_FEATURE_UNSTABLE_API=1; others dial each peer once"
#endif

#define QUEUE_MAX 64 /* A board that keeps up has four. */
#define KEY_MAX 160

static z_owned_session_t session;
static z_owned_liveliness_token_t alive;
static z_owned_subscriber_t subscribers[HAL_LINK + NEIGHBOURS_MAX];
static char fingerprint[FINGERPRINT_BYTES];
static char places[HAL_TO_LINK + NEIGHBOURS_MAX][KEY_MAX];
static z_owned_mutex_t mutex;
static z_owned_condvar_t arrived;
static hal_event_t waiting[QUEUE_MAX];
static int first, count;

int64_t hal_now_ns(void) {
    z_clock_t now = z_clock_now();
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

uint64_t hal_random(void) {
    return z_random_u64();
}

/* Leave what has come for the thread that thinks. In a storm what is damaged is not let in, and the
 * oldest make room for the rest.
 */
static void leave(int kind, const z_loaned_bytes_t *payload) {
    z_bytes_reader_t reader = z_bytes_get_reader(payload);
    z_mutex_lock(z_loan_mut(mutex));
    if (count == QUEUE_MAX) {
        first = (first + 1) % QUEUE_MAX;
        count--;
    }
    hal_event_t *event = &waiting[(first + count) % QUEUE_MAX];
    event->kind = kind;
    event->at_ns = hal_now_ns();
    event->size = z_bytes_len(payload); /* Too large a frame is refused by its size. */
    size_t read = z_bytes_reader_read(&reader, event->payload, FRAME_BYTES_MAX);
    if (count < QUEUE_MAX / 2 || crc32_of(event->payload, read) == CRC_RESIDUE) count++;
    z_condvar_signal(z_loan_mut(arrived));
    z_mutex_unlock(z_loan_mut(mutex));
}

static void on_sample(z_loaned_sample_t *sample, void *kind) {
    leave((int)(intptr_t)kind, z_sample_payload(sample));
}

static void on_reply(z_loaned_reply_t *reply, void *context) {
    (void)context;
    if (z_reply_is_ok(reply)) leave(HAL_REPLY, z_sample_payload(z_reply_ok(reply)));
}

void hal_next(hal_event_t *event, int64_t until_ns) {
    z_clock_t until = z_clock_now();
    int64_t patience_ns = until_ns - hal_now_ns();
    if (patience_ns > 0) z_clock_advance_us(&until, (unsigned long)(patience_ns / 1000 + 1));
    event->kind = HAL_NOTHING;
    z_mutex_lock(z_loan_mut(mutex));
    while (count == 0) {
        if (z_condvar_wait_until(z_loan_mut(arrived), z_loan_mut(mutex), &until) != 0) break;
    }
    if (count > 0) {
        *event = waiting[first];
        first = (first + 1) % QUEUE_MAX;
        count--;
    }
    z_mutex_unlock(z_loan_mut(mutex));
}

static bool hear(int kind, const char *key) {
    z_view_keyexpr_t expression;
    z_owned_closure_sample_t closure;
    z_closure(&closure, on_sample, NULL, (void *)(intptr_t)kind);
    return z_view_keyexpr_from_str(&expression, key) == 0 &&
           z_declare_subscriber(z_loan(session), &subscribers[kind], z_loan(expression),
                                z_move(closure), NULL) == 0;
}

#define NAME(key, format, ...) \
    snprintf(key, KEY_MAX, "dec/v%d/%.16s/" format, WIRE_VERSION, file->rig, __VA_ARGS__)

static bool declare(const board_file_t *file, uint64_t boot) {
    char key[KEY_MAX];
    z_view_keyexpr_t expression;
    NAME(places[HAL_TORQUE], "%.16s/torque", file->joint);
    NAME(places[HAL_STALLED], "%.16s/@stalled", file->joint);
    snprintf(places[HAL_ENROL], KEY_MAX, "dec/@enrol/%.16s", file->joint);
    NAME(key, "plant/%.16s/observation", file->joint);
    bool done = hear(HAL_OBSERVATION, key);
    NAME(key, "plant/%s", "@end");
    done = done && hear(HAL_END, key);
    for (int i = 0; i < file->neighbours.count; i++) {
        NAME(places[HAL_TO_LINK + i], "%.16s/link/%.16s", file->joint, file->neighbours.at[i]);
        NAME(key, "%.16s/link/%.16s", file->neighbours.at[i], file->joint);
        done = done && hear(HAL_LINK + i, key);
    }
    NAME(key, "%.16s/@alive/%016llx", file->joint, (unsigned long long)boot);
    return done && z_view_keyexpr_from_str(&expression, key) == 0 &&
           z_liveliness_declare_token(z_loan(session), &alive, z_loan(expression), NULL) == 0;
}

bool hal_open(const board_file_t *file, uint64_t boot) {
    z_owned_config_t config;
    if (!file->portable) libm_fingerprint(fingerprint);
    z_config_default(&config);
    zp_config_insert(z_loan_mut(config), Z_CONFIG_MODE_KEY, "peer");
    zp_config_insert(z_loan_mut(config), Z_CONFIG_CONNECT_TIMEOUT_KEY, "-1"); /* for ever */
    zp_config_insert(z_loan_mut(config), Z_CONFIG_LISTEN_KEY, file->listen);
    for (int i = 0; i < file->dial.count; i++) {
        zp_config_insert(z_loan_mut(config), Z_CONFIG_CONNECT_KEY, file->dial.at[i]);
    }
    z_mutex_init(&mutex);
    z_condvar_init(&arrived);
    if (z_open(&session, z_move(config), NULL) != 0) return false;
    _Z_RC_IN_VAL(z_loan(session))->_entity_id = (uint32_t)boot >> 2; /* No function has it. */
    return declare(file, boot);
}

void hal_close(void) {
    z_drop(z_move(session));
}

static void ask(const z_loaned_keyexpr_t *expression, z_moved_bytes_t *payload) {
    z_owned_closure_reply_t closure;
    z_get_options_t options;
    z_get_options_default(&options);
    options.payload = payload;
    options.timeout_ms = 1000;
    z_closure(&closure, on_reply, NULL, NULL);
    z_get(z_loan(session), expression, fingerprint, z_move(closure), &options);
}

void hal_say(int place, const frame_t *frame) {
    z_view_keyexpr_t expression;
    z_owned_bytes_t payload;
    z_put_options_t options;
    z_put_options_default(&options);
    options.congestion_control = Z_CONGESTION_CONTROL_BLOCK;
    options.is_express = true;
    z_view_keyexpr_from_str_unchecked(&expression, places[place]);
    z_bytes_copy_from_buf(&payload, frame->bytes, frame->size);
    if (place == HAL_ENROL) {
        ask(z_loan(expression), z_move(payload));
    } else {
        z_put(z_loan(session), z_loan(expression), z_move(payload), &options);
    }
}
