/* rdb_stream.c - streams of an RDB image (see rdb_value.h).
 *
 *   stream    nodes, counted: id of 16 bytes big-endian, as a string | a listpack
 *             length, id of the last entry; from form 2 on: id of the first, greatest deleted id, entries ever added
 *             groups, counted: name, id last delivered; from form 2 on: entries read
 *                 pending, counted: id of 16 raw bytes, time of delivery, deliveries
 *                 consumers, counted: name, time seen; from form 3 on: time active; their pending ids, counted: 16 raw bytes
 *                 form 5: ids of pending entries that were given back, counted: 16 raw bytes
 *             from form 4 on, and in RDB_AUX_IDMP: seconds, ids of a producer at most;
 *                 producers, counted: name; ids, counted: id, entry's id; ids ever added, and repeated
 *   listpack  entries, deleted ones, number of fields, the fields' names, 0: what most entries have in common
 *             for each entry: flags, ms and sequence less the node's;
 *                 flag 2 (the common fields): values; else number of fields, then names and values in turn;
 *                 how many of the listpack's items these are
 *
 * Living entries ascend. Deleted ones need not: XSETID may put the last id below them, and lower ids follow then.
 *
 * A consumer's pending ids are looked up in his group's, which stand before them in ascending order: they are kept in an
 * array, whose size the bytes that are there bound.
 *
 * Process: any. Locks: none. Fails: damaged input and want of private memory are told in the cursor.
 */
#include <stdlib.h>

#include "lib/format/listpack.h"
#include "lib/format/rdb_value_parts.h"

#define ID_BYTES 16u
#define PENDING_BYTES 25u /* at least */
#define NODE_DAMAGED "a stream's listpack is damaged"

enum { FLAG_DELETED = 1, FLAG_COMMON_FIELDS = 2 };

static struct rdb_id
id_of(const uint8_t *p)
{
    uint64_t ms, seq;
    memcpy(&ms, p, sizeof ms);
    memcpy(&seq, p + sizeof ms, sizeof seq);
    return (struct rdb_id){__builtin_bswap64(ms), __builtin_bswap64(seq)};
}

static bool
id_less(struct rdb_id a, struct rdb_id b)
{
    return a.ms < b.ms || (a.ms == b.ms && a.seq < b.seq);
}

static bool
read_raw_id(struct rdb_read *r, struct rdb_id *id)
{
    const uint8_t *p;
    if (!rdb_read_bytes(r, ID_BYTES, &p))
        return false;
    *id = id_of(p);
    return true;
}

static bool
read_id(struct rdb_read *r, struct rdb_id *id)
{
    return rdb_read_length(r, &id->ms) && rdb_read_length(r, &id->seq);
}

/* ---- entries ------------------------------------------------------------------------------------------------------ */

/* A node while its listpack is read. */
struct node {
    struct rdb_pack pack;
    struct rdb_pack names; /* at the first of the common names */
    struct rdb_id id;
    uint64_t common;       /* names */
    uint64_t live, dead;   /* entries to come, as the head says */
};

/* Passes the next element if it is a short one, and returns it; else NULL. This spares most elements rdb_pack_next. */
static inline const uint8_t *
pack_short(struct rdb_pack *pack)
{
    const uint8_t *p = pack->bytes + pack->at;
    const size_t size = listpack_short_size(p, pack->n - 1 - pack->at);
    pack->at += size;
    pack->seen += size != 0;
    return size ? p : NULL;
}

/* A number as redis-server writes it: digits in a string are none, for who reads the node later looks for no such. */
static inline bool
pack_number(struct rdb_pack *pack, uint64_t *v)
{
    struct rdb_string s;
    const uint8_t *p = pack_short(pack);
    if (p)
        return listpack_short_number(p, (int64_t *)v);
    if (rdb_pack_next(pack, &s) != 1 || s.bytes)
        return false;
    *v = (uint64_t)s.number;
    return true;
}

static inline bool
skip_strings(struct rdb_pack *pack, uint64_t n)
{
    struct rdb_string s;
    for (; n > 0; n--)
        if (!pack_short(pack) && rdb_pack_next(pack, &s) != 1)
            return false;
    return true;
}

