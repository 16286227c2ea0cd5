/* carry.h - copies of large values for another shard, made before the command takes its locks.
 *
 * Blocks belong to a shard, so a value that moves to another one is copied. That takes 0.2 s for a
 * million members. Other clients must not wait for it, whether they need one of the two shards or
 * are served by the same worker. So the command starts a thread that makes the copy, and comes
 * again each millisecond until it is done:
 *
 *   - The thread builds the copy in memory that the target's shard does not have yet (shm_apart.h).
 *   - It reads the original under its shard's lock, and drops that for a moment after each 50 us.
 *   - If a command changes the original, it leaves a mark (exec/watch_mark.h), as for WATCH, and
 *     the thread gives up.
 *
 * At its last try the command gives the copy to the shard, in the transaction that deletes the
 * original. If the value has changed, the copy begins anew, once. After that the command copies the
 * value itself and holds both locks meanwhile, as commands do in EXEC and in scripts.
 *
 * A command in between is refused and held back as any other: each try asks anew whether it may
 * run. Whatever reply it gets in the end, what it did not use is freed (part.h, request_end).
 *
 * Process: worker. Locks: as told. Crash: the memory was claimed, and is swept with the mark.
 */
#ifndef KVSTASH_COMMAND_CARRY_H
#define KVSTASH_COMMAND_CARRY_H

#include "runtime/exec/keyspace.h"

enum carry {
    CARRY_NOT,   /* copy it now, as any other */
    CARRY_LATER, /* the command comes again: return without a reply */
    CARRY_DONE,  /* carry_take has it */
};

/* How will the value of `from` get to `to`? The key `from` exists; the transaction holds both
 * shards. */
enum carry carry_value(struct cmd *c, const struct key_ref *from, const struct key_ref *to);
/* The copy: an entry without a key, now the caller's, whose value part refers to all the rest.
 * NULL: tx->want. */
struct shm_entry_sh *carry_take(struct cmd *c);
/* At the end of the command, before its commit: frees the rest, unless the command comes again. */
void carry_end(struct cmd *c);
/* Does any worker make a copy now? Its memory belongs to no shard. */
bool carry_anywhere(const struct engine *e);

#endif
