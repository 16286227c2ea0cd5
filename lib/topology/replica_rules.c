/* replica_rules.c - see replica_rules.h. */
#include "lib/topology/replica_rules.h"

#define PING_MS 10000 /* repl-ping-replica-period's default */

bool
replica_is_old(const struct replica_sight *r)
{
    int64_t without_ms = r->down_ms > 0 ? r->down_ms + r->timeout_ms : 0;
    return r->validity > 0 &&
        (r->has_files_only || r->cut_off_ms - without_ms > r->validity * r->timeout_ms + PING_MS);
}

bool
server_is_stranger(const struct server_sight *s)
{
    return s->is_known && !s->knows_leader &&
        (s->agent_seen_ms == 0 || s->agent_seen_ms < s->began_ms + s->late_ms);
}
