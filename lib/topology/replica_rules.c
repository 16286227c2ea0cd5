/* replica_rules.c - see replica_rules.h. */
#include "lib/topology/replica_rules.h"

bool
server_is_stranger(const struct server_sight *s)
{
    return s->is_known && !s->knows_leader &&
        (s->agent_seen_ms == 0 || s->agent_seen_ms < s->began_ms + s->late_ms);
}
