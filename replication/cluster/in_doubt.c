/* in_doubt.c - see in_doubt.h.
 *
 * The lower half of a word has a bit for each of its slots. The upper half counts the doubts about
 * them, and is the stamp. So one compare-and-swap ends a doubt, unless a new one has come.
 */
#include "replication/cluster/in_doubt.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/topology/slot_rules.h"
#include "replication/cluster/cmd_cluster.h"
#include "replication/replica/awaited.h"
#include "replication/replica/votes.h"
#include "runtime/exec/departure.h"
#include "shm/index/shm_table.h"
#include "shm/tx/shm_mode.h"
#include "types/common/cmd_scan.h"

#define SCAN_KEYS 500

static _Atomic uint64_t *
word_of(struct cluster_sh *s, unsigned slot)
{
    return &s->in_doubt[slot / CLUSTER_DOUBT_BITS];
}

static uint64_t
bit_of(unsigned slot)
{
    return 1ull << (slot % CLUSTER_DOUBT_BITS);
}

static bool
in_doubt_has(struct cluster_sh *s, unsigned slot)
{
    return atomic_load(word_of(s, slot)) & bit_of(slot);
}

static void
in_doubt_add(struct cluster_sh *s, unsigned slot)
{
    atomic_fetch_add(word_of(s, slot), 1ull << CLUSTER_DOUBT_BITS);
    atomic_fetch_or(word_of(s, slot), bit_of(slot));
}

/* False: the stamp is outdated. */
static bool
in_doubt_end(struct cluster_sh *s, unsigned slot, uint64_t stamp)
{
    uint64_t word = atomic_load(word_of(s, slot));
    while (word >> CLUSTER_DOUBT_BITS == stamp)
        if (atomic_compare_exchange_weak(word_of(s, slot), &word, word & ~bit_of(slot)))
            return true;
    return false;
}

/* ---- how a doubt begins ---- */

/* Has this server been the primary from one map to the next? Each failover raises the epoch. */
static bool
is_same_term(const struct cluster_map_sh *old, const struct cluster_map_sh *new)
{
    return old && !(cluster_map_myself(old)->flags & CLUSTER_REPLICA) &&
        cluster_map_myself(old)->epoch == cluster_map_myself(new)->epoch;
}

/* Has this node imported the slot from a primary whose place another node has now? */
static bool
has_new_source(const struct cluster_map_sh *old, const struct cluster_map_sh *new, unsigned slot)
{
    const unsigned was = old->owner[slot], is = new->owner[slot];
    return was != CLUSTER_NOBODY && old->other[slot] == was && is != CLUSTER_NOBODY &&
        strcmp(old->node[was].id, new->node[is].id) != 0 && is != new->myself;
}

void
in_doubt_note_map(
    struct control_sh *c, const struct cluster_map_sh *old, const struct cluster_map_sh *new)
{
    struct cluster_sh *s = cluster_shared(c);
    const bool is_new_term = !is_same_term(old, new);
    if (is_new_term)
        atomic_store(&s->in_doubt_ms, clock_ms());
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        if (old && has_new_source(old, new, slot))
            atomic_store(&s->late_client, atomic_load(&c->next_client));
        if (!cluster_is_migrating(new, slot))
            continue;
        if (is_new_term)
            in_doubt_add(s, slot);
        else if (!cluster_is_migrating(old, slot)) /* the doubt was about an earlier move */
            atomic_fetch_and(word_of(s, slot), ~bit_of(slot));
    }
}

void
in_doubt_note_key(const struct engine *e, uint64_t position)
{
    struct cluster_sh *s = cluster_shared(e->control);
    const unsigned slot = shm_table_keyslot(position);
    if (!in_doubt_has(s, slot)) /* else the agent's own attempts would let writes wait for ever */
        atomic_store(&s->in_doubt_ms, clock_ms());
    in_doubt_add(s, slot);
}

/* ---- writes ---- */

