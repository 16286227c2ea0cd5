/* type_stream_row.c - the row of streams: how one is given out and taken in piece by piece (see
 * type_row.h).
 *
 * Taking: an entry's fields are gathered until they are all there. Groups and consumers are
 * known by the state between two pieces.
 *
 * Process: all that touch values. Locks: the shard's. Fails: tx->want; nonsense in pieces is
 * told by false without one.
 */
#include "lib/format/restore_pieces.h"
#include "runtime/value/type_append.h"
#include "runtime/value/type_build.h"
#include "types/stream/type_stream_idmp.h"
#include "types/stream/type_stream_parts.h"

#define LISTPACK_BEGIN 6u /* bytes in front of the first element, and behind the last */
#define LISTPACK_END 1u

/* ---- out ---- */

static uint64_t
length(const struct type_at *v)
{
    struct type_stream_sh value;
    memcpy(&value, shm_entry_value(v->entry), sizeof value);
    return value.facts.length;
}

/* A sink, and the piece that is made for it. */
struct giving {
    const struct type_stream *s;
    struct type_sink *to;
    struct rdb_piece piece;
};

static bool
emit(struct giving *g, enum rdb_piece_kind kind)
{
    g->piece.kind = kind;
    return g->to->piece(g->to->arg, &g->piece);
}

static void
set_element(struct rdb_string *s, const uint8_t *p)
{
    struct string_view v;
    int64_t number;
    if (type_elements_int(p, &number)) {
        rdb_string_set_int(s, number);
        return;
    }
    type_elements_view(&v, NULL, p);
    rdb_string_set(s, v.bytes, v.len);
}

static bool
give_entries(struct giving *g)
{
    struct type_stream_walk w;
    bool ok = true;
    type_stream_walk_begin(&w, g->s, TYPE_STREAM_ID_MIN, TYPE_STREAM_ID_MAX, false);
    while (ok && type_stream_walk_next(&w)) {
        g->piece.id = w.entry.id;
        g->piece.count = w.entry.fields;
        g->piece.expires_ms = -1;
        ok = emit(g, RDB_PIECE_ENTRY);
        while (ok && w.entry.fields > 0) {
            const uint8_t *name, *value;
            type_stream_entry_field(&w.node, &w.entry, &name, &value);
            set_element(&g->piece.name, name);
            set_element(&g->piece.value, value);
            ok = emit(g, RDB_PIECE_FIELD);
        }
    }
    ok = ok && !w.failed;
    type_stream_walk_end(&w);
    return ok;
}

static bool
give_facts(struct giving *g)
{
    const struct type_stream_facts *f = &g->s->facts;
    g->piece.count = f->length;
    g->piece.id = f->last;
    g->piece.first = f->first;
    g->piece.deleted = f->deleted;
    g->piece.added = f->added;
    return emit(g, RDB_PIECE_STREAM);
}

static bool
set_name(struct giving *g, uint64_t self)
{
    struct string_view name;
    type_stream_name(g->s, self, &name);
    return type_sink_string(g->to, 0, &g->piece.name, &name);
}

static bool
give_consumer(struct giving *g, uint64_t i)
{
    struct type_stream_consumer c;
    struct type_stream_pending p;
    struct rdb_id from = TYPE_STREAM_ID_MIN;
    type_stream_consumer_at(g->s, i, &c);
    g->piece.seen_ms = c.seen_ms;
    g->piece.active_ms = c.active_ms;
    bool ok = set_name(g, c.self) && emit(g, RDB_PIECE_CONSUMER), more = true;
    while (ok && more && type_stream_pending_from(g->s, c.group, c.self, from, &p)) {
        g->piece.id = from = p.id;
        g->piece.seen_ms = p.delivered_ms;
        g->piece.count = p.deliveries;
        ok = emit(g, RDB_PIECE_PENDING);
        more = type_stream_id_next(&from);
    }
    return ok;
}

