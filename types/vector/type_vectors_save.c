/* type_vectors_save.c - vector sets in files (see type_vectors_save.h).
 *
 * What comes from outside is trusted in nothing: a link must be mutual and lead to another member of that
 * level. Each link is met twice, so a sum over hashes of all links is zero in the end if and only if that is
 * so (with a chance of 2^-64; the hashes are seeded). A name or id that stands twice is found when the member is
 * put in. Members get numbers of their own: see type_vectors_ids.h.
 *
 * Process: workers, persister, loaders. Locks: the shard's. Fails: see type_row.h.
 */
#include "types/vector/type_vectors_save.h"

#include <math.h>

#include "lib/format/rdb_module.h"
#include "runtime/value/type_append.h"
#include "runtime/value/type_members.h"
#include "runtime/value/type_module.h"
#include "types/vector/type_vectors_ids.h"
#include "types/vector/type_vectors_parts.h"

enum { FLAG_REDUCES = 1, FLAG_ATTRIBUTES = 2 };
#define ID(number) ((uint64_t)(number) + 1) /* Redis gives a member with 0 a number of its own */
#define CODE_UNKNOWN (TYPE_VECTORS_SIGNS + 1)
#define NUMBERS_MIN 3u
#define NUMBERS_MAX (2 * SHM_BLOCK_MAX) /* of a member: more links fit no entry */
#define WORST_TOLD 1u /* the version of a member's numbers that has the worst link of each level */

/* ---- out ------------------------------------------------------------------------------------- */

/* REDUCE's matrix: see type_vectors_reduce. */
static bool
make_matrix(const struct type_vectors_sh *w, struct buf *matrix)
{
    float one = 1 / sqrtf((float)w->from);
    buf_truncate(matrix, 0);
    if (!buf_reserve(matrix, (size_t)w->from * w->dims * sizeof(float)))
        return false;
    for (uint32_t i = 0; i < w->dims; i++)
        for (uint32_t j = 0; j < w->from; j++) {
            float x = __builtin_parity(i & j) ? -one : one;
            memcpy(matrix->data + matrix->len, &x, sizeof x);
            matrix->len += sizeof x;
        }
    return true;
}

bool
type_vectors_give_begin(const struct type_at *at, uint64_t count, struct type_sink *to)
{
    struct type_vectors s;
    type_vectors_open(&s, (struct type_at *)(uintptr_t)at); /* to be read only */
    const struct type_vectors_sh *w = &s.words;
    uint64_t flags = (w->from ? FLAG_REDUCES : 0) | (w->attributes ? FLAG_ATTRIBUTES : 0);
    if (!type_module_give_number(to, w->dims) || !type_module_give_number(to, count) ||
        !type_module_give_number(to, (uint64_t)w->m << 8 | w->code) ||
        !type_module_give_number(to, flags))
        return false;
    return !w->from ||
        (type_module_give_number(to, w->from) && make_matrix(w, &to->whole[0]) &&
            type_module_give_string(to, to->whole[0].data, to->whole[0].len));
}

static bool
give_numbers(const struct type_vectors *s, const struct view *v, struct type_sink *to)
{
    float range = s->words.has_bytes ? 0 : v->node.range; /* floats have none in files */
    uint32_t link[TYPE_VECTORS_LINKS_MAX], bits[2];
    struct type_vectors_links_sh links;
    uint64_t n = 3;
    for (uint32_t l = 0; l <= v->node.level; l++)
        n += 2 + links_of(v, l, link);
    bool ok = type_module_give_number(to, n) && type_module_give_number(to, ID(v->node.number)) &&
        type_module_give_number(to, v->node.level);
    for (uint32_t l = 0; ok && l <= v->node.level; l++) {
        uint32_t k = links_of(v, l, link);
        links_at(v, l, &links);
        ok = type_module_give_number(to, k) && type_module_give_number(to, links.room);
        for (uint32_t i = 0; ok && i < k; i++)
            ok = type_module_give_number(to, ID(link[i]));
    }
    memcpy(&bits[0], &v->node.norm, sizeof bits[0]);
    memcpy(&bits[1], &range, sizeof bits[1]);
    return ok && type_module_give_number(to, (uint64_t)bits[1] << 32 | bits[0]);
}

