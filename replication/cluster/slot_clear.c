/* slot_clear.c - deletes the keys of slots. CLUSTER FLUSHSLOT is for clients. KVSTASH CLEAR and
 * STRAYS are for keys in slots that other nodes serve (handover.h).
 *
 * The node's agent knows which of these keys a move has left (sentinel/node/slots/moves_cleanup.h).
 * Each call deletes only some, so that nobody waits long for the shard's lock.
 *
 * Process: workers. Locks: the slot's shard, for some keys at a time. Crash: the next call deletes
 * the rest.
 */
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cmd_cluster.h"
#include "replication/cluster/handover.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/own_write.h"
#include "runtime/exec/replay.h"
#include "runtime/server/received.h"
#include "shm/tx/shm_lock.h"

#define AT_ONCE 128u   /* keys in one transaction, */
#define CALL_KEYS 1024 /* and in one call, about */
#define PATIENCE_US 1000
#define ADDED_KEYS_MAX 32768u /* that one run of FLUSHSLOT deletes beyond CALL_KEYS */

struct names {
    struct shm_region *region;
    uint64_t slot;
    struct buf text; /* the names, concatenated */
    size_t len[AT_ONCE];
    unsigned n;
};

static void
note_name(void *arg, uint64_t position, struct shm_place *p)
{
    struct names *f = arg;
    struct string_view name;
    if (f->n == AT_ONCE || shm_table_keyslot(position) != f->slot)
        return;
    type_string_view_key(&name, f->region, p->entry);
    if (!buf_reserve(&f->text, name.len + 1))
        return;
    type_string_copy(&name, 0, f->text.data + f->text.len, name.len);
    f->text.len += name.len;
    f->len[f->n++] = name.len;
}

static bool
delete_key(struct cmd *w, const char *name, size_t len, const char *event)
{
    struct key_ref ref;
    if (!keyspace_find(w, 0, name, len, true, &ref))
        return w->tx->want == SHM_WANT_NOTHING; /* it had expired */
    if (!keyspace_delete(w, &ref))
        return false;
    keyspace_log_delete(w, 0, name, len);
    keyspace_changed(w, &ref, KEYSPACE_GENERIC, event, 1);
    return true;
}

/* Deletes up to AT_ONCE keys of the slot from position *from on, and advances *from. Returns how
 * many it has found; tx->want reports a failure. */
static unsigned
delete_some(struct cmd *w, uint64_t *from, const char *event)
{
    struct shm_region *r = w->engine->region;
    struct names f = {.region = r, .slot = shm_table_keyslot(*from)};
    struct shm_tree t = shm_tree_of_db(r, shm_region_shard(r, *from), 0);
    uint64_t next = *from;
    do {
        *from = next; /* the last bucket may have more keys than were noted */
        cmd_progress(w);
    } while (shm_table_scan(&t, &next, note_name, &f) && f.n < AT_ONCE &&
        shm_table_keyslot(next) == f.slot);
    const char *name = f.text.data;
    for (unsigned i = 0; i < f.n && delete_key(w, name, f.len[i], event); i++)
        name += f.len[i];
    if (buf_failed(&f.text))
        w->tx->want = SHM_WANT_HEAP;
    buf_destroy(&f.text);
    return f.n;
}

/* How many keys this process's last run of FLUSHSLOT has left in each slot. */
static uint32_t keys_left[CLUSTER_SLOTS];

/* A run also deletes as many keys as clients have added since the last one. Otherwise fast writers
 * would keep the command from ending. */
static unsigned
keys_for_run(const struct shm_region *r, unsigned slot)
{
    const uint32_t now = r->keyslots[slot], left = keys_left[slot];
    const uint32_t added = left > 0 && now > left ? now - left : 0;
    return CALL_KEYS + (added < ADDED_KEYS_MAX ? added : ADDED_KEYS_MAX);
}

/* The log gets a DEL for each key, which replicas of Redis and the target of a slot move understand.
 * For a large slot the command runs again, and passes all checks again. In MULTI, a script or a log
 * it is part of one transaction. */
static void
flush_slot(struct cmd *c, unsigned slot)
{
    uint64_t from = shm_table_keyslot_begin(slot);
    const unsigned shard = shm_region_shard(c->engine->region, from);
    const bool is_atomic = shm_tx_holds(c->tx, shard) || replay_is(c);
    bool has_more = true;
    if (!cmd_begin(c, shard) || (is_atomic && !cmd_step(c, c->engine->region->keyslots[slot])))
        return;
    const unsigned most = keys_for_run(c->engine->region, slot);
    for (unsigned gone = 0; has_more && (is_atomic || gone < most); gone += AT_ONCE)
        has_more = delete_some(c, &from, "del") == AT_ONCE && c->tx->want == SHM_WANT_NOTHING;
    const uint32_t left = c->engine->region->keyslots[slot];
    keys_left[slot] = 0; /* if this run is undone, the next one is a small one */
    cmd_effect_none(c);
    if (!has_more) {
        resp_out_ok(c->out);
    } else if (cmd_commit(c)) {
        c->engine->exec.changes += c->dirty;
        c->dirty = 0;
        keys_left[slot] = left;
        c->again = true;
    }
}

