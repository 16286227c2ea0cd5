/* in_doubt.c - see in_doubt.h. */
#include "replication/cluster/in_doubt.h"

#include <poll.h>

#include "lib/base/clock.h"
#include "replication/replica/awaited.h"
#include "runtime/exec/departure.h"
#include "shm/index/shm_table.h"

static bool
in_doubt_has(const struct cluster_sh *s, unsigned slot)
{
    return atomic_load(&s->in_doubt[slot / 64]) >> (slot % 64) & 1;
}

static void
in_doubt_add(struct cluster_sh *s, unsigned slot)
{
    atomic_store(&s->in_doubt_ms, clock_ms());
    atomic_fetch_or(&s->in_doubt[slot / 64], 1ull << (slot % 64));
}

static void
in_doubt_remove(struct cluster_sh *s, unsigned slot)
{
    if (in_doubt_has(s, slot))
        atomic_fetch_and(&s->in_doubt[slot / 64], ~(1ull << (slot % 64)));
}

/* Has this server been the primary from one map to the next? Each failover raises the epoch. */
static bool
is_same_term(const struct cluster_map_sh *old, const struct cluster_map_sh *new)
{
    return old && !(cluster_map_myself(old)->flags & CLUSTER_REPLICA) &&
        cluster_map_myself(old)->epoch == cluster_map_myself(new)->epoch;
}

void
in_doubt_note_map(
    struct cluster_sh *s, const struct cluster_map_sh *old, const struct cluster_map_sh *new)
{
    const bool is_new_term = !is_same_term(old, new);
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        if (!cluster_is_migrating(new, slot))
            continue;
        if (is_new_term)
            in_doubt_add(s, slot);
        else if (!cluster_is_migrating(old, slot)) /* the doubt was about an earlier move */
            in_doubt_remove(s, slot);
    }
}

/* The agent's own attempts must not put off the time from which writes fail. */
void
in_doubt_note_key(const struct engine *e, uint64_t position)
{
    struct cluster_sh *s = cluster_shared(e->control);
    if (!in_doubt_has(s, shm_table_keyslot(position)))
        in_doubt_add(s, shm_table_keyslot(position));
}

/* A socket keeps what had arrived before the reset. A plain close gives no POLLHUP. */
bool
in_doubt_is_late_copy(const struct cmd *c)
{
    struct pollfd p = {.fd = c->session->fd};
    return awaited_count(c->engine) > 0 && poll(&p, 1, 0) > 0 && (p.revents & (POLLHUP | POLLERR));
}

enum in_doubt_write
in_doubt_judge(const struct engine *e, unsigned slot, bool departs)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    if (!cluster_is_migrating(e->map, slot) || awaited_count(e) == 0)
        return IN_DOUBT_RUNS;
    if (!in_doubt_has(s, slot))
        return departs ? IN_DOUBT_WAITS : IN_DOUBT_RUNS;
    const bool is_late = clock_ms() - atomic_load(&s->in_doubt_ms) >= CLUSTER_HANDOVER_MS;
    return is_late ? IN_DOUBT_FAILS : IN_DOUBT_WAITS;
}

/* A slot without keys has no copies either, so its doubt ends: keys may then come back. */
static struct slot_set
in_doubt_slots(const struct engine *e)
{
    struct cluster_sh *s = cluster_shared(e->control);
    struct slot_set found = {{0}};
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        if (!cluster_is_migrating(e->map, slot) || !in_doubt_has(s, slot))
            continue;
        if (departure_slot_keys(e, slot) > 0)
            slot_set_add(&found, slot);
        else
            in_doubt_remove(s, slot);
    }
    return found;
}

void
cmd_kvstash_in_doubt(struct cmd *c)
{
    const struct engine *e = c->engine;
    struct slot_set found = {{0}};
    if (!cluster_is_on(c))
        return;
    if (e->map && awaited_count(e) > 0)
        found = in_doubt_slots(e);
    resp_out_array(c->out, slot_set_count(&found));
    for (int slot = -1; (slot = slot_set_next(&found, slot)) >= 0;)
        resp_out_int(c->out, slot);
}
