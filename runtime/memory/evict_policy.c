/* evict_policy.c - see evict_policy.h. */
#include "runtime/memory/evict_policy.h"

#include "runtime/exec/events.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/lrfu.h"
#include "runtime/server/control.h"

const struct evict_rule *
evict_policy_of(const struct engine *e, const struct database_limit *own)
{
    return evict_rule_of(own ? own->policy : (unsigned)config_number(e, PARAM_MAXMEMORY_POLICY));
}

static const struct evict_rule *
policy_in(const struct engine *e, unsigned db)
{
    return evict_policy_of(e, database_limit_of(&e->exec.limits, db));
}

bool
evict_has_policy(struct engine *e)
{
    const struct database_limits *all = db_usage_limits(e);
    bool any = config_number(e, PARAM_MAXMEMORY_POLICY) != EVICT_NEVER;
    for (unsigned i = 0; i < all->n && !any; i++)
        any = all->at[i].policy != EVICT_NEVER;
    return any;
}

bool
evict_policy_is_cache(struct engine *e)
{
    const struct database_limits *all = db_usage_limits(e);
    bool is_cache = evict_rule_takes_any_key((unsigned)config_number(e, PARAM_MAXMEMORY_POLICY));
    for (unsigned i = 0; i < all->n && is_cache; i++)
        is_cache = evict_rule_takes_any_key(all->at[i].policy);
    return is_cache;
}

/* The index in exec_state.clock for databases with this policy of their own. */
static unsigned
own_clock(const struct evict_rule *p)
{
    _Static_assert(1 + SHM_CLOCK_BOTH < EXEC_CLOCKS - 1, "each kind has a clock");
    return p->changes_only ? EXEC_CLOCKS - 1 : 1 + p->clock;
}

static void
set_clock(struct engine *e, unsigned index, const struct evict_rule *p, uint32_t now_s)
{
    struct shm_clock *c = &e->exec.clock[index];
    c->kind = p->clock;
    c->changes_only = p->changes_only;
    c->factor = (uint32_t)config_number(e, PARAM_LFU_LOG_FACTOR);
    c->unit_s = 60 * (uint32_t)config_number(e, PARAM_LFU_DECAY_TIME);
    shm_clock_set(c, now_s);
    if (c->kind == SHM_CLOCK_BOTH)
        lrfu_set_clock(e, c);
}

/* Sets the clocks of databases with their own policies. True: one of them counts only changes. */
static bool
set_own_clocks(struct engine *e, uint32_t now_s)
{
    struct exec_state *x = &e->exec;
    const struct database_limits *all = db_usage_limits(e);
    bool changes_only = false;
    if (x->clocks_seen != x->limits_seen)
        memset(x->clocks_of, 0, e->region->trees);
    x->clocks_seen = x->limits_seen;
    for (const struct database_limit *own = all->at; own < all->at + all->n; own++) {
        const struct evict_rule *p = evict_policy_of(e, own);
        x->clocks_of[own->db] = (uint8_t)own_clock(p);
        set_clock(e, own_clock(p), p, now_s);
        changes_only |= p->changes_only;
    }
    return changes_only;
}

void
evict_refresh(struct engine *e, uint32_t now_s)
{
    /* acquire: the parameters are at least as new; pairs with settle() in config.c */
    e->exec.config_seen = atomic_load_explicit(
        &e->control->config.generation, memory_order_acquire);
    const struct evict_rule *p = evict_policy_of(e, NULL);
    set_clock(e, 0, p, now_s);
    uint32_t stamps = set_own_clocks(e, now_s) || p->changes_only ? EVENTS_STAMPED : 0;
    e->exec.events_always = (e->exec.events_always & ~(uint32_t)EVENTS_STAMPED) | stamps;
    e->exec.events |= stamps;
}

bool
evict_counts_uses(const struct engine *e, unsigned db)
{
    return policy_in(e, db)->clock != SHM_CLOCK_WHEN;
}

static bool
is_saved(const struct evict_rule *p)
{
    return p->by == BY_CLOCK && p->clock != SHM_CLOCK_BOTH;
}

const struct shm_clock *
evict_saved_clock(const struct engine *e, unsigned db)
{
    xassert(db < e->region->databases);
    return is_saved(policy_in(e, db)) ? &e->exec.clock[e->exec.clocks_of[db]] : NULL;
}

bool
evict_saves_clocks(const struct engine *e)
{
    bool any = is_saved(evict_policy_of(e, NULL));
    for (unsigned i = 0; i < e->exec.limits.n && !any; i++)
        any = is_saved(evict_policy_of(e, &e->exec.limits.at[i]));
    return any;
}

void
evict_restore(struct engine *e, unsigned db, _Atomic uint16_t *clock, int64_t idle_s, int64_t count)
{
    const struct shm_clock *c = &e->exec.clock[e->exec.clocks_of[db]];
    if (c->kind == SHM_CLOCK_BOTH)
        return; /* a file has only one of idle time and count */
    uint16_t then = shm_clock_first(c);
    if (c->kind == SHM_CLOCK_HOW_OFTEN && count >= 0)
        then = shm_clock_of_count(c, (unsigned)count);
    else if (c->kind == SHM_CLOCK_WHEN && idle_s >= 0)
        then = shm_clock_of_idle(c, (uint64_t)idle_s);
    atomic_store_explicit(clock, then, memory_order_relaxed);
}
