/* snapshot.h - kvstash-cli snapshot: copies the snapshot of a server, or those of all primaries of
 * a cluster, into one RDB file.
 *
 * A server's snapshot is copied byte for byte, so it has all that the server would save. The file
 * gets its name only when it is whole. Process: kvstash-cli. Fails: a message, and exit status 1.
 */
#ifndef KVSTASH_CLI_SNAPSHOT_H
#define KVSTASH_CLI_SNAPSHOT_H

#include "cli/tool_options.h"

/* `paths` has one name; "-" is standard output. Returns the exit status. */
int snapshot_main(const struct tool_options *o, int count, char **paths);

#endif
