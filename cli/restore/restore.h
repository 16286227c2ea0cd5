/* restore.h - kvstash-cli restore: replaces all data of running servers with those of a file.
 *
 *     1. check the file and the servers (restore_check.h)
 *     2. KVSTASH RESTORE BEGIN: other clients get LOADING
 *     3. save the former data (restore_keep.h)
 *     4. KVSTASH RESTORE MARK, then CLEAR
 *     5. import the file (import_pipe.h)
 *     6. KVSTASH RESTORE END, then LEAVE
 *
 * In a cluster all primaries finish a step before any begins the next, and replicas confirm steps 4
 * and 6. So no client gets old data from one shard after new data from another.
 *
 * Process: kvstash-cli. Crash: before step 4 the servers go on with their data. After it they
 * answer LOADING until another run has finished, which begins at step 1 again.
 */
#ifndef KVSTASH_CLI_RESTORE_H
#define KVSTASH_CLI_RESTORE_H

#include "cli/tool_options.h"

/* Restores paths[0]. Returns the exit status: 0 if the servers have all of the file. */
int restore_main(const struct tool_options *o, int count, char **paths);

#endif
