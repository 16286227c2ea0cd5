/* after_read.h - makes the changes that a reading command has postponed because it has no
 * transaction. Right after the command, it deletes the expired keys that the command found,
 * publishes keymiss events, and decompresses values that are read often.
 *
 * So a client that has seen a key expire finds it gone in DBSIZE too, and subscribers get the event
 * at once, as in Redis. A command that notes nothing pays nothing.
 *
 * Process: workers. Locks: the key's shard, if it is free; else the sweep deletes the key later
 * (expire.h). Crash: each change is a transaction. Fails: without private memory the notes are
 * dropped.
 */
#ifndef KVSTASH_EXEC_AFTER_READ_H
#define KVSTASH_EXEC_AFTER_READ_H

#include <stdint.h>

#include "lib/base/apart.h"
#include "lib/base/buf.h"
#include "runtime/server/engine.h"

enum after_read_kind {
    AFTER_READ_EXPIRED,
    AFTER_READ_MISSED,
    AFTER_READ_COLD /* its key is a note for cold_warm */
};

/* Notes a key. */
APART void after_read_note(
    struct engine *e, enum after_read_kind kind, unsigned db, const char *key, size_t klen);
/* Carries out the notes. No lock may be held. */
APART void after_read_run(struct engine *e);
static inline bool
after_read_is_pending(const struct engine *e)
{
    return __builtin_expect(e->after_read.len != 0, 0);
}

#endif
