/* The configuration functions of hal.h for a platform with files: `board BOARD_FILE`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hal.h"

#define TEXT_BYTES_MAX (1 << 20)
#define PATH_BYTES_MAX 4096

static char *board_text, *session_text;

/* Read a file into a new buffer, which lives until exit. Returns NULL, or the problem. */
static const char *read_text(const char *path, char **text) {
  *text = calloc(TEXT_BYTES_MAX + 1, 1);
  FILE *source = *text == NULL ? NULL : fopen(path, "r");
  if (source == NULL)
    return strerror(errno);
  size_t size = fread(*text, 1, TEXT_BYTES_MAX, source);
  const char *problem = ferror(source) ? strerror(errno) : NULL;
  fclose(source);
  return size == TEXT_BYTES_MAX ? "the limit is 1 MiB" : problem;
}

const char *hal_board_file(int arguments, char **values) {
  if (arguments != 2) {
    fputs("usage: board BOARD_FILE\n", stderr);
    return NULL;
  }
  const char *problem = read_text(values[1], &board_text);
  if (problem == NULL)
    return board_text;
  fprintf(stderr, "%s: cannot be read: %s\n", values[1], problem);
  return NULL;
}

/* The value of the escape \uXXXX at `at`, or 0 if there is none. */
static uint32_t code_unit(const char *at) {
  char digits[5] = {0};
  if (strncmp(at, "\\u", 2) != 0 || strspn(at + 2, "0123456789abcdefABCDEF") < 4)
    return 0;
  memcpy(digits, at + 2, 4);
  return (uint32_t)strtoul(digits, NULL, 16);
}

static char *write_utf8(char *to, uint32_t code) {
  static const uint32_t LEAD[] = {0x00, 0xC0, 0xE0, 0xF0};
  int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
  *to++ = (char)(LEAD[more] | code >> 6 * more);
  while (more-- > 0)
    *to++ = (char)(0x80 | (code >> 6 * more & 0x3F));
  return to;
}

/* Decode the JSON string whose content starts at `at`. */
static bool read_path(const char *at, char *path) {
  static const char ESCAPES[] = "bfnrt", CONTROLS[] = "\b\f\n\r\t";
  char *to = path;
  while (*at != '"' && *at != '\0' && to + 4 < path + PATH_BYTES_MAX) {
    uint32_t code = code_unit(at);
    if (code != 0) {
      at += 6;
      if (code >> 10 == 0xD800 >> 10 && code_unit(at) != 0) { /* a surrogate pair */
        code = 0x10000 + ((code & 0x3FF) << 10 | (code_unit(at) & 0x3FF));
        at += 6;
      }
      to = write_utf8(to, code);
    } else if (*at == '\\' && at[1] != '\0') {
      const char *escape = strchr(ESCAPES, at[1]);
      *to++ = *(escape == NULL ? at + 1 : CONTROLS + (escape - ESCAPES));
      at += 2;
    } else {
      *to++ = *at++;
    }
  }
  *to = '\0';
  return *at == '"';
}

const char *hal_session(void) {
  static const char KEY[] = "\"session\":\"";
  char path[PATH_BYTES_MAX];
  const char *at = strstr(board_text, KEY);
  bool named = at != NULL && read_path(at + strlen(KEY), path);
  return named && read_text(path, &session_text) == NULL ? session_text : NULL;
}
