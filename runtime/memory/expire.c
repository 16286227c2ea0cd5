/* expire.c - the active sweep (contract in expire.h).
 *
 * A step looks at the earliest expiry of some segments of one (shard, database) under the lock, for reading, and notes
 * a few expired keys, and hashes with expired fields; then one transaction deletes what is expired still. A segment's
 * earliest expiry counts that of fields as well. Process: housekeeper.
 */
#include "runtime/memory/expire.h"

#include "lib/base/clock.h"
#include "runtime/exec/events.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/memory/expire_fields.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/long_read.h"
#include "runtime/exec/own_write.h"
#include "shm/tx/shm_awaited.h"
#include "shm/tx/shm_mode.h"
#include "shm/index/shm_timed.h"
#include "runtime/value/type_value.h"

/* In one step, which keeps others from the shard: */
#define SEGMENTS 64 /* whose heads are looked at */
#define LOOKED 512  /* keys looked at; most are not in the processor's cache */
#define KEYS 32     /* deleted */
#define EMPTY 4096  /* databases without volatile keys that it passes over; needs no lock */

struct found {
    const struct engine *engine;
    struct shm_region *r;
    int64_t now;
    unsigned db, n, looked;
    bool own;       /* only those with SHM_ENTRY_OWN */
    bool keys_only; /* none for its fields alone */
    bool full;
    size_t len[KEYS];
    struct buf names; /* one behind the other */
};

static void
note_name(struct found *f, const struct shm_entry_sh *e)
{
    struct string_view name;
    type_string_view_key(&name, f->r, e);
    if (!buf_reserve(&f->names, name.len)) {
        f->full = true; /* what was noted goes first */
        return;
    }
    type_string_copy(&name, 0, f->names.data + f->names.len, name.len);
    f->names.len += name.len;
    f->len[f->n++] = name.len;
}

/* Is it not for this server to say that the key's time is over, or that of a field? */
static bool
is_kept(const struct found *f, const struct shm_entry_sh *e)
{
    const struct exec_cluster *c = f->engine->exec.cluster;
    if (long_read_any(f->engine) &&
        long_read_has(f->engine, f->db, shm_table_key_position(f->r, e), e))
        return true; /* until then */
    bool itself = (e->flags & SHM_ENTRY_EXPIRES) && shm_entry_expiry(e) < f->now;
    return (f->own && !(itself && (e->flags & SHM_ENTRY_OWN))) || (f->keys_only && !itself) ||
        (c && c->is_elsewhere(f->engine, shm_table_key_position(f->r, e)));
}

/* Notes the expired keys of a segment. If there is none, the time before which it need not be looked through again is known: it is
 * stored without a note for undo, because it is true whatever becomes of the transactions to come. */
static void
note_expired(void *arg, struct shm_segment_sh *s)
{
    struct found *f = arg;
    int64_t first = SHM_NEVER;
    unsigned noted = f->n;
    if (s->min_expiry > f->now)
        return;
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            if (!s->bucket[b].slot[i])
                continue;
            const struct shm_entry_sh *e = shm_at(f->r, s->bucket[b].slot[i] << 16 >> 16);
            int64_t earliest = shm_entry_earliest(e);
            f->looked++;
            if (earliest < 0)
                continue;
            if (earliest >= f->now || is_kept(f, e)) {
                first = earliest < first ? earliest : first;
                continue;
            }
            f->full |= f->n == KEYS;
            if (f->full)
                return;
            note_name(f, e);
        }
    }
    if (f->n == noted && !f->full)
        *(volatile int64_t *)&s->min_expiry = first;
}

/* Was the key's expiry given by a client of this server, still? */
static bool
is_own(struct cmd *c, unsigned db, const char *name, size_t len)
{
    struct key_ref ref;
    uint64_t position = shm_table_position(c->engine->region, name, len, c->engine->cluster);
    return keyspace_find_at(c, db, position, name, len, &ref) &&
        (ref.place.entry->flags & SHM_ENTRY_OWN);
}