/* They come first, as those of a consumer who is none. */
static bool
give_given_back(struct giving *g, uint64_t group)
{
    struct type_stream_several all = type_stream_owned_of(g->s, group);
    struct type_stream_pending p;
    rdb_string_set(&g->piece.name, "", 0);
    g->piece.seen_ms = 0;
    g->piece.active_ms = -1;
    bool ok = all.count == 0 || emit(g, RDB_PIECE_CONSUMER);
    for (uint64_t i = 0; ok && i < all.count; i++) {
        g->piece.id = type_stream_owned_at(g->s, all.first + i);
        if (!type_stream_pending_find(g->s, group, g->piece.id, &p))
            return false;
        g->piece.count = p.deliveries;
        ok = emit(g, RDB_PIECE_PENDING);
    }
    return ok;
}

static bool
give_group(struct giving *g, uint64_t i)
{
    struct type_stream_group group;
    type_stream_group_at(g->s, i, &group);
    g->piece.id = group.last;
    g->piece.read = group.read;
    bool ok = set_name(g, group.self) && emit(g, RDB_PIECE_GROUP) && give_given_back(g, group.self);
    struct type_stream_several consumers = type_stream_consumers(g->s, group.self);
    for (uint64_t k = 0; ok && k < consumers.count; k++)
        ok = give_consumer(g, consumers.first + k);
    return ok;
}

static bool
give_producer(struct giving *g, uint64_t i)
{
    struct type_stream_consumer producer;
    type_stream_consumer_at(g->s, i, &producer);
    struct type_stream_several sent = type_stream_pending_of(g->s, producer.self);
    bool ok = set_name(g, producer.self) && emit(g, RDB_PIECE_PRODUCER);
    for (uint64_t k = 0; ok && k < sent.count; k++) {
        struct type_stream_pending p;
        type_stream_pending_at(g->s, sent.first + k, &p);
        g->piece.id = p.id;
        ok = set_name(g, p.consumer) && emit(g, RDB_PIECE_SENT);
    }
    return ok;
}

/* What producers have sent. */
static bool
give_idmp(struct giving *g)
{
    struct type_stream_idmp m;
    if (!type_stream_idmp_read(g->s, &m))
        return true;
    g->piece.count = m.duration_s;
    g->piece.read = m.most;
    g->piece.added = m.added;
    g->piece.seen_ms = (int64_t)m.duplicates;
    bool ok = emit(g, RDB_PIECE_IDMP);
    struct type_stream_several producers = type_stream_idmp_producers(g->s);
    for (uint64_t i = 0; ok && i < producers.count; i++)
        ok = give_producer(g, producers.first + i);
    return ok;
}

/* Everything but the entries. */
static bool
give_rest(struct giving *g)
{
    bool ok = give_facts(g);
    struct type_stream_several groups = type_stream_groups(g->s);
    for (uint64_t i = 0; ok && i < groups.count; i++)
        ok = give_group(g, groups.first + i);
    return ok && give_idmp(g);
}

static bool
give(const struct type_at *v, struct type_sink *to)
{
    struct type_at at = *v;
    struct type_stream s;
    struct giving g = {.s = &s, .to = to};
    type_stream_open(&s, &at);
    return give_entries(&g) && give_rest(&g);
}

/* ---- in ---- */

/* Uses of struct type_take's state. */
enum {
    ID_MS,
    ID_SEQ,
    FIELDS,
    /* an entry, until its fields are there */ GROUP = ID_MS,
    CONSUMER = ID_SEQ,
    NAMELESS = FIELDS, /* the consumer has no name, so entries delivered at 0 were given back */
};

static struct type_stream_word
word_of(const struct rdb_string *s)
{
    return (struct type_stream_word){rdb_string_bytes(s), s->len};
}

