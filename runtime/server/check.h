/* check.h - what may speak against a request: each subsystem's question, asked in one order.
 *
 * A subsystem that refuses requests, or holds them back for a while, has a line in tbl_checks.h and
 * a function `check_NAME` in one of its own files. exec_refuse.c goes through the lines and knows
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

/* A request whose command exists and takes so many arguments. */
struct check_request {
    struct engine *engine;
    struct session *session;
    const struct command_row *row;
    uint64_t flags; /* the row's; EXEC has those of the commands that it will run, too */
    unsigned db;    /* in which it will run: in MULTI, behind the SELECTs that were queued */
    int argc;
    const struct resp_arg *argv;
    struct resp_out *out;
};

/* True: the request is refused, and the error was replied; or the connection will be closed. */
#define CHECK(name, when) bool check_##name(const struct check_request *q);
#define CHECK_EACH(name, when) CHECK(name, when)
#include "runtime/server/tbl_checks.h"

/* Is the slot of its keys being handed over to another node (cluster/handover.c)? */
bool handover_holds(const struct check_request *q);
/* Does the request wait until this leader of a group that votes has a lease (replica/votes.c)? */
bool lease_holds(const struct check_request *q);
/* Does this server lead such a group, and has no lease? Another one may lead by now: so nothing expires
 * here, and nothing is evicted. */
bool lease_is_missing(const struct engine *e);
/* Why a replica without a copy of its primary refuses this command, with a leading '-'; NULL: it
 * does not. `flags`: as in check_request. */
const char *role_refuses_read(
    const struct engine *e, const struct command_row *row, uint64_t flags);
/* In a cluster: this server has just begun to follow another one, or to lead, and its map names the new
 * master in a moment. */
bool role_holds(const struct check_request *q);

#endif
