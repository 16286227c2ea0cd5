/* listpack.h - reads and writes one element of a Redis listpack: encoding byte, content, and its
 * size once more after it.
 *
 *   0xxxxxxx          integer 0 to 127             110xxxxx x          integer of 13 bits
 *   10xxxxxx ...      string of up to 63 bytes     0xF1 to 0xF4 ...    integer of 2, 3, 4, 8 bytes
 *   1110xxxx x ...    string of up to 4095 bytes   0xF0 x x x x ...    any string
 *
 * The size after it has 7 bits a byte, the highest first, and bit 7 set in all but the first
 * byte, so it is read from its end. Source: the listpack specification
 * (github.com/antirez/listpack), and redis-server 7.0.15's DUMP.
 *
 * Process: any. Locks: those of the memory.
 */
#ifndef KVSTASH_FORMAT_LISTPACK_H
#define KVSTASH_FORMAT_LISTPACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define LISTPACK_HEAD_MAX 9u /* of an element: an integer of 8 bytes with its encoding */
#define LISTPACK_BACK_MAX 5u

/* The decoded first bytes of an element: a number, or the length of the content that follows. */
struct listpack_head {
    size_t bytes;   /* of the head itself */
    size_t content; /* of the string, or of the number that follows */
    bool is_number;
    int64_t number; /* if there is no content */
};

/* Reads the head of the element at p, of which n >= 1 bytes are there. False: no such encoding,
 * or cut off. */
bool listpack_head_read(const uint8_t *p, size_t n, struct listpack_head *h);
/* Writes the shortest encoding of a number; returns how many bytes. */
size_t listpack_int_write(int64_t number, uint8_t out[LISTPACK_HEAD_MAX]);
/* Writes the head of a string of n bytes; returns how many bytes. */
size_t listpack_head_write(size_t n, uint8_t out[LISTPACK_HEAD_MAX]);

/* How many bytes the size after an element of so many bytes takes. The limits are Redis's: two
 * of them are one short. */
static inline size_t
listpack_back_bytes(size_t size)
{
    return size <= 127 ? 1 : size < 16383 ? 2 : size < 2097151 ? 3 : size < 268435455 ? 4 : 5;
}
/* Writes that size; returns how many bytes. */
static inline size_t
listpack_back_write(size_t size, uint8_t *out)
{
    size_t n = listpack_back_bytes(size);
    for (size_t i = 0; i < n; i++)
        out[i] = (uint8_t)((size >> (7 * (n - 1 - i)) & 127) | (i ? 128 : 0));
    return n;
}

/* The usual elements: numbers of up to 13 bits, and strings of up to 63 bytes. Returns the size of
 * the one at p with its trailing byte, if it lies within n bytes and is sound. Otherwise it returns
 * 0, and the element may still be valid. */
static inline size_t
listpack_short_size(const uint8_t *p, size_t n)
{
    if (n == 0 || p[0] >= 0xE0)
        return 0;
    const size_t size = p[0] < 0x80 ? 1 : p[0] < 0xC0 ? 1u + (p[0] & 0x3F) : 2;
    return size < n && p[size] == size ? size + 1 : 0;
}
/* The number in such an element. False: it is a string. */
static inline bool
listpack_short_number(const uint8_t *p, int64_t *number)
{
    *number = p[0] < 0x80 ? p[0] : ((p[0] & 0x0F) << 8 | p[1]) - ((p[0] & 0x10) << 8);
    return (p[0] & 0xC0) != 0x80;
}

/* A little-endian number of 1 to 8 bytes; is_signed extends its sign. */
static inline int64_t
listpack_little(const uint8_t *p, size_t bytes, bool is_signed)
{
    uint64_t v = 0;
    for (size_t i = bytes; i-- > 0;)
        v = v << 8 | p[i];
    if (is_signed && bytes < 8 && p[bytes - 1] >> 7)
        v |= ~0ull << (8 * bytes);
    return (int64_t)v;
}

#endif
