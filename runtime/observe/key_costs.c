/* key_costs.c - ranks keys by their sampled costs (see key_costs.h). */
#include "runtime/observe/key_costs.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/rand.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_back.h"
#include "shm/tx/shm_lock.h"

#define KEYS_A_SAMPLE 32u /* of a command with more keys, so many stand for all */

/* The keys of one metric. Free places have rank 0. */
struct ranking_sh {
    uint64_t position[KEY_COSTS_KEPT]; /* the hash of the whole key */
    uint64_t rank[KEY_COSTS_KEPT];     /* its cost, and what it has inherited */
    struct key_cost key[KEY_COSTS_KEPT];
};

/* Under the lock. CONTROL_MEASURE_KEYS says whether the run is active. */
struct key_costs_sh {
    _Atomic uint64_t number; /* of the last run; also read without the lock */
    _Atomic bool has_run;    /* the rest is valid; also read without the lock */
    int64_t start_ms;        /* monotonic */
    struct usage_cpu cpu_before;
    struct key_costs_run run;
    struct ranking_sh ranking[KEY_METRICS]; /* has no memory before the first run */
};

static struct key_costs_sh *
costs_of(const struct control_sh *c)
{
    return part_shared(c, PART_key_costs);
}

static bool
is_measuring(const struct engine *e)
{
    return atomic_load(&e->control->measures) & CONTROL_MEASURE_KEYS;
}

static void
end_measuring(struct control_sh *c)
{
    atomic_fetch_and(&c->measures, ~(uint32_t)CONTROL_MEASURE_KEYS);
}

/* Brings the times of an active run up to date, and ends it if its duration is over. */
static void
update_run(struct engine *e, struct key_costs_sh *s)
{
    struct key_costs_run *run = &s->run;
    struct usage_cpu now;
    usage_cpu(e, &now);
    run->cpu.user_us = now.user_us - MIN(now.user_us, s->cpu_before.user_us);
    run->cpu.system_us = now.system_us - MIN(now.system_us, s->cpu_before.system_us);
    run->elapsed_ms = clock_ms() - s->start_ms;
    if (run->plan.duration_ms > 0 && run->elapsed_ms >= run->plan.duration_ms)
        end_measuring(e->control);
}

static struct key_costs_sh *
key_costs_lock(struct engine *e)
{
    shm_lock_take(e->region, e->slot, shm_registry_id(e->region, SHM_REG_LATENCY));
    return costs_of(e->control);
}

static struct key_costs_sh *
lock_updated(struct engine *e)
{
    struct key_costs_sh *s = key_costs_lock(e);
    if (is_measuring(e))
        update_run(e, s);
    return s;
}

static void
key_costs_unlock(struct engine *e)
{
    shm_lock_drop(e->region, shm_registry_id(e->region, SHM_REG_LATENCY));
}

/* ---- the part -------------------------------------------------------------------------------- */

/* The region may be that of an earlier server. */
static void
forget_run(struct control_sh *c)
{
    end_measuring(c);
    atomic_store(&costs_of(c)->has_run, false);
}

static void
watch_duration(struct engine *e)
{
    if (!is_measuring(e))
        return;
    lock_updated(e);
    key_costs_unlock(e);
}

const struct part part_key_costs = {.name = "key_costs",
    .shared = sizeof(struct key_costs_sh),
    .later = {offsetof(struct key_costs_sh, ranking), sizeof(struct ranking_sh[KEY_METRICS])},
    .start = forget_run,
    .regular = watch_duration};

/* ---- runs ------------------------------------------------------------------------------------ */

static enum key_costs_start
start_locked(struct engine *e, struct key_costs_sh *s, const struct key_costs_plan *plan)
{
    if (is_measuring(e))
        return KEY_COSTS_IS_ACTIVE;
    if (!shm_back(e->region, s->ranking, sizeof s->ranking))
        return KEY_COSTS_NO_MEMORY;
    atomic_store(&s->has_run, false);
    memset(s->ranking, 0, sizeof s->ranking);
    s->run = (struct key_costs_run){.plan = *plan, .start_wall_ms = clock_wall_ms()};
    s->start_ms = clock_ms();
    usage_cpu(e, &s->cpu_before);
    atomic_fetch_add(&s->number, 1);
    atomic_store(&s->has_run, true);
    atomic_fetch_or(&e->control->measures, CONTROL_MEASURE_KEYS);
    return KEY_COSTS_STARTED;
}

enum key_costs_start
key_costs_start(struct engine *e, const struct key_costs_plan *plan)
{
    xassert(plan->count >= 1 && plan->count <= KEY_COSTS_TOP_MAX && plan->ratio >= 1);
    enum key_costs_start result = start_locked(e, lock_updated(e), plan);
    key_costs_unlock(e);
    return result;
}

