/* serve.h - serves the clients that are blocked on a key, within the transaction that changes it.
 *
 * Each command notes the keys that it changed and that clients wait for. When all else is done, and
 * before the transaction commits, the waiting clients' commands run in it, the oldest first
 * (clients/waiting.h describes the whole design). A command notes a key only if a waiting client
 * can gain by its change, and the work grows with the number of waits for the noted keys, no
 * faster.
 *
 * Process: workers; the housekeeper when it deletes expired keys. Locks: the keys' shards, then
 * CHANNELS. Crash: as the transaction. Fails: tx->want.
 */
#ifndef KVSTASH_EXEC_SERVE_H
#define KVSTASH_EXEC_SERVE_H

#include "runtime/call/cmd.h"

/* Can a waiting client gain by a change with this keyspace event (NULL: it has none)? */
bool serve_may_gain(const char *event);
/* The key has changed, and clients may wait for it. */
void serve_note(struct engine *e, unsigned shard, unsigned db, uint64_t position);
/* The key has not changed, but a client of this worker must check it again. Only the wait whose
 * observers have this id is served. */
void serve_note_recheck(
    struct engine *e, unsigned shard, unsigned db, uint64_t position, uint64_t wait);
/* As serve_note, for the only key of a stream's command. It has changed a group so that a waiting
 * reader may have an answer now. */
void serve_note_group(struct cmd *c);
/* The same for all keys of a database of a shard that are waited for. */
void serve_note_all(struct engine *e, unsigned shard, unsigned db);

/* Serves the clients that wait for the noted keys. The commit of c's transaction follows. */
void serve_noted(struct cmd *c);
static inline void
serve_waiting(struct cmd *c)
{
    if (__builtin_expect(c->engine->exec.ready_count != 0, 0))
        serve_noted(c);
}

#endif
