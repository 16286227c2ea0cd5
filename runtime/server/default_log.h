/* default_log.h - with `appendonly auto`, the append-only file pauses where it would slow down or
 * block writes.
 *
 * The log is the same as with `appendonly yes`, and the snapshots are the same as with `appendonly
 * no`. These invariants hold:
 *
 *  1. The log refuses no write. Writes of a process wait for it for at most DEFAULT_LOG_WAIT_MS at a
 *     stretch, and for a tenth of the time in the long run.
 *  2. The file holds all changes up to some moment, and no later one. A process pauses the log by
 *     clearing SHM_RING_FILE. The persister looks at that bit after it has read records, and
 *     discards them if it is clear: they may depend on a change that has no record.
 *  3. A paused log never continues. It starts again with a new base.
 *  4. A snapshot's log sequence number is at least that of each change that it contains, and a
 *     start prefers the log only if its whole groups reach a higher one (master/start/boot.h).
 *  5. The server deletes only a log that it wrote with `auto`, and only if a snapshot has its
 *     changes, a snapshot needs its room, or the operator has given these changes up.
 *
 * This module is the writers' side; persist/aof_default.c is the persister's.
 *
 * Process: any. Locks: none. Crash: the persister completes a pause of which it sees any part.
 */
#ifndef KVSTASH_SERVER_DEFAULT_LOG_H
#define KVSTASH_SERVER_DEFAULT_LOG_H

#include "runtime/server/control.h"

#define DEFAULT_LOG_WAIT_MS 200

struct engine;

/* Why the log is paused: the values of persist_default_log_sh.pause. */
enum default_log_pause {
    DEFAULT_LOG_NOT_PAUSED, /* or for a moment, while a save or a load runs */
    DEFAULT_LOG_SLOW,
    DEFAULT_LOG_NO_MEMORY,
    DEFAULT_LOG_NO_ROOM,
    DEFAULT_LOG_FAILED,
};

/* How long the writes of one process have waited for the log. All zero at first. */
struct default_log_patience {
    int64_t spent_ns, looked_ns;
    uint64_t commits;
};

/* Decides whether a write that the log blocks at now_ns may wait and try again. `commits` counts
 * the commits of its process. It changes only *p. */
bool default_log_may_wait(struct default_log_patience *p, int64_t now_ns, uint64_t commits);

/* Stops logging changes for the file, and returns true. False: appendonly is not `auto`, or the log
 * does not run. */
bool default_log_pause(struct shm_region *r, enum default_log_pause why);
/* A command is about to be refused for a full region. True: the log or its base may have taken that
 * memory, and is paused now, so the command should run once more. */
bool default_log_makes_room(struct engine *e);

/* May the server delete the directory's log, by invariant 5, once it has a reason? */
static inline bool
default_log_may_delete(const struct control_sh *c)
{
    return atomic_load(&c->persist.default_log.is_on_disk) && !atomic_load(&c->persist.other_log) &&
        !config_requires_log(&c->config.live);
}

/* Would deleting it make room for `bytes`, on a disk that has free_bytes now? */
static inline bool
default_log_frees_enough(const struct control_sh *c, uint64_t free_bytes, uint64_t bytes)
{
    return default_log_may_delete(c) &&
        free_bytes + atomic_load(&c->persist.aof_current_size) >= bytes;
}

/* Returns why the log is paused, or DEFAULT_LOG_NOT_PAUSED if the settings want no default log. */
enum default_log_pause default_log_paused(const struct control_sh *c);
/* One word for INFO, and a clause for people, such as "the disk is too slow". Both are static. */
const char *default_log_pause_name(enum default_log_pause why);
const char *default_log_pause_text(enum default_log_pause why);

#endif