bool
key_costs_stop(struct engine *e)
{
    lock_updated(e);
    bool was_active = is_measuring(e);
    end_measuring(e->control);
    key_costs_unlock(e);
    return was_active;
}

bool
key_costs_reset(struct engine *e)
{
    lock_updated(e);
    bool has_ended = !is_measuring(e);
    if (has_ended)
        forget_run(e->control);
    key_costs_unlock(e);
    return has_ended;
}

/* Fills `top` with the costliest keys, in their order. Returns how many; at most `most`. */
static unsigned
pick_top(const struct ranking_sh *r, struct key_cost *top, unsigned most)
{
    bool is_picked[KEY_COSTS_KEPT] = {0};
    for (unsigned n = 0; n < most; n++) {
        unsigned best = 0;
        uint64_t highest = 0;
        for (unsigned i = 0; i < KEY_COSTS_KEPT; i++) {
            if (!is_picked[i] && r->key[i].cost > highest) {
                best = i;
                highest = r->key[i].cost;
            }
        }
        if (highest == 0)
            return n;
        is_picked[best] = true;
        top[n] = r->key[best];
    }
    return most;
}

bool
key_costs_report(struct engine *e, struct key_costs_run *run, struct key_costs_top *top)
{
    if (!atomic_load(&costs_of(e->control)->has_run)) /* so INFO needs no lock */
        return false;
    const struct key_costs_sh *s = lock_updated(e);
    bool has_run = atomic_load(&s->has_run);
    *run = s->run;
    run->is_active = is_measuring(e);
    for (unsigned m = 0; has_run && top && m < KEY_METRICS; m++)
        top->n[m] = pick_top(&s->ranking[m], top->key[m], (unsigned)run->plan.count);
    key_costs_unlock(e);
    return has_run;
}

/* ---- samples --------------------------------------------------------------------------------- */

uint64_t
key_costs_run_number(const struct engine *e)
{
    return atomic_load_explicit(&costs_of(e->control)->number, memory_order_relaxed);
}

static void
rank_key(struct ranking_sh *r, uint64_t position, const struct resp_arg *name, uint64_t cost)
{
    unsigned at = 0, lowest = 0;
    for (; at < KEY_COSTS_KEPT && (r->position[at] != position || r->rank[at] == 0); at++)
        lowest = r->rank[at] < r->rank[lowest] ? at : lowest;
    if (at == KEY_COSTS_KEPT) {
        at = lowest;
        r->key[at].cost = 0;
        /* A report skips a key without cost, so it shows no half-written name after a death
         * here. */
        atomic_signal_fence(memory_order_seq_cst);
        r->key[at].len = (uint32_t)MIN(name->len, KEY_COSTS_NAME_MAX);
        memcpy(r->key[at].name, name->data, r->key[at].len);
        atomic_signal_fence(memory_order_seq_cst);
        r->position[at] = position;
    }
    r->rank[at] += cost;
    r->key[at].cost += cost;
}

/* Of many keys it takes neighbours from a random place on, so that each has the same chance. */
static void
rank_keys(struct ranking_sh *r, const struct cmd *c, uint64_t cost)
{
    unsigned n = MIN(c->nkeys, KEYS_A_SAMPLE);
    uint64_t first = n < c->nkeys ? rand_below(&c->engine->exec.random, c->nkeys) : 0;
    for (unsigned i = 0; i < n; i++) {
        const struct cmd_key *key = &c->keys[(first + i) % c->nkeys];
        rank_key(r, key->position, &c->argv[key->arg], MAX(cost / n, 1));
    }
}

void
key_costs_add(const struct cmd *c, uint64_t ns, uint64_t bytes)
{
    const uint64_t cost[KEY_METRICS] = {[KEY_METRIC_NS] = ns, [KEY_METRIC_BYTES] = bytes};
    struct engine *e = c->engine;
    int64_t begun_ns = clock_ns();
    xassert(c->nkeys > 0);
    struct key_costs_sh *s = key_costs_lock(e);
    struct key_costs_run *run = &s->run;
    if (is_measuring(e)) { /* a batch learns of the end only when it is over */
        bool is_selected = !run->plan.has_slots ||
            slot_set_has(&run->plan.slots, shm_table_keyslot(c->keys[0].position));
        for (unsigned m = 0; m < KEY_METRICS; m++) {
            run->all[m] += cost[m];
            run->selected[m] += is_selected ? cost[m] : 0;
            if (is_selected && run->plan.wants[m])
                rank_keys(&s->ranking[m], c, cost[m]);
        }
        run->own_ns += (uint64_t)(clock_ns() - begun_ns);
    }
    key_costs_unlock(e);
}
