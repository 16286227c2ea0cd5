/* resignation.c - see resignation.h. */
#include "lib/topology/resignation.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define ELECTION_MS 3000 /* the successor may still need this server's vote and data */
#define REACH_MS 17000   /* for name servers; leaves one try within the default shutdown-timeout */

static enum resignation_action
choose_successor(struct resignation *r, const struct resignation_facts *f)
{
    unsigned able = f->willing & ~r->tried;
    if (able == 0 || (unsigned)__builtin_popcount(f->staying) < f->quorum)
        return RESIGNATION_DONE;
    if (RULE(REACHES))
        able &= membership_successors(f->staying, f->reaches, f->quorum);
    if (able == 0)
        return f->now_ms - r->began_ms < REACH_MS ? RESIGNATION_PROBE : RESIGNATION_GIVE_UP;
    r->chosen = (unsigned)__builtin_ctz(able);
    for (unsigned i = 0; i < MEMBER_LIST_MOST; i++)
        if ((able >> i & 1) && f->acked[i] > f->acked[r->chosen])
            r->chosen = i;
    r->tried |= 1u << r->chosen;
    return RESIGNATION_TRY;
}

enum resignation_action
resignation_step(struct resignation *r, const struct resignation_facts *f)
{
    xassert((f->staying | f->willing) >> MEMBER_LIST_MOST == 0);
    if (r->began_ms == 0)
        r->began_ms = r->led_ms = f->now_ms;
    if (f->awaits_primary)
        return f->now_ms - r->led_ms < ELECTION_MS ? RESIGNATION_WAIT : RESIGNATION_DONE;
    if (!f->leads)
        return RESIGNATION_DONE;
    r->led_ms = f->now_ms;
    if (f->paused) /* a client's FAILOVER may never end */
        return r->tried != 0 ? RESIGNATION_WAIT : RESIGNATION_DONE;
    return choose_successor(r, f);
}
