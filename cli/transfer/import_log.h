/* import_log.h - the commands of a log on their way to the server.
 *
 * Each goes over the connection of its database; what touches several databases (command_reach.h) keeps its place among the commands of all. A
 * transaction goes over one connection, that of its first command.
 */
#ifndef KVSTASH_CLI_IMPORT_LOG_H
#define KVSTASH_CLI_IMPORT_LOG_H

#include "cli/transfer/import_pipe.h"

/* False: the import is over. */
bool import_log_put(struct import_pipe *p, const struct item *item);

#endif
