/* bits.h - streams of bits, which begin with the lowest bit of the first byte.
 *
 * For processors that store the lowest byte of a word first, as all that kv-stash runs on do.
 */
#ifndef KVSTASH_TYPES_BITS_H
#define KVSTASH_TYPES_BITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define BITS_SLACK 8u /* bytes behind the last bit that a writer may overwrite with zeros */
#define BITS_AT_ONCE 56u

/* How many bits a number has without its leading zeros. */
static inline unsigned
bits_length(uint64_t x)
{
    return x ? 64 - (unsigned)__builtin_clzll(x) : 0;
}

/* The lowest n bits of x; n is below 64. */
static inline uint64_t
bits_low(uint64_t x, unsigned n)
{
    return x & ((UINT64_C(1) << n) - 1);
}

/* The caller provides room for all bits, and BITS_SLACK. */
struct bits_writer {
    uint8_t *bytes;
    size_t at;        /* bits written */
    uint64_t pending; /* the bits of the last byte, if that is not full */
};

/* x has at most n bits, and n is at most BITS_AT_ONCE. */
static inline void
bits_put_short(struct bits_writer *w, uint64_t x, unsigned n)
{
    unsigned used = w->at % 8;
    uint64_t word = w->pending | x << used;
    memcpy(w->bytes + w->at / 8, &word, sizeof word);
    w->at += n;
    w->pending = word >> ((used + n) & ~7u);
}

/* Writes the lowest n bits of x, 0 to 64. */
static inline void
bits_put(struct bits_writer *w, uint64_t x, unsigned n)
{
    if (n > BITS_AT_ONCE) {
        bits_put_short(w, bits_low(x, 32), 32);
        x >>= 32;
        n -= 32;
    }
    bits_put_short(w, bits_low(x, n), n);
}

/* A reader never leaves its bytes. It reads zeros behind them, and bits_overrun tells
 * afterwards. */
struct bits_reader {
    const uint8_t *bytes;
    size_t size; /* in bytes */
    size_t at;   /* bits read */
};

/* At least the next BITS_AT_ONCE bits, without moving on. */
static inline uint64_t
bits_peek(const struct bits_reader *r)
{
    size_t byte = r->at / 8;
    uint64_t word = 0;
    if (__builtin_expect(byte + sizeof word <= r->size, 1)) {
        memcpy(&word, r->bytes + byte, sizeof word);
        return word >> r->at % 8;
    }
    for (size_t i = byte; i < r->size; i++)
        word |= (uint64_t)r->bytes[i] << 8 * (i - byte);
    return word >> r->at % 8;
}

static inline uint64_t
bits_get_short(struct bits_reader *r, unsigned n)
{
    uint64_t x = bits_low(bits_peek(r), n);
    r->at += n;
    return x;
}

/* Reads n bits, 0 to 64. */
static inline uint64_t
bits_get(struct bits_reader *r, unsigned n)
{
    if (n <= BITS_AT_ONCE)
        return bits_get_short(r, n);
    uint64_t low = bits_get_short(r, 32);
    return low | bits_get_short(r, n - 32) << 32;
}

static inline bool
bits_overrun(const struct bits_reader *r)
{
    return r->at > r->size * 8;
}

#endif
