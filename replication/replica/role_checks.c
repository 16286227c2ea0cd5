/* role_checks.c - refuses commands on a replica, or on a primary with too few replicas: the checks
 * `redirect`, `replicas`, `unmanaged`, `readonly`, `masterdown` and `no_copy`.
 *
 * Process: workers. Locks: none.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "runtime/clients/cmd_client_options.h"
#include "replication/replica/emptied.h"
#include "replication/replica/quorum.h"
#include "replication/replica/replica.h"
#include "replication/replica/replica_info.h"
#include "replication/replica/votes.h"
#include "runtime/server/check.h"

bool
check_replicas(const struct check_request *q)
{
    const struct engine *e = q->engine;
    int64_t lag_ms = config_number(e, PARAM_MIN_REPLICAS_MAX_LAG) * 1000;
    if (lag_ms == 0 ||
        replica_count(
            replica_shared(e->control), REPLICA_ACKED_SINCE, (uint64_t)(clock_ms() - lag_ms)) >=
            (uint64_t)config_number(e, PARAM_MIN_REPLICAS_TO_WRITE))
        return false;
    resp_out_error(q->out, "NOREPLICAS Not enough good replicas to write.");
    return true;
}

bool
check_unmanaged(const struct check_request *q)
{
    if (!quorum_awaits_sentinel(q->engine) || q->engine->exec.follows)
        return false;
    resp_out_error(q->out,
        "NOREPLICAS With write-quorum in-sync this server takes writes only when kvstash-sentinel "
        "has made it the primary: start its sentinels and a replica, or set write-quorum auto");
    return true;
}

/* Redirects a client that has asked for it (CLIENT CAPA) to the primary, unless it only reads and
 * has sent READONLY. */
bool
check_redirect(const struct check_request *q)
{
    const struct session *s = q->session;
    bool asks = (q->flags & CMD_WRITE) ||
        ((q->flags & CMD_READONLY) && !(s->flags & SESSION_READONLY));
    const struct replica_role to = replica_reported_role(q->engine);
    if (!asks || !cmd_client_options_is_redirected(s) || !to.host[0] || votes_is_alone(&to))
        return false;
    resp_out_errorf(q->out, "REDIRECT %s:%u", to.host, to.port);
    return true;
}

bool
check_readonly(const struct check_request *q)
{
    if (!config_yes(q->engine, PARAM_REPLICA_READ_ONLY))
        return false;
    resp_out_error(q->out, "READONLY You can't write against a read only replica.");
    return true;
}

bool
check_masterdown(const struct check_request *q)
{
    const struct replica_sh *r = replica_shared(q->engine->control);
    bool alone = atomic_load(&q->engine->control->alone) != 0;
    if (alone ? q->row->flags & CMD_ADMIN /* PSYNC of a candidate (votes.h), for example */
              : atomic_load(&r->upstream.state) == UPSTREAM_CONNECTED)
        return false;
    if (alone)
        resp_out_error(
            q->out, "MASTERDOWN This server knows of no primary in its group right now.");
    else
        resp_out_error(q->out,
            "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.");
    return true;
}

/* Clients of a replica know LOADING from each full sync, and try again. DBSIZE describes this server,
 * as INFO does, and tools watch a full sync with it. During a load the gate decides. */
const char *
role_refuses_read(const struct engine *e, const struct command_row *row, uint64_t flags)
{
    const bool refuses = e->exec.follows && (flags & CMD_READONLY) && !e->exec.gated &&
        !e->exec.applies && emptied_awaits_copy(e->region) && strcmp(row->name, "dbsize") != 0;
    return refuses ? "-" EMPTIED_TEXT : NULL;
}

bool
check_no_copy(const struct check_request *q)
{
    const char *refusal = role_refuses_read(q->engine, q->row, q->flags);
    if (refusal)
        resp_out_error(q->out, refusal + 1);
    return refusal != NULL;
}