bool
type_vectors_give_member(
    const struct type_at *at, const struct shm_entry_sh *member, struct type_sink *to)
{
    struct type_vectors s;
    struct string_view name, text;
    struct view v;
    uint32_t n;
    float norm, range;
    type_vectors_open(&s, (struct type_at *)(uintptr_t)at); /* to be read only */
    type_string_view_key(&name, s.region, member);
    if (!type_module_give_view(to, &name))
        return false;
    text = type_vectors_attributes(&s, member);
    if (s.words.attributes && !type_module_give_string(to, text.len ? text.bytes : "", text.len))
        return false;
    const char *code = type_vectors_raw(&s, member, &n, &norm, &range);
    return type_module_give_string(to, code, n) && view_entry(&s, member, &v) &&
        give_numbers(&s, &v, to);
}

struct giving {
    const struct type_at *at;
    struct type_sink *to;
    bool ok;
};

/* What clients see of a member, and no links: these depend on chance. */
static bool
give_content(const struct type_at *at, const struct shm_entry_sh *member, struct type_sink *to)
{
    struct rdb_piece p = {.kind = RDB_PIECE_FIELD, .expires_ms = -1};
    struct type_vectors s;
    struct string_view name;
    struct view v;
    type_vectors_open(&s, (struct type_at *)(uintptr_t)at);
    type_string_view_key(&name, s.region, member);
    xassert(view_entry(&s, member, &v));
    if (!type_sink_string(to, 0, &p.name, &name))
        return false;
    struct buf *content = &to->whole[1]; /* the code, and the attributes */
    buf_truncate(content, 0);
    struct string_view text = type_vectors_attributes(&s, member);
    buf_append(content, view_code(&s, &v), s.exact);
    buf_append(content, text.bytes, text.len);
    rdb_string_set(&p.value, content->data, content->len);
    return !buf_failed(content) && to->piece(to->arg, &p);
}

/* Are the bytes behind a member's floats, if it has any, those that the floats round to? No reply
 * shows them, so builds with checks look whenever a test asks for a digest or a DUMP. */
static bool
bytes_match_floats(const struct type_at *at, const struct shm_entry_sh *member)
{
    struct type_vectors s;
    struct type_vectors_sought again;
    struct view v;
    type_vectors_open(&s, (struct type_at *)(uintptr_t)at);
    if (!s.words.has_bytes)
        return true;
    xassert(view_entry(&s, member, &v));
    type_vectors_seek_view(&s, &v, &again);
    return type_vectors_round_floats(&s, again.code) == v.node.range &&
        memcmp(again.code, view_code(&s, &v), s.row) == 0;
}

static void
give_one(void *arg, uint64_t position, struct shm_place *place)
{
    struct giving *g = arg;
    (void)position;
    xassert_debug(bytes_match_floats(g->at, place->entry));
    g->ok = g->ok &&
        (g->to->content ? give_content : type_vectors_give_member)(g->at, place->entry, g->to);
}

bool
type_vectors_give(const struct type_at *at, struct type_sink *to)
{
    struct giving g = {.at = at, .to = to};
    struct shm_tree t = shm_tree_of_fields(
        at->region, at->shard, &type_root(at->region, at->entry)->members);
    uint64_t cursor = 0;
    g.ok = to->content || type_vectors_give_begin(at, type_members_length(at), to);
    while (g.ok && shm_table_scan(&t, &cursor, give_one, &g))
        ;
    return g.ok;
}

/* ---- in -------------------------------------------------------------------------------------- */

enum at {
    AT_DIMS,
    AT_MEMBERS,
    AT_CONFIG,
    AT_FLAGS,
    AT_FROM,
    AT_MATRIX,
    AT_NAME,
    AT_ATTRIBUTES,
    AT_CODE,
    AT_COUNT,
    AT_NUMBERS,
};

/* In t->gathered; behind it the strings and numbers of the member that comes. */
struct taking {
    enum at at;
    uint64_t flags, members, left; /* members, and numbers of this one, still to come */
    uint64_t most;                 /* members in all: ids that there may be */
    uint64_t links, seed;          /* the sum over hashes */
    struct type_vectors_sh words;
    uint32_t name, attributes, code, numbers; /* lengths */
};

static struct taking *
taking_of(struct type_take *t)
{
    return (struct taking *)(void *)t->gathered.data;
}

static uint64_t
mix(uint64_t x)
{
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93ull;
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93ull;
    return x ^ x >> 32;
}

