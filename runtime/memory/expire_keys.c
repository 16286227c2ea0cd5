/* expire_keys.c - see expire_keys.h. */
#include "runtime/memory/expire_keys.h"

#include <sys/param.h>

#include "runtime/exec/change_events.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/memory/expire_fields.h"
#include "runtime/exec/keyspace.h"
#include "runtime/long/long_read.h"
#include "runtime/exec/own_write.h"
#include "shm/index/shm_hints.h"
#include "shm/tx/shm_awaited.h"
#include "shm/tx/shm_mode.h"
#include "runtime/value/type_value.h"

#define PREFETCH_BUCKETS 8u

static void
note_name(struct expire_batch *f, const struct shm_entry_sh *e)
{
    struct string_view name;
    type_string_view_key(&name, f->r, e);
    if (!buf_reserve(&f->names, name.len)) {
        f->full = true; /* the noted keys are deleted first */
        return;
    }
    type_string_copy(&name, 0, f->names.data + f->names.len, name.len);
    f->names.len += name.len;
    f->len[f->n++] = name.len;
}

static bool
has_expired(const struct expire_batch *f, const struct shm_entry_sh *e)
{
    return (e->flags & SHM_ENTRY_EXPIRES) && shm_entry_expiry(e) < f->now;
}

/* Must this server leave the expired key, or its fields, alone for now? */
static bool
must_stay(const struct expire_batch *f, const struct shm_entry_sh *e)
{
    const struct exec_cluster *c = f->engine->exec.cluster;
    if (long_read_any(f->engine) &&
        long_read_has(f->engine, f->db, shm_table_key_position(f->r, e), e))
        return true; /* until the long read ends */
    bool itself = has_expired(f, e);
    const uint32_t own_class = shm_entry_is(e, SHM_TYPE_SET) ? KEYSPACE_SET : KEYSPACE_HASH;
    const uint32_t classes = KEYSPACE_EXPIRED | (itself ? 0 : own_class | KEYSPACE_GENERIC);
    if (change_events_are_on(f->engine) && change_events_must_wait(f->engine, f->db, e, classes))
        return true; /* so that the batch's other keys can be deleted */
    return (f->own && !(itself && (e->flags & SHM_ENTRY_OWN))) || (f->keys_only && !itself) ||
        (c && c->is_elsewhere(f->engine, shm_table_key_position(f->r, e)));
}

static uint64_t
count_fields(struct shm_region *r, const struct shm_entry_sh *hash)
{
    struct type_at h;
    type_at_open(&h, r, 0, (struct shm_entry_sh *)(uintptr_t)hash); /* to be read only */
    return type_hash_length(&h);
}

/* All that is known of this hash is that one of its fields is due. */
static void
note_hash(struct expire_batch *f, const struct shm_entry_sh *hash)
{
    const uint64_t fields = count_fields(f->r, hash);
    xassert(fields > 0);
    if (fields > EXPIRE_BATCH_FIELDS) {
        f->has_large_hash = true;
        return;
    }
    f->fields += fields;
    f->bytes += type_value_memory(f->r, hash, 1) / fields;
}

/* Notes the expired keys of a bucket. Returns the earliest expiry of its other entries. */
static int64_t
note_bucket(struct expire_batch *f, const struct shm_bucket_sh *b)
{
    int64_t first = SHM_NEVER;
    for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
        if (!b->slot[i])
            continue;
        const struct shm_entry_sh *e = shm_at(f->r, b->slot[i] << 16 >> 16);
        int64_t earliest = shm_entry_earliest(e);
        f->looked++;
        if (earliest < 0)
            continue;
        if (earliest >= f->now || must_stay(f, e)) {
            first = MIN(first, earliest);
            continue;
        }
        f->full |= f->n == EXPIRE_BATCH_KEYS || f->fields >= EXPIRE_BATCH_FIELDS;
        if (f->full)
            break;
        if (has_expired(f, e))
            f->bytes += type_value_memory(f->r, e, 1);
        else
            note_hash(f, e);
        note_name(f, e);
    }
    return first;
}