/* The head of a node: what entries have in common. */
static bool
node_head(struct node *node)
{
    uint64_t zero;
    if (!pack_number(&node->pack, &node->live) || !pack_number(&node->pack, &node->dead) || !pack_number(&node->pack, &node->common))
        return false;
    node->names = node->pack;
    if (!skip_strings(&node->pack, node->common))
        return false;
    return pack_number(&node->pack, &zero) && zero == 0;
}

/* The fields of an entry; those of a deleted one are not handed out. */
static bool
node_fields(struct rdb_value *v, struct rdb_read *r, struct node *node, uint64_t fields, bool common, bool deleted)
{
    if (deleted || !v->fn) /* node_head has read the common names */
        return skip_strings(&node->pack, common ? fields : 2 * fields) || rdb_read_fail(r, NODE_DAMAGED);
    struct rdb_pack names = node->names, *from = common ? &names : &node->pack;
    v->piece.expires_ms = -1;
    for (uint64_t i = 0; i < fields; i++) {
        if (rdb_pack_next(from, &v->piece.name) != 1 || rdb_pack_next(&node->pack, &v->piece.value) != 1)
            return rdb_read_fail(r, NODE_DAMAGED);
        if (!rdb_value_emit(v, RDB_PIECE_FIELD))
            return false;
    }
    return true;
}

/* An entry has the node's id or a greater one, a living one a greater id than those before, and it is one of those that the
 * node's head counts. */
static bool
count_entry(struct rdb_value *v, struct node *node, struct rdb_id id, bool deleted)
{
    uint64_t *left = deleted ? &node->dead : &node->live;
    if (*left == 0 || id_less(id, node->id) || (!deleted && !id_less(v->last, id)))
        return false;
    --*left;
    if (deleted)
        return true;
    v->last = v->piece.id = id;
    if (v->count++ == 0)
        v->piece.first = id;
    return true;
}

/* An entry whose flags were read. */
static bool
node_entry(struct rdb_value *v, struct rdb_read *r, struct node *node, uint64_t flags)
{
    uint64_t ms, seq, fields = node->common, items;
    bool common = flags & FLAG_COMMON_FIELDS, deleted = flags & FLAG_DELETED;
    if (!pack_number(&node->pack, &ms) || !pack_number(&node->pack, &seq) || (!common && !pack_number(&node->pack, &fields)))
        return rdb_read_fail(r, NODE_DAMAGED);
    if (fields == 0)
        return rdb_read_fail(r, "an entry of a stream has no fields");
    if (fields > node->pack.n || !count_entry(v, node, (struct rdb_id){node->id.ms + ms, node->id.seq + seq}, deleted))
        return rdb_read_fail(r, "a stream's entries are out of order, or their count is wrong");
    v->piece.count = fields;
    if (!deleted && !rdb_value_emit(v, RDB_PIECE_ENTRY))
        return false;
    if (!node_fields(v, r, node, fields, common, deleted))
        return false;
    uint64_t wanted = common ? 3 + fields : 4 + 2 * fields;
    return (pack_number(&node->pack, &items) && items == wanted) || rdb_read_fail(r, NODE_DAMAGED);
}

/* The entries of a node whose listpack is open. */
static bool
node_entries(struct rdb_value *v, struct rdb_read *r, struct node *node)
{
    struct rdb_string none;
    uint64_t flags;
    if (!node_head(node))
        return rdb_read_fail(r, NODE_DAMAGED);
    while (node->pack.at < node->pack.n - 1) {
        if (!pack_number(&node->pack, &flags))
            return rdb_read_fail(r, NODE_DAMAGED);
        if (!node_entry(v, r, node, flags))
            return false;
    }
    return (rdb_pack_next(&node->pack, &none) == 0 && node->live == 0 && node->dead == 0) || rdb_read_fail(r, NODE_DAMAGED);
}

/* Hands the node out as it is, once it was looked through. */
static bool
deliver_node(struct rdb_value *v, struct rdb_read *r, struct node *node)
{
    rdb_value_fn *fn = v->fn;
    v->fn = NULL; /* its entries are not wanted one by one */
    bool ok = node_entries(v, r, node);
    v->fn = fn;
    v->piece.id = node->id;
    rdb_string_set(&v->piece.value, node->pack.bytes, node->pack.n);
    return ok && rdb_value_emit(v, RDB_PIECE_NODE);
}

