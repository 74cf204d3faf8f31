/* A network of pipes, for tests: what the board is given comes from standard input, what it says
 * goes to standard output, and no time goes by but what is given too.
 *
 * On the way in a record is a number of hal_kind_t, a time in ns in eight bytes, a size in two, and
 * so many bytes. The time is when it came; of HAL_NOTHING, what the clock says from now on. On the
 * way out it is a destination (see `hal_say`), a size and so many bytes; ASKS_FOR_MORE: all is done
 * that there was to do. Numbers begin with their lowest byte.
 */
#include <stdio.h>
#include <stdlib.h>

#include "hal.h"

#define FIRST_LINK 3
#define TRACE 254
#define ASKS_FOR_MORE 255

static int64_t now_ns;

int64_t hal_now_ns(void) {
    return now_ns;
}

uint64_t hal_random(void) {
    return 0x22446688AACCEF10u; /* Twice the boot that scripts have. */
}

bool hal_open(const board_file_t *file, uint64_t boot) {
    (void)file, (void)boot;
    return true;
}

void hal_close(void) {}

static void tell(int number, const uint8_t *bytes, size_t size) {
    putchar(number);
    putchar((int)(size & 0xFF));
    putchar((int)(size >> 8));
    fwrite(bytes, 1, size, stdout);
}

void hal_say(int place, const frame_t *frame) {
    int number = place < HAL_TO_LINK ? place : FIRST_LINK + place - HAL_TO_LINK;
    tell(place == HAL_TRACE ? TRACE : number, frame->bytes, frame->size);
}

static uint64_t get(int bytes) {
    uint64_t value = 0;
    for (int i = 0; i < bytes; i++) value |= (uint64_t)getchar() << 8 * i;
    return value;
}

void hal_next(hal_event_t *event, int64_t until_ns) {
    (void)until_ns;
    tell(ASKS_FOR_MORE, event->payload, 0);
    event->kind = getchar();
    if (event->kind == EOF) exit(0);
    event->at_ns = (int64_t)get(8);
    event->size = get(2);
    for (size_t i = 0; i < event->size; i++) {
        int byte = getchar();
        if (i < sizeof event->payload) event->payload[i] = (uint8_t)byte;
    }
    if (event->kind == HAL_NOTHING) now_ns = event->at_ns;
}
