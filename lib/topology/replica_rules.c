/* replica_rules.c - see replica_rules.h. */
#include "lib/topology/replica_rules.h"

#include "lib/topology/rule.h"

#define PING_MS 10000 /* repl-ping-replica-period's default */

bool
replica_is_behind(const struct restart_sight *r)
{
    if (!r->master_answers)
        return r->ended_in_order ? RULE(OLD_FILES) : !r->was_linked;
    /* An election does not see to that: it prefers complete files, and waits for no master that
     * counts as down. */
    return r->master_has_data && (r->master_offset == 0 || r->master_offset > r->offset) &&
        RULE(MASTER_FILES);
}

bool
replica_is_old(const struct replica_sight *r)
{
    int64_t without_ms = r->down_ms > 0 ? r->down_ms + r->timeout_ms : 0;
    return r->validity > 0 &&
        (r->is_behind || r->cut_off_ms - without_ms > r->validity * r->timeout_ms + PING_MS);
}

bool
server_is_stranger(const struct server_sight *s)
{
    return s->is_known && !s->knows_leader &&
        (s->agent_seen_ms == 0 || s->agent_seen_ms < s->began_ms + s->late_ms);
}
