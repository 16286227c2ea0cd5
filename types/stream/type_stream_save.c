/* type_stream_save.c - a stream as RDB writes it (RDB_FORM_STREAM_LISTPACKS_2), in parts.
 *
 *   nodes, counted: id as 16 bytes big-endian | listpack
 *   facts; groups, counted: name, last id, entries read
 *       pending, counted: raw id, time, deliveries        in order of their ids
 *       consumers, counted: name, time seen; their pending entries, counted: raw ids
 *   RDB_AUX_IDMP fields, if producers have sent ids
 *   RDB_AUX_ACTIVE fields, for consumers that were seen since they last got an entry
 *
 * redis-server 7.0 does not know that entries are given back. They have a consumer without a name in
 * the file, who was last seen at 0, or are among those of one who really has no name; the time of their
 * delivery is 0.
 *
 * The place between two parts says what comes next: a node (which of the entries it begins
 * with), a group's or a consumer's pending entries (which name, how many of them were taken). So
 * a walk over a snapshot has no other state.
 *
 * Process: any. Locks: the shard's. Fails: want of private memory is the buffer's sticky flag.
 */
#include "lib/format/rdb_pack.h"
#include "runtime/value/type_save.h"
#include "types/stream/type_stream_idmp.h"
#include "types/stream/type_stream_parts.h"

#define PART_BYTES 8192u /* a part ends at about so many */
#define IDS_MOST 100u    /* of a producer, in one field */

/* ---- places ---- */

enum stage { NODES, GROUP, GIVEN_BACK, CONSUMER, PRODUCER, ACTIVE };
#define STAGE_SHIFT 61u
#define NAME_SHIFT 34u

struct place {
    enum stage stage;
    uint64_t name; /* of a group, consumer or producer: index in NAMES */
    uint64_t
        done; /* NODES: entries; else pending entries, ids of a producer, or consumers of a group */
};

static struct place
listen_address_read(uint64_t word)
{
    struct place p = {.stage = (enum stage)(word >> STAGE_SHIFT)};
    word &= (1ull << STAGE_SHIFT) - 1;
    p.name = p.stage == NODES ? 0 : word >> NAME_SHIFT;
    p.done = p.stage == NODES ? word : word & ((1ull << NAME_SHIFT) - 1);
    return p;
}

static uint64_t
place_write(const struct place *p)
{
    xassert(p->name < 1ull << (STAGE_SHIFT - NAME_SHIFT) &&
        p->done < 1ull << (p->stage == NODES ? STAGE_SHIFT : NAME_SHIFT));
    return (uint64_t)p->stage << STAGE_SHIFT | p->name << NAME_SHIFT | p->done;
}

/* ---- pieces ---- */

/* Any number in the form of a length; those that type_save_length does not know are written at
 * once. */
static void
save_number(struct buf *raw, uint64_t n)
{
    struct buf written = {0};
    if (n >> 62 == 0) {
        type_save_length(raw, n);
        return;
    }
    rdb_out_length(&written, n);
    type_save_bytes(raw, written.data, written.len);
    raw->failed |= buf_failed(&written);
    buf_destroy(&written);
}

static void
save_id(struct buf *raw, struct rdb_id id)
{
    save_number(raw, id.ms);
    save_number(raw, id.seq);
}

static void
save_raw_id(struct buf *raw, struct rdb_id id)
{
    const uint64_t bytes[2] = {__builtin_bswap64(id.ms), __builtin_bswap64(id.seq)};
    type_save_bytes(raw, bytes, sizeof bytes);
}

static void
save_name(struct buf *raw, const struct type_stream *s, uint64_t self)
{
    struct string_view name;
    type_stream_name(s, self, &name);
    type_save_view(raw, &name);
}

/* ---- nodes ---- */

/* Elements of a run, as a listpack's head counts them. */
static uint64_t
elements_of(const struct type_stream_node *node)
{
    struct type_stream_entry e = {0};
    uint64_t n = node->fields + 2;
    while (type_stream_node_next(node, &e))
        n += e.common ? e.fields + 4 : 2 * e.fields + 5;
    return n;
}