static uint64_t
hash_link(uint64_t seed, uint64_t a, uint64_t b, uint64_t level)
{
    uint64_t low = a < b ? a : b, high = a < b ? b : a;
    return mix(mix(seed ^ low) + mix(high ^ seed >> 7) * 3 + level);
}

static bool
number_of(struct type_take *t, uint64_t id, uint32_t *number)
{
    const struct taking *k = taking_of(t);
    return type_vectors_ids_number(t->table, k->seed, k->most, id, number);
}

/* One level's links out of the numbers, checked. Returns how many numbers they took; 0: they are wrong. */
static uint64_t
take_links(struct type_take *t, uint32_t number, uint64_t level, const uint64_t *in, uint64_t n,
    char *to, size_t *at)
{
    if (n < 2 || in[0] > in[1] || in[0] > n - 2 || in[1] > TYPE_VECTORS_LINKS_MAX ||
        sizeof(struct type_vectors_node_sh) + *at + LINKS_BYTES(in[1]) > NODE_AND_LINKS_MAX)
        return 0;
    struct type_vectors_links_sh links = {(uint16_t)in[0], (uint16_t)in[1]};
    memset(to + *at, 0, sizeof links + links.room * sizeof(uint32_t));
    memcpy(to + *at, &links, sizeof links);
    for (uint64_t i = 0; i < in[0]; i++) {
        uint32_t link;
        if (!number_of(t, in[2 + i], &link) || link == number)
            return 0;
        for (uint64_t j = 0; j < i; j++)
            if (in[2 + j] == in[2 + i])
                return 0;
        memcpy(to + *at + sizeof links + i * sizeof link, &link, sizeof link);
        taking_of(t)->links ^= hash_link(taking_of(t)->seed, number, link, level);
    }
    *at += sizeof links + links.room * sizeof(uint32_t);
    return 2 + in[0];
}

/* Redis takes infinite vectors. Here such a member is like one of zeros: near to nobody. No server stores
 * -128 for a number, and products are not made for it (type_vectors_dot.c): it becomes -127. */
static void
tame(const struct type_vectors *s, struct type_vectors_node_sh *node, char *code)
{
    node->norm = isfinite(node->norm) ? node->norm : 1;
    node->range = isfinite(node->range) ? node->range : 0;
    for (uint32_t i = 0; s->words.code == TYPE_VECTORS_FLOATS && i < s->words.dims; i++) {
        float x;
        memcpy(&x, code + i * sizeof x, sizeof x);
        if (!isfinite(x))
            memset(code + i * sizeof x, 0, sizeof x);
    }
    for (uint32_t i = 0; s->words.code == TYPE_VECTORS_BYTES && i < s->words.dims; i++)
        code[i] = (signed char)code[i] == INT8_MIN ? -INT8_MAX : code[i];
}

/* Completes the parts with a copy of the code, which is valid until the next call. scale: the bits
 * of range and norm. False: the member is beyond a limit. */
static bool
take_code(const struct type_vectors *s, struct member_parts *parts, const char *code, size_t n,
    uint64_t scale)
{
    static _Alignas(float) char own[TYPE_VECTORS_ROW_MAX];
    const uint32_t low = (uint32_t)scale, high = (uint32_t)(scale >> 32);
    if (type_vectors_limit(s, parts->attributes_len))
        return false;
    memcpy(&parts->node.norm, &low, sizeof low);
    memcpy(&parts->node.range, &high, sizeof high);
    memset(own, 0, s->row);
    memcpy(own, code, n);
    tame(s, &parts->node, own);
    if (s->words.has_bytes)
        parts->node.range = type_vectors_round_floats(s, own);
    parts->code = own;
    return true;
}

/* A member's parts, which are valid until the next call. False: it is damaged, or beyond a limit. */
static bool
take_parts(struct type_take *t, const struct type_vectors *s, const char *strings,
    struct member_parts *parts)
{
    const struct taking *k = taking_of(t);
    const char *text = strings + k->name, *code = text + k->attributes;
    struct type_vectors_node_sh *node = &parts->node;
    static char links[NODE_AND_LINKS_MAX];
    static uint64_t in[NUMBERS_MAX]; /* aligned */
    uint64_t count = k->numbers, at = 2;
    memcpy(in, code + k->code, count * sizeof *in);
    uint64_t level = in[1] & 0xff, worst = in[1] >> 24;
    *parts = (struct member_parts){.node.level = (uint8_t)level,
        .links = links,
        .attributes = text,
        .attributes_len = k->attributes};
    if (!number_of(t, in[0], &node->number) || level > LEVELS_MAX || worst > WORST_TOLD)
        return false;
    for (uint64_t l = 0; l <= level; l++) {
        uint64_t took = take_links(
            t, node->number, l, in + at, count - at, links, &parts->links_len);
        at += took + worst;
        if (!took || at >= count)
            return false;
    }
    return at + 1 == count && take_code(s, parts, code, k->code, in[at]);
}