static bool
take_field(struct type_take *t, struct type_stream *s, const struct rdb_piece *p)
{
    struct type_stream_fields f = {.run = t->gathered};
    struct rdb_id id = {t->state[ID_MS], t->state[ID_SEQ]};
    type_stream_fields_add(
        &f, rdb_string_bytes(&p->name), p->name.len, rdb_string_bytes(&p->value), p->value.len);
    t->gathered = f.run;
    if (buf_failed(&f.run)) {
        t->at.tx->want = SHM_WANT_HEAP;
        return false;
    }
    if (--t->state[FIELDS] > 0)
        return true;
    type_stream_fields_count(&f);
    bool ok = type_stream_id_compare(id, s->facts.last) > 0 && type_stream_add(s, id, &f) &&
        type_stream_store(s);
    buf_truncate(&t->gathered, 0);
    return ok;
}

/* A listpack's run, and what its first two elements say of it; the rest was checked when it was
 * read. */
static const uint8_t *
run_of(const struct rdb_string *pack, size_t *used)
{
    const uint8_t *p = (const uint8_t *)pack->bytes, *run = p + LISTPACK_BEGIN;
    run += type_elements_size(run);
    run += type_elements_size(run);
    *used = (size_t)(p + pack->len - LISTPACK_END - run);
    return run;
}

/* A node of another form than ours, or longer than a block: entry by entry. */
static bool
take_entries(struct type_stream *s, const struct type_stream_node *node)
{
    struct type_stream_entry e = {0};
    bool ok = true;
    while (ok && type_stream_node_next(node, &e)) {
        struct type_stream_fields f;
        struct rdb_id id = e.id;
        if (e.deleted)
            continue;
        type_stream_fields_init(&f, e.fields, 0);
        while (e.fields > 0) {
            const uint8_t *p[2];
            struct string_view v[2];
            type_stream_entry_field(node, &e, &p[0], &p[1]);
            for (unsigned i = 0; i < 2; i++)
                type_elements_view(&v[i], NULL, p[i]);
            type_stream_fields_add(&f, v[0].bytes ? v[0].bytes : v[0].digits, v[0].len,
                v[1].bytes ? v[1].bytes : v[1].digits, v[1].len);
        }
        if (buf_failed(&f.run))
            s->at->tx->want = SHM_WANT_HEAP;
        ok = !buf_failed(&f.run) && type_stream_add(s, id, &f);
        type_stream_fields_free(&f);
    }
    return ok;
}

/* A node may begin below deleted entries of the one before it, after an XSETID: they are forgotten. */
static bool
make_way(struct type_stream *s, struct rdb_id id)
{
    if (s->entries.sh->count == 0 || type_stream_id_compare(id, s->facts.last) > 0)
        return true;
    return type_stream_id_prev(&id) && type_stream_set_last(s, id) > 0;
}

static bool
take_node(struct type_stream *s, const struct rdb_piece *p)
{
    struct type_stream_node node;
    size_t used;
    const uint8_t *run = run_of(&p->value, &used);
    type_stream_node_open(&node, p->id, run, used);
    if (!make_way(s, p->id))
        return false;
    int done = type_stream_add_node(s, &node);
    return done >= 0 && (done || take_entries(s, &node)) && type_stream_store(s);
}

static bool
take_facts(struct type_stream *s, const struct rdb_piece *p)
{
    if (type_stream_set_last(s, p->id) <= 0)
        return false;
    s->facts = (struct type_stream_facts){.length = s->facts.length,
        .added = p->added,
        .last = p->id,
        .first = p->first,
        .deleted = p->deleted};
    return type_stream_store(s);
}

static bool
take_group(struct type_take *t, struct type_stream *s, const struct rdb_piece *p)
{
    struct type_stream_group g = {.name = word_of(&p->name), .last = p->id, .read = p->read},
                             present;
    if (type_stream_group_find(s, g.name, &present) || !type_stream_group_add(s, &g))
        return false;
    t->state[GROUP] = g.self;
    return true;
}

