/* fixture.c - see fixture.h. */
#include "fixture.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_span.h"
#include "shm/index/shm_timed.h"
#include "runtime/value/type_hash.h"
#include "runtime/value/type_value.h"

void
fixture_open(struct fixture *f, unsigned extents)
{
    struct shm_error e;
    struct shm_region_options o = {.path = SHM_UNNAMED, .bytes = 256u << 20, .shards = 4, .databases = 2, .slots = 5,
        .shared_bytes = 4096, .hugepages = SHM_HUGEPAGES_NEVER};
    cr_assert(shm_region_create(&f->region, &o, &e), "%s", e.text);
    cr_assert_eq(shm_region_commit(&f->region, extents), extents);
    shm_region_limit(&f->region, extents);
    cr_assert(shm_tx_open(&f->tx, &f->region, 0));
    type_value_init();
}

void
fixture_close(struct fixture *f)
{
    shm_tx_close(&f->tx);
    shm_region_close(&f->region, false);
}

uint16_t
fixture_shard(const struct shm_region *r, const char *key)
{
    return (uint16_t)shm_region_shard(r, shm_table_position(r, key, strlen(key), false));
}

/* Puts a built entry in the key's place; the old block is freed, with what it refers to if `whole`. */
/* Counts a key whose members expire, as the keyspace does. */
static bool
count_due(struct shm_tx *tx, unsigned shard, int64_t from, int64_t to)
{
    int change = (to != SHM_ENTRY_NEVER) - (from != SHM_ENTRY_NEVER);
    return shm_timed_set(tx, shard, 0, shm_timed_count(tx->region, shard, 0) + (uint64_t)change);
}

static bool
attach(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, struct shm_place *p, bool present, shm_off off, bool whole)
{
    if (!present)
        return shm_table_insert(tx, t, position, off, p) && count_due(tx, t->shard, SHM_ENTRY_NEVER, shm_entry_due(p->entry));
    struct shm_entry_sh *old = p->entry;
    if (!shm_table_replace(tx, p, off) || !count_due(tx, t->shard, shm_entry_due(old), shm_entry_due(p->entry)))
        return false;
    if (whole)
        return shm_entry_free(tx, t->shard, old);
    shm_tx_free(tx, shm_off_of(tx->region, old));
    return true;
}

bool
fixture_put(struct shm_tx *tx, const char *key, const char *value, size_t n)
{
    struct shm_place p;
    struct string_plan plan;
    size_t klen = strlen(key);
    uint64_t position = shm_table_position(tx->region, key, klen, false);
    unsigned shard = shm_region_shard(tx->region, position);
    struct shm_tree t = shm_tree_of_db(tx->region, shard, 0);
    bool present = shm_table_find(&t, position, key, klen, &p);
    if (!value) {
        struct shm_entry_sh *old = p.entry;
        return !present || (shm_table_remove(tx, &t, position, &p) && shm_entry_free(tx, shard, old));
    }
    type_string_plan_set(&plan, value, n, klen);
    if (present && shm_entry_type(p.entry) == SHM_TYPE_STRING) {
        enum type_change change = type_string_set(tx, shard, p.entry, &plan);
        if (change != TYPE_REPLACE)
            return change == TYPE_DONE;
    }
    shm_off off = shm_tx_alloc(tx, shard, shm_entry_size_for(klen, plan.vlen, false));
    if (!off)
        return false;
    char *to = shm_entry_build(shm_at(tx->region, off), SHM_TYPE_STRING, plan.encoding, 0, 0, key, klen, plan.vlen, -1);
    return type_string_plan_write(tx, shard, &plan, to) && attach(tx, &t, position, &p, present, off, true);
}

/* ---- values of any type ---- */

static struct shm_entry_sh *
grow(struct type_at *v, unsigned encoding, size_t vlen)
{
    struct fixture_value *k = v->arg;
    bool present = v->entry != NULL;
    shm_off off = shm_tx_alloc(v->tx, v->shard, shm_entry_size_for(strlen(k->key), vlen, false));
    if (!off)
        return NULL;
    bool timed = v->type == SHM_TYPE_HASH && encoding >= TYPE_HASH_TIMED_PACK;
    char *value = shm_entry_build(shm_at(v->region, off), v->type, encoding, timed ? SHM_ENTRY_MEMBER_TTL : 0, 0, k->key, strlen(k->key),
        vlen, -1);
    int64_t when_ms = v->entry ? shm_entry_due(v->entry) : SHM_ENTRY_NEVER;
    if (timed)
        memcpy(value + SHM_ENTRY_DUE_AT, &when_ms, sizeof when_ms);
    if (!attach(v->tx, &k->tree, k->position, &k->place, present, off, false))
        return NULL;
    v->entry = k->place.entry;
    return v->entry;
}

static bool
due(struct type_at *v, int64_t when_ms)
{
    struct fixture_value *k = v->arg;
    return count_due(v->tx, v->shard, shm_entry_due(v->entry), when_ms) &&
        shm_tx_write(v->tx, shm_entry_value(v->entry) + SHM_ENTRY_DUE_AT, &when_ms, sizeof when_ms) &&
        shm_table_note_expiry(v->tx, &k->place, when_ms);
}

