/* seen_watch.h - the persister looks at the snapshot file that the next start would find (seen.h).
 *
 * It also notices when another directory takes the data directory's path. A thread makes the system
 * calls, because a share may not answer, and reads the file only when that has changed.
 *
 * Process: persister. Locks: none. Crash: the successor looks again. Fails: returned.
 */
#ifndef KVSTASH_PERSIST_SEEN_WATCH_H
#define KVSTASH_PERSIST_SEEN_WATCH_H

struct persister;
struct seen_watch;

/* Begins to look ten times a second, on p's loop. NULL with errno: no memory or no thread. */
struct seen_watch *seen_watch_open(struct persister *p);
void seen_watch_close(struct seen_watch *w);
/* Its thread, for other short jobs. seen_watch_close finishes them. */
struct file_thread *seen_watch_thread(const struct seen_watch *w);

#endif
