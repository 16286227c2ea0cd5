/* stream_ids.c - finds streams, and frees their expired idempotent ids (see stream_ids.h). */
#include "worker/housekeeper/stream_ids.h"

#include <string.h>

#include "runtime/exec/keyspace.h"
#include "runtime/exec/own_write.h"
#include "types/stream/type_stream_idmp.h"

#define REST_A_KEY_NS 1000000
#define REST_MIN_NS 1000000000LL
#define REST_MAX_NS 3600000000000LL
#define SEGMENTS 4u /* under one lock */
#define LOCKS 16u   /* taken in one turn */

struct scan {
    struct stream_ids *w;
    struct shm_region *region;
    unsigned shard;
};

/* ---- finding --------------------------------------------------------------------------------- */

static void
note_if_it_has_ids(const struct scan *l, struct shm_entry_sh *entry)
{
    struct buf *found = &l->w->found;
    struct type_at at;
    struct type_stream stream;
    struct string_view name;
    type_at_open(&at, l->region, l->shard, entry);
    type_stream_open(&stream, &at);
    type_string_view_key(&name, l->region, entry);
    size_t len = name.len;
    if (type_stream_idmp_producers(&stream).count == 0 || !buf_reserve(found, sizeof len + len))
        return;
    buf_append(found, &len, sizeof len);
    type_string_copy(&name, 0, found->data + found->len, len);
    found->len += len;
}

static void
scan_segment(void *arg, struct shm_segment_sh *s)
{
    const struct scan *l = arg;
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            if (!s->bucket[b].slot[i])
                continue;
            struct shm_entry_sh *entry = shm_at(l->region, s->bucket[b].slot[i] << 16 >> 16);
            l->w->keys++;
            if (shm_entry_type(entry) == SHM_TYPE_STREAM)
                note_if_it_has_ids(l, entry);
        }
    }
}

/* Scans some segments of the tree. A busy shard waits for the next walk. */
static void
scan_some_segments(struct stream_ids *w, struct engine *e)
{
    uint16_t shard = (uint16_t)(w->tree / e->region->databases);
    struct scan look = {.w = w, .region = e->region, .shard = shard};
    struct shm_tree t = shm_tree_of_db(e->region, shard, w->tree % e->region->databases);
    uint64_t cursor = w->cursor ? w->cursor : (uint64_t)shard << 1 << (63 - t.skip_bits);
    shm_tx_enter_read(&e->tx, &shard, 1);
    bool more = e->tx.want == SHM_WANT_NOTHING;
    for (unsigned i = 0; i < SEGMENTS && more; i++)
        more = shm_table_walk(&t, &cursor, scan_segment, &look);
    shm_tx_leave_read(&e->tx);
    w->found_in = w->tree;
    w->cursor = more ? cursor : 0;
    w->tree += !more;
}

/* Advances to a tree with keys. False: the walk has ended. */
static bool
find_tree(struct stream_ids *w, const struct shm_region *r)
{
    for (; w->tree < r->nshards * r->databases; w->tree++, w->cursor = 0) {
        const struct shm_dbroot_sh *root = shm_region_dbroot(
            r, w->tree / r->databases, w->tree % r->databases);
        if (*(const volatile uint64_t *)&root->tree.count > 0)
            return true;
    }
    return false;
}

/* ---- freeing --------------------------------------------------------------------------------- */

/* A look-up for writing would delete an expired key, which this server may not always do. */
static bool
find_stream(struct cmd *c, unsigned db, const char *name, size_t len, struct key_ref *ref)
{
    uint64_t position = shm_table_position(c->engine->region, name, len, c->engine->cluster);
    if (!keyspace_find_at(c, db, position, name, len, ref) || keyspace_type(ref) != SHM_TYPE_STREAM)
        return false;
    const struct shm_entry_sh *entry = ref->place.entry;
    bool expired = (entry->flags & SHM_ENTRY_EXPIRES) && shm_entry_expiry(entry) < cmd_now(c);
    return !expired && keyspace_find(c, db, name, len, true, ref);
}

/* Frees some ids of the first stream found. After a failure the stream waits for the next walk. */
static void
free_some_ids(struct stream_ids *w, struct engine *e)
{
    struct cmd c;
    struct key_ref ref;
    struct type_at at;
    struct type_stream stream;
    size_t len;
    uint16_t shard = (uint16_t)(w->found_in / e->region->databases);
    const char *name = buf_head(&w->found) + sizeof len;
    bool more = false;
    memcpy(&len, buf_head(&w->found), sizeof len);
    if (own_write_begin(&c, e, &shard, 1, SHM_LOCK_PATIENT)) {
        if (find_stream(&c, w->found_in % e->region->databases, name, len, &ref)) {
            keyspace_value(&c, &ref, SHM_TYPE_STREAM, &at);
            type_stream_open(&stream, &at);
            more = type_stream_idmp_sweep(&stream, &w->producer, cmd_now(&c));
        }
        more &= own_write_commit(&c);
    }
    if (more)
        return;
    w->producer = 0;
    buf_consume(&w->found, sizeof len + len);
}

bool
stream_ids_turn(struct stream_ids *w, struct engine *e, int64_t now_ns)
{
    if (now_ns < w->rests_ns)
        return false;
    for (unsigned i = 0; i < LOCKS; i++) {
        if (buf_pending(&w->found) > 0) {
            free_some_ids(w, e);
        } else if (find_tree(w, e->region)) {
            scan_some_segments(w, e);
        } else {
            int64_t rest_ns = REST_MIN_NS + (int64_t)w->keys * REST_A_KEY_NS;
            buf_destroy(&w->found);
            *w = (struct stream_ids){
                .rests_ns = now_ns + (rest_ns < REST_MAX_NS ? rest_ns : REST_MAX_NS)};
            break;
        }
    }
    return buf_pending(&w->found) > 0;
}
