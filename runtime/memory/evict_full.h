/* evict_full.h - what a command may expect that found the region full.
 *
 * The region has a limit of its own beside maxmemory: region-size, or what its file system gives. A
 * command that finds no memory there is undone, and asks here. In this order:
 *
 * - what was deleted and is only waiting to be freed is freed, and the command waits for it;
 * - shards give back the empty spans that they keep, which may be half of a small region;
 * - keys make room as at maxmemory, by the same policy: first those of the shard that lacked memory,
 *   because their blocks are of use there at once, and most often of the right size;
 * - if that was not enough, a running snapshot gives way;
 * - then keys of all shards go, while the housekeeper moves together what is left
 *   (housekeeper/compact.h), so that whole spans fall empty.
 *
 * Only when none of this can help is the command refused. Nobody waits longer than EVICT_FULL_MAX_S.
 *
 * Process: workers. Locks: none is held; one shard at a time is taken. Crash: see evict.h.
 */
#ifndef KVSTASH_EXEC_EVICT_FULL_H
#define KVSTASH_EXEC_EVICT_FULL_H

#include "runtime/call/cmd.h"

#define EVICT_FULL_MAX_S 10

enum evict_full {
    EVICT_FULL_REFUSE,
    EVICT_FULL_LATER, /* run it again in a while */
    EVICT_FULL_NOW,   /* there may be room: run it again at once */
};

/* The command's transaction, which is undone, found no memory in the region. */
enum evict_full evict_full(struct cmd *c);

#endif
