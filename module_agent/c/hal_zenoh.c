/* The board's keys and receive queue, on the API that zenoh-c and zenoh-pico have in common. */
#include "hal_zenoh.h"

#include <stdio.h>

#include "fingerprint.h"

#define QUEUE_MAX 64 /* A board that keeps up has four. */
#define KEY_MAX 160

static int links;
static char fingerprint[FINGERPRINT_BYTES];
static char alive_key[KEY_MAX];
static char sources[HAL_LINK + NEIGHBOURS_MAX][KEY_MAX];
static char places[HAL_TO_LINK + NEIGHBOURS_MAX][KEY_MAX];
static hal_event_t waiting[QUEUE_MAX];
static int first, count;

uint64_t hal_random(void) {
    return z_random_u64();
}

/* Queue a frame for the main loop. A flood loses its damaged frames first, then the oldest. */
static void enqueue(int kind, const z_loaned_bytes_t *payload) {
    z_bytes_reader_t reader = z_bytes_get_reader(payload);
    queue_lock();
    if (count == QUEUE_MAX) {
        first = (first + 1) % QUEUE_MAX;
        count--;
    }
    hal_event_t *event = &waiting[(first + count) % QUEUE_MAX];
    event->kind = kind;
    event->at_ns = hal_now_ns();
    event->size = z_bytes_len(payload); /* Too large a frame is refused by its size. */
    size_t read = z_bytes_reader_read(&reader, event->payload, sizeof event->payload);
    if (count < QUEUE_MAX / 2 || crc32_of(event->payload, read) == CRC_RESIDUE) count++;
    queue_signal();
    queue_unlock();
}

static void on_sample(z_loaned_sample_t *sample, void *context) {
    const subscription_t *subscription = context;
    backend_received(subscription->connection);
    enqueue(subscription->kind, z_sample_payload(sample));
}

static void on_reply(z_loaned_reply_t *reply, void *connection) {
    backend_received(connection);
    if (z_reply_is_ok(reply)) enqueue(HAL_REPLY, z_sample_payload(z_reply_ok(reply)));
}

void hal_next(hal_event_t *event, int64_t until_ns) {
    event->kind = HAL_NOTHING;
    queue_lock();
    while (count == 0 && queue_wait(until_ns)) {}
    if (count > 0) {
        *event = waiting[first];
        first = (first + 1) % QUEUE_MAX;
        count--;
    }
    queue_unlock();
}

#define NAME(key, format, ...) \
    snprintf(key, KEY_MAX, "dec/v%d/%.16s/" format, WIRE_VERSION, file->rig, __VA_ARGS__)

bool hal_open(const board_file_t *file, uint64_t boot) {
    if (!file->portable) libm_fingerprint(fingerprint);
    links = (int)file->neighbours.count;
    NAME(places[HAL_TORQUE], "%.16s/torque", file->joint);
    NAME(places[HAL_STALLED], "%.16s/@stalled", file->joint);
    NAME(places[HAL_TRACE], "%.16s/@trace", file->joint);
    snprintf(places[HAL_ENROL], KEY_MAX, "dec/@enrol/%.16s", file->joint);
    NAME(sources[HAL_OBSERVATION], "plant/%.16s/observation", file->joint);
    NAME(sources[HAL_END], "plant/%s", "@end");
    for (int i = 0; i < links; i++) {
        NAME(places[HAL_TO_LINK + i], "%.16s/link/%.16s", file->joint, file->neighbours.at[i]);
        NAME(sources[HAL_LINK + i], "%.16s/link/%.16s", file->neighbours.at[i], file->joint);
    }
    /* In two halves, because newlib-nano's printf has no %llx. */
    NAME(alive_key, "%.16s/@alive/%08lx%08lx", file->joint, (unsigned long)(boot >> 32),
         (unsigned long)(boot & UINT32_MAX));
    return backend_open(file);
}

static bool subscribe(connection_t *connection, int kind) {
    z_view_keyexpr_t key;
    z_owned_closure_sample_t closure;
    subscription_t *subscription = &connection->subscriptions[kind];
    subscription->connection = connection;
    subscription->kind = kind;
    z_closure(&closure, on_sample, NULL, subscription);
    return z_view_keyexpr_from_str(&key, sources[kind]) == 0 &&
           z_declare_subscriber(z_loan(connection->session), &subscription->subscriber,
                                z_loan(key), z_move(closure), NULL) == 0;
}

