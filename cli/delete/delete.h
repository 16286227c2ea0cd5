/* delete.h - kvstash-cli delete: removes the keys that match a pattern, from a server or a cluster.
 *
 * A pass scans each primary, and unlinks what it finds. If a connection breaks, or a primary is
 * away for a moment, the tool waits and begins a new pass. In a cluster it makes passes until no
 * key can have escaped them by moving (slot_coverage.h). Keys that clients write meanwhile may stay.
 *
 * Process: kvstash-cli. Crash: what was deleted stays deleted; another run deletes the rest.
 */
#ifndef KVSTASH_CLI_DELETE_H
#define KVSTASH_CLI_DELETE_H

#include "cli/tool_options.h"

/* Prints the number of keys, also after a failure that has left some. Returns the exit status:
 * 0, 1 if matching keys may be left, 2 without a pattern. */
int delete_main(const struct tool_options *o, int count, char **operands);

#endif
