/* engine.c - making and ending a process's engine (see engine.h).
 *
 * Commands count hits, misses, expiries and errors in private words of the engine; once a turn these are added to the slot's
 * numbers in the control page. A death loses what one turn has counted, and nothing else.
 */
#include "runtime/server/engine.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/test_record.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"

#define PATIENCE_US 1000 /* of a process that does not set its own */

/* In a test the generators follow its seed, and differ by region, slot and owner of the slot. */
static void
seed_for_test(struct engine *e)
{
    uint64_t owner = (uint64_t)e->slot << 32 | e->tx.generation;
    struct rand from = {{e->region->hash_seed, (owner + 1) * 0x9E3779B97F4A7C15ull}};
    e->exec.random.s[0] = rand_next(&from);
    e->exec.request.random.s[0] = rand_next(&from);
    for (size_t i = 0; i < sizeof e->exec.clock / sizeof e->exec.clock[0]; i++)
        e->exec.clock[i].random.s[0] = rand_next(&from);
}

bool
engine_open(struct engine *e, struct shm_region *r, unsigned slot)
{
    memset(e, 0, sizeof *e);
    e->region = r;
    e->slot = slot;
    e->passage = -1;
    e->control = r->shared;
    e->cluster = r->cluster;
    e->doing = &e->doing_own;
    e->exec.patience_us = PATIENCE_US;
    if (!shm_tx_open(&e->tx, r, slot))
        return false;
    if (test_record_seed() != 0)
        seed_for_test(e);
    e->exec.clocks_of = calloc(r->trees, sizeof *e->exec.clocks_of);
    if (e->exec.clocks_of && parts_open(e))
        return true;
    free(e->exec.clocks_of);
    shm_tx_close(&e->tx);
    return false;
}

void
engine_close(struct engine *e)
{
    parts_close(e);
    hash_table_close(&e->sessions);
    buf_destroy(&e->after_read);
    buf_destroy(&e->called);
    buf_destroy(&e->event_channel);
    buf_destroy(&e->exec.ttl.list);
    shm_tx_close(&e->tx);
    free(e->exec.clocks_of);
    free(e->exec.keys);
    free(e->exec.inner_keys);
    free(e->exec.ready);
    free(e->exec.waiters);
}

static void
add(_Atomic uint64_t *to, uint64_t *from)
{
    if (*from == 0)
        return;
    atomic_store_explicit(
        to, atomic_load_explicit(to, memory_order_relaxed) + *from, memory_order_relaxed);
    *from = 0;
}

/* All processes share the word, so they store it only when the millisecond changes. */
static void
note_write(struct persist_seen_sh *seen)
{
    const int64_t now_ms = clock_wall_ms();
    if (atomic_load_explicit(&seen->wrote_ms, memory_order_relaxed) != now_ms)
        atomic_store_explicit(&seen->wrote_ms, now_ms, memory_order_relaxed);
}

void
engine_publish(struct engine *e)
{
    struct control_slot_sh *s = &e->control->slot[e->slot];
    parts_turn(e);
    add(&s->commands, &e->exec.commands);
    add(&s->hits, &e->exec.hits);
    add(&s->misses, &e->exec.misses);
    add(&s->expired, &e->exec.expired);
    add(&s->expired_fields, &e->exec.expired_fields);
    add(&s->dropped_entries, &e->exec.dropped_entries);
    add(&s->evicted, &e->exec.evicted);
    add(&s->freed_lazily, &e->exec.freed_lazily);
    if (e->exec.changes != 0)
        note_write(&e->control->persist.seen);
    add(&s->changes, &e->exec.changes);
    add(&s->command_ns, &e->exec.command_ns);
    add(&s->errors, &e->exec.errors);
    add(&s->command_restarts, &e->exec.restarts);
    add(&s->rollbacks, &e->exec.rollbacks);
    add(&s->lock_waits, &e->tx.lock_waits);
    add(&s->lock_wait_ns, &e->tx.lock_wait_ns);
}
