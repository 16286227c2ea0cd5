/* pack.h - writes and reads numbers and strings in a binary message between two nodes.
 *
 * A number is 8 bytes, the lowest first. A string is its length plus 1, and then its bytes; 0 stands
 * for an absent string. A reader that runs out of bytes stays failed and returns zeros, so the
 * caller checks once, with unpack_is_done.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_BASE_PACK_H
#define KVSTASH_BASE_PACK_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/buf.h"

static inline void
pack_number(struct buf *out, uint64_t number)
{
    number = htole64(number);
    buf_append(out, &number, sizeof number);
}

static inline void
pack_double(struct buf *out, double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    pack_number(out, bits);
}

/* `bytes` is NULL for an absent string. */
static inline void
pack_string(struct buf *out, const char *bytes, size_t len)
{
    pack_number(out, bytes ? len + 1 : 0);
    if (bytes && len > 0)
        buf_append(out, bytes, len);
}

/* The unread part of a message, which it does not own. */
struct unpack {
    const char *at;
    size_t left;
    bool failed;
};

static inline void
unpack_fail(struct unpack *in)
{
    *in = (struct unpack){.failed = true};
}

/* The next `len` bytes, unaligned. NULL: there are fewer. */
static inline const char *
unpack_bytes(struct unpack *in, size_t len)
{
    const char *bytes = in->at;
    if (!bytes || len > in->left) {
        unpack_fail(in);
        return NULL;
    }
    in->at += len;
    in->left -= len;
    return bytes;
}

static inline uint64_t
unpack_number(struct unpack *in)
{
    uint64_t number = 0;
    const char *bytes = unpack_bytes(in, sizeof number);
    if (bytes)
        memcpy(&number, bytes, sizeof number);
    return le64toh(number);
}

static inline double
unpack_double(struct unpack *in)
{
    const uint64_t bits = unpack_number(in);
    double number;
    memcpy(&number, &bits, sizeof number);
    return number;
}

/* A count of items that follow. It fails if the message is too short for a number in each. */
static inline size_t
unpack_count(struct unpack *in)
{
    const uint64_t count = unpack_number(in);
    if (count > in->left / sizeof count)
        unpack_fail(in);
    return in->failed ? 0 : count;
}

/* Points into the message. NULL, with *len 0: the string is absent, or the reader has failed. */
static inline const char *
unpack_string(struct unpack *in, size_t *len)
{
    const uint64_t number = unpack_number(in);
    const char *bytes = number ? unpack_bytes(in, number - 1) : NULL;
    *len = bytes ? number - 1 : 0;
    return bytes;
}

/* Was the whole message read, and no more? */
static inline bool
unpack_is_done(const struct unpack *in)
{
    return !in->failed && in->left == 0;
}

#endif
