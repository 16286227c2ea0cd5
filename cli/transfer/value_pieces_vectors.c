/* value_pieces_vectors.c - the pieces of a vector set (layout: types/vector/type_vectors_save.h).
 *
 * VADD would round the vectors again, and search a new graph for minutes. So each member comes as
 * it is stored, with its links to the members before it. Links are mutual, so that gives all of them.
 */
#include <stdlib.h>

#include "cli/transfer/value_pieces_parts.h"

#define LEVELS 16u
#define ATTRIBUTES_MAX (64u << 10) /* TYPE_VECTORS_ATTRIBUTES_MAX: the server judges more */
#define PIECE_BYTES (RESTORE_PIECE_BYTES / 8) /* the server notes each link in its journal */
#define WORST_SHIFT 24                        /* beside the level: Redis names each worst link */

enum { FLAG_REDUCES = 1, FLAG_ATTRIBUTES = 2 };
enum { NAME, ATTRIBUTES, CODE, STRINGS };

/* Places are offsets in the value. A string's begins behind its opcode. */
struct place {
    size_t from, to;
};

struct member {
    uint64_t id, top, scale;
    struct place string[STRINGS];
    struct {
        uint64_t links, room;
        size_t at;
    } level[LEVELS];
};

struct named {
    uint64_t id;
    struct place name;
};

struct vectors {
    struct pieces *p;
    uint64_t count, flags;
    struct buf names; /* struct named, sorted by id */
    struct buf links; /* of one member */
};

static bool
read_strings(struct rdb_read *r, uint64_t flags, struct member *m)
{
    uint64_t len;
    for (unsigned i = 0; i < STRINGS; i++) {
        const size_t from = r->at + 1;
        if (i == ATTRIBUTES && !(flags & FLAG_ATTRIBUTES))
            continue;
        if (!pieces_skim(r, RDB_MODULE_STRING, &len) || (i == ATTRIBUTES && len > ATTRIBUTES_MAX))
            return false;
        m->string[i] = (struct place){from, r->at};
    }
    return true;
}

static bool
read_member(struct rdb_read *r, uint64_t flags, struct member *m)
{
    uint64_t n[3];
    *m = (struct member){0};
    if (!read_strings(r, flags, m) || !pieces_read_numbers(r, n, 3))
        return false;
    const uint64_t worst = n[2] >> WORST_SHIFT;
    m->id = n[1];
    m->top = n[2] & UINT8_MAX;
    bool ok = m->top < LEVELS && worst <= 1;
    for (uint64_t l = 0; ok && l <= m->top; l++) {
        ok = pieces_read_numbers(r, n, 2) && n[0] <= n[1] && n[1] <= UINT16_MAX;
        m->level[l].links = n[0];
        m->level[l].room = n[1];
        m->level[l].at = r->at;
        for (uint64_t left = n[0] + worst; ok && left > 0; left--)
            ok = pieces_read_numbers(r, n, 1);
    }
    return ok && pieces_read_numbers(r, &m->scale, 1);
}

static int
compare_ids(const void *a, const void *b)
{
    const struct named *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

static bool
list_names(struct vectors *v)
{
    struct rdb_read r = v->p->r;
    struct member m;
    for (uint64_t i = 0; i < v->count; i++) {
        if (!read_member(&r, v->flags, &m))
            return false;
        buf_append(&v->names, &(struct named){m.id, m.string[NAME]}, sizeof(struct named));
    }
    if (v->count == 0 || buf_failed(&v->names))
        return false;
    qsort(v->names.data, v->count, sizeof(struct named), compare_ids);
    return true;
}

/* A set of the first member alone. */
static bool
put_first(struct vectors *v)
{
    struct pieces *p = v->p;
    struct member m;
    const size_t from = p->r.at;
    if (!read_member(&p->r, v->flags, &m))
        return false;
    pieces_copy(p, from, m.string[CODE].to);
    pieces_put_numbers(p, (uint64_t[]){3 + 2 * (m.top + 1), m.id, m.top}, 3);
    for (uint64_t l = 0; l <= m.top; l++)
        pieces_put_numbers(p, (uint64_t[]){0, m.level[l].room}, 2);
    pieces_put_numbers(p, &m.scale, 1);
    rdb_out_length(&p->out, RDB_MODULE_EOF);
    return pieces_begin(p);
}

/* Adds a level's links to earlier members to v->links, and counts them. */
static bool
gather_links(struct vectors *v, const struct member *m, uint64_t level, uint64_t *count)
{
    struct rdb_read r = v->p->r;
    r.at = m->level[level].at;
    for (uint64_t i = 0; i < m->level[level].links; i++) {
        struct named sought;
        const struct named *to = pieces_read_numbers(&r, &sought.id, 1)
            ? bsearch(&sought, v->names.data, v->count, sizeof sought, compare_ids)
            : NULL;
        if (!to)
            return false;
        if (to->name.from >= m->string[NAME].from)
            continue;
        rdb_out_length(&v->links, level);
        buf_append(&v->links, r.bytes + to->name.from, to->name.to - to->name.from);
        ++*count;
    }
    return !buf_failed(&v->links);
}

static bool
put_next(struct vectors *v)
{
    struct pieces *p = v->p;
    struct member m;
    uint64_t links = 0;
    if (!read_member(&p->r, v->flags, &m))
        return false;
    for (unsigned i = 0; i < STRINGS; i++) {
        pieces_copy(p, m.string[i].from, m.string[i].to);
        if (m.string[i].to == 0)
            rdb_out_length(&p->out, 0); /* an empty string */
    }
    rdb_out_length(&p->out, m.scale);
    rdb_out_length(&p->out, m.top);
    buf_truncate(&v->links, 0);
    for (uint64_t l = 0; l <= m.top; l++) {
        rdb_out_length(&p->out, m.level[l].room);
        if (!gather_links(v, &m, l, &links))
            return false;
    }
    rdb_out_length(&p->out, links);
    buf_append(&p->out, v->links.data, v->links.len);
    return pieces_append(p, PIECE_BYTES);
}

bool
pieces_of_vectors(struct pieces *p)
{
    enum { DIMENSIONS, MEMBERS, CONFIG, FLAGS, NUMBERS };
    uint64_t n[NUMBERS];
    if (!pieces_read_numbers(&p->r, n, NUMBERS))
        return false;
    struct vectors v = {.p = p, .count = n[MEMBERS], .flags = n[FLAGS]};
    const size_t matrix = p->r.at;
    n[MEMBERS] = 1;
    pieces_put_numbers(p, n, NUMBERS);
    bool ok = !(v.flags & FLAG_REDUCES) ||
        (pieces_read_numbers(&p->r, n, 1) && pieces_skim(&p->r, RDB_MODULE_STRING, n));
    pieces_copy(p, matrix, p->r.at);
    ok = ok && list_names(&v) && put_first(&v);
    for (uint64_t i = 1; ok && i < v.count; i++)
        ok = put_next(&v);
    buf_destroy(&v.names);
    buf_destroy(&v.links);
    return ok;
}
