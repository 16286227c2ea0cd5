/* dbfile_watch.h - watches the snapshot file that the next start would find (dbfile_seen.h).
 *
 * It also notices when another directory takes the data directory's path. A thread makes the system
 * calls, because a network share may hang, and reads the file only when that has changed.
 *
 * A start after a kill could take a file that the persister has not seen for a backup to restore.
 * So the persister checks the file at each tick, unless the data are unchanged and the kernel
 * reports the directory's changes. The kernel does not report every swap of a directory, so the
 * persister still checks every 1.2 s.
 *
 * Process: persister. Locks: none. Crash: the successor checks again. Fails: returned.
 */
#ifndef KVSTASH_PERSIST_DBFILE_WATCH_H
#define KVSTASH_PERSIST_DBFILE_WATCH_H

#include <stdbool.h>

struct persister;
struct dbfile_watch;

/* Starts the first check, and handles SIGIO on p's loop. NULL with errno: no memory or no
 * thread. */
struct dbfile_watch *dbfile_watch_open(struct persister *p);
void dbfile_watch_close(struct dbfile_watch *w);
/* Starts a check if one is due. Call it ten times a second, unless the watch is idle. */
void dbfile_watch_tick(struct dbfile_watch *w);
/* Will a change of the file wake the loop? Then ticks may be rare. */
bool dbfile_watch_is_idle(const struct dbfile_watch *w);
/* Its thread, for other short jobs. dbfile_watch_close finishes them. */
struct file_thread *dbfile_watch_thread(const struct dbfile_watch *w);

#endif
