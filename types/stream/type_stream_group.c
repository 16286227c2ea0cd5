/* type_stream_group.c - groups and consumers of a stream, and how far groups have read (see
 * type_stream.h).
 *
 * A record of NAMES: {parent, name's block, three words of facts}. The parent of a group is 0, that
 * of a consumer its group; producers and what they sent lie there too (type_stream_idmp.h). The
 * block is never changed, so living and frozen sequences share it; a name too long for a block is a blob that
 * the block names.
 *
 * Process: workers, loaders; reading also the persister. Locks: the shard's. Crash: class T.
 * Fails: tx->want.
 */
#include "types/stream/type_stream_parts.h"

enum { PARENT, NAME, FACTS, GROUP_READ = FACTS + 2, NAMES_WIDTH = FACTS + 3 };

struct name_sh {
    uint32_t birth; /* snapshot epoch in which the block was made */
    uint32_t len;
    char bytes[]; /* more than NAME_MAX: a struct shm_blob_sh */
};
#define NAME_MAX (SHM_BLOCK_MAX - sizeof(struct name_sh))

/* ---- names ---- */

static const struct name_sh *
name_at(const struct shm_region *r, uint64_t self)
{
    return shm_at(r, self);
}

/* Of a name that is too long for its block. */
static bool
name_blob(const struct name_sh *name, struct shm_blob_sh *blob)
{
    if (name->len <= NAME_MAX)
        return false;
    memcpy(blob, name->bytes, sizeof *blob);
    return true;
}

static void
view_name(const struct shm_region *r, uint64_t self, struct string_view *v)
{
    const struct name_sh *name = name_at(r, self);
    type_string_view_bytes(v, name->bytes, name->len);
    if (name_blob(name, &v->blob)) {
        v->bytes = NULL;
        v->region = r;
    }
}

void
type_stream_name(const struct type_stream *s, uint64_t self, struct string_view *name)
{
    view_name(s->at->region, self, name);
}

static int
compare_name(const struct shm_region *r, const uint64_t *record, const void *sought)
{
    const struct type_stream_word *word = sought;
    struct string_view v = {0}; /* gcc cannot see that a name is never compressed */
    view_name(r, record[NAME], &v);
    return type_string_compare(&v, word->bytes, word->len);
}

struct shm_records
type_stream_names_of(struct shm_seq seq)
{
    return (struct shm_records){
        .seq = seq, .width = NAMES_WIDTH, .tie = compare_name, .kind = TYPE_LEAF_STREAM_NAMES};
}

/* 0: tx->want. */
static uint64_t
name_new(struct type_stream *s, struct type_stream_word word)
{
    struct shm_tx *tx = s->at->tx;
    bool is_long = word.len > NAME_MAX;
    shm_off off = shm_tx_alloc(tx, s->at->shard,
        sizeof(struct name_sh) + (is_long ? sizeof(struct shm_blob_sh) : word.len));
    if (!off)
        return 0;
    struct name_sh *name = shm_at(tx->region, off);
    name->birth = (uint32_t)atomic_load_explicit(
        &tx->region->header->snapshot_epoch, memory_order_relaxed);
    name->len = (uint32_t)word.len;
    if (!is_long) {
        memcpy(name->bytes, word.bytes, word.len);
        return off;
    }
    struct shm_blob_sh blob;
    if (!shm_blob_create(tx, s->at->shard, &blob, word.bytes, word.len))
        return 0;
    memcpy(name->bytes, &blob, sizeof blob);
    return off;
}

/* Lets a name go that no living record has any more. */
static bool
name_release(struct type_stream *s, uint64_t self)
{
    const struct name_sh *name = name_at(s->at->region, self);
    const struct shm_seq *seq = &s->names.seq;
    struct shm_blob_sh block = {.len = sizeof *name, .root = self}, blob;
    if (name_blob(name, &blob) && !shm_seq_release_blob(seq, name->birth, &blob))
        return false;
    return shm_seq_release_blob(seq, name->birth, &block); /* a blob of one block is that block */
}

/* ---- places ---- */

/* The range of names of a group's consumers, or (0) of all groups. */
struct type_stream_several
type_stream_consumers(const struct type_stream *s, uint64_t group)
{
    struct shm_record_place p;
    uint64_t next = group + 1, first;
    shm_records_find(&s->names, &group, NULL, &p);
    first = shm_records_rank(&s->names, &p);
    shm_records_find(&s->names, &next, NULL, &p);
    return (struct type_stream_several){first, shm_records_rank(&s->names, &p) - first};
}

struct type_stream_several
type_stream_groups(const struct type_stream *s)
{
    return type_stream_consumers(s, 0);
}

