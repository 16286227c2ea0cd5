/* replica_links.c - see replica_links.h. */
#include "lib/topology/replica_links.h"

#include <strings.h>

#include "lib/base/xassert.h"
#include "lib/topology/lease_rules.h"

#define SILENT_MS 3000 /* a member acknowledges four times a second */

bool
replica_links_is_active(const struct replica_link *link, int64_t now_ms)
{
    return link->votes && link->acked != 0 && now_ms - link->heard_ms < SILENT_MS;
}

uint64_t
replica_links_confirmed(const struct replica_links *all, unsigned others)
{
    uint64_t acked[REPLICA_LINKS_MOST];
    unsigned n = 0;
    xassert(all->n <= REPLICA_LINKS_MOST);
    acked[0] = 0;
    for (const struct replica_link *l = all->link; l < all->link + all->n; l++)
        if (l->member != 0)
            acked[n++] = l->acked;
    return lease_rules_confirmed(acked, n, others);
}

uint64_t
replica_links_confirmed_by(
    const struct replica_links *all, const struct replica_role at[], unsigned n)
{
    uint64_t least = UINT64_MAX;
    for (unsigned i = 0; i < n; i++) {
        uint64_t most = 0;
        for (const struct replica_link *l = all->link; l < all->link + all->n; l++)
            if (l->acked > most && l->port == at[i].port && strcasecmp(l->host, at[i].host) == 0)
                most = l->acked;
        least = most < least ? most : least;
    }
    return least;
}
