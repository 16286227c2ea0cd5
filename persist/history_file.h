/* history_file.h - keeps the replication history (replication/replica/history.h) across restarts.
 *
 * An append-only file names no stream, and a snapshot only one. The file kvstash.history has one
 * line:
 *
 *     LINEAGE NEXT ENTRY...
 *
 * LINEAGE is a checksum of the data's lineage, and the first entry says where the data end. After a
 * shutdown NEXT is the first log sequence number that the files lack, and the entries count if a
 * start loads exactly that much. Otherwise only the first ID counts, and only for an append-only
 * file. Both numbers are hexadecimal. A single server without replicas has no such file.
 *
 * Process: the master at a start and a shutdown; the persister when the stream's ID changes.
 * Locks: none. Crash: the old file or the new one stays. Fails: the file is deleted.
 */
#ifndef KVSTASH_PERSIST_HISTORY_FILE_H
#define KVSTASH_PERSIST_HISTORY_FILE_H

#include "replication/replica/history.h"
#include "shm/shm_region.h"

#define HISTORY_FILE_LINE (HISTORY_TEXT + 40u)

/* A start has loaded the files in `dir`, and has called replica_loaded. */
void history_file_load(const struct shm_region *r, const char *dir);
/* The server has shut down. next: as above; 0: the files lack some changes. */
void history_file_end(const struct shm_region *r, const char *dir, uint64_t next);

/* The line for a running server. False: the file needs no change. */
bool history_file_render(const struct shm_region *r, char line[HISTORY_FILE_LINE]);
/* Waits for the disk, and touches no region. Returns 0 or an errno. */
int history_file_write(const char *dir, const char *line);
void history_file_log_failure(int error);

#endif
