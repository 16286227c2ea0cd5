/* long_read.h - lets a long reading command release its shards' locks between steps, by marking its
 * keys against writers.
 *
 * A command that reads ten thousand elements or more would hold the locks of its shards for as long
 * as it takes: a second for a few million. All writers to these shards would wait. So an offload
 * worker (worker/offload.h) marks the command's keys, under their locks. Then it drops the locks
 * for a moment about each millisecond, or sooner if another process sleeps on one of them:
 *
 *     long_read_begin      the locks are held, the command is about to look at its keys
 *       shm_region_rest    called by loops that read; drops all locks, and takes them all again
 *     cmd_leave_read       removes the marks
 *
 * A transaction that would change a marked key is undone with SHM_WANT_LOCK and runs again, as if
 * the lock were busy. So the values stay as they are and where they are, pointers into them stay
 * valid, and the answer is the state of one moment. No command needs code of its own for this. The
 * process frees large private memory while others have the locks (base/large.h).
 *
 * This code respects the marks:
 *   - every lookup for writing and every deletion: keyspace.c. That includes a primary's stream,
 *     which waits, and expired keys or fields
 *   - FLUSHALL, FLUSHDB, SWAPDB: keyspace_flush.c, cmd_flush.c
 *   - the sweep of expired keys, and eviction, which skip such a key (expire.c, evict.c)
 *   - compaction, which skips it too (memory/compact_walk.c)
 *   - a load that replaces all data waits until no such command runs (persist/reread.c). Meanwhile the
 *     command enters through the closed gate
 * A snapshot, and growth of the index, leave values where they are.
 *
 * A transaction marks the keys of all its commands, and a script that cannot write marks the keys
 * that it declares. Both do so at their start, and read the clock then. At its first change a
 * transaction takes the locks and keeps them. Other scripts keep their locks from the start, as do
 * transactions with a script or with a command that names no keys (DBSIZE, SELECT). If a block
 * turns out to use a key that it has not marked, it starts again and keeps its locks.
 *
 * KEYS reads no values, and no writer waits for it: a writer that creates or deletes a key notes
 * its position. At the end KEYS holds all locks, and checks these positions again. So its answer is
 * the state of that moment, with one exception: it judges expiry by the clock of its start. A key
 * that expires meanwhile is listed, unless somebody has deleted it by then.
 *
 * SORT with BY or GET reads a key for each element. It marks the beginning of their names when it has
 * all shards: long_read_add_names.
 *
 * The command keeps the locks for as long as it last waited for them. So it has them for half of
 * the time, and finishes even if other commands work long under a lock, meet a marked key, and
 * start again. long_queue.h decides when a long command may begin, so that no request starves.
 *
 * The marks lie in the control page. The locks order them: a writer that has a shard's lock sees
 * all marks that were made under it. The marks of a finished command may be overwritten while a
 * writer reads them. At worst the writer then takes a key for marked, and runs again.
 *
 * Process: offload workers and the replicator set marks; all processes read them. Locks: those of
 * the command's keys. Crash: other processes ignore a dead one's marks (they test its life lock).
 * Its successor removes them, or the next start of the server does.
 */
#ifndef KVSTASH_EXEC_LONG_READ_H
#define KVSTASH_EXEC_LONG_READ_H

#include "runtime/call/cmd.h"

#define LONG_READ_KEYS 500u /* a command with more keys keeps the locks */

/* Marks the command's keys before it reads many of their elements. A command without keys reads the
 * names of all keys of its database, and holds all shards (long_read_changed). True: continue, with
 * or without marks. False: an older request comes first (tx->want). */
bool long_read_begin(struct cmd *c);
/* May this transaction, or this script that cannot write, try to run with marks (exec_block.h)? */
bool long_read_suits_block(const struct cmd *outer);
/* Marks all keys of a block that holds its shards for reading, and reads its clock. False: it has
 * to keep its locks; or, if tx->want says so, an older request comes first. */
bool long_read_begin_block(struct cmd *outer);
/* Has the block marked every key that its command c uses? */
bool long_read_covers(const struct cmd *c);
/* The block cannot continue with marks. Sets tx->want; its next try keeps the locks. */
void long_read_retry_locked(struct cmd *c);
/* Has something expired that the command has read? Others may have seen that it is gone, and have
 * changed other keys since. So the command may neither mark more keys nor change any: it starts
 * again. */
bool long_read_is_outdated(const struct engine *e);
/* Call it when all names have been read; the command keeps the locks from now on. Returns the
 * positions (uint64_t, with repeats) at which others have created or deleted keys meanwhile. The
 * caller must look these up again. The buffer is valid until the command leaves the shards. */
const struct buf *long_read_changed(struct engine *e);
/* long_read_begin for a command that will give its key number `written` a new value, made of the
 * others (stored.h). True: it has marks, and no other long command reads that key meanwhile. */
bool long_read_begin_storing(struct cmd *c, unsigned written);
/* The command is about to read keys that it does not name, but whose names have this prefix. It
 * holds their shards, and may keep the locks from now on. False: it starts again (tx->want),
 * because something that it has read has expired, an older request comes first, or it is part of a
 * block with marks. */
bool long_read_add_names(struct cmd *c, const struct resp_arg *prefix);
/* Removes the marks, if there are any, when the command has left the shards. */
void long_read_end(struct engine *e);

/* ---- for all others ---- */

/* Does any long read run? It reads shared memory that changes only when one begins or ends. */
static inline bool
long_read_any(const struct engine *e)
{
    const _Atomic uint64_t *readers = e->exec.long_readers;
    return readers &&
        __builtin_expect((atomic_load_explicit(&readers[0], memory_order_acquire) |
                             atomic_load_explicit(&readers[1], memory_order_acquire)) != 0,
            0);
}
/* Has a long read marked the key of this entry? Needs the key's shard. */
bool long_read_has(
    const struct engine *e, unsigned db, uint64_t position, const struct shm_entry_sh *entry);
/* The same for a writer that wants to change or create the key. If so, it sets SHM_WANT_LOCK. */
bool long_read_refuses(
    struct engine *e, unsigned db, uint64_t position, const char *name, size_t name_len);
/* A transaction calls this when it creates or deletes a key, to notify the commands that read the
 * database's names. False: their list is full, and tx->want is SHM_WANT_LOCK. */
bool long_read_note_name(struct engine *e, unsigned db, uint64_t position);
/* long_read_refuses for all keys that a database has in a shard. */
bool long_read_refuses_all(struct engine *e, unsigned shard, unsigned db);
/* The request needs a moment without any long command: tx->want is SHM_WANT_LOCK, and further long
 * commands wait for it. */
void long_read_await_all(struct engine *e);
/* Does the process of this slot have marks? */
bool long_read_runs(const struct control_sh *c, unsigned slot);
/* Has it marked a key of this command? */
bool long_read_holds(const struct cmd *c, unsigned slot);

#endif
