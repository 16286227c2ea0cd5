/* digest_steps.h - continues a hash with one more part of a value.
 *
 * Process: kvstash-cli. Pure.
 */
#ifndef KVSTASH_CLI_DIGEST_STEPS_H
#define KVSTASH_CLI_DIGEST_STEPS_H

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/format/rdb_string.h"

static inline uint64_t
digest_bytes(uint64_t hash, const void *bytes, size_t len)
{
    return XXH3_64bits_withSeed(bytes, len, hash);
}

static inline uint64_t
digest_number(uint64_t hash, uint64_t number)
{
    return digest_bytes(hash, &number, sizeof number);
}

static inline uint64_t
digest_text(uint64_t hash, const struct rdb_string *text)
{
    return digest_bytes(hash, rdb_string_bytes(text), text->len);
}

/* Packed forms store -0 as 0. */
static inline uint64_t
digest_real(uint64_t hash, double real)
{
    real = real == 0 ? 0 : real;
    return digest_bytes(hash, &real, sizeof real);
}

#endif
