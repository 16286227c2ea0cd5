/* check.h - declares the checks with which subsystems refuse or delay a request.
 *
 * A subsystem that refuses requests, or holds them back for a while, has a line in tbl_checks.h and
 * a function `check_NAME` in one of its own files. exec_refuse.c runs the lines in order and knows
 * none of them by name.
 *
 * Process: workers. Locks: none is held when a function is called, nor when it returns.
 */
#ifndef KVSTASH_SERVER_CHECK_H
#define KVSTASH_SERVER_CHECK_H

#include "lib/resp/resp_parse.h"
#include "lib/resp/resp_write.h"
#include "runtime/call/command_row.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* A request whose command exists and whose number of arguments is right. */
struct check_request {
    struct engine *engine;
    struct session *session;
    const struct command_row *row;
    uint64_t flags; /* the row's; EXEC has those of the commands that it will run, too */
    unsigned db;    /* the database in which it will run: in MULTI, after the queued SELECTs */
    int argc;
    const struct resp_arg *argv;
    struct resp_out *out;
};

/* Returns true if the check has refused the request: it has replied an error, or the connection
 * will be closed. */
#define CHECK(name, when) bool check_##name(const struct check_request *q);
#define CHECK_EACH(name, when) CHECK(name, when)
#include "runtime/server/tbl_checks.h"

/* Is the slot of its keys being handed over to another node (cluster/handover.c)? */
bool handover_holds(const struct check_request *q);
/* Must the request wait until this primary of a voting group has a lease (replica/votes.c)? */
bool lease_holds(const struct check_request *q);
/* Is this server the primary of such a group, without a lease? Another server may be primary by
 * now, so this one neither expires nor evicts keys. */
bool lease_is_missing(const struct engine *e);
/* Returns the error, with its '-', with which a replica that has no copy of its primary refuses
 * this command, or NULL. `flags`: as in check_request. */
const char *role_refuses_read(
    const struct engine *e, const struct command_row *row, uint64_t flags);
/* Must the request wait because this cluster node has just changed its role, and its map does not
 * name the new primary yet? */
bool role_holds(const struct check_request *q);

#endif