bool
type_stream_name_find(const struct type_stream *s, uint64_t parent, struct type_stream_word name,
    uint64_t facts[3], uint64_t *self)
{
    struct shm_record_place p;
    if (!shm_records_find(&s->names, &parent, &name, &p))
        return false;
    memcpy(facts, p.record + FACTS, 3 * sizeof *facts);
    *self = p.record[NAME];
    return true;
}

bool
type_stream_name_add(struct type_stream *s, uint64_t parent, struct type_stream_word name,
    const uint64_t facts[3], uint64_t *self)
{
    struct shm_record_place p;
    uint64_t record[NAMES_WIDTH] = {parent, name_new(s, name)};
    if (!record[NAME])
        return false;
    memcpy(record + FACTS, facts, 3 * sizeof *facts);
    xassert(!shm_records_find(&s->names, &parent, &name, &p));
    *self = record[NAME];
    return shm_records_insert(&s->names, &p, record);
}

bool
type_stream_name_write(
    struct type_stream *s, uint64_t parent, struct type_stream_word name, const uint64_t facts[3])
{
    struct shm_record_place p;
    xassert(shm_records_find(&s->names, &parent, &name, &p));
    return shm_records_write(&s->names, &p, FACTS, facts, 3);
}

static bool
remove_name(struct type_stream *s, uint64_t parent, struct type_stream_word name, uint64_t self)
{
    struct shm_record_place p;
    xassert(shm_records_find(&s->names, &parent, &name, &p));
    return shm_records_remove(&s->names, &p) && name_release(s, self);
}

/* ---- groups ---- */

static void
read_group(const uint64_t *record, struct type_stream_group *g)
{
    *g = (struct type_stream_group){.self = record[NAME],
        .last = {record[FACTS], record[FACTS + 1]},
        .read = (int64_t)record[GROUP_READ]};
}

uint64_t
type_stream_group_index(const struct type_stream *s, uint64_t self)
{
    const uint64_t none = 0;
    struct shm_record_place p;
    struct string_view v;
    uint64_t i = 0;
    view_name(s->at->region, self, &v);
    if (v.bytes) {
        shm_records_find(&s->names, &none, &(struct type_stream_word){v.bytes, v.len}, &p);
        return shm_records_rank(&s->names, &p);
    }
    for (shm_records_at(&s->names, 0, &p); p.record[NAME] != self;
         i++) /* no word for so long a name */
        shm_records_next(&s->names, &p);
    return i;
}

void
type_stream_group_at(const struct type_stream *s, uint64_t i, struct type_stream_group *g)
{
    struct shm_record_place p;
    shm_records_at(&s->names, i, &p);
    read_group(p.record, g);
}

bool
type_stream_group_find(
    const struct type_stream *s, struct type_stream_word name, struct type_stream_group *g)
{
    struct shm_record_place p;
    const uint64_t none = 0;
    if (!shm_records_find(&s->names, &none, &name, &p))
        return false;
    read_group(p.record, g);
    g->name = name;
    return true;
}

bool
type_stream_group_add(struct type_stream *s, struct type_stream_group *g)
{
    return type_stream_name_add(
        s, 0, g->name, (uint64_t[]){g->last.ms, g->last.seq, (uint64_t)g->read}, &g->self);
}

bool
type_stream_group_write(struct type_stream *s, const struct type_stream_group *g)
{
    return type_stream_name_write(
        s, 0, g->name, (uint64_t[]){g->last.ms, g->last.seq, (uint64_t)g->read});
}

/* ---- consumers ---- */

/* Regions of earlier versions have 0 in the place of the second time: nobody knows it. */
static void
read_consumer(const uint64_t *record, struct type_stream_consumer *c)
{
    int64_t active_ms = (int64_t)record[FACTS + 1];
    *c = (struct type_stream_consumer){.self = record[NAME],
        .group = record[PARENT],
        .seen_ms = (int64_t)record[FACTS],
        .active_ms = active_ms == 0 ? -1 : active_ms};
}

/* The two times, as they lie in the record. */
#define CONSUMER_FACTS(c)                                                                          \
    ((uint64_t[]){(uint64_t)(c)->seen_ms, (c)->active_ms < 0 ? 0 : (uint64_t)(c)->active_ms, 0})

void
type_stream_consumer_at(const struct type_stream *s, uint64_t i, struct type_stream_consumer *c)
{
    struct shm_record_place p;
    shm_records_at(&s->names, i, &p);
    read_consumer(p.record, c);
}

bool
type_stream_consumer_find(const struct type_stream *s, uint64_t group, struct type_stream_word name,
    struct type_stream_consumer *c)
{
    struct shm_record_place p;
    if (!shm_records_find(&s->names, &group, &name, &p))
        return false;
    read_consumer(p.record, c);
    c->name = name;
    return true;
}

