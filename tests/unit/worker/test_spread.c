/* test_spread.c - plays the rules of worker/spread.h for 64 workers.
 *
 * A client wants a share of a core. Workers decide in a random order, from numbers that are up to a
 * tick old, and see no load above 100 %.
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/param.h>

#include "worker/spread.h"

#define WORKERS 64u
#define CLIENTS_MAX 2048u
#define CORE 1000u /* a client's demand for a whole one */
#define SEEDS 5u

static struct play {
    struct spread_view view;
    struct spread state[WORKERS];
    unsigned clients, home[CLIENTS_MAX], demand[CLIENTS_MAX];
    unsigned seed, moves;
    unsigned waiting; /* percent of its load in which a worker waits for a core */
} p;

/* The clients connect to an idle server. */
static void
connect_idle(unsigned clients, unsigned seed)
{
    p = (struct play){.view = {.workers = WORKERS, .width = 1}, .clients = clients, .seed = seed};
    for (unsigned i = 0; i < clients; i++)
        p.home[i] = i / SPREAD_CLIENTS_MAX;
    for (unsigned w = 0; w < WORKERS; w++)
        p.view.worker[w].ready = true;
}

static void
set_demand(unsigned each)
{
    for (unsigned i = 0; i < p.clients; i++)
        p.demand[i] = each;
}

static void
measure(void)
{
    unsigned demand[WORKERS] = {0};
    for (unsigned w = 0; w < WORKERS; w++)
        p.view.worker[w].active = p.view.worker[w].clients = 0;
    for (unsigned i = 0; i < p.clients; i++) {
        struct spread_worker *w = &p.view.worker[p.home[i]];
        w->clients++;
        w->active += p.demand[i] > 0;
        demand[p.home[i]] += p.demand[i];
    }
    for (unsigned w = 0; w < WORKERS; w++)
        p.view.worker[w].load = MIN(100, demand[w] * 100 / CORE);
}

static void
decide(unsigned w)
{
    p.view.self = w;
    p.view.cpu = p.view.worker[w].load * (100 - p.waiting) / 100;
    p.view.width = spread_tick(&p.state[w], &p.view);
    for (unsigned i = 0; i < p.clients && p.state[w].planned > 0; i++) {
        int to = p.home[i] == w && p.demand[i] > 0 ? spread_deal(&p.state[w], true) : -1;
        if (to < 0)
            continue;
        if ((unsigned)to == w || (unsigned)to >= p.view.width || !p.view.worker[to].ready)
            cr_assert_fail("a move from %u to %d", w, to);
        p.home[i] = (unsigned)to;
        p.moves++;
    }
}

static void
play(unsigned ticks)
{
    p.moves = 0;
    for (measure(); ticks > 0; ticks--, measure()) {
        unsigned first = (unsigned)rand_r(&p.seed), step = (unsigned)rand_r(&p.seed) | 1;
        for (unsigned k = 0; k < WORKERS; k++)
            decide((first + k * step) % WORKERS);
    }
}

static unsigned
with_load(unsigned least)
{
    unsigned n = 0;
    for (unsigned w = 0; w < WORKERS; w++)
        n += p.view.worker[w].active > 0 && p.view.worker[w].load >= least;
    return n;
}

Test(spread, a_light_load_or_a_lone_client_keeps_one_worker)
{
    connect_idle(100, 1);
    set_demand(7);
    play(50);
    cr_assert(p.moves == 0 && p.view.width == 1);
    set_demand(0);
    p.demand[0] = CORE;
    play(50);
    cr_assert(p.moves == 0 && p.view.width == 1);
}

Test(spread, a_sudden_load_gets_all_workers_within_four_ticks)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        for (unsigned clients = 2; clients <= CLIENTS_MAX; clients *= 2) {
            connect_idle(clients, seed);
            set_demand(CORE);
            play(4);
            cr_assert_eq(with_load(100), MIN(clients, WORKERS), "%u clients", clients);
            play(50);
            cr_assert_eq(p.moves, 0);
        }
    }
}

Test(spread, a_load_that_nearly_fills_one_worker_gets_only_one_more)
{
    connect_idle(100, 1);
    set_demand(8);
    play(3);
    for (unsigned i = 0; i < 50; i++, play(1))
        cr_assert_eq(with_load(1), 2, "tick %u", i);
}

Test(spread, a_worker_that_waits_for_a_core_gets_help_only_if_that_lasts)
{
    connect_idle(100, 1);
    p.waiting = 50;
    for (unsigned i = 0; i < 20; i++) {
        set_demand(i % 2 ? 5 : 10);
        play(5);
        cr_assert(p.moves == 0 && p.view.width == 1);
    }
    set_demand(10);
    play(9);
    cr_assert_eq(with_load(1), 2);
}

Test(spread, two_busy_clients_among_quiet_ones_part)
{
    for (unsigned second = 1; second < 200; second += 7) {
        connect_idle(200, second);
        set_demand(1);
        p.demand[0] = p.demand[second] = CORE;
        play(6);
        for (unsigned i = 0; i < 30; i++, play(1))
            cr_assert_neq(p.home[0], p.home[second], "client %u, tick %u", second, i);
    }
}

Test(spread, it_follows_a_changing_load_and_comes_to_rest)
{
    static const unsigned demands[] = {100, 20, 2, 5, 150, 40, 60, 1};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        connect_idle(200, seed);
        for (unsigned i = 0; i < sizeof demands / sizeof *demands; i++) {
            set_demand(demands[i]);
            play(40);
            cr_assert_eq(with_load(91), 0, "demand %u", demands[i]);
            cr_assert_leq(with_load(0), howmany(2 * p.clients * demands[i], CORE));
            play(30);
            cr_assert_eq(p.moves, 0, "demand %u: %u moves", demands[i], p.moves);
        }
    }
}

Test(spread, a_stuck_or_crowded_worker_gets_nobody)
{
    connect_idle(SPREAD_CLIENTS_MAX + 10, 1);
    set_demand(1);
    play(30);
    cr_assert_eq(p.moves, 0);
    p.view.worker[5].ready = false;
    set_demand(CORE);
    play(10);
    cr_assert_eq(with_load(100), WORKERS - 1);
}
