/* test_clients.c - the records of clients: none is left out because its owner lost the processor in the middle of a change. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "runtime/clients/clients.h"
#include "runtime/pubsub/patterns.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/alloc/shm_span.h"
#include "tests/lib/rig.h"

static size_t
count_clients(struct rig *k)
{
    size_t n = 0;
    struct client_view *all = clients_all(&k->engine, &n);
    cr_assert(all);
    free(all);
    return n;
}

/* What the owner does when it runs again. */
static pid_t
end_the_change_later(struct client_sh *r)
{
    pid_t pid = fork();
    cr_assert(pid >= 0);
    if (pid > 0)
        return pid;
    nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
    atomic_fetch_add(&r->seq, 1);
    _exit(0);
}

Test(clients, are_all_seen_while_one_changes)
{
    struct rig k;
    struct session a = {.id = 1, .resp = 2, .fd = -1}, b = {.id = 2, .resp = 2, .fd = -1};
    int status;
    rig_open(&k, 20);
    k.engine.control->workers = 1;
    k.engine.control->first_slot[SHM_PROC_REPLICATOR] = 1; /* nobody is there */
    size_t before = count_clients(&k);
    cr_assert(clients_add(&k.engine, &a));
    cr_assert(clients_add(&k.engine, &b));
    cr_assert_eq(count_clients(&k), before + 2);
    atomic_fetch_add(&a.record->seq, 1);
    pid_t pid = end_the_change_later(a.record);
    cr_assert_eq(count_clients(&k), before + 2);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    atomic_fetch_add(&a.record->seq, 1);
    cr_assert_eq(count_clients(&k), before + 1, "one that stands still is not waited for without an end");
    atomic_fetch_add(&a.record->seq, 1);
    clients_remove(&k.engine, &a);
    cr_assert_eq(count_clients(&k), before + 1);
    clients_remove(&k.engine, &b);
    rig_close(&k);
}

/* The records of a dead worker stay until its successor removes them. Each count is asked twice: the second needs no walk. */
Test(clients, patterns_of_the_dead_do_not_count)
{
    static const struct {
        const char *step;
        uint64_t patterns;
    } steps[] = {{"!listen PSUBSCRIBE a* b*", 2}, {"!listen PSUBSCRIBE b* c*", 3}, {"!ghost PSUBSCRIBE c* d* e*", 3},
        {"!listen PSUBSCRIBE d*", 4}, {"!purge", 4}, {"!listen PSUBSCRIBE f* g* | PUNSUBSCRIBE f*", 5}};
    struct rig k;
    rig_open(&k, 20);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        rig_do(&k, steps[i].step, NULL);
        for (int again = 0; again < 2; again++)
            cr_assert_eq(patterns_count(&k.engine), steps[i].patterns, "after %s", steps[i].step);
    }
    while (k.listeners > 0)
        parts_session_end(&k.engine, &k.listener[--k.listeners]);
    rig_close(&k);
}

#define CROWD_MAX 20000

/* Adds new clients until one is refused. Returns that one. */
static struct session *
add_crowd(struct rig *k)
{
    static struct session crowd[CROWD_MAX];
    for (size_t i = 0;; i++) {
        cr_assert_lt(i, CROWD_MAX);
        crowd[i] = (struct session){.id = 100 + i, .resp = 2, .fd = -1};
        if (!clients_add(&k->engine, &crowd[i]))
            return &crowd[i];
    }
}

Test(clients, a_resumed_one_may_take_the_room_for_a_save)
{
    struct rig k;
    rig_open(&k, 4);
    struct session *refused = add_crowd(&k);
    cr_assert_gt(shm_span_count_free(&k.region), 0);
    refused->created_ms = 1;
    cr_assert(clients_add(&k.engine, refused));
    rig_close(&k);
}

/* A worker stops accepting while the pool can grow, and a pool with free spans need not grow. */
Test(clients, wait_only_for_an_empty_pool)
{
    static struct shm_hollow hollow;
    struct rig k;
    rig_open(&k, 4);
    cr_assert_eq(shm_hollow_begin(&k.region, RIG_OWN, &hollow, 1), 1);
    cr_assert(shm_hollow_finish(&k.region, RIG_OWN, &hollow));
    add_crowd(&k);
    cr_assert_eq(shm_alloc_want(&k.region), SHM_WANT_POOL);
    cr_assert_eq(shm_span_count_free(&k.region), 0);
    cr_assert_gt(atomic_load(&k.region.header->commit_wanted), 1, "it asks before the last span");
    rig_close(&k);
}

Test(clients, records_of_a_predecessor_do_not_count)
{
    struct rig k;
    rig_open(&k, 4);
    _Atomic uint64_t *records = &k.engine.control->slot[RIG_OWN].client_records;
    atomic_store(records, 3 * CLIENTS_PER_SPAN);
    cr_assert(clients_have_room(&k.engine));
    cr_assert_eq(atomic_load(records), CLIENTS_PER_SPAN);
    rig_close(&k);
}
