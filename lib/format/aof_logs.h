/* aof_logs.h - lists the current and all older append-only files of a data directory, oldest first.
 *
 * Beside the present log these are the logs that rewrites have replaced (aof_replaced.h), and the
 * directories NAME.kept-SECONDS, to which a start has moved logs that it did not load. So a second
 * restore finds the times that the first one has abandoned.
 *
 * Process: master, kvstash-cli. Locks: none; a server may be writing. Fails: returned.
 */
#ifndef KVSTASH_FORMAT_AOF_LOGS_H
#define KVSTASH_FORMAT_AOF_LOGS_H

#include <stdbool.h>
#include <stddef.h>

struct aof_logs {
    char **manifest; /* paths; owned */
    size_t count;
};

/* `manifest` is the path of the present log's PREFIX.manifest, which may be missing. Leaves out a
 * kept directory with the data of another server (another lineage). False: memory is short. Destroy
 * `logs` in either case. */
bool aof_logs_find(struct aof_logs *logs, const char *manifest);
void aof_logs_destroy(struct aof_logs *logs);

#endif
