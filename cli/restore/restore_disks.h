/* restore_disks.h - waits until a power cut cannot take the end of a restore.
 *
 * A server that started from files without that end would answer LOADING, or have the former data.
 * So the primary syncs its append-only file, or saves a snapshot if it has only `save` rules. The
 * tool also waits for the append-only files of connected replicas, but only warns if one is late.
 * It does not wait for a server without files, or with `appendfsync no`.
 *
 * Process: kvstash-cli. Fails: false, with a sentence in `error`.
 */
#ifndef KVSTASH_CLI_RESTORE_DISKS_H
#define KVSTASH_CLI_RESTORE_DISKS_H

#include "cli/restore/restore_servers.h"

/* The primary's connection has sent KVSTASH RESTORE END. */
bool restore_disks_await(struct restore_servers *s, struct restore_server *primary);

#endif