bool
type_stream_consumer_add(struct type_stream *s, struct type_stream_consumer *c)
{
    return type_stream_name_add(s, c->group, c->name, CONSUMER_FACTS(c), &c->self);
}

bool
type_stream_consumer_write(struct type_stream *s, const struct type_stream_consumer *c)
{
    return type_stream_name_write(s, c->group, c->name, CONSUMER_FACTS(c));
}

bool
type_stream_consumer_remove(struct type_stream *s, const struct type_stream_consumer *c)
{
    struct type_stream_pending p;
    while (type_stream_pending_from(s, c->group, c->self, TYPE_STREAM_ID_MIN, &p))
        if (!type_stream_pending_remove(s, c->group, &p))
            return false;
    return remove_name(s, c->group, c->name, c->self);
}

bool
type_stream_name_remove_all(
    struct type_stream *s, uint64_t parent, struct type_stream_word name, uint64_t self)
{
    struct type_stream_several below = type_stream_consumers(s, self);
    for (; below.count > 0; below.count--) {
        struct shm_record_place p;
        shm_records_at(&s->names, below.first, &p);
        uint64_t one = p.record[NAME];
        if (!type_stream_owned_cut(s, one) || !shm_records_remove(&s->names, &p) ||
            !name_release(s, one))
            return false;
    }
    return type_stream_pending_cut(s, self) && type_stream_owned_cut(s, self) &&
        remove_name(s, parent, name, self);
}

bool
type_stream_group_remove(struct type_stream *s, const struct type_stream_group *g)
{
    return type_stream_name_remove_all(s, 0, g->name, g->self);
}

/* ---- leaves ---- */

static bool
free_names(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *leaf)
{
    const struct shm_records_leaf_sh *f = (const void *)leaf;
    for (unsigned i = 0; i < leaf->count; i++) {
        shm_off self = f->word[(size_t)(f->from + i) * NAMES_WIDTH + NAME];
        struct shm_blob_sh blob;
        if (name_blob(name_at(tx->region, self), &blob) && !shm_blob_free(tx, shard, &blob))
            return false;
        shm_tx_free(tx, self);
    }
    return true;
}

static const char *
check_names(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct shm_records_leaf_sh *f = (const void *)leaf;
    struct shm_blob_sh blob;
    if (sizeof *f + (size_t)(f->from + leaf->count) * NAMES_WIDTH * sizeof *f->word > room)
        return "names of a stream's groups are longer than their block";
    if (!leaf->refers)
        return "names of a stream's groups are not marked as references";
    for (unsigned i = 0; i < leaf->count; i++) {
        shm_off self = f->word[(size_t)(f->from + i) * NAMES_WIDTH + NAME];
        if (!fn(arg, SHM_REF_BLOCK, self, NULL))
            return "the name of a stream's group is missing";
        if (name_blob(name_at(r, self), &blob) && !fn(arg, SHM_REF_BLOB, blob.root, &blob))
            return "the long name of a stream's group is damaged";
    }
    return NULL;
}

const struct shm_leaf_ops type_stream_names_ops = {.free = free_names, .check = check_names};

/* ---- how far a group has read ---- */

/* What has been deleted is known by its greatest id alone, as in redis-server; so some questions
 * have no answer. */
bool
type_stream_has_gap(const struct type_stream_facts *f, struct rdb_id from)
{
    return f->length > 0 && !type_stream_id_is_zero(f->deleted) &&
        type_stream_id_compare(f->first, f->deleted) <= 0 &&
        type_stream_id_compare(from, f->deleted) <= 0;
}

int64_t
type_stream_read_count(const struct type_stream_facts *f, struct rdb_id id)
{
    int to_last = type_stream_id_compare(id, f->last),
        to_first = type_stream_id_compare(id, f->first);
    if (f->added == 0)
        return 0;
    if (to_last == 0 || (f->length == 0 && to_last < 0))
        return (int64_t)f->added;
    if (to_last > 0 || to_first > 0)
        return -1;
    if (!type_stream_id_is_zero(f->deleted) && type_stream_id_compare(f->deleted, f->first) >= 0)
        return -1;
    return (int64_t)(f->added - f->length + (to_first == 0));
}

bool
type_stream_lag(const struct type_stream_facts *f, const struct type_stream_group *g, int64_t *lag)
{
    int64_t read = g->read;
    if (f->added > 0 && (read == -1 || type_stream_has_gap(f, g->last)))
        read = type_stream_read_count(f, g->last);
    *lag = f->added > 0 ? (int64_t)(f->added - (uint64_t)read) : 0;
    return f->added == 0 || read != -1;
}