static bool
read_node(struct rdb_value *v, struct rdb_read *r)
{
    struct node node;
    struct rdb_string key;
    size_t at = r->at;
    if (!rdb_read_string(r, &key, &v->scratch[1]))
        return false;
    if (!key.bytes || key.len != ID_BYTES)
        return rdb_read_fail(r, "a stream node's ID is not 16 bytes long");
    node.id = id_of((const uint8_t *)key.bytes);
    if (!rdb_value_open_pack(v, r, RDB_LISTPACK, &node.pack))
        return false;
    if (!rdb_value_walks(v) || (v->fn && v->nodes ? deliver_node : node_entries)(v, r, &node))
        return true;
    r->wrong_at = at;
    return false;
}

/* ---- groups ------------------------------------------------------------------------------------------------------- */

struct pending {
    struct rdb_id id;
    uint64_t delivered_ms, deliveries;
};

/* Pending entries stay in the image: a copy could take half as much memory as the stream. */
#define RUN_ENTRIES 16u
struct pending_run {
    struct rdb_id first;
    size_t at;
    uint32_t unowned; /* a bit for each entry that no consumer has yet */
};

struct group {
    struct pending_run *runs; /* ascending */
    uint64_t n;
};

static bool
read_one_pending(struct rdb_read *r, struct pending *p)
{
    return read_raw_id(r, &p->id) && rdb_read_u64(r, &p->delivered_ms) && rdb_read_length(r, &p->deliveries);
}

static bool
read_pending(struct rdb_read *r, struct group *g)
{
    struct pending p = {0};
    g->runs = NULL;
    if (!rdb_read_length(r, &g->n))
        return false;
    if (g->n > rdb_read_left(r) / PENDING_BYTES)
        return rdb_read_fail(r, "a group's pending entries extend past the end of the data");
    g->runs = malloc((g->n / RUN_ENTRIES + 1) * sizeof *g->runs);
    if (!g->runs)
        return rdb_read_fail(r, rdb_no_memory);
    for (uint64_t i = 0; i < g->n; i++) {
        const struct rdb_id before = p.id;
        const size_t at = r->at;
        if (!read_one_pending(r, &p))
            return false;
        if (i > 0 && !id_less(before, p.id))
            return rdb_read_fail(r, "a group's pending entries are out of order");
        if (i % RUN_ENTRIES == 0)
            g->runs[i / RUN_ENTRIES] = (struct pending_run){.first = p.id, .at = at};
        g->runs[i / RUN_ENTRIES].unowned |= 1u << i % RUN_ENTRIES;
    }
    return true;
}

/* Returns the entry's number; g->n: the group has no such entry. */
static uint64_t
find_pending(const struct group *g, struct rdb_read image, struct rdb_id id, struct pending *p)
{
    uint64_t low = 0, high = (g->n + RUN_ENTRIES - 1) / RUN_ENTRIES;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (id_less(id, g->runs[middle].first))
            high = middle;
        else
            low = middle + 1;
    }
    if (low == 0)
        return g->n;
    image.at = g->runs[low - 1].at;
    for (uint64_t i = (low - 1) * RUN_ENTRIES; i < g->n && read_one_pending(&image, p); i++)
        if (!id_less(p->id, id))
            return id_less(id, p->id) ? g->n : i;
    return g->n;
}

static bool
read_owned(struct rdb_value *v, struct rdb_read *r, const struct group *g)
{
    struct rdb_id id;
    struct pending p = {0};
    if (!read_raw_id(r, &id))
        return false;
    const uint64_t i = find_pending(g, *r, id, &p);
    if (i == g->n)
        return rdb_read_fail(r, "a consumer's pending entry is not in its group's pending list");
    uint32_t *unowned = &g->runs[i / RUN_ENTRIES].unowned, bit = 1u << i % RUN_ENTRIES;
    if (!(*unowned & bit)) /* two owners would both free it (CVE-2026-63639, CVE-2026-66373) */
        return rdb_read_fail(r, "a pending entry has two owners");
    *unowned &= ~bit;
    v->piece.id = id;
    v->piece.seen_ms = (int64_t)p.delivered_ms;
    v->piece.count = p.deliveries;
    return rdb_value_emit(v, RDB_PIECE_PENDING);
}