static bool
put_member(struct type_vectors *s, const char *name, size_t len, const struct member_parts *parts)
{
    struct shm_place place;
    const struct type_vectors_node_sh node = parts->node;
    if (type_vectors_find(s, name, len))
        return false;
    shm_off off = type_vectors_new_member(s, name, len, parts);
    struct shm_tree tree = type_vectors_tree(s);
    if (!off ||
        !shm_table_insert(
            s->at->tx, &tree, shm_table_field_position(s->region, name, len), off, &place) ||
        !type_vectors_place(s, node.number, off))
        return false;
    s->words.used = node.number >= s->words.used ? node.number + 1 : s->words.used;
    s->words.attributes += parts->attributes_len > 0;
    if (s->words.entry == TYPE_VECTORS_NOBODY || node.level > s->words.levels) {
        s->words.entry = node.number;
        s->words.levels = node.level;
    }
    return type_vectors_store(s);
}

static bool
take_member(struct type_take *t, struct taking *k)
{
    struct type_vectors s;
    struct member_parts parts;
    type_vectors_open(&s, &t->at);
    const char *strings = t->gathered.data + sizeof *k;
    k->members--;
    return take_parts(t, &s, strings, &parts) && !type_vectors_member(&s, parts.node.number) &&
        put_member(&s, strings, k->name, &parts);
}

/* The words are known: the set is made. */
static bool
take_words(struct type_take *t, struct taking *k)
{
    struct type_vectors s;
    const struct type_vectors_sh *w = &k->words;
    k->at = AT_NAME;
    type_vectors_imagine(&s, w);
    if (w->dims == 0 || w->dims > TYPE_VECTORS_DIMS_MAX || w->code > TYPE_VECTORS_SIGNS ||
        w->m < TYPE_VECTORS_M_MIN || w->m > TYPE_VECTORS_M_MAX || w->from > TYPE_VECTORS_DIMS_MAX ||
        (w->from && w->from < w->dims) || !type_vectors_may_reduce(w->from, w->dims) ||
        k->members == 0 || type_vectors_limit(&s, 0))
        return false;
    return type_vectors_make(&t->at, w, &s);
}

static bool
is_our_matrix(const struct taking *k, const struct rdb_string *matrix)
{
    struct buf own = {0};
    bool ok = matrix->len == (size_t)k->words.from * k->words.dims * sizeof(float) &&
        make_matrix(&k->words, &own) && matrix->bytes;
    const float *a = (const float *)(const void *)own.data;
    for (size_t i = 0; ok && i < own.len / sizeof(float); i++) {
        float b;
        memcpy(&b, matrix->bytes + i * sizeof b, sizeof b);
        ok = fabsf(a[i] - b) < 1e-6f;
    }
    buf_destroy(&own);
    return ok;
}

static uint32_t
code_bytes(const struct type_vectors_sh *w)
{
    return w->code == TYPE_VECTORS_FLOATS ? w->dims * (uint32_t)sizeof(float)
        : w->code == TYPE_VECTORS_BYTES   ? w->dims
                                          : (w->dims + 63) / 64 * 8;
}

static void
take_config(struct type_vectors_sh *words, uint64_t config)
{
    words->code = (uint8_t)config <= TYPE_VECTORS_SIGNS ? config & 3 : CODE_UNKNOWN;
    words->m = (uint16_t)(config >> 8);
    words->m = words->m ? words->m : TYPE_VECTORS_M;
}

