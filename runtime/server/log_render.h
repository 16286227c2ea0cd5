/* log_render.h - turns a record of the log into commands, for the append-only file and the replication stream.
 *
 * A record is what one transaction did: one command, or several between MULTI and EXEC; a SELECT stands where the database
 * changes. Form: Redis's protocol, arrays of bulk strings, as redis-server 7.0.15 writes its own.
 *
 * Process: any. Locks: none. Fails: want of private memory is the buffer's; a payload that makes no sense is an assert.
 */
#ifndef KVSTASH_SERVER_LOG_RENDER_H
#define KVSTASH_SERVER_LOG_RENDER_H

#include <stdint.h>

#include "shm/log/shm_ring.h"

#define LOG_RENDER_NO_DB (-1)

/* Appends the commands of a record's payload (shm_ring.h has its form) that are for this use. *db is the database that is selected
 * so far. Returns how many of them are FLUSHALL or FLUSHDB. */
unsigned log_render(struct buf *out, const char *payload, const struct shm_record_sh *record,
    enum shm_ring_use use, int64_t *db);

#endif
