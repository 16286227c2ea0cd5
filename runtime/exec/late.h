/* late.h - what reading commands leave to be done behind them, because they hold no transaction: a
 * key that they found expired is deleted, one that they did not find is told as an event, and a
 * compressed value that they read often becomes plain.
 *
 * So a client that was told that a key is gone finds it gone in DBSIZE too, and others hear of it at
 * once, as in Redis. While a key is neither this costs nothing.
 *
 * Process: workers. Locks: the key's shard, if it is free: else the sweep deletes the key
 * (expire.h). Crash: each a transaction. Fails: without private memory the notes are dropped.
 */
#ifndef KVSTASH_EXEC_LATE_H
#define KVSTASH_EXEC_LATE_H

#include <stdint.h>

#include "lib/base/apart.h"
#include "lib/base/buf.h"
#include "runtime/server/engine.h"

enum late_kind { LATE_EXPIRED, LATE_MISSED, LATE_COLD /* its key is a note for cold_warm */ };

/* Notes a key. */
APART void late_note(
    struct engine *e, enum late_kind kind, unsigned db, const char *key, size_t klen);
/* Does what was noted. No lock is held. */
APART void late_do(struct engine *e);
static inline bool
late_has(const struct engine *e)
{
    return __builtin_expect(e->late.len != 0, 0);
}

#endif