void
type_stream_pack(
    const struct type_stream *s, const struct type_stream_leaf_sh *leaf, struct buf *pack)
{
    const uint64_t counts[2] = {type_stream_live(leaf), leaf->deleted};
    struct type_stream_node node;
    size_t begin = rdb_listpack_begin(pack);
    for (unsigned i = 0; i < 2; i++) {
        char digits[DECIMAL_DIGITS];
        rdb_listpack_add(pack, digits, decimal_write((int64_t)counts[i], digits));
    }
    if (!buf_reserve(pack, leaf->used))
        return;
    uint8_t *run = (uint8_t *)pack->data + pack->len;
    type_stream_run_copy(s, leaf, run);
    pack->len += leaf->used;
    type_stream_node_open(&node, leaf->id, run, leaf->used);
    rdb_listpack_end(pack, begin, elements_of(&node) + 2);
}

static void
save_node(struct buf *raw, const struct type_stream *s, const struct type_stream_leaf_sh *leaf)
{
    const uint64_t id[2] = {__builtin_bswap64(leaf->id.ms), __builtin_bswap64(leaf->id.seq)};
    struct buf pack = {0};
    type_stream_pack(s, leaf, &pack);
    type_save_string(raw, (const char *)id, sizeof id);
    type_save_string(raw, pack.data, pack.len);
    raw->failed |= buf_failed(&pack);
    buf_destroy(&pack);
}

/* ---- the parts ---- */

/* A stream on its way. */
struct saving {
    struct buf *raw;
    const struct type_stream *s;
    size_t end; /* where the buffer has enough */
    struct place at;
    bool ended;
};

static bool
has_enough(const struct saving *v)
{
    return v->raw->len >= v->end || buf_failed(v->raw);
}

/* Is one more of `count` to be taken now? The first always is: a part that ended in front of it
 * would have the head in front of it written twice. */
static bool
has_more(const struct saving *v, uint64_t count)
{
    return v->at.done < count && (v->at.done == 0 || !has_enough(v));
}

/* What comes next are the times of the consumers of group i, if there are so many groups. */
static void
go_to_active(struct saving *v, uint64_t i)
{
    v->at = (struct place){ACTIVE, i, 0};
    v->ended = i >= type_stream_groups(v->s).count;
}

/* What comes next is group i, if there are so many; else the AUX fields. */
static void
go_to_group(struct saving *v, uint64_t i)
{
    struct type_stream_idmp m;
    if (i < type_stream_groups(v->s).count)
        v->at = (struct place){GROUP, i, 0};
    else if (type_stream_idmp_read(v->s, &m))
        v->at = (struct place){PRODUCER, type_stream_idmp_producers(v->s).first, 0};
    else
        go_to_active(v, 0);
}

static void
save_facts(struct saving *v)
{
    const struct type_stream_facts *f = &v->s->facts;
    type_save_length(v->raw, f->length);
    save_id(v->raw, f->last);
    save_id(v->raw, f->first);
    save_id(v->raw, f->deleted);
    save_number(v->raw, f->added);
    type_save_length(v->raw, type_stream_groups(v->s).count);
}

/* A trim by MINID can leave the first node with deleted entries alone, and Redis 8.8 refuses a file
 * that has such a node. Returns how many entries that node has, or 0. */
static uint64_t
dead_entries(const struct type_stream *s)
{
    struct shm_path p;
    if (s->entries.sh->count == 0)
        return 0;
    shm_seq_at(&s->entries, 0, &p);
    return type_stream_live(type_stream_leaf(&p)) == 0 ? p.leaf->count : 0;
}

static void
save_nodes(struct saving *v)
{
    uint64_t entries = v->s->entries.sh->count;
    if (v->at.done == 0) {
        v->at.done = dead_entries(v->s);
        type_save_length(v->raw, type_stream_nodes(v->s) - (v->at.done > 0));
    }
    while (has_more(v, entries)) {
        struct shm_path p;
        shm_seq_at(&v->s->entries, v->at.done, &p);
        save_node(v->raw, v->s, type_stream_leaf(&p));
        v->at.done += p.leaf->count;
    }
    if (v->at.done < entries)
        return;
    save_facts(v);
    go_to_group(v, 0);
}