/* Prefetches the entries of the lowest bucket of a set, and returns the rest of the set. */
static uint64_t
prefetch_bucket(const struct shm_region *r, const struct shm_segment_sh *s, uint64_t buckets)
{
    for (unsigned i = 0; buckets != 0 && i < SHM_BUCKET_SLOTS; i++)
        __builtin_prefetch(r->base + (s->bucket[__builtin_ctzll(buckets)].slot[i] << 16 >> 16));
    return buckets & (buckets - 1);
}

/* Calls note_bucket for a set of buckets. Stores its results in `earliest`, and returns the least. */
static int64_t
note_buckets(
    struct expire_batch *f, const struct shm_segment_sh *s, uint64_t buckets, int64_t *earliest)
{
    int64_t first = SHM_NEVER;
    uint64_t ahead = buckets;
    for (unsigned i = 0; i < PREFETCH_BUCKETS; i++)
        ahead = prefetch_bucket(f->r, s, ahead);
    for (; buckets != 0 && !f->full; buckets &= buckets - 1) {
        const int b = __builtin_ctzll(buckets);
        ahead = prefetch_bucket(f->r, s, ahead);
        earliest[b] = note_bucket(f, &s->bucket[b]);
        first = MIN(first, earliest[b]);
    }
    return first;
}

/* Notes the expired keys of a segment. If there is none, it stores the segment's earliest expiry.
 * That needs no undo record, because it stays true whether later transactions commit or not. */
static void
note_expired(struct expire_batch *f, struct shm_segment_sh *s)
{
    int64_t first = SHM_NEVER, earliest[SHM_SEGMENT_BUCKETS_MAX];
    const unsigned noted = f->n;
    for (unsigned b = 0; b < s->buckets; b++)
        __builtin_prefetch(&s->bucket[b]);
    f->looked += s->buckets;
    uint64_t read = 0, next = shm_hints_before(f->r, s, f->now);
    do {
        const int64_t found = note_buckets(f, s, next, earliest);
        if (f->n > noted || f->full)
            return;
        first = MIN(first, found);
        read |= next;
    } while ((next = shm_hints_next(f->r, s, read, first)) != 0);
    shm_hints_raise(f->r, s, read, earliest, f->now);
    *(volatile int64_t *)&s->min_expiry = first;
}

void
expire_keys_note(void *batch, struct shm_segment_sh *s)
{
    struct expire_batch *f = batch;
    if (s->min_expiry < f->now)
        note_expired(f, s);
    f->min_expiry = s->min_expiry;
}

/* Does the key still have an expiry that a client of this replica gave it? */
static bool
has_local_expiry(struct cmd *c, unsigned db, const char *name, size_t len)
{
    struct key_ref ref;
    uint64_t position = shm_table_position(c->engine->region, name, len, c->engine->cluster);
    return keyspace_find_at(c, db, position, name, len, &ref) &&
        (ref.place.entry->flags & SHM_ENTRY_OWN);
}

/* The process's counts of expired keys and fields. */
struct expired_counts {
    uint64_t keys, fields;
};

/* False: the transaction is undone, the counts are as `before`, and *starved says whether a full
 * region was the reason. */
static bool
commit_counted(struct cmd *c, struct expired_counts before, bool *starved)
{
    struct engine *e = c->engine;
    struct control_slot_sh *own = &e->control->slot[e->slot];
    if (own_write_commit(c)) {
        control_gauge_add(&own->swept, (int64_t)(e->exec.expired - before.keys));
        control_gauge_add(&own->swept_fields, (int64_t)(e->exec.expired_fields - before.fields));
        return true;
    }
    c->engine->exec.expired = before.keys;
    c->engine->exec.expired_fields = before.fields;
    *starved = c->tx->want == SHM_WANT_LIMIT;
    return false;
}