static bool advertise(connection_t *connection, int place) {
    z_view_keyexpr_t key;
    z_publisher_options_t options;
    z_publisher_options_default(&options);
    options.congestion_control = Z_CONGESTION_CONTROL_BLOCK;
    options.is_express = true;
    return z_view_keyexpr_from_str(&key, places[place]) == 0 &&
           z_declare_publisher(z_loan(connection->session), &connection->publishers[place],
                               z_loan(key), &options) == 0;
}

/* Links are declared on every session, because `decmesh conform` is plant and neighbours in one. */
static bool declare(connection_t *connection) {
    z_view_keyexpr_t key;
    for (int i = 0; i < links; i++) {
        if (!subscribe(connection, HAL_LINK + i)) return false;
        if (!advertise(connection, HAL_TO_LINK + i)) return false;
    }
    if (!connection->to_plant) return true;
    return subscribe(connection, HAL_OBSERVATION) && subscribe(connection, HAL_END) &&
           advertise(connection, HAL_TORQUE) && advertise(connection, HAL_STALLED) &&
           advertise(connection, HAL_TRACE) && z_view_keyexpr_from_str(&key, alive_key) == 0 &&
           z_liveliness_declare_token(z_loan(connection->session), &connection->alive, z_loan(key),
                                      NULL) == 0;
}

bool connection_open(connection_t *connection, z_moved_config_t *config, bool to_plant) {
    connection->to_plant = to_plant;
    z_internal_null(&connection->alive);
    for (int i = 0; i < HAL_LINK + links; i++) {
        z_internal_null(&connection->subscriptions[i].subscriber);
    }
    for (int i = 0; i < HAL_TO_LINK + links; i++) z_internal_null(&connection->publishers[i]);
    if (z_open(&connection->session, config, NULL) != 0) return false;
    if (declare(connection)) return true;
    connection_close(connection);
    return false;
}

void connection_close(connection_t *connection) {
    for (int i = 0; i < HAL_LINK + links; i++) {
        z_drop(z_move(connection->subscriptions[i].subscriber));
    }
    for (int i = 0; i < HAL_TO_LINK + links; i++) z_drop(z_move(connection->publishers[i]));
    z_drop(z_move(connection->alive));
    z_drop(z_move(connection->session));
}

/* The attachment is the session's ID. It tells the plant which connection to probe. */
static void ask(connection_t *connection, z_moved_bytes_t *payload) {
    z_view_keyexpr_t key;
    z_owned_closure_reply_t closure;
    z_owned_string_t name;
    z_owned_bytes_t attachment;
    z_get_options_t options;
    z_id_t id = z_info_zid(z_loan(connection->session));
    z_id_to_string(&id, &name);
    const char *digits = z_string_data(z_loan(name)), *end = digits + z_string_len(z_loan(name));
    while (digits < end && *digits == '0') digits++; /* Only zenoh-pico pads it. */
    z_bytes_copy_from_buf(&attachment, (const uint8_t *)digits, (size_t)(end - digits));
    z_drop(z_move(name));
    z_get_options_default(&options);
    options.payload = payload;
    options.attachment = z_move(attachment);
    options.timeout_ms = 1000;
    /* By default Zenoh holds a reply until the query ends, and frames can overtake it. */
    options.consolidation = z_query_consolidation_none();
    z_closure(&closure, on_reply, NULL, connection);
    z_view_keyexpr_from_str_unchecked(&key, places[HAL_ENROL]);
    z_get(z_loan(connection->session), z_loan(key), fingerprint, z_move(closure), &options);
}

void connection_send(connection_t *connection, int place, const frame_t *frame) {
    z_owned_bytes_t payload;
    if (place < HAL_TO_LINK && !connection->to_plant) return;
    z_bytes_copy_from_buf(&payload, frame->bytes, frame->size);
    if (place == HAL_ENROL) {
        ask(connection, z_move(payload));
    } else {
        z_publisher_put(z_loan(connection->publishers[place]), z_move(payload), NULL);
    }
}

uint32_t connection_links_up(const connection_t *connection) {
    uint32_t up = 0;
    for (int i = 0; i < links; i++) {
        z_matching_status_t status;
        const z_loaned_publisher_t *publisher = z_loan(connection->publishers[HAL_TO_LINK + i]);
        if (z_publisher_get_matching_status(publisher, &status) == 0 && status.matching) {
            up |= 1u << i;
        }
    }
    return up;
}