/* Consumers are in order of their names. */
static bool
first_is_nameless(const struct saving *v, const struct type_stream_several *consumers)
{
    struct type_stream_consumer c;
    struct string_view name;
    if (consumers->count == 0)
        return false;
    type_stream_consumer_at(v->s, consumers->first, &c);
    type_stream_name(v->s, c.self, &name);
    return name.len == 0;
}

/* What comes next are the consumers of this group. */
static void
go_to_consumers(struct saving *v, const struct type_stream_several *consumers, uint64_t group)
{
    if (consumers->count)
        v->at = (struct place){CONSUMER, consumers->first, 0};
    else
        go_to_group(v, group + 1);
}

static void
save_group(struct saving *v)
{
    struct type_stream_group g;
    type_stream_group_at(v->s, v->at.name, &g);
    struct type_stream_several pending = type_stream_pending_of(v->s, g.self);
    if (v->at.done == 0) {
        save_name(v->raw, v->s, g.self);
        save_id(v->raw, g.last);
        save_number(v->raw, (uint64_t)g.read);
        type_save_length(v->raw, pending.count);
    }
    for (; has_more(v, pending.count); v->at.done++) {
        struct type_stream_pending p;
        type_stream_pending_at(v->s, pending.first + v->at.done, &p);
        save_raw_id(v->raw, p.id);
        int64_t delivered_ms = type_stream_delivered_ms(g.self, &p);
        type_save_bytes(v->raw, &delivered_ms, sizeof delivered_ms); /* little-endian */
        save_number(v->raw, p.deliveries);
    }
    if (v->at.done < pending.count)
        return;
    struct type_stream_several consumers = type_stream_consumers(v->s, g.self);
    bool apart = type_stream_owned_of(v->s, g.self).count > 0 && !first_is_nameless(v, &consumers);
    type_save_length(v->raw, consumers.count + apart);
    if (apart)
        v->at.stage = GIVEN_BACK, v->at.done = 0;
    else
        go_to_consumers(v, &consumers, v->at.name);
}

static void
save_given_back(struct saving *v)
{
    static const int64_t never = 0;
    struct type_stream_group g;
    type_stream_group_at(v->s, v->at.name, &g);
    struct type_stream_several all = type_stream_owned_of(v->s, g.self),
                               consumers = type_stream_consumers(v->s, g.self);
    if (v->at.done == 0) {
        type_save_string(v->raw, "", 0);
        type_save_bytes(v->raw, &never, sizeof never);
        type_save_length(v->raw, all.count);
    }
    for (; has_more(v, all.count); v->at.done++)
        save_raw_id(v->raw, type_stream_owned_at(v->s, all.first + v->at.done));
    if (v->at.done == all.count)
        go_to_consumers(v, &consumers, v->at.name);
}

static void
save_consumer(struct saving *v)
{
    struct type_stream_consumer c;
    type_stream_consumer_at(v->s, v->at.name, &c);
    struct type_stream_several owned = type_stream_owned_of(v->s, c.self), given = {0},
                               consumers = type_stream_consumers(v->s, c.group);
    if (v->at.name == consumers.first && first_is_nameless(v, &consumers))
        given = type_stream_owned_of(v->s, c.group);
    if (v->at.done == 0) {
        save_name(v->raw, v->s, c.self);
        type_save_bytes(v->raw, &c.seen_ms, sizeof c.seen_ms);
        type_save_length(v->raw, owned.count + given.count);
    }
    for (; has_more(v, owned.count + given.count); v->at.done++)
        save_raw_id(v->raw,
            type_stream_owned_at(v->s,
                v->at.done < owned.count ? owned.first + v->at.done
                                         : given.first + v->at.done - owned.count));
    if (v->at.done < owned.count + given.count)
        return;
    if (v->at.name + 1 < consumers.first + consumers.count)
        v->at = (struct place){CONSUMER, v->at.name + 1, 0};
    else
        go_to_group(v, type_stream_group_index(v->s, c.group) + 1);
}

/* ---- AUX fields ---- */