void
cmd_cluster_flushslot(struct cmd *c)
{
    const struct cluster_map_sh *m = c->engine->map;
    unsigned slot;
    if (!cluster_is_on(c) || !cmd_cluster_slot(c, 2, &slot))
        return;
    if (c->argc > 4)
        cmd_error_subcommand(c);
    else if (c->argc == 4 && !cmd_arg_is(c, 3, "sync") && !cmd_arg_is(c, 3, "async"))
        cmd_error_syntax(c);
    else if (m && cluster_map_in_handover(m, slot)) /* the target might not get the deletions */
        cmd_error(c, "TRYAGAIN The slot is being migrated to another node");
    else if (!m || !cluster_is_foreign(m, slot))
        flush_slot(c, slot);
    else if (c->engine->region->keyslots[slot] > 0) /* they may be arriving in a slot move */
        cmd_error(c, "ERR Another node serves slot %u; send the command there", slot);
    else
        resp_out_ok(c->out);
}

/* Deletes some keys, and adds their number to *gone; it adds 0 if none are left. False: it cannot
 * delete now. */
static bool
clear_some(struct engine *e, unsigned slot, unsigned *gone)
{
    uint64_t cursor = shm_table_keyslot_begin(slot);
    uint16_t shard = (uint16_t)shm_region_shard(e->region, cursor);
    struct cmd w;
    if (!own_write_begin(&w, e, &shard, 1, PATIENCE_US))
        return false;
    bool is_replica = exec_keeps_all(e); /* just demoted: its primary deletes them */
    const unsigned found = is_replica ? 0 : delete_some(&w, &cursor, NULL);
    if (!own_write_commit(&w))
        return false;
    *gone += found;
    return !is_replica;
}

static void
clear(struct engine *e, const struct slot_set *s)
{
    const volatile uint32_t *keys = e->region->keyslots;
    unsigned gone = 0, before = 0;
    for (unsigned slot = 0; slot < CLUSTER_SLOTS; slot++) {
        if (keys[slot] == 0 || !slot_set_has(s, slot) || !cluster_is_foreign(e->map, slot))
            continue;
        do {
            before = gone;
            if (gone >= CALL_KEYS || !clear_some(e, slot, &gone))
                return;
        } while (gone > before);
    }
}

/* Returns how many keys are left. Without a save, a power cut would bring the others back. A move
 * that clears its slots first saves at its end. */
static uint64_t
clear_and_count(struct engine *e, const struct slot_set *s, bool saves)
{
    const uint64_t before = cluster_count_foreign(e, e->map, s);
    clear(e, s);
    const uint64_t left = cluster_count_foreign(e, e->map, s);
    if (saves && before > 0 && left == 0)
        received_ask_save(e->control);
    return left;
}

void
cmd_kvstash_clear(struct cmd *c)
{
    struct engine *e = c->engine;
    struct slot_set s;
    int64_t fills;
    if (!cluster_is_on(c))
        return;
    if (!e->map || (cluster_map_myself(e->map)->flags & CLUSTER_REPLICA)) {
        cmd_error(c, "ERR Slots can only be cleared on a primary that has a cluster map");
        return;
    }
    if (c->argc == 2) {
        resp_out_array(c->out, 2);
        resp_out_int(c->out, (int64_t)e->exec.fills);
        resp_out_int(c->out, (int64_t)cluster_count_foreign(e, e->map, NULL));
    } else if (e->exec.busy) { /* a slow script is in the midst of this worker's transaction */
        c->again = true;
    } else if (c->argc != 4) {
        cmd_error_syntax(c);
    } else if (handover_slots(c, &s) && cmd_arg_int(c, 3, &fills)) {
        /* This stays true for the rest of the turn, because the next FILL waits for its end. */
        if ((uint64_t)fills == e->exec.fills) {
            resp_out_int(c->out, (int64_t)clear_and_count(e, &s, !cmd_fills(c)));
        } else {
            cmd_error(c, "ERR Another client is copying slots to this node");
        }
    }
}

void
cmd_kvstash_strays(struct cmd *c)
{
    const struct engine *e = c->engine;
    struct slot_set asked = {{0}}, found = {{0}};
    struct buf text;
    if (!cluster_is_on(c) || (cmd_arg_len(c, 2) > 0 && !handover_slots(c, &asked)))
        return;
    const volatile uint32_t *keys = e->region->keyslots;
    for (int slot = -1; e->map && (slot = slot_set_next(&asked, slot)) >= 0;)
        if (keys[slot] != 0 && cluster_is_foreign(e->map, (unsigned)slot))
            slot_set_add(&found, (unsigned)slot);
    uint64_t count = e->map ? cluster_count_foreign(e, e->map, &found) : 0;
    atomic_store(&cluster_shared(e->control)->strays, count);
    buf_init(&text);
    slot_set_write(&found, &text);
    buf_append(&text, "", 1);
    if (buf_failed(&text)) {
        cmd_error(c, "ERR out of process memory");
    } else {
        resp_out_array(c->out, 2);
        resp_out_int(c->out, (int64_t)count);
        resp_out_bulk_str(c->out, buf_head(&text));
    }
    buf_destroy(&text);
}
