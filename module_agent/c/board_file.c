#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "board.h"

/* Read what stands at a place of the file; gives what follows it, NULL if it is of another type. */
static const char *read_value(const char *at, int type, char *value) {
    char *end = NULL;
    if (type == INTEGER) *(int64_t *)value = strtoll(at, &end, 10);
    if (type == REAL) *(double *)value = strtod(at, &end);
    if (type != TEXT) return end == at ? NULL : end;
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

const char *read_board_file(const char *text, board_file_t *file) {
    memset(file, 0, sizeof *file);
    for (size_t i = 0; i < sizeof BOARD_FILE / sizeof *BOARD_FILE; i++) {
        char key[sizeof(text_t)], *value = (char *)file + BOARD_FILE[i].place;
        int length = snprintf(key, sizeof key, "\"%s\":", BOARD_FILE[i].key);
        const char *at = strstr(text, key);
        if (at == NULL && BOARD_FILE[i].optional) continue;
        int type = BOARD_FILE[i].type, most = BOARD_FILE[i].most;
        bool read = at != NULL;
        if (read && most == 0) read = read_value(at + length, type, value) != NULL;
        if (read && most > 0) read = read_array_of(at + length + 1, type, most, value);
        if (!read) return BOARD_FILE[i].key;
    }
    int64_t above = 0;
    const int64_t *other = file->neighbour_boards.at, *end = other + file->neighbours.count;
    while (other < end) above += *other++ > file->board;
    if (file->version != WIRE_VERSION) return "version";
    if (file->plain != 1) return "plain: 0, so the scenario asks for more";
    if (above > 1) return "neighbours: the C board does not support branching";
    return file->lumped_delay_ticks > LUMPED_DELAY_TICKS_MAX ? "lumped_delay_ticks" : NULL;
}
