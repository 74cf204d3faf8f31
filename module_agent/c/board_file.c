#include <string.h>

#include "board.h"
#include "decimal.h"

/* Read what stands at a place of the file; gives what follows it, NULL if it is of another type. */
static const char *read_value(const char *at, int type, char *value) {
    while (*at == ' ') at++;
    if (type == INTEGER) return parse_integer(at, (int64_t *)(void *)value);
    if (type == REAL) return parse_real(at, (double *)(void *)value);
    const char *quote = *at == '"' ? strchr(at + 1, '"') : NULL; /* There is none in a text. */
    if (quote == NULL || quote - at > (ptrdiff_t)sizeof(text_t)) return NULL;
    memcpy(value, at + 1, (size_t)(quote - at - 1));
    return quote + 1;
}

static bool read_array_of(const char *at, int type, int most, char *value) {
    static const size_t SIZES[] = {sizeof(int64_t), sizeof(double), sizeof(text_t)};
    int64_t *count = (int64_t *)(void *)value; /* The values follow it. */
    for (*count = 0; at != NULL && *at != ']'; ++*count) {
        if (*count == most) return false;
        at = read_value(at, type, value + sizeof *count + SIZES[type] * (size_t)*count);
        if (at != NULL && *at == ',') at++;
    }
    return at != NULL;
}

/* The text after `"key":`, or NULL. */
static const char *find_value(const char *text, const char *key) {
    size_t length = strlen(key);
    for (const char *at = strchr(text, '"'); at != NULL; at = strchr(at + 1, '"')) {
        if (strncmp(at + 1, key, length) != 0) continue;
        if (strncmp(at + 1 + length, "\":", 2) == 0) return at + length + 3;
    }
    return NULL;
}

static const char *exceeded_capacity(const board_file_t *file) {
    if (PORTABLE_ONLY && !file->portable) return "portable: this build has no libm (PORTABLE_ONLY)";
    if (file->neighbours.count > LINKS_MAX) return "neighbours: more than LINKS_MAX of this build";
    if (file->lumped_delay_ticks > LUMPED_DELAY_TICKS_MAX) {
        return "lumped_delay_ticks: too long for SAMPLES of this build";
    }
    for (int i = 0; i < file->neighbours.count; i++) {
        if (link_can_simulate(&file->link_faults.at[i * PARAMETERS])) continue;
        return "link_faults: delay and jitter are too long for LATE_FRAMES of this build";
    }
    return NULL;
}

const char *read_board_file(const char *text, board_file_t *file) {
    memset(file, 0, sizeof *file);
    for (size_t i = 0; i < sizeof BOARD_FILE / sizeof *BOARD_FILE; i++) {
        char *value = (char *)file + BOARD_FILE[i].place;
        const char *at = find_value(text, BOARD_FILE[i].key);
        if (at == NULL && BOARD_FILE[i].optional) continue;
        int type = BOARD_FILE[i].type, most = BOARD_FILE[i].most;
        bool read = at != NULL;
        if (read && most == 0) read = read_value(at, type, value) != NULL;
        if (read && most > 0) read = *at == '[' && read_array_of(at + 1, type, most, value);
        if (!read) return BOARD_FILE[i].key;
    }
    int64_t above = 0;
    const int64_t *other = file->neighbour_boards.at, *end = other + file->neighbours.count;
    while (other < end) above += *other++ > file->board;
    if (file->version != WIRE_VERSION) return "version";
    if (file->plain != 1) return "plain: 0, so the scenario asks for more";
    if (above > 1) return "neighbours: the C board does not support branching";
    return exceeded_capacity(file);
}
