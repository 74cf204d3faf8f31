#include "msgpack.h"

#include <string.h>

#include "capacity.h"
#include "crc_table.h"

typedef enum { NOTHING, UNSIGNED, SIGNED, FLOAT, TEXT, BYTES, ARRAY } kind_t;

static const struct {
    uint8_t first, last; /* of the bytes that a value of the kind begins with */
    uint8_t size;        /* of the number behind the first one, twice that of the next; 0: none */
    kind_t kind;
} HEADS[] = {
    {0xCA, 0xCB, 4, FLOAT}, {0x00, 0x7F, 0, UNSIGNED}, {0xCC, 0xCF, 1, UNSIGNED},
    {0xE0, 0xFF, 0, SIGNED}, {0xD0, 0xD3, 1, SIGNED}, {0x90, 0x9F, 0, ARRAY},
    {0xDC, 0xDD, 2, ARRAY}, {0xA0, 0xBF, 0, TEXT}, {0xD9, 0xDB, 1, TEXT}, {0xC4, 0xC6, 1, BYTES},
};

#if DIRECT_FRAMES
/* Add 16 bytes to a CRC. The caller holds the GIL, so the table is filled only once. */
static uint32_t crc32_wide(uint32_t crc, const uint8_t *at) {
    static uint32_t table[16][256]; /* CRC_TABLE with more rows */
    if (table[0][1] == 0) {
        memcpy(table, CRC_TABLE, sizeof CRC_TABLE);
        for (int i = 4 * 256; i < 16 * 256; i++) {
            uint32_t shorter = table[i / 256 - 1][i % 256];
            table[i / 256][i % 256] = table[0][shorter & 0xFF] ^ shorter >> 8;
        }
    }
    uint32_t sum = 0;
    for (int i = 4; i < 16; i++) sum ^= table[15 - i][at[i]];
    for (int i = 0; i < 4; i++) sum ^= table[15 - i][(crc >> 8 * i & 0xFF) ^ at[i]];
    return sum;
}
#endif

/* Four bytes at a time: CRC_TABLE[k] is of a byte that k zeros follow. */
uint32_t crc32_of(const uint8_t *at, size_t size) {
    uint32_t crc = 0xFFFFFFFFu;
#if DIRECT_FRAMES
    for (; size >= 16; size -= 16, at += 16) crc = crc32_wide(crc, at);
#endif
    for (; size >= 4; size -= 4, at += 4) {
        crc = CRC_TABLE[3][(crc & 0xFF) ^ at[0]] ^ CRC_TABLE[2][(crc >> 8 & 0xFF) ^ at[1]] ^
              CRC_TABLE[1][(crc >> 16 & 0xFF) ^ at[2]] ^ CRC_TABLE[0][crc >> 24 ^ at[3]];
    }
    for (; size > 0; size--) crc = CRC_TABLE[0][(crc & 0xFF) ^ *at++] ^ crc >> 8;
    return ~crc;
}

static uint64_t as_float_64(uint64_t bits) {
    uint32_t half = (uint32_t)bits;
    float single;
    memcpy(&single, &half, sizeof single);
    double whole = (double)single;
    memcpy(&bits, &whole, sizeof bits);
    return bits;
}

/* What a value is; `bits` has its number, a float as float 64, or how much of it follows. */
static kind_t read_head(reader_t *from, uint64_t *bits) {
    *bits = 0;
    if (from->at == from->end) return NOTHING;
    uint8_t head = *from->at++;
    for (size_t i = 0; i < sizeof HEADS / sizeof *HEADS; i++) {
        if (head < HEADS[i].first || head > HEADS[i].last) continue;
        kind_t kind = HEADS[i].kind;
        int step = head - HEADS[i].first;
        if (HEADS[i].size == 0) {
            *bits = kind == SIGNED ? (uint64_t)(int8_t)head : (uint64_t)step;
            return kind;
        }
        int size = HEADS[i].size << step, unused = 64 - 8 * size;
        if (from->end - from->at < size) return NOTHING;
        uint64_t number = 0;
        for (int byte = 0; byte < size; byte++) number = number << 8 | from->at[byte];
        from->at += size;
        *bits = kind == SIGNED ? (uint64_t)((int64_t)(number << unused) >> unused) : number;
        if (kind == FLOAT && size == 4) *bits = as_float_64(*bits);
        return kind;
    }
    return NOTHING;
}