/* Writes the field, and frees its text. */
static void
save_aux(struct buf *raw, const char *name, struct buf *text)
{
    static const char opcode = (char)RDB_OP_AUX;
    type_save_bytes(raw, &opcode, 1);
    type_save_string(raw, name, strlen(name));
    type_save_string(raw, buf_head(text), buf_pending(text));
    raw->failed |= buf_failed(text);
    buf_destroy(text);
}

/* A name, whole. */
static void
put_name(struct buf *to, const struct type_stream *s, uint64_t self)
{
    struct string_view name;
    struct buf whole;
    buf_init(&whole);
    type_stream_name(s, self, &name);
    const char *bytes = type_string_whole(&name, &whole);
    if (bytes)
        rdb_out_string(to, bytes, name.len, RDB_PLAIN);
    to->failed |= !bytes;
    buf_destroy(&whole);
}

/* Up to IDS_MOST ids of the producer at v->at. */
static void
put_producer(struct saving *v, struct buf *to)
{
    struct type_stream_consumer producer;
    type_stream_consumer_at(v->s, v->at.name, &producer);
    struct type_stream_several sent = type_stream_pending_of(v->s, producer.self);
    uint64_t left = sent.count - v->at.done, n = left < IDS_MOST ? left : IDS_MOST;
    put_name(to, v->s, producer.self);
    rdb_out_length(to, n);
    for (; n > 0; n--, v->at.done++) {
        struct type_stream_pending p;
        type_stream_pending_at(v->s, sent.first + v->at.done, &p);
        put_name(to, v->s, p.consumer);
        rdb_out_length(to, p.id.ms);
        rdb_out_length(to, p.id.seq);
    }
    if (v->at.done == sent.count)
        v->at = (struct place){PRODUCER, v->at.name + 1, 0};
}

/* One field. Each has the settings and counts, so that any of them can be read alone. */
static void
save_producer(struct saving *v)
{
    struct type_stream_several producers = type_stream_idmp_producers(v->s);
    struct type_stream_idmp m = {0};
    struct buf text;
    buf_init(&text);
    type_stream_idmp_read(v->s, &m);
    rdb_out_length(&text, m.duration_s);
    rdb_out_length(&text, m.most);
    rdb_out_length(&text, producers.count > 0);
    if (producers.count > 0)
        put_producer(v, &text);
    rdb_out_length(&text, m.added);
    rdb_out_length(&text, m.duplicates);
    save_aux(v->raw, RDB_AUX_IDMP, &text);
    if (v->at.name >= producers.first + producers.count)
        go_to_active(v, 0);
}

/* The next consumer of the group at v->at. */
static void
save_active(struct saving *v)
{
    struct type_stream_group g;
    struct type_stream_consumer c;
    struct buf text = {0};
    type_stream_group_at(v->s, v->at.name, &g);
    struct type_stream_several consumers = type_stream_consumers(v->s, g.self);
    if (v->at.done == consumers.count) {
        go_to_active(v, v->at.name + 1);
        return;
    }
    type_stream_consumer_at(v->s, consumers.first + v->at.done++, &c);
    if (c.active_ms == c.seen_ms)
        return;
    put_name(&text, v->s, g.self);
    put_name(&text, v->s, c.self);
    buf_append(&text, &c.active_ms, sizeof c.active_ms); /* little-endian */
    save_aux(v->raw, RDB_AUX_ACTIVE, &text);
}

void
type_stream_save(const struct type_at *at, uint64_t *place, struct buf *raw)
{
    static void (*const stages[])(struct saving *) = {[NODES] = save_nodes,
        [GROUP] = save_group,
        [GIVEN_BACK] = save_given_back,
        [CONSUMER] = save_consumer,
        [PRODUCER] = save_producer,
        [ACTIVE] = save_active};
    struct type_at opened = *at;
    struct type_stream s;
    struct saving v = {
        .raw = raw, .s = &s, .end = raw->len + PART_BYTES, .at = listen_address_read(*place)};
    type_stream_open(&s, &opened);
    do
        stages[v.at.stage](&v);
    while (!v.ended && !has_enough(&v));
    *place = v.ended ? TYPE_SAVE_END : place_write(&v.at);
}