static bool
take_consumer(struct type_take *t, struct type_stream *s, const struct rdb_piece *p)
{
    struct type_stream_consumer c = {.group = t->state[GROUP],
                                    .name = word_of(&p->name),
                                    .seen_ms = p->seen_ms,
                                    .active_ms = p->active_ms},
                                present;
    t->state[NAMELESS] = c.name.len == 0;
    t->state[CONSUMER] = c.group;
    if (c.group && c.name.len == 0 && c.seen_ms == 0)
        return true;
    if (!c.group || type_stream_consumer_find(s, c.group, c.name, &present) ||
        !type_stream_consumer_add(s, &c))
        return false;
    t->state[CONSUMER] = c.self;
    return true;
}

static bool
take_pending(struct type_take *t, struct type_stream *s, const struct rdb_piece *p)
{
    struct type_stream_pending new = {.id = p->id,
        .consumer = t->state[CONSUMER],
        .delivered_ms = p->seen_ms,
        .deliveries = p->count},
                               present;
    if (t->state[NAMELESS] && p->seen_ms == 0)
        new.consumer = t->state[GROUP];
    return new.consumer && !type_stream_pending_find(s, t->state[GROUP], p->id, &present) &&
        type_stream_pending_put(s, t->state[GROUP], &new);
}

/* seen_ms NULL: that time stays. */
static bool
take_times(struct type_stream *s, const struct rdb_piece *p, const int64_t *seen_ms)
{
    struct type_stream_group g;
    struct type_stream_consumer c;
    if (!type_stream_group_find(s, word_of(&p->value), &g) ||
        !type_stream_consumer_find(s, g.self, word_of(&p->name), &c))
        return false;
    c.seen_ms = seen_ms ? *seen_ms : c.seen_ms;
    c.active_ms = p->active_ms;
    return type_stream_consumer_write(s, &c);
}

static bool
take_idmp(struct type_stream *s, const struct rdb_piece *p)
{
    const struct type_stream_idmp m = {.duration_s = (uint32_t)p->count,
        .most = (uint32_t)p->read,
        .added = p->added,
        .duplicates = (uint64_t)p->seen_ms};
    return type_stream_idmp_write(s, &m);
}

/* The producer's name is kept until its last id is there. */
static bool
take_sent(struct type_take *t, struct type_stream *s, const struct rdb_piece *p)
{
    struct type_stream_idmp m;
    const struct type_stream_word producer = {t->gathered.data, t->gathered.len};
    return producer.len > 0 && type_stream_idmp_read(s, &m) &&
        type_stream_idmp_add(s, &m, producer, word_of(&p->name), p->id, 0);
}

static bool
take_producer(struct type_take *t, const struct rdb_piece *p)
{
    buf_truncate(&t->gathered, 0);
    buf_append(&t->gathered, rdb_string_bytes(&p->name), p->name.len);
    if (buf_failed(&t->gathered))
        t->at.tx->want = SHM_WANT_HEAP;
    return !buf_failed(&t->gathered);
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    struct type_stream s;
    if (t->at.entry)
        type_stream_open(&s, &t->at);
    else if (!type_stream_create(&s, &t->at))
        return false;
    switch (p->kind) {
    case RDB_PIECE_ENTRY:
        t->state[ID_MS] = p->id.ms;
        t->state[ID_SEQ] = p->id.seq;
        t->state[FIELDS] = p->count;
        return p->count > 0;
    case RDB_PIECE_FIELD:
        return take_field(t, &s, p);
    case RDB_PIECE_NODE:
        return take_node(&s, p);
    case RDB_PIECE_STREAM:
        t->state[GROUP] = t->state[CONSUMER] = 0;
        return take_facts(&s, p);
    case RDB_PIECE_GROUP:
        return take_group(t, &s, p);
    case RDB_PIECE_CONSUMER:
        return take_consumer(t, &s, p);
    case RDB_PIECE_ACTIVE:
        return take_times(&s, p, NULL);
    case RDB_PIECE_IDMP:
        return take_idmp(&s, p);
    case RDB_PIECE_PRODUCER:
        return take_producer(t, p);
    case RDB_PIECE_SENT:
        return take_sent(t, &s, p);
    default:
        return take_pending(t, &s, p);
    }
}

