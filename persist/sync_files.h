/* sync_files.h - the persister's regular work on the files that full syncs need or leave.
 *
 * It keeps kvstash.history up to date (history_file.h). It counts the snapshots of replaced data
 * (base/kept_replaced.h) for INFO, and deletes them when the append-only file or a full sync needs their room.
 * A server without replication and without such snapshots reads its directory only once.
 *
 * Process: persister; a file thread waits for the disk. Locks: none. Crash: the successor does all
 * of it again. Fails: logged.
 */
#ifndef KVSTASH_PERSIST_SYNC_FILES_H
#define KVSTASH_PERSIST_SYNC_FILES_H

struct file_thread;
struct persister;
struct sync_files;

/* The thread stays the caller's, who collects its jobs. NULL: no memory. */
struct sync_files *sync_files_open(struct persister *p, struct file_thread *thread);
/* The thread must have stopped. */
void sync_files_close(struct sync_files *f);
/* Call it several times a second. */
void sync_files_check(struct sync_files *f);
/* A snapshot of replaced data has just been kept. */
void sync_files_count(struct sync_files *f);

#endif
