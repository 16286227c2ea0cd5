/* seen_watch.h - watches the snapshot file that the next start would find (seen.h).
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
#ifndef KVSTASH_PERSIST_SEEN_WATCH_H
#define KVSTASH_PERSIST_SEEN_WATCH_H

#include <stdbool.h>

struct persister;
struct seen_watch;

/* Starts the first check, and handles SIGIO on p's loop. NULL with errno: no memory or no
 * thread. */
struct seen_watch *seen_watch_open(struct persister *p);
void seen_watch_close(struct seen_watch *w);
/* Starts a check if one is due. Call it ten times a second, unless the watch is idle. */
void seen_watch_tick(struct seen_watch *w);
/* Will a change of the file wake the loop? Then ticks may be rare. */
bool seen_watch_is_idle(const struct seen_watch *w);
/* Its thread, for other short jobs. seen_watch_close finishes them. */
struct file_thread *seen_watch_thread(const struct seen_watch *w);

#endif