/* Numbers in front of the members. */
static bool
take_head(struct type_take *t, struct taking *k, const struct rdb_piece *p)
{
    switch (k->at) {
    case AT_DIMS:
        k->words.dims = p->count <= TYPE_VECTORS_DIMS_MAX ? (uint32_t)p->count : 0;
        break;
    case AT_MEMBERS:
        k->members = p->count;
        k->most = p->count < SHM_BLOB_MAX / WORD ? p->count : SHM_BLOB_MAX / WORD;
        break;
    case AT_CONFIG:
        take_config(&k->words, p->count);
        break;
    case AT_FLAGS:
        k->flags = p->count;
        if (!(k->flags & FLAG_REDUCES))
            return take_words(t, k);
        break;
    case AT_FROM:
        k->words.from = p->count <= TYPE_VECTORS_DIMS_MAX ? (uint32_t)p->count : 0;
        if (k->words.from == 0)
            return false;
        break;
    default:
        return is_our_matrix(k, &p->value) && take_words(t, k);
    }
    k->at++;
    return true;
}

/* A string of the member that comes. */
static bool
gather(struct type_take *t, const struct rdb_piece *p)
{
    buf_append(&t->gathered, rdb_string_bytes(&p->value), p->value.len);
    return !buf_failed(&t->gathered);
}

static bool
take_number(struct type_take *t, const struct rdb_piece *p)
{
    buf_append(&t->gathered, &p->count, sizeof p->count);
    if (buf_failed(&t->gathered))
        return false;
    struct taking *k = taking_of(t);
    if (--k->left > 0)
        return true;
    bool ok = take_member(t, k);
    buf_truncate(&t->gathered, sizeof *k);
    k->at = AT_NAME;
    return ok;
}

static bool
take_part(struct type_take *t, struct taking *k, const struct rdb_piece *p)
{
    switch (k->at) {
    case AT_NAME:
        k->name = (uint32_t)p->value.len;
        k->attributes = 0;
        k->at = k->flags & FLAG_ATTRIBUTES ? AT_ATTRIBUTES : AT_CODE;
        return k->members > 0 && gather(t, p);
    case AT_ATTRIBUTES:
        k->attributes = (uint32_t)p->value.len;
        k->at = AT_CODE;
        return gather(t, p);
    case AT_CODE:
        k->code = (uint32_t)p->value.len;
        k->at = AT_COUNT;
        return k->code == code_bytes(&k->words) && gather(t, p);
    case AT_COUNT:
        k->numbers = (uint32_t)p->count;
        k->left = p->count;
        k->at = AT_NUMBERS;
        return p->count >= NUMBERS_MIN && p->count <= NUMBERS_MAX;
    case AT_NUMBERS:
        return take_number(t, p);
    default:
        return take_head(t, k, p);
    }
}

bool
type_vectors_take(struct type_take *t, const struct rdb_piece *p)
{
    if (t->gathered.len == 0) {
        static const char words[] = "links of vector sets";
        struct taking fresh = {.at = AT_DIMS};
        fresh.seed = shm_table_field_position(
            t->at.region, words, sizeof words); /* nobody outside knows it */
        buf_append(&t->gathered, &fresh, sizeof fresh);
    }
    if (!buf_failed(&t->gathered)) {
        struct taking *k = taking_of(t);
        bool is_string = k->at == AT_MATRIX || (k->at >= AT_NAME && k->at <= AT_CODE);
        if (p->part == RDB_MODULE_EOF)
            return k->at == AT_NAME && k->members == 0 && k->links == 0;
        if (p->part != (is_string ? RDB_MODULE_STRING : RDB_MODULE_UINT))
            return false;
        if (take_part(t, k, p))
            return true;
    }
    if (buf_failed(&t->gathered) || buf_failed(&t->table[0]) || buf_failed(&t->table[1]))
        t->at.tx->want = SHM_WANT_HEAP;
    return false;
}

/* ---- pieces of a restore --------------------------------------------------------------------- */

/* Makes an empty list of links for each of the member's levels. */
static bool
append_levels(struct type_append *in, struct member_parts *parts, char to[NODE_AND_LINKS_MAX])
{
    uint64_t level, room;
    if (!type_append_numbers(in, &level, 1) || level > LEVELS_MAX)
        return false;
    parts->node.level = (uint8_t)level;
    parts->links = to;
    for (uint64_t l = 0; l <= level; l++) {
        if (!type_append_numbers(in, &room, 1) || room > TYPE_VECTORS_LINKS_MAX ||
            sizeof parts->node + parts->links_len + LINKS_BYTES(room) > NODE_AND_LINKS_MAX)
            return false;
        const struct type_vectors_links_sh links = {.room = (uint16_t)room};
        memset(to + parts->links_len, 0, LINKS_BYTES(room));
        memcpy(to + parts->links_len, &links, sizeof links);
        parts->links_len += LINKS_BYTES(room);
    }
    return true;
}

