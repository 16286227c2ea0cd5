/* bytes.h - comparing short strings of bytes in place, and copying them.
 *
 * memcmp costs a call, which for a key of 16 bytes is most of the comparison, and it also tells which is the greater, which nobody
 * asks. Two loads from each side, which overlap, cover any length up to twice their own without a loop.
 *
 * Process: any. Fails: never.
 */
#ifndef KVSTASH_BASE_BYTES_H
#define KVSTASH_BASE_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* What a processor loads and stores at once, from any address. */
typedef uint64_t bytes16 __attribute__((vector_size(16), aligned(1), may_alias));

static inline uint64_t
bytes_load8(const char *s)
{
    uint64_t v;
    memcpy(&v, s, sizeof v);
    return v;
}
static inline bytes16
bytes_load16(const char *s)
{
    return *(const bytes16 *)(const void *)s;
}
static inline void
bytes_store16(char *to, bytes16 v)
{
    *(bytes16 *)(void *)to = v;
}
static inline uint32_t
bytes_load4(const char *s)
{
    uint32_t v;
    memcpy(&v, s, sizeof v);
    return v;
}

/* How long the byte-order mark is that some editors put in front of UTF-8; 0: there is none. */
static inline size_t
bytes_order_mark(const char *text, size_t n)
{
    return n >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

static inline bool
bytes_are_zeros(const char *bytes, size_t n)
{
    return n == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, n - 1) == 0);
}

/* Are n bytes at a and at b the same? */
static inline bool
bytes_equal(const char *a, const char *b, size_t n)
{
    if (n > 32)
        return memcmp(a, b, n) == 0;
    if (n > 16) {
        bytes16 other = (bytes_load16(a) ^ bytes_load16(b)) | (bytes_load16(a + n - 16) ^ bytes_load16(b + n - 16));
        return (other[0] | other[1]) == 0;
    }
    if (n >= 8)
        return bytes_load8(a) == bytes_load8(b) && bytes_load8(a + n - 8) == bytes_load8(b + n - 8);
    if (n >= 4)
        return bytes_load4(a) == bytes_load4(b) && bytes_load4(a + n - 4) == bytes_load4(b + n - 4);
    return n == 0 || (a[0] == b[0] && a[n / 2] == b[n / 2] && a[n - 1] == b[n - 1]);
}

static inline void
bytes_copy32(char *to, const char *from)
{
    bytes16 front = bytes_load16(from), back = bytes_load16(from + 16);
    bytes_store16(to, front);
    bytes_store16(to + 16, back);
}

/* Copies n bytes like memcpy; 16 to 128 without its call, by pieces that overlap. */
static inline void
bytes_copy(char *to, const char *from, size_t n)
{
    if (n < 16 || n > 128) {
        memcpy(to, from, n);
    } else if (n < 32) {
        bytes16 front = bytes_load16(from), back = bytes_load16(from + n - 16);
        bytes_store16(to, front);
        bytes_store16(to + n - 16, back);
    } else {
        bytes_copy32(to, from);
        if (n > 64) {
            bytes_copy32(to + 32, from + 32);
            bytes_copy32(to + n - 64, from + n - 64);
        }
        bytes_copy32(to + n - 32, from + n - 32);
    }
}

#endif