bool
type_stream_append_record(struct type_at *v, struct type_append *in)
{
    struct type_stream s;
    struct type_stream_idmp m;
    uint64_t kind, n[4];
    type_stream_open(&s, v);
    if (!type_append_numbers(in, &kind, 1) || kind > RESTORE_PIECE_IDMP)
        return false;
    if (kind == RESTORE_PIECE_IDMP)
        return type_append_numbers(in, n, 4) && n[0] <= UINT32_MAX && n[1] <= UINT32_MAX &&
            type_stream_idmp_write(
                &s, &(struct type_stream_idmp){(uint32_t)n[0], (uint32_t)n[1], n[2], n[3]});
    if (!type_append_string(in, 0) || !type_append_string(in, 1) || !type_append_numbers(in, n, 2))
        return false;
    const struct rdb_piece p = {.value = in->string[0],
        .name = in->string[1],
        .id = {n[0], n[1]},
        .seen_ms = (int64_t)n[0],
        .active_ms = (int64_t)n[1]};
    if (kind != RESTORE_PIECE_SENT)
        return take_times(&s, &p, kind == RESTORE_PIECE_CONSUMER ? &p.seen_ms : NULL);
    return p.value.len > 0 && type_stream_idmp_read(&s, &m) &&
        type_stream_idmp_add(&s, &m, word_of(&p.value), word_of(&p.name), p.id, 0);
}

/* ---- copies ---- */

static bool
copy_node(struct type_take *t, struct type_stream *s, const struct type_stream *from,
    const struct type_stream_leaf_sh *leaf)
{
    struct type_stream_node node;
    if (!type_stream_is_large(leaf))
        return type_stream_add_copy(s, leaf);
    if (!type_build_reserve(t, &t->table[0], leaf->used))
        return false;
    type_stream_run_copy(from, leaf, (uint8_t *)t->table[0].data);
    type_stream_node_open(&node, leaf->id, (const uint8_t *)t->table[0].data, leaf->used);
    return take_entries(s, &node);
}

static bool
take_given(void *t, const struct rdb_piece *p)
{
    return take(t, p);
}

/* The nodes were checked when they came. Groups and consumers are known by the places of their
 * names, so they go piece by piece. */
static bool
copy(struct type_take *t, const struct type_at *v)
{
    struct type_at at = *v;
    struct type_stream from, s;
    struct type_sink to = {.piece = take_given, .arg = t};
    struct shm_path p;
    type_stream_open(&from, &at);
    bool ok = type_stream_create(&s, &t->at), more = from.entries.sh->count > 0;
    if (more)
        shm_seq_at(&from.entries, 0, &p);
    for (; ok && more; more = shm_seq_next(&from.entries, &p))
        ok = copy_node(t, &s, &from, type_stream_leaf(&p));
    ok = ok && type_stream_store(&s) && give_rest(&(struct giving){.s = &from, .to = &to});
    type_sink_free(&to);
    return ok;
}

static const char *
check(const struct shm_entry_sh *e)
{
    return shm_entry_vlen(e) == sizeof(struct type_stream_sh)
        ? NULL
        : "a stream's value has a wrong length";
}

const struct type_ops type_stream_ops = {
    .name = "stream",
    .sequences = TYPE_STREAM_SEQUENCES,
    .encoding = {[TYPE_STREAM_ROOT] = {"stream", TYPE_BODY_ROOT}},
    .length = length,
    .give = give,
    .take = take,
    .copy = copy,
    .save = type_stream_save,
    .check = check,
};
