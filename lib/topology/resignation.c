/* resignation.c - see resignation.h. */
#include "lib/topology/resignation.h"

#include <stddef.h>

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define ELECTION_MS 3000 /* the successor may still need this server's vote and data */
#define REACH_MS 17000   /* for name servers; leaves one try within the default shutdown-timeout */

static unsigned
member_bit(const struct replica_link *l)
{
    return 1u << l->member >> 1;
}

static bool
is_ahead(const struct replica_link *a, const struct replica_link *b)
{
    return a->acked != b->acked ? a->acked > b->acked : a->member < b->member;
}

static enum resignation_action
choose_successor(struct resignation *r, const struct resignation_facts *f)
{
    const struct replica_link *link = f->links->link, *best = NULL;
    unsigned staying = 0, able = 0, reaches[MEMBER_LIST_MOST] = {0};
    for (const struct replica_link *l = link; l < link + f->links->n; l++) {
        if (l->member == 0 || !replica_links_is_active(l, f->now_ms))
            continue;
        xassert(l->member <= MEMBER_LIST_MOST);
        staying |= member_bit(l);
        able |= l->declines ? 0 : member_bit(l) & ~r->tried;
        reaches[l->member - 1] = l->reaches;
    }
    if (able == 0 || (unsigned)__builtin_popcount(staying) < f->quorum)
        return RESIGNATION_DONE;
    if (RULE(REACHES))
        able &= membership_successors(staying, reaches, f->quorum);
    for (const struct replica_link *l = link; l < link + f->links->n; l++)
        if ((able & member_bit(l)) && (!best || is_ahead(l, best)))
            best = l;
    if (!best)
        return f->now_ms - r->began_ms < REACH_MS ? RESIGNATION_PROBE : RESIGNATION_GIVE_UP;
    r->chosen = (unsigned)(best - link);
    r->tried |= member_bit(best);
    return RESIGNATION_TRY;
}

enum resignation_action
resignation_step(struct resignation *r, const struct resignation_facts *f)
{
    if (r->began_ms == 0)
        r->began_ms = r->last_primary_ms = f->now_ms;
    if (f->awaits_primary)
        return f->now_ms - r->last_primary_ms < ELECTION_MS ? RESIGNATION_WAIT : RESIGNATION_DONE;
    if (!f->is_primary)
        return RESIGNATION_DONE;
    r->last_primary_ms = f->now_ms;
    if (f->paused) /* a client's FAILOVER may never end */
        return r->tried != 0 ? RESIGNATION_WAIT : RESIGNATION_DONE;
    return choose_successor(r, f);
}