/* A socket keeps what had arrived before the reset. */
bool
in_doubt_is_late_copy(const struct cmd *c)
{
    const uint64_t late_client = atomic_load(&cluster_shared(c->engine->control)->late_client);
    return awaited_count(c->engine) > 0 &&
        (c->session->id <= late_client || fd_has_hung_up(c->session->fd));
}

enum in_doubt_write
in_doubt_judge(const struct engine *e, unsigned slot, bool departs)
{
    struct cluster_sh *s = cluster_shared(e->control);
    if (!cluster_is_migrating(e->map, slot) || awaited_count(e) == 0)
        return IN_DOUBT_RUNS;
    if (!in_doubt_has(s, slot))
        return departs ? IN_DOUBT_WAITS : IN_DOUBT_RUNS;
    const bool is_late = clock_ms() - atomic_load(&s->in_doubt_ms) >= SLOT_HANDOVER_MS;
    return is_late ? IN_DOUBT_FAILS : IN_DOUBT_WAITS;
}

/* ---- the agent's commands ---- */

static void
reply_slots(struct cmd *c)
{
    const struct engine *e = c->engine;
    struct cluster_sh *s = cluster_shared(e->control);
    /* A full sync may have emptied a former primary, whose map still gives it the slots. */
    const bool is_in_force = e->map && !e->exec.follows && awaited_count(e) > 0;
    const struct resp_deferred place = resp_out_deferred_begin(c->out);
    size_t count = 0;
    for (unsigned slot = 0; is_in_force && slot < CLUSTER_SLOTS; slot++) {
        const uint64_t word = atomic_load(word_of(s, slot)), stamp = word >> CLUSTER_DOUBT_BITS;
        if (!(word & bit_of(slot)) || !cluster_is_migrating(e->map, slot))
            continue;
        if (departure_slot_keys(e, slot) == 0 && in_doubt_end(s, slot, stamp))
            continue; /* no key is at both nodes */
        resp_out_int(c->out, slot);
        resp_out_int(c->out, (int64_t)stamp);
        count += 2;
    }
    resp_out_deferred_array(c->out, place, count);
}

void
cmd_kvstash_in_doubt(struct cmd *c)
{
    unsigned slot;
    int64_t stamp;
    if (!cluster_is_on(c))
        return;
    if (c->argc == 2)
        reply_slots(c);
    else if (c->argc != 4)
        cmd_error_syntax(c);
    else if (cmd_cluster_slot(c, 2, &slot) && cmd_arg_int(c, 3, &stamp))
        resp_out_int(c->out, in_doubt_end(cluster_shared(c->engine->control), slot, stamp));
}

/* A restarted primary may lack copies that its replica has, until it is elected again. */
static bool
serves_import(const struct engine *e, unsigned slot)
{
    return e->map && !e->exec.map_follows && shm_mode_role(e->region) == SHM_ROLE_PRIMARY &&
        (!votes_needs_lease(e) || votes_has_lease(e)) && e->map->other[slot] != CLUSTER_NOBODY;
}

/* A cmd_scan_cursor_fn. The cursor is the place inside the slot; the next slot's is 0. */
static void
out_slot_cursor(struct cmd *c, uint64_t next, const void *arg)
{
    (void)arg;
    resp_out_bulk_int(c->out, (int64_t)(next - shm_table_keyslot_begin(shm_table_keyslot(next))));
}

void
cmd_kvstash_imported(struct cmd *c)
{
    unsigned slot;
    int64_t cursor;
    if (!cluster_is_on(c) || !cmd_cluster_slot(c, 2, &slot) ||
        !cmd_arg_int_range(
            c, 3, 0, (int64_t)shm_table_keyslot_begin(1) - 1, &cursor, "ERR Invalid cursor"))
        return;
    if (!serves_import(c->engine, slot)) {
        cmd_error(c, "TRYAGAIN This node is not a primary that imports the slot");
        return;
    }
    cmd_scan_range(c, &(struct cmd_scan_options){.count = SCAN_KEYS},
        shm_table_keyslot_begin(slot) + (uint64_t)cursor, shm_table_keyslot_begin(slot + 1),
        out_slot_cursor, NULL);
}
