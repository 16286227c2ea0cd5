/* test_evict_account.c - workers that follow their accounts hold the limit, evict no more than the
 * rules allow, and rarely measure. Each seed draws a server and an order of writes. */
#include <criterion/criterion.h>

#include "lib/base/rand.h"
#include "runtime/memory/evict_account.h"

#define SEEDS 60u
#define WRITES 20000u
#define WORKERS_MAX 64u
#define REQUEST_MAX 2000u

struct worker {
    struct evict_account account;
    uint64_t stored;
};

struct play {
    struct rand random;
    struct evict_usage usage;
    struct worker worker[WORKERS_MAX];
    bool evicts;
    bool lacks_time;    /* a write frees as little as its account allows */
    uint64_t factor;    /* a write stores so many times its request */
    uint64_t most_used; /* at any time */
    uint64_t least_after_eviction;
    unsigned measurements, refusals;
};

static struct play
draw_play(unsigned seed)
{
    struct play p = {.random = {{seed + 1, 0x9E3779B97F4A7C15ull}},
        .factor = 1,
        .least_after_eviction = UINT64_MAX};
    p.usage.writers = 1 + (unsigned)rand_below(&p.random, WORKERS_MAX);
    p.usage.limit = (uint64_t)p.usage.writers << (24 + rand_below(&p.random, 8));
    p.usage.used = p.usage.limit - rand_below(&p.random, 4u << 20);
    return p;
}

static void
make_room(struct play *p, struct worker *w, uint64_t bytes)
{
    const uint64_t goal = evict_account_goal(&p->usage, 0);
    const uint64_t owed = evict_account_charge(&w->account, p->usage.limit, w->stored, bytes);
    if (p->lacks_time && evict_account_carry(&w->account, owed))
        return;
    p->usage.used -= p->lacks_time && owed < goal ? owed : goal;
    if (p->usage.used < p->least_after_eviction)
        p->least_after_eviction = p->usage.used;
    if (evict_account_goal(&p->usage, 0) == 0)
        evict_account_grant(&w->account, &p->usage, w->stored, true);
}

static bool
admits(struct play *p, struct worker *w, uint64_t bytes)
{
    if (evict_account_covers(&w->account, p->usage.limit, w->stored, bytes))
        return true;
    p->measurements++;
    if (evict_account_goal(&p->usage, 0) == 0)
        evict_account_grant(&w->account, &p->usage, w->stored, false);
    else if (p->evicts)
        make_room(p, w, bytes);
    else
        return false;
    return true;
}

static void
play_writes(struct play *p)
{
    for (unsigned i = 0; i < WRITES; i++) {
        /* Some workers write rarely, so their credits are old. */
        const uint64_t among = 1 + rand_below(&p->random, p->usage.writers);
        struct worker *w = &p->worker[rand_below(&p->random, among)];
        const uint64_t bytes = 1 + rand_below(&p->random, REQUEST_MAX);
        if (!admits(p, w, bytes)) {
            p->refusals++;
            continue;
        }
        w->stored += bytes * p->factor;
        p->usage.used += bytes * p->factor;
        p->most_used = p->usage.used > p->most_used ? p->usage.used : p->most_used;
    }
}

static uint64_t
limit_with_credits(const struct play *p)
{
    return p->usage.limit + p->usage.limit / EVICT_LIMIT_PART + REQUEST_MAX;
}

Test(evict_account, old_credits_hardly_pass_the_limit)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct play p = draw_play(seed);
        p.usage.limit /= 64; /* so that the writes use up all credits */
        p.usage.used = 0;
        for (unsigned i = 0; i < p.usage.writers; i++)
            cr_assert(admits(&p, &p.worker[i], 1));
        p.usage.used = p.usage.limit;
        play_writes(&p);
        cr_assert(p.refusals > 0 && p.most_used <= limit_with_credits(&p), "seed %u", seed);
    }
}

Test(evict_account, only_a_cache_evicts_below_the_limit)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct play p = draw_play(seed);
        p.evicts = true;
        p.usage.is_cache = seed % 2;
        p.usage.fragmentation = rand_below(&p.random, p.usage.limit / 8);
        play_writes(&p);
        const uint64_t early = p.usage.is_cache ? p.usage.fragmentation + (32u << 10) : 0;
        cr_assert_eq(p.least_after_eviction, p.usage.limit - early, "seed %u", seed);
        cr_assert_eq(evict_account_reserve(&p.usage) > 0, p.usage.is_cache);
        cr_assert_leq(p.most_used, limit_with_credits(&p), "seed %u", seed);
        cr_assert_lt(p.measurements, WRITES / 4, "seed %u: %u", seed, p.measurements);
    }
}

Test(evict_account, short_requests_pay_for_all_that_they_store)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct play p = draw_play(seed);
        p.evicts = p.lacks_time = true;
        p.factor = 1 + rand_below(&p.random, 30);
        const uint64_t before = p.usage.used = 2 * p.usage.limit;
        play_writes(&p);
        const uint64_t debts = p.usage.writers * (EVICT_DEBT_MAX + p.factor * REQUEST_MAX);
        cr_assert_leq(p.most_used, before + debts, "seed %u", seed);
    }
}

Test(evict_account, a_distant_limit_is_rarely_measured_and_a_new_one_at_once)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct play p = draw_play(seed);
        p.usage.limit *= 16;
        play_writes(&p);
        cr_assert(p.refusals == 0 && p.measurements < WRITES / 100, "seed %u", seed);
        p.usage.limit = p.usage.used - 1;
        play_writes(&p);
        cr_assert_eq(p.refusals, WRITES, "seed %u", seed);
    }
}
