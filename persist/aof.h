/* aof.h - the append-only file: the log on the disk, and what is held up by it.
 *
 * Groups of records (log_merge.h) go to the end of the last increment on a file thread; the rings' room is given back when a
 * group is written, and what is known to be on the disk (persist_sh.durable) rises with each sync. A rewriting is a snapshot as the
 * new base, and a new increment from its cut on.
 *
 * What goes wrong is told in persist_sh.aof_errno, with which writing commands are refused, and tried again until it works:
 *
 *     write fails   the file is cut behind its last whole group, and the rest written again
 *     sync fails    that file is never synced again: the next increment begins with what is held since the last good sync; if it is
 *                   not held any more, or this process dies first, with a new base
 *     files lost    after each sync, and once a second, a thread looks whether the files still have their names; if not, a new base
 *
 * The log of `appendonly auto` pauses instead of all that (runtime/server/default_log.h).
 *
 * Process: persister, main thread; the disk is its file threads'. Locks: all shards' in turn when the log is switched. Crash: a
 * successor finds the place in the region (persist_sh.place) and goes on behind the last whole group (aof_end.h).
 */
#ifndef KVSTASH_PERSIST_AOF_H
#define KVSTASH_PERSIST_AOF_H

#include <stdbool.h>

struct aof;
struct persister;

/* NULL: no memory or no thread. */
struct aof *aof_open(struct persister *p);
/* What is to be done now; before each wait. True: again in a millisecond. */
bool aof_turn(struct aof *a);
/* After a wait. */
void aof_awake(struct aof *a);
/* Do replies wait until this process has written and synced their records? */
bool aof_holds_replies(const struct aof *a);
/* Do its threads do nothing now? So it is also between two tries if the disk fails. */
bool aof_is_at_rest(const struct aof *a);
/* The data are others now: the file begins anew, with a base. What it had is history. It is at rest. */
void aof_begin_anew(struct aof *a);
/* The default log, if it runs, ends with what it has, and soon begins again with a base. */
void aof_default_pause(struct aof *a);
/* Has the file nothing to write or to sync? */
bool aof_is_idle(const struct aof *a);
/* Does the file still read the log's rings, or will it, from where it stopped? Then nobody else gives their room back. */
bool aof_needs_rings(const struct aof *a);
/* Is all in the file that was logged so far? */
bool aof_is_written(const struct aof *a);
/* Everybody else has ended: all that is in the rings goes to the disk. True: it is there. */
bool aof_finish(struct aof *a);
/* Waits for the file threads. */
void aof_close(struct aof *a);

#endif