void
fixture_value(struct shm_tx *tx, const char *key, unsigned type, struct fixture_value *v)
{
    *v = (struct fixture_value){.key = key, .position = shm_table_position(tx->region, key, strlen(key), false)};
    unsigned shard = shm_region_shard(tx->region, v->position);
    v->tree = shm_tree_of_db(tx->region, shard, 0);
    bool present = shm_table_find(&v->tree, v->position, key, strlen(key), &v->place);
    type_at_open(&v->at, tx->region, shard, present ? v->place.entry : NULL);
    v->at.type = (uint8_t)type;
    v->at.tx = tx;
    v->at.grow = grow;
    v->at.due = due;
    v->at.arg = v;
}

bool
fixture_value_delete(struct fixture_value *v)
{
    struct shm_entry_sh *old = v->at.entry;
    return count_due(v->at.tx, v->at.shard, shm_entry_due(old), SHM_ENTRY_NEVER) &&
        shm_table_find(&v->tree, v->position, v->key, strlen(v->key), &v->place) &&
        shm_table_remove(v->at.tx, &v->tree, v->position, &v->place) && shm_entry_free(v->at.tx, v->at.shard, old);
}

bool
fixture_hset(struct shm_tx *tx, const char *key, const char *field, const char *value, size_t n)
{
    struct fixture_value h;
    fixture_value(tx, key, SHM_TYPE_HASH, &h);
    h.at.limits = (struct type_limits){.entries = 512, .value = 64};
    if (value)
        return type_hash_set(&h.at, field, strlen(field), value, n) != TYPE_HASH_FAILED;
    if (!h.at.entry)
        return true;
    if (type_hash_delete(&h.at, field, strlen(field)) < 0)
        return false;
    return type_hash_length(&h.at) > 0 || fixture_value_delete(&h);
}

/* ---- digest, clear, check ---- */

static uint64_t
view_crc(uint64_t crc, const struct string_view *v)
{
    for (size_t at = 0, n; at < v->len; at += n) {
        const char *piece = type_string_piece(v, at, &n);
        crc = crc64(crc, piece, n);
    }
    return crc64(crc, &v->len, sizeof v->len);
}

struct digest {
    struct shm_region *r;
    uint64_t sum, key;
    unsigned shard;
};

static bool
digest_pair(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct digest *d = arg;
    d->sum += view_crc(view_crc(d->key + 1, field), value);
    return true;
}

static void
digest_segment(void *arg, struct shm_segment_sh *s)
{
    struct digest *d = arg;
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            struct string_view key, value;
            if (!s->bucket[b].slot[i])
                continue;
            struct shm_entry_sh *e = shm_at(d->r, s->bucket[b].slot[i] << 16 >> 16);
            type_string_view_key(&key, d->r, e);
            d->key = view_crc(7, &key);
            if (shm_entry_type(e) == SHM_TYPE_STRING) {
                type_string_view(&value, d->r, e);
                d->sum += view_crc(d->key, &value);
            } else {
                struct type_at h;
                type_at_open(&h, d->r, d->shard, e);
                type_hash_each(&h, digest_pair, d);
            }
        }
    }
}

uint64_t
fixture_digest(struct shm_region *r)
{
    struct digest d = {.r = r};
    for (d.shard = 0; d.shard < r->nshards; d.shard++) {
        struct shm_tree t = shm_tree_of_db(r, d.shard, 0);
        uint64_t cursor = (uint64_t)d.shard << (64 - r->shard_bits);
        while (shm_table_walk(&t, &cursor, digest_segment, &d))
            ;
    }
    return d.sum;
}

void
fixture_clear(struct fixture *f)
{
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter_all(&f->tx);
    for (unsigned shard = 0; shard < f->region.nshards; shard++) {
        struct shm_tree_sh *t = &shm_region_dbroot(&f->region, shard, 0)->tree;
        if (t->root)
            cr_assert(shm_reclaim_push(&f->tx, shard, shm_table_off(t->root)));
        cr_assert(shm_tx_set64(&f->tx, &t->root, 0) && shm_tx_set64(&f->tx, &t->count, 0));
    }
    cr_assert(shm_tx_commit(&f->tx));
    for (uint16_t shard = 0; shard < f->region.nshards; shard++) {
        bool more = true;
        while (more) {
            cr_assert(shm_tx_begin(&f->tx));
            shm_tx_enter(&f->tx, &shard, 1);
            more = shm_reclaim_step(&f->tx, shard, 100);
            cr_assert(shm_tx_commit(&f->tx));
        }
    }
    uint64_t cursor = 0; /* what the housekeeper does: the index's spans leave quarantine */
    shm_span_audit(&f->region, &cursor, f->region.header->spans, shm_epoch_advance(&f->region));
}

void
fixture_check(struct fixture *f)
{
    struct shm_check_result result;
    bool ok = shm_check_region(&f->region, type_value_check, &result);
    cr_assert(ok, "%lu faults: %s", (unsigned long)result.faults, result.first);
}
