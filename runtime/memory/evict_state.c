/* evict_state.c - see evict_state.h. */
#include "runtime/memory/evict_state.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"

#define US_PER_TENACITY 50
#define TENACITY_LINEAR 10
#define TENACITY_WHOLE 100
#define TENACITY_GROWTH 1.15

/* The pools are emptied only if they were filled for another policy or database. */
static void
make_groups(struct engine *e)
{
    struct evict *v = e->evict;
    const struct database_limits *all = &e->exec.limits;
    for (unsigned i = 0; i <= all->n; i++) {
        struct evict_group *g = &v->groups[i];
        const struct database_limit *of = i > 0 ? &all->at[i - 1] : NULL;
        if (g->policy != evict_policy_of(e, of) || all->n > 0 || v->ngroups > 1)
            *g = (struct evict_group){.policy = evict_policy_of(e, of), .of = of};
    }
    v->ngroups = 1 + all->n;
    v->limits_seen = e->exec.limits_seen;
    v->counted = false;
}

bool
evict_state_open(struct engine *e)
{
    if (!e->evict)
        e->evict = calloc(1, sizeof *e->evict);
    if (!e->evict)
        return false;
    db_usage_limits(e);
    if (e->evict->limits_seen != e->exec.limits_seen ||
        e->evict->groups[0].policy != evict_policy_of(e, NULL))
        make_groups(e);
    return true;
}

void
evict_close(struct engine *e)
{
    if (e->evict)
        buf_destroy(&e->evict->name);
    free(e->evict);
    e->evict = NULL;
}

bool
evict_is_late(const struct engine *e, int64_t until_ns)
{
    shm_region_progress(e->region);
    return clock_ns() >= until_ns;
}

int64_t
evict_turn_ns(const struct engine *e)
{
    int64_t tenacity = config_number(e, PARAM_MAXMEMORY_EVICTION_TENACITY);
    if (tenacity <= TENACITY_LINEAR)
        return tenacity * US_PER_TENACITY * 1000;
    if (tenacity >= TENACITY_WHOLE)
        return INT64_MAX / 2;
    return (int64_t)(TENACITY_LINEAR * US_PER_TENACITY * 1e3 *
        pow(TENACITY_GROWTH, (double)(tenacity - TENACITY_LINEAR)));
}

void
evict_turn(struct engine *e)
{
    struct evict *v = e->evict;
    if (!v)
        return;
    v->spent_ns = 0;
    v->counted = false;
}
