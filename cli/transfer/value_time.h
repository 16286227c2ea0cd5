/* value_time.h - when a key expires, as the JSON of other programs says it.
 *
 * The names are made of the same few words: ttl, pttl, ttl_ms, expireat, expiresAt, expire_time_ms,
 * expiration, expires_in, and SET's ex, px, exat and pxat. Those with "at", "time", "date" or "on"
 * mean a point in time, the others a time from now on; a p in front, or ms at the end, means
 * milliseconds, else it is seconds. Numbers that would be many years are taken for what they must
 * be: redis-dump's "ttl" has seconds, RIOT's the milliseconds since 1970 when the key expires. A
 * point in time may be a text as RFC 3339 has it.
 *
 * Process: kvstash-cli. Locks: none. Fails: returned.
 */
#ifndef KVSTASH_CLI_VALUE_TIME_H
#define KVSTASH_CLI_VALUE_TIME_H

#include "cli/transfer/json_cut.h"

enum value_time {
    VALUE_TIME_OTHER, /* the member is not about this */
    VALUE_TIME_NEVER, /* it says that the key does not expire: null, false, 0 or less */
    VALUE_TIME_GIVEN,
    VALUE_TIME_WRONG, /* it seems to be about this, and cannot be read */
};

/* Reads a member of a key's object. *expires_ms: since 1970; now_ms likewise. */
enum value_time value_time_read(
    struct json_part name, struct json_part value, int64_t now_ms, int64_t *expires_ms);

#endif
