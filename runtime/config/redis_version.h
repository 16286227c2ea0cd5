/* redis_version.h - which version of Redis the server says it is (parameter redis-version), and
 * whose replies it gives where versions differ.
 *
 * Client libraries refuse fields that they do not know. So a reply has a field of a later version
 * only if the server announces that version, or if the key uses the feature that the field is
 * about.
 *
 * Process: any. Locks: none; the version stays the same while the server runs.
 */
#ifndef KVSTASH_SERVER_REDIS_VERSION_H
#define KVSTASH_SERVER_REDIS_VERSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/resp/resp_write.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"

/* A byte for each part, as scripts see it in redis.REDIS_VERSION_NUM. */
#define REDIS_NUMBER(major, minor, patch) ((uint32_t)((major) << 16 | (minor) << 8 | (patch)))
#define REDIS_OLDEST REDIS_NUMBER(7, 0, 0)
#define REDIS_7_2 REDIS_NUMBER(7, 2, 0)
#define REDIS_7_4 REDIS_NUMBER(7, 4, 0)
#define REDIS_8_2 REDIS_NUMBER(8, 2, 0)
#define REDIS_8_6 REDIS_NUMBER(8, 6, 0)
#define REDIS_8_8 REDIS_NUMBER(8, 8, 0)

/* Valkey's own features come with the number of its version. */
#define VALKEY_8_1 REDIS_NUMBER(8, 1, 0)
#define VALKEY_9_1 REDIS_NUMBER(9, 1, 0)

/* "7.0.15" as such a number; 0: it is no version. */
uint32_t redis_version_number(const char *text, size_t len);

/* Does the server answer as this version and later ones? */
static inline bool
redis_is(const struct engine *e, uint32_t version)
{
    return e->control->redis_number >= version;
}
/* Returns a reply writer for a client that speaks this version of the protocol. */
static inline struct resp_out
redis_out(const struct engine *e, int resp, struct buf *to)
{
    return (struct resp_out){.buf = to, .version = resp, .short_reals = redis_is(e, REDIS_7_2)};
}

#endif
