/* Decimal numbers of JSON, parsed without the C library, whose strtod may use the heap. */
#pragma once

#include <stdint.h>

/* Each returns the text after the number, or NULL if there is no number in the type's range. */
const char *parse_integer(const char *text, int64_t *value);
/* Correctly rounded for up to 19 significant digits; 17 identify any float 64. */
const char *parse_real(const char *text, double *value);