/* What the process has counted as expired. */
struct counts {
    uint64_t keys, fields;
};

/* False: the transaction is undone, and the counts are as `before`. *starved tells then whether a
 * full region was the reason. */
static bool
commit_counted(struct cmd *c, struct counts before, bool *starved)
{
    if (own_write_commit(c))
        return true;
    c->engine->exec.expired = before.keys;
    c->engine->exec.expired_fields = before.fields;
    *starved = c->tx->want == SHM_WANT_LIMIT;
    return false;
}

/* ---- fields of hashes ---- */

/* Removes a key's expired fields. A large hash is noted for steps of its own, unless there is one: then its turn comes. */
static void
expire_fields(struct cmd *c, struct expire_sweep *sweep, struct key_ref *ref)
{
    struct type_hash_sweep at = {0};
    bool more;
    if (!type_value_needs_lock(ref->place.entry)) {
        expire_fields_step(c, ref, &at, &more); /* a failure stands in tx->want */
    } else if (!sweep->fields.any) {
        buf_append(&sweep->fields.key, ref->name, ref->name_len);
        sweep->fields.any = !buf_failed(&sweep->fields.key);
        sweep->fields.db = ref->db;
        sweep->fields.at = at;
    }
}

/* Is it still this server's to remove them? */
static bool
find_large(struct cmd *c, const struct expire_sweep *sweep, uint64_t position, struct key_ref *ref)
{
    struct engine *e = c->engine;
    const struct exec_cluster *cluster = e->exec.cluster;
    return shm_mode_role(e->region) != SHM_FOLLOWS &&
        !(cluster && cluster->is_elsewhere(e, position)) &&
        keyspace_find(
            c, sweep->fields.db, buf_head(&sweep->fields.key), sweep->fields.key.len, true, ref) &&
        (ref->place.entry->flags & SHM_ENTRY_MEMBER_TTL);
}

/* The next step of the large hash. In a full region it leaves the hash to a later pass. */
static uint64_t
large_step(struct engine *e, struct expire_sweep *sweep, bool *starved)
{
    struct cmd c;
    struct key_ref ref;
    struct type_hash_sweep at = sweep->fields.at;
    const struct counts before = {e->exec.expired, e->exec.expired_fields};
    uint64_t position = shm_table_position(
        e->region, buf_head(&sweep->fields.key), sweep->fields.key.len, e->cluster);
    uint16_t id = (uint16_t)shm_region_shard(e->region, position);
    bool more = false;
    if (!own_write_begin(&c, e, &id, 1, SHM_LOCK_PATIENT))
        return 0;
    if (find_large(&c, sweep, position, &ref))
        expire_fields_step(&c, &ref, &at, &more);
    sweep->awaited |= shm_lock_is_awaited(e->region, id);
    if (!commit_counted(&c, before, starved) && !*starved)
        return 0;
    sweep->fields.at = at;
    if (!more || *starved) {
        buf_clear(&sweep->fields.key, 0);
        sweep->fields.any = false;
    }
    return e->exec.expired_fields - before.fields;
}

/* Deletes the noted keys: looking an expired key up for writing does. Of one that is found, fields have expired. */
static uint64_t
delete_noted(struct engine *e, struct expire_sweep *sweep, unsigned shard, unsigned db,
    struct found *f, bool *starved)
{
    struct cmd c;
    uint16_t id = (uint16_t)shard;
    const struct counts before = {e->exec.expired, e->exec.expired_fields};
    if (!own_write_begin(&c, e, &id, 1, SHM_LOCK_PATIENT))
        return 0;
    const char *name = f->names.data;
    bool own = shm_mode_role(e->region) ==
        SHM_FOLLOWS; /* the role may have changed since they were noted */
    for (unsigned i = 0; i < f->n && e->tx.want == SHM_WANT_NOTHING; name += f->len[i++]) {
        struct key_ref ref;
        if ((!own || is_own(&c, db, name, f->len[i])) &&
            keyspace_find(&c, db, name, f->len[i], true, &ref) && !own && !f->keys_only &&
            shm_entry_due(ref.place.entry) < cmd_now(&c))
            expire_fields(&c, sweep, &ref);
    }
    sweep->awaited |= shm_lock_is_awaited(e->region, id);
    if (!commit_counted(&c, before, starved))
        return 0;
    return e->exec.expired - before.keys + e->exec.expired_fields - before.fields;
}

