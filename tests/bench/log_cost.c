/* log_cost.c - what the persister needs for one record of the log, by the number of workers.
 *
 *     log_cost
 *
 * One process commits SETs of 64 bytes in the slots of all workers, each in a slot that chance
 * picks, as if the workers ran at the same time. Then it merges their rings into groups, as the
 * persister does, and only that is timed. It prints a line for each number of workers: that number,
 * and nanoseconds for a record, the least of some rounds. tests/bench/cores.py reads them.
 *
 * The records come from this core's caches and no file is written, so a persister needs more.
 *
 * Needs no server and a second or two. Status 0, or 1 with a message.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "persist/log_merge.h"
#include "shm/tx/shm_tx.h"

#define WORKERS_MAX 64u
#define RECORDS 4000u /* of a round: what 64 busy workers make in a fraction of a millisecond */
#define ROUNDS 200u
#define GROUP_BYTES (256u << 10)

static _Noreturn void
fail(const char *what)
{
    fprintf(stderr, "log_cost: %s\n", what);
    exit(1);
}

static void
open_region(struct shm_region *r, unsigned workers)
{
    char path[64];
    struct shm_error e;
    snprintf(path, sizeof path, "/dev/shm/kvstash-log-cost-%d", (int)getpid());
    struct shm_region_options o = {.path = path,
        .bytes = 2048ull << 20,
        .shards = 4,
        .databases = 1,
        .slots = workers,
        .shared_bytes = 4096,
        .hugepages = SHM_HUGEPAGES_NEVER};
    if (!shm_region_create(r, &o, &e))
        fail(e.text);
    unlink(path);
    if (!shm_ring_switch_alone(r, workers, SHM_RING_FILE, &e))
        fail(e.text);
}

static void
commit_set(struct shm_tx *tx)
{
    static const char value[64];
    const struct shm_effect_arg set[] = {{"SET", 3}, {"key:000000000000", 16}, {value, 64}};
    const uint16_t shard = 0;
    if (!shm_tx_begin(tx))
        fail("no transaction");
    shm_tx_enter(tx, &shard, 1);
    shm_tx_set64(tx, &tx->region->shards[shard].reclaim_head, 0);
    shm_tx_effect(tx, 0, 3, set);
    if (!shm_tx_commit(tx))
        fail("no commit");
}

/* Returns nanoseconds. */
static int64_t
merge_all(struct log_merge *m)
{
    const struct aof_head head = {.first_ticket = 1};
    int64_t begin_ns = clock_ns();
    for (uint64_t records = 0; records < RECORDS;) {
        struct log_group *g = log_merge_group(m);
        if (!g)
            fail("no private memory");
        log_merge_take(m, g, GROUP_BYTES);
        log_merge_seal(g, &head, 0);
        if (g->records == 0 || !shm_ring_release(&m->reader, g->cursor, g->spilled))
            fail("records are missing");
        records += g->records;
        log_merge_done(m, g);
    }
    return clock_ns() - begin_ns;
}

static double
record_ns(unsigned workers)
{
    static struct shm_tx tx[WORKERS_MAX];
    struct shm_region region;
    struct log_merge merge = {0};
    int64_t least_ns = INT64_MAX;
    unsigned seed = 1;
    open_region(&region, workers);
    for (unsigned i = 0; i < workers; i++)
        if (!shm_tx_open(&tx[i], &region, i))
            fail("no private memory");
    log_merge_open(&merge, &region, 1, UINT64_MAX);
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (unsigned i = 0; i < RECORDS; i++)
            commit_set(&tx[(unsigned)rand_r(&seed) % workers]);
        int64_t took_ns = merge_all(&merge);
        least_ns = took_ns < least_ns ? took_ns : least_ns;
    }
    log_merge_close(&merge);
    for (unsigned i = 0; i < workers; i++)
        shm_tx_close(&tx[i]);
    shm_region_close(&region, false);
    return (double)least_ns / RECORDS;
}

int
main(void)
{
    for (unsigned workers = 1; workers <= WORKERS_MAX; workers *= 2)
        printf("%u %.1f\n", workers, record_ns(workers));
    return 0;
}
