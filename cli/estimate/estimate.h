/* estimate.h - kvstash-cli estimate: how much memory cold-compression would save on the keys of a
 * file or of a running server.
 *
 * Process: kvstash-cli. Fails: a message, and exit status 1; 2 if the command line is wrong.
 */
#ifndef KVSTASH_CLI_ESTIMATE_H
#define KVSTASH_CLI_ESTIMATE_H

#include "cli/tool_options.h"

/* `paths` has one name, or none with --server. Returns the exit status. */
int estimate_main(const struct tool_options *o, int count, char **paths);

#endif