static void
next_tree(struct engine *e, struct expire_sweep *sweep)
{
    if (++sweep->db == e->region->databases) {
        sweep->db = 0;
        if (++sweep->shard == e->region->nshards) {
            sweep->shard = 0;
            sweep->passes += !sweep->fields.any;
        }
    }
    sweep->cursor = e->region->shard_bits ? (uint64_t)sweep->shard << (64 - e->region->shard_bits)
                                          : 0;
}

/* Goes on to a database with volatile keys. False: the sweep came round, or there are many without. */
static bool
find_tree(struct engine *e, struct expire_sweep *sweep)
{
    uint64_t passes = sweep->passes;
    for (unsigned i = 0; i < EMPTY && sweep->passes == passes; i++) {
        const struct shm_dbroot_sh *root = shm_region_dbroot(e->region, sweep->shard, sweep->db);
        if (*(const volatile uint64_t *)&root->expires > 0 ||
            shm_timed_count(e->region, sweep->shard, sweep->db) > 0)
            return true;
        next_tree(e, sweep);
    }
    return false;
}

/* Goes through some segments from the cursor on. *starved: the region was too full for that. */
static uint64_t
sweep_segments(struct engine *e, struct expire_sweep *sweep, bool keys_only, bool *starved)
{
    struct found f = {.engine = e,
        .r = e->region,
        .own = shm_mode_role(e->region) == SHM_FOLLOWS,
        .keys_only = keys_only};
    uint16_t id = (uint16_t)sweep->shard;
    unsigned shard = sweep->shard, db = sweep->db;
    f.db = db;
    f.now = clock_wall_ms();
    events_look(e);
    struct shm_tree tree = shm_tree_of_db(e->region, shard, db);
    bool more = true;
    shm_tx_enter_read(&e->tx, &id, 1);
    if (e->tx.want !=
        SHM_WANT_NOTHING) { /* the gate is closed, or the shard off: another one's turn */
        shm_tx_leave_read(&e->tx);
        next_tree(e, sweep);
        return 0;
    }
    for (unsigned i = 0; i < SEGMENTS && more && !f.full && f.looked < LOOKED; i++) {
        uint64_t at = sweep->cursor;
        more = shm_table_walk(&tree, &sweep->cursor, note_expired, &f);
        if (f.full)
            sweep->cursor = at; /* the rest of this segment comes next */
    }
    sweep->awaited |= shm_lock_is_awaited(e->region, id);
    shm_tx_leave_read(&e->tx);
    if (!more && !f.full)
        next_tree(e, sweep);
    uint64_t n = f.n ? delete_noted(e, sweep, shard, db, &f, starved) : 0;
    buf_destroy(&f.names);
    return n;
}

uint64_t
keyspace_expire_step(struct engine *e, struct expire_sweep *sweep)
{
    bool starved = false;
    sweep->awaited = false;
    uint64_t n = sweep->fields.any ? large_step(e, sweep, &starved) : 0;
    if (!find_tree(e, sweep))
        return n;
    const struct expire_sweep from = *sweep;
    if (!starved)
        n += sweep_segments(e, sweep, false, &starved);
    /* The removal of a field may need memory. The keys of the same segments must not wait for it. */
    if (starved) {
        sweep->shard = from.shard;
        sweep->db = from.db;
        sweep->cursor = from.cursor;
        sweep->passes = from.passes;
        n += sweep_segments(e, sweep, true, &starved);
    }
    sweep->expired += n;
    return n;
}
