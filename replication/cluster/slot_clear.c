/* slot_clear.c - KVSTASH CLEAR and STRAYS: keys in slots that other nodes serve (handover.h).
 *
 * The node's agent knows which of these keys a move has left behind (sentinel/node/slots/moves_sweep.h). Some go
 * with each call, so that nobody waits long for the shard's lock.
 *
 * Process: workers. Locks: the slot's shard, for some keys at a time. Crash: what is left goes with the
 * next call.
 */
#include "lib/base/slot_set.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/handover.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/own_write.h"
#include "runtime/server/received.h"
#include "shm/tx/shm_lock.h"

#define AT_ONCE 128u   /* keys in one transaction, */
#define CALL_KEYS 1024 /* and in one call, about */
#define PATIENCE_US 1000

struct names {
    struct shm_region *region;
    uint64_t slot;
    struct buf text; /* one behind the other */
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
    if (!buf_reserve(&f->text, name.len))
        return; /* another time */
    type_string_copy(&name, 0, f->text.data + f->text.len, name.len);
    f->text.len += name.len;
    f->len[f->n++] = name.len;
}

static bool
delete_key(struct cmd *w, const char *name, size_t len)
{
    struct key_ref ref;
    if (!keyspace_find(w, 0, name, len, true, &ref))
        return w->tx->want == SHM_WANT_NOTHING; /* it had expired */
    if (!keyspace_delete(w, &ref))
        return false;
    keyspace_log_delete(w, 0, name, len);
    keyspace_changed(w, &ref, KEYSPACE_GENERIC, NULL, 1);
    return true;
}

/* False: not now. *gone grows by the keys that it has deleted; not at all: none are left. */
static bool
clear_some(struct engine *e, unsigned slot, unsigned *gone)
{
    struct names f = {.region = e->region, .slot = slot};
    uint64_t cursor = shm_table_keyslot_begin(f.slot);
    uint16_t shard = (uint16_t)shm_region_shard(e->region, cursor);
    struct cmd w;
    if (!own_write_begin(&w, e, &shard, 1, PATIENCE_US))
        return false;
    struct shm_tree t = shm_tree_of_db(e->region, shard, 0);
    bool follows = exec_keeps_all(e); /* since a moment ago: its leader deletes them */
    while (!follows && f.n < AT_ONCE && shm_table_keyslot(cursor) == slot &&
        shm_table_scan(&t, &cursor, note_name, &f))
        cmd_progress(&w);
    const char *name = f.text.data;
    for (unsigned i = 0; i < f.n && delete_key(&w, name, f.len[i]); i++)
        name += f.len[i];
    buf_destroy(&f.text);
    if (!own_write_commit(&w))
        return false;
    *gone += f.n;
    return !follows;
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
        /* for the rest of this turn: the next one who fills slots waits until it has ended */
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
