/* aof_end.h - checks and syncs the end of an AOF increment that another process wrote.
 *
 * The kernel reports a failed sync once, and then keeps the lost pages in its cache as if they were
 * on the disk. The process that got the report may have died before it passed it on. So a successor
 * trusts nothing after the last group that is known to be synced: it writes those bytes again,
 * syncs them, drops them from the cache, and checks what the disk then returns.
 *
 * Process: persister, file thread. Locks: none. Crash: the file gets only the bytes that it had, so
 * every step can be repeated. Fails: an errno with d->why; with d->spoiled the log needs a new base.
 */
#ifndef KVSTASH_PERSIST_AOF_END_H
#define KVSTASH_PERSIST_AOF_END_H

#include "persist/aof_dir.h"

/* Opens the last increment to append to it, and cuts off what follows its last whole group. All up
 * to `place` must be there. The records up to the ticket `synced` are known to be on the disk. */
int aof_end_resume(struct aof_dir *d, const struct persist_place_sh *place, uint64_t synced,
    struct aof_tail *tail);
/* Puts the last increment of a log that a start has loaded on the disk, before another one follows
 * it. The file's own lines say what was synced. Writes at most `most_bytes` again. */
int aof_end_secure(struct aof_dir *d, uint64_t most_bytes);

#endif
