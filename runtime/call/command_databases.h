/* command_databases.h - finds the databases that the arguments of a request name
 * (command_row.databases).
 *
 * ACL's rules on databases and database-limit ask this before the command runs.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_SERVER_COMMAND_DATABASES_H
#define KVSTASH_SERVER_COMMAND_DATABASES_H

#include "lib/resp/resp_parse.h"
#include "runtime/call/command_row.h"

/* A request whose arity is right, and where it runs. */
struct command_request {
    const struct command_row *row;
    int argc;
    const struct resp_arg *argv;
    unsigned db;        /* the client's database */
    unsigned databases; /* how many the server has */
};

/* Returns the next argument after number `after` that names a database of the server, and sets *db;
 * 0: there is none. It skips other values, for which the command replies an error. */
int command_databases_next(const struct command_request *r, int after, unsigned *db);
/* Returns the database that the request writes to: the target of MOVE and COPY, else the
 * client's. */
unsigned command_databases_target(const struct command_request *r);
/* Returns the client's database after the request has run. */
unsigned command_databases_after(const struct command_request *r);

#endif