/* ---- fields of hashes, and members of sets, which are stored alike --------------------------- */

/* Removes a key's expired fields. A large hash is noted for steps of its own; if one is noted
 * already, it waits for a later pass. */
static void
expire_fields(struct cmd *c, struct expire_sweep *sweep, struct key_ref *ref)
{
    struct type_hash_sweep at = {0};
    bool more;
    if (count_fields(c->engine->region, ref->place.entry) <= EXPIRE_BATCH_FIELDS) {
        while (expire_fields_step(c, ref, &at, &more) && more) /* a failure stands in tx->want */
            ;
    } else if (sweep->is_housekeeper && !sweep->fields.any) {
        buf_append(&sweep->fields.key, ref->name, ref->name_len);
        sweep->fields.any = !buf_failed(&sweep->fields.key);
        sweep->fields.db = ref->db;
        sweep->fields.at = at;
    }
}

/* Finds the large hash again, if this server may still remove its fields. */
static bool
find_large(struct cmd *c, const struct expire_sweep *sweep, uint64_t position, struct key_ref *ref)
{
    struct engine *e = c->engine;
    return shm_mode_role(e->region) != SHM_ROLE_REPLICA &&
        !exec_cluster_is_elsewhere(e, position) &&
        keyspace_find(
            c, sweep->fields.db, buf_head(&sweep->fields.key), sweep->fields.key.len, true, ref) &&
        (ref->place.entry->flags & SHM_ENTRY_MEMBER_TTL);
}

void
expire_keys_large_step(struct engine *e, struct expire_sweep *sweep)
{
    struct cmd c;
    struct key_ref ref;
    struct type_hash_sweep at = sweep->fields.at;
    const struct expired_counts before = {e->exec.expired, e->exec.expired_fields};
    uint64_t position = shm_table_position(
        e->region, buf_head(&sweep->fields.key), sweep->fields.key.len, e->cluster);
    uint16_t id = (uint16_t)shm_region_shard(e->region, position);
    bool more = false;
    if (!own_write_begin(&c, e, &id, 1, SHM_LOCK_PATIENT))
        return;
    if (find_large(&c, sweep, position, &ref))
        expire_fields_step(&c, &ref, &at, &more);
    sweep->awaited |= shm_lock_is_awaited(e->region, id);
    if (!commit_counted(&c, before, &sweep->starved) && !sweep->starved)
        return;
    sweep->fields.at = at;
    if (!more || sweep->starved) {
        buf_clear(&sweep->fields.key, 0);
        sweep->fields.any = false;
    }
}

/* A lookup for writing deletes an expired key. If it finds the key, only fields have expired. */
bool
expire_keys_delete(struct engine *e, struct expire_sweep *sweep, const struct expire_batch *f)
{
    struct cmd c;
    const unsigned db = f->db;
    uint16_t id = (uint16_t)sweep->shard;
    const struct expired_counts before = {e->exec.expired, e->exec.expired_fields};
    if (!own_write_begin(&c, e, &id, 1, expire_patience_us(sweep)))
        return false;
    const char *name = f->names.data;
    bool own = shm_mode_role(e->region) ==
        SHM_ROLE_REPLICA; /* the role may have changed since they were noted */
    for (unsigned i = 0; i < f->n && e->tx.want == SHM_WANT_NOTHING; name += f->len[i++]) {
        struct key_ref ref;
        if ((!own || has_local_expiry(&c, db, name, f->len[i])) &&
            keyspace_find(&c, db, name, f->len[i], true, &ref) && !own && !f->keys_only &&
            shm_entry_due(ref.place.entry) < cmd_now(&c))
            expire_fields(&c, sweep, &ref);
    }
    sweep->awaited |= shm_lock_is_awaited(e->region, id);
    return commit_counted(&c, before, &sweep->starved);
}