static bool
read_consumer(struct rdb_value *v, struct rdb_read *r, unsigned form, const struct group *g)
{
    uint64_t seen_ms, active_ms = UINT64_MAX, n;
    if (!rdb_read_string(r, &v->piece.name, &v->scratch[2]) || !rdb_read_u64(r, &seen_ms) ||
        (form >= RDB_FORM_STREAM_LISTPACKS_3 && !rdb_read_u64(r, &active_ms)) ||
        !rdb_value_unseen(&v->seen[1], r, &v->piece.name, "a consumer appears twice in a group"))
        return false;
    v->piece.seen_ms = (int64_t)seen_ms;
    v->piece.active_ms = form >= RDB_FORM_STREAM_LISTPACKS_3 ? (int64_t)active_ms : (int64_t)seen_ms;
    bool ok = rdb_value_emit(v, RDB_PIECE_CONSUMER) && rdb_read_length(r, &n);
    for (; ok && n > 0; n--)
        ok = read_owned(v, r, g);
    return ok;
}

/* Entries that were given back are those of a consumer who is none. */
static bool
read_given_back(struct rdb_value *v, struct rdb_read *r, const struct group *g)
{
    uint64_t n;
    bool ok = rdb_read_length(r, &n);
    if (!ok || n == 0)
        return ok;
    rdb_string_set(&v->piece.name, "", 0);
    v->piece.seen_ms = 0;
    v->piece.active_ms = -1;
    for (ok = rdb_value_emit(v, RDB_PIECE_CONSUMER); ok && n > 0; n--)
        ok = read_owned(v, r, g);
    return ok;
}

static bool
read_consumers(struct rdb_value *v, struct rdb_read *r, unsigned form, const struct group *g)
{
    uint64_t n;
    bool ok = rdb_read_length(r, &n);
    rdb_seen_clear(&v->seen[1]);
    for (; ok && n > 0; n--)
        ok = read_consumer(v, r, form, g);
    ok = ok && (form != RDB_FORM_STREAM_LISTPACKS_5 || read_given_back(v, r, g));
    for (uint64_t i = 0; ok && v->depth == RDB_DEEP && i < g->n; i += RUN_ENTRIES)
        ok = g->runs[i / RUN_ENTRIES].unowned == 0 || rdb_read_fail(r, "a pending entry has no owner");
    return ok;
}

/* How many entries a group has read, where form 1 does not say: known at the stream's ends only. As redis-server 7.0.15 has it
 * after loading such a file. */
static uint64_t
guess_read(const struct rdb_value *v, struct rdb_id delivered)
{
    uint64_t length = v->piece.added;
    if (length == 0 || id_less(delivered, v->piece.first))
        return 0;
    if (!id_less(delivered, v->last))
        return id_less(v->last, delivered) ? UINT64_MAX : length;
    return id_less(v->piece.first, delivered) ? UINT64_MAX : 1;
}

static bool
read_group(struct rdb_value *v, struct rdb_read *r, unsigned form)
{
    struct group g;
    uint64_t read = UINT64_MAX;
    if (!rdb_read_string(r, &v->piece.name, &v->scratch[2]) || !read_id(r, &v->piece.id) ||
        (form != RDB_FORM_STREAM_LISTPACKS && !rdb_read_length(r, &read)) ||
        !rdb_value_unseen(&v->seen[0], r, &v->piece.name, "a group appears twice in a stream"))
        return false;
    if (form == RDB_FORM_STREAM_LISTPACKS)
        read = guess_read(v, v->piece.id);
    v->piece.read = (int64_t)read;
    if (!rdb_value_emit(v, RDB_PIECE_GROUP))
        return false;
    bool ok = read_pending(r, &g) && read_consumers(v, r, form, &g);
    free(g.runs);
    return ok;
}

/* ---- what producers have sent ------------------------------------------------------------------------------------- */

static bool
read_producer(struct rdb_value *v, struct rdb_read *r)
{
    uint64_t ids;
    if (!rdb_read_string(r, &v->piece.name, &v->scratch[2]) || !rdb_read_length(r, &ids))
        return false;
    if (v->piece.name.len == 0)
        return rdb_read_fail(r, "a producer of a stream has no name");
    bool ok = rdb_value_emit(v, RDB_PIECE_PRODUCER);
    for (; ok && ids > 0; ids--)
        ok = rdb_read_string(r, &v->piece.name, &v->scratch[2]) && read_id(r, &v->piece.id) &&
            rdb_value_emit(v, RDB_PIECE_SENT);
    return ok;
}

