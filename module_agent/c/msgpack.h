/* The part of msgpack that is on the wire, and the CRC-32 behind it. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct {
    const uint8_t *at, *end;
} reader_t;

typedef struct {
    uint8_t *bytes;
    size_t size, room; /* What does not fit is counted in `size`, and not written. */
} writer_t;

uint32_t crc32_of(const uint8_t *bytes, size_t size);

/* Each reads one value and goes on behind it; false: it is another type, or cut off. */
bool read_array(reader_t *from, uint32_t *elements);
bool read_int(reader_t *from, int64_t *value);  /* any encoding; above 2^63 - 1: that */
bool read_float(reader_t *from, double *value); /* of a float or an int */
bool read_bytes(reader_t *from, bool text, const uint8_t **bytes, uint32_t *size);

void write_array(writer_t *to, uint32_t elements);
void write_int(writer_t *to, int64_t value);
void write_unsigned(writer_t *to, uint64_t value);
void write_float(writer_t *to, double value);
void write_bytes(writer_t *to, const void *bytes, size_t size); /* as bin 8 or bin 16 */
void write_text(writer_t *to, const char *text);                /* up to 31 characters */
size_t write_crc32(writer_t *to);                               /* of all; gives its size */