bool read_int(reader_t *from, int64_t *value) {
    uint64_t bits;
    kind_t kind = read_head(from, &bits);
    *value = kind == UNSIGNED && bits > INT64_MAX ? INT64_MAX : (int64_t)bits;
    return kind == UNSIGNED || kind == SIGNED;
}

bool read_float(reader_t *from, double *value) {
    uint64_t bits;
    kind_t kind = read_head(from, &bits);
    *value = kind == SIGNED ? (double)(int64_t)bits : (double)bits;
    if (kind == FLOAT) memcpy(value, &bits, sizeof bits);
    return kind == FLOAT || kind == UNSIGNED || kind == SIGNED;
}

bool read_array(reader_t *from, uint32_t *elements) {
    uint64_t bits;
    kind_t kind = read_head(from, &bits);
    *elements = (uint32_t)bits;
    return kind == ARRAY;
}

bool read_bytes(reader_t *from, bool text, const uint8_t **bytes, uint32_t *size) {
    uint64_t length;
    if (read_head(from, &length) != (text ? TEXT : BYTES)) return false;
    if ((uint64_t)(from->end - from->at) < length) return false;
    *bytes = from->at;
    *size = (uint32_t)length;
    from->at += length;
    return true;
}

#if DIRECT_FRAMES && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
/* Store all eight bytes at once where there is room. The next value overwrites the surplus. */
static void put(writer_t *to, uint8_t head, uint64_t value, int size) {
    size_t start = to->size;
    uint64_t swapped = size == 0 ? 0 : __builtin_bswap64(value << (64 - 8 * size));
    to->size += 1 + (size_t)size;
    if (start >= to->room || to->size > to->room) return;
    to->bytes[start] = head;
    if (to->room - start > 8) memcpy(to->bytes + start + 1, &swapped, 8);
    else memcpy(to->bytes + start + 1, &swapped, (size_t)size);
}
#else
static void put(writer_t *to, uint8_t head, uint64_t value, int size) {
    to->size += 1 + (size_t)size;
    if (to->size > to->room) return;
    uint8_t *at = to->bytes + to->size;
    for (; size > 0; size--, value >>= 8) *--at = (uint8_t)value;
    *--at = head;
}
#endif

void write_array(writer_t *to, uint32_t elements) {
    bool is_short = elements < 16;
    put(to, is_short ? (uint8_t)(0x90 | elements) : 0xDC, elements, is_short ? 0 : 2);
}

void write_unsigned(writer_t *to, uint64_t value) {
    int log2_size = value > UINT32_MAX ? 3 : value > UINT16_MAX ? 2 : value > UINT8_MAX;
    bool is_short = value < 0x80;
    put(to, is_short ? (uint8_t)value : (uint8_t)(0xCC + log2_size), value,
        is_short ? 0 : 1 << log2_size);
}

void write_int(writer_t *to, int64_t value) {
    int log2_size = value < INT32_MIN ? 3 : value < INT16_MIN ? 2 : value < INT8_MIN;
    if (value >= 0) {
        write_unsigned(to, (uint64_t)value);
    } else if (value >= -32) {
        put(to, (uint8_t)value, 0, 0);
    } else {
        put(to, (uint8_t)(0xD0 + log2_size), (uint64_t)value, 1 << log2_size);
    }
}

void write_float(writer_t *to, double value) {
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    put(to, 0xCB, bits, 8);
}

static void put_run(writer_t *to, const uint8_t *bytes, size_t size) {
    if (size > 0 && to->size + size <= to->room) memcpy(to->bytes + to->size, bytes, size);
    to->size += size;
}

void write_bytes(writer_t *to, const void *bytes, size_t size) {
    if (size > UINT8_MAX) put(to, 0xC5, size, 2); else put(to, 0xC4, size, 1);
    put_run(to, bytes, size);
}

void write_text(writer_t *to, const char *text) {
    put(to, (uint8_t)(0xA0 | strlen(text)), 0, 0);
    put_run(to, (const uint8_t *)text, strlen(text));
}

size_t write_crc32(writer_t *to) {
    uint32_t crc = to->size > to->room ? 0 : crc32_of(to->bytes, to->size);
    for (int i = 0; i < 4; i++) put(to, (uint8_t)(crc >> 8 * i), 0, 0);
    return to->size;
}