static bool
read_idmp(struct rdb_value *v, struct rdb_read *r)
{
    struct rdb_piece *p = &v->piece;
    uint64_t duration_s, most, producers, repeated;
    if (!rdb_read_length(r, &duration_s) || !rdb_read_length(r, &most) || !rdb_read_length(r, &producers))
        return false;
    if (duration_s > UINT32_MAX || most > UINT32_MAX)
        return rdb_read_fail(r, "a stream's IDMP duration or size is out of range");
    p->count = duration_s;
    p->read = (int64_t)most;
    p->added = 0;
    p->seen_ms = 0;
    bool ok = rdb_value_emit(v, RDB_PIECE_IDMP);
    for (; ok && producers > 0; producers--)
        ok = read_producer(v, r);
    if (!ok || !rdb_read_length(r, &p->added) || !rdb_read_length(r, &repeated))
        return false;
    p->seen_ms = (int64_t)repeated;
    return rdb_value_emit(v, RDB_PIECE_IDMP);
}

static bool
read_active(struct rdb_value *v, struct rdb_read *r)
{
    uint64_t active_ms;
    if (!rdb_read_string(r, &v->piece.value, &v->scratch[0]) || !rdb_read_string(r, &v->piece.name, &v->scratch[2]) ||
        !rdb_read_u64(r, &active_ms))
        return false;
    v->piece.active_ms = (int64_t)active_ms;
    return rdb_value_emit(v, RDB_PIECE_ACTIVE);
}

/* AUX fields of this name, as long as there are more. Places in errors are those of the fields. */
static bool
read_asides(struct rdb_value *v, struct rdb_read *r, const char *aux, bool (*read)(struct rdb_value *, struct rdb_read *))
{
    struct rdb_string name, text;
    const uint8_t *opcode;
    while (rdb_form_has_aux(r, aux)) {
        size_t at = r->at;
        if (!rdb_read_bytes(r, 1, &opcode) || !rdb_read_string(r, &name, &v->scratch[0]) ||
            !rdb_read_string(r, &text, &v->scratch[1]))
            return false;
        struct rdb_read inner = rdb_read_of(rdb_string_bytes(&text), 0, text.len);
        if (read(v, &inner) && inner.at == inner.n)
            continue;
        return inner.wrong || inner.at < inner.n ? rdb_read_fail_at(r, at, inner.wrong ? inner.wrong : NODE_DAMAGED) : false;
    }
    return true;
}

/* ---- the stream --------------------------------------------------------------------------------------------------- */

/* What stands between entries and groups. */
static bool
read_facts(struct rdb_value *v, struct rdb_read *r, unsigned form)
{
    struct rdb_piece *p = &v->piece;
    uint64_t length;
    p->deleted = (struct rdb_id){0, 0};
    if (!rdb_read_length(r, &length) || !read_id(r, &p->id))
        return false;
    p->count = p->added = length;
    if (form != RDB_FORM_STREAM_LISTPACKS &&
        (!read_id(r, &p->first) || !read_id(r, &p->deleted) || !rdb_read_length(r, &p->added)))
        return false;
    if (v->depth == RDB_DEEP && length != v->count)
        return rdb_read_fail(r, "a stream's length does not match its number of entries");
    v->count = length;
    v->last = p->id;
    return rdb_value_emit(v, RDB_PIECE_STREAM);
}

bool
rdb_stream_read(struct rdb_value *v, unsigned form, struct rdb_read *r)
{
    uint64_t nodes, groups;
    bool ok = rdb_read_length(r, &nodes);
    v->last = v->piece.first = (struct rdb_id){0, 0};
    for (; ok && nodes > 0; nodes--)
        ok = read_node(v, r);
    ok = ok && read_facts(v, r, form) && rdb_read_length(r, &groups);
    for (; ok && groups > 0; groups--)
        ok = read_group(v, r, form);
    ok = ok && (form < RDB_FORM_STREAM_LISTPACKS_4 || read_idmp(v, r));
    return ok && read_asides(v, r, RDB_AUX_IDMP, read_idmp) && read_asides(v, r, RDB_AUX_ACTIVE, read_active);
}