/* By names, because a replica that loads a copy in the middle gives the members other numbers. */
static bool
append_links(struct type_vectors *s, struct type_append *in, uint32_t number)
{
    uint64_t n, level;
    struct view other;
    bool ok = type_append_numbers(in, &n, 1);
    for (; ok && n > 0; n--)
        ok = type_append_numbers(in, &level, 1) && level <= LEVELS_MAX &&
            type_append_string(in, 0) &&
            view_entry(
                s, type_vectors_find(s, rdb_string_bytes(in->string), in->string->len), &other) &&
            type_vectors_link(s, number, other.node.number, (uint32_t)level);
    return ok && type_vectors_store(s);
}

bool
type_vectors_append_record(struct type_at *v, struct type_append *in)
{
    const struct rdb_string *name = &in->string[0], *text = &in->string[1], *code = &in->string[2];
    char links[NODE_AND_LINKS_MAX];
    struct type_vectors s;
    uint64_t scale;
    type_vectors_open(&s, v);
    if (!type_append_string(in, 0) || !type_append_string(in, 1) || !type_append_string(in, 2) ||
        !type_append_numbers(in, &scale, 1) || code->len != code_bytes(&s.words))
        return false;
    struct member_parts parts = {.attributes = rdb_string_bytes(text), .attributes_len = text->len};
    return append_levels(in, &parts, links) &&
        take_code(&s, &parts, rdb_string_bytes(code), code->len, scale) &&
        type_vectors_new_number(&s, &parts.node.number) &&
        put_member(&s, rdb_string_bytes(name), name->len, &parts) &&
        append_links(&s, in, parts.node.number);
}

/* ---- limits ---------------------------------------------------------------------------------- */

/* Steps over the next part, which is to be of this kind; *n is its number, or a string's length. */
static bool
skim(struct rdb_read *r, enum rdb_module_opcode kind, uint64_t *n)
{
    enum rdb_module_opcode found;
    return rdb_module_skim(r, &found, n) && found == kind;
}

/* Steps over a member, and tells the length of its attributes. False: it is no sound member. */
static bool
skim_member(
    struct rdb_read *r, const struct type_vectors_sh *words, uint64_t flags, uint64_t *attributes)
{
    uint64_t n, numbers;
    *attributes = 0;
    if (!skim(r, RDB_MODULE_STRING, &n) ||
        (flags & FLAG_ATTRIBUTES && !skim(r, RDB_MODULE_STRING, attributes)) ||
        !skim(r, RDB_MODULE_STRING, &n) || n < code_bytes(words) ||
        !skim(r, RDB_MODULE_UINT, &numbers))
        return false;
    while (numbers > 0 && skim(r, RDB_MODULE_UINT, &n))
        numbers--;
    return numbers == 0;
}

const char *
type_vectors_exceeds(struct rdb_read *r, unsigned version)
{
    (void)version;
    struct type_vectors s;
    struct type_vectors_sh words = {0};
    uint64_t head[AT_FROM + 1] = {0}, n;
    for (enum at at = AT_DIMS; at <= AT_FLAGS; at++)
        if (!skim(r, RDB_MODULE_UINT, &head[at]))
            return NULL;
    if (head[AT_FLAGS] & FLAG_REDUCES &&
        !(skim(r, RDB_MODULE_UINT, &head[AT_FROM]) && skim(r, RDB_MODULE_STRING, &n)))
        return NULL;
    take_config(&words, head[AT_CONFIG]);
    if (head[AT_DIMS] > TYPE_VECTORS_DIMS_MAX || head[AT_FROM] > TYPE_VECTORS_DIMS_MAX ||
        words.code > TYPE_VECTORS_SIGNS || words.m > TYPE_VECTORS_M_MAX)
        return NULL; /* Redis has these limits too, so the value is damaged */
    words.dims = (uint32_t)head[AT_DIMS];
    if (!type_vectors_may_reduce((uint32_t)head[AT_FROM], words.dims))
        return "the matrix of REDUCE may have at most 64 MiB";
    type_vectors_imagine(&s, &words);
    const char *limit = NULL;
    while (!limit && skim_member(r, &words, head[AT_FLAGS], &n))
        limit = type_vectors_limit(&s, n);
    return limit;
}
