/* address_reuse.c - see address_reuse.h. */
#include "lib/topology/address_reuse.h"

bool
address_reuse_detected(const struct address_reuse_facts *s)
{
    return s->is_known && !s->knows_primary &&
        (s->agent_seen_ms == 0 || s->agent_seen_ms < s->began_ms + s->late_ms);
}
