/* type_vectors_parts.h - members as they lie in the region, for the files of vector sets alone.
 *
 *   a member that fits a block | node | code | links of level 0 | of level 1 | ... | attributes |
 *   the blob of a large member | node | links of level 0 | of level 1 | ... | code | attributes |
 *   links                      | n, room | number * room |
 *
 * A large member is a field whose value is a blob, as a long field of a hash is, so general code
 * copies and frees it. Its node and links lie in the blob's first leaf, where the graph reads and
 * changes them as it does in a block. Its code and attributes may cross leaves: readers copy them.
 *
 * Without the lock any word may be a wrong one by now. So a member is looked at through a view, whose
 * lengths are checked: it ends within the span in which it begins, and spans stay mapped.
 */
#ifndef KVSTASH_TYPES_TYPE_VECTORS_PARTS_H
#define KVSTASH_TYPES_TYPE_VECTORS_PARTS_H

#include "shm/alloc/shm_span.h"
#include "types/vector/type_vectors.h"
#include "types/vector/type_vectors_dot.h"

#define INVERTED_NORM_MIN 1e-18f /* the square of its inverse still fits a float */
#define LEVELS_MAX 15u
#define WORD sizeof(uint64_t)
#define NODE_AND_LINKS_MAX SHM_BLOB_LEAF /* bytes */
#define MEMBER_MAX (NODE_AND_LINKS_MAX + TYPE_VECTORS_ROW_MAX + TYPE_VECTORS_ATTRIBUTES_MAX)
#define SORTED_MAX 2048u /* members found that are kept in order by inserting */

/* T. Not aligned: read as a whole, written in parts. */
struct type_vectors_node_sh {
    float range, norm; /* the largest component once the length is 1; the length before */
    int32_t ignored;   /* regions of releases up to 0.10.0 have a sum here */
    uint32_t number;
    uint16_t rest_at; /* where the links end, from here on */
    uint8_t level, unused;
};
struct type_vectors_links_sh {
    uint16_t n, room;
};

#define LINKS_BYTES(room) (sizeof(struct type_vectors_links_sh) + (room) * sizeof(uint32_t))

struct view {
    const char *at;                   /* a struct type_vectors_node_sh */
    uint32_t links, code, attributes; /* where these begin, from the node on */
    uint32_t len;                     /* where the attributes end */
    uint64_t blob;                    /* the root of a large member's blob; 0: it is not large */
    struct type_vectors_node_sh node;
};

/* ---- from a number to its member ------------------------------------------------------------- */

/* n bytes, from off on. NULL: no span with memory has them all. */
static inline const void *
memory_at(const struct shm_region *r, uint64_t off, uint64_t n)
{
    uint64_t span = shm_span_of(r, off);
    if (off < r->header->off_extents || span >= r->header->spans || off % WORD ||
        (off & (SHM_SPAN_BYTES - 1)) + n > SHM_SPAN_BYTES)
        return NULL;
    uint64_t word = atomic_load_explicit(&r->span_words[span], memory_order_relaxed);
    return shm_span_word_state(word) == SHM_SPAN_UNCOMMITTED ? NULL : r->base + off;
}

/* A child of a blob's index, which may be something else by now; 0: there is none. */
static inline uint64_t
child_at(const struct shm_region *r, uint64_t off, uint64_t i)
{
    const struct shm_index_sh *x = memory_at(r, off, shm_index_bytes(i + 1));
    return x ? *(const volatile uint64_t *)&x->child[i] : 0;
}

/* The word of a number; NULL: there is none. */
static inline const uint64_t *
word_of(const struct type_vectors *s, uint32_t number)
{
    const uint64_t below = (uint64_t)SHM_BLOB_LEAF * SHM_BLOB_FANOUT; /* a level-1 index */
    uint64_t off = s->places.root, at = number * WORD;
    if (number >= s->words.used || at >= s->places.len)
        return NULL;
    if (s->places.len > below)
        off = child_at(s->region, off, at / below % SHM_BLOB_FANOUT);
    if (s->places.len > SHM_BLOB_LEAF)
        off = child_at(s->region, off, at / SHM_BLOB_LEAF % SHM_BLOB_FANOUT);
    at %= SHM_BLOB_LEAF;
    const char *leaf = memory_at(s->region, off, at + WORD);
    return leaf ? (const uint64_t *)(const void *)(leaf + at) : NULL;
}

static inline const struct shm_entry_sh *
entry_at(const struct type_vectors *s, const uint64_t *word)
{
    uint64_t off = word ? *(const volatile uint64_t *)word : 0;
    return off == 0 || off & 1 ? NULL : memory_at(s->region, off, sizeof(struct shm_entry_sh));
}

/* What was copied stays as it is, and is not read anew: the original may change at any time. */
static inline void
keep_copy(void)
{
    atomic_signal_fence(memory_order_seq_cst);
}

/* The rest of view_entry for a large member; v->at is the entry's value part. */
bool type_vectors_view_large(const struct type_vectors *s, struct view *v);
/* Copies n bytes of a large member, from `at` on. A leaf that has gone meanwhile reads as zeros. */
void type_vectors_copy_large(
    const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t n, char *to);

/* False: it is no member (any more). */
static inline bool
view_entry(const struct type_vectors *s, const struct shm_entry_sh *e, struct view *v)
{
    struct shm_entry_sh head;
    if (!e)
        return false;
    memcpy(&head, e, sizeof head);
    keep_copy();
    size_t at = sizeof head + head.klen, end = at + head.vlen;
    bool is_large = head.encoding == TYPE_STRING_BLOB;
    if ((shm_off_of(s->region, e) & (SHM_SPAN_BYTES - 1)) + end > SHM_SPAN_BYTES ||
        head.vlen < (is_large ? sizeof(struct shm_blob_sh) : sizeof v->node))
        return false;
    v->at = (const char *)e + at;
    if (__builtin_expect(is_large, 0))
        return type_vectors_view_large(s, v);
    v->len = head.vlen;
    v->blob = 0;
    memcpy(&v->node, v->at, sizeof v->node);
    keep_copy();
    v->code = sizeof v->node;
    v->links = v->code + s->row;
    v->attributes = v->node.rest_at;
    return v->links <= v->attributes && v->attributes <= v->len;
}

/* Copies n bytes of a member, from `at` on. */
static inline void
view_copy(const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t n, char *to)
{
    if (v->blob)
        type_vectors_copy_large(s, v, at, n, to);
    else
        memcpy(to, v->at + at, n);
}

static inline bool
view_number(const struct type_vectors *s, uint32_t number, struct view *v)
{
    return view_entry(s, entry_at(s, word_of(s, number)), v);
}

/* ---- links ----------------------------------------------------------------------------------- */

/* Where the links of a level begin; 0: it has none. */
static inline uint32_t
links_at(const struct view *v, uint32_t level, struct type_vectors_links_sh *links)
{
    uint32_t at = v->links;
    *links = (struct type_vectors_links_sh){0};
    for (uint32_t l = 0; level <= v->node.level; l++) {
        if (at + sizeof *links > v->node.rest_at)
            return 0;
        memcpy(links, v->at + at, sizeof *links);
        keep_copy();
        if (l == level)
            return links->n <= links->room &&
                    at + sizeof *links + links->room * sizeof(uint32_t) <= v->node.rest_at
                ? at
                : 0;
        at += (uint32_t)(sizeof *links + links->room * sizeof(uint32_t));
    }
    return 0;
}

/* A copy of them; their number. */
static inline uint32_t
links_of(const struct view *v, uint32_t level, uint32_t link[TYPE_VECTORS_LINKS_MAX])
{
    struct type_vectors_links_sh links;
    uint32_t at = links_at(v, level, &links);
    if (!at)
        return 0;
    memcpy(link, v->at + at + sizeof links, links.n * sizeof *link);
    return links.n;
}

/* ---- nearness -------------------------------------------------------------------------------- */

/* n bytes of a member's code, from `at` on, in one piece. Those of a large member are valid until
 * the next call. */
const char *type_vectors_code_large(
    const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t n);
static inline const char *
view_code_part(const struct type_vectors *s, const struct view *v, uint32_t at, uint32_t n)
{
    return __builtin_expect(v->blob != 0, 0) ? type_vectors_code_large(s, v, at, n)
                                             : v->at + v->code + at;
}
static inline const char *
view_code(const struct type_vectors *s, const struct view *v)
{
    return view_code_part(s, v, 0, s->row);
}

/* The cosine by the bytes that the codes have from `at` on. */
static inline float
near_bytes(const struct type_vectors *s, type_vectors_dot_fn *dot,
    const struct type_vectors_sought *q, const struct view *v, uint32_t at)
{
    int32_t product = dot(view_code_part(s, v, at, s->row - at), q->code + at, s->row - at);
    return (float)product * (q->range / 127) * (v->node.range / 127);
}

/* The cosine, as exact as the set has it. */
static inline float
cosine_of(const struct type_vectors *s, type_vectors_dot_fn *dot,
    const struct type_vectors_sought *q, const struct view *v)
{
    if (s->words.code == TYPE_VECTORS_BYTES)
        return near_bytes(s, dot, q, v, 0);
    const char *code = view_code_part(s, v, 0, s->exact);
    const void *sought = q->code;
    if (s->words.code == TYPE_VECTORS_FLOATS)
        return type_vectors_dot_floats(code, sought, s->exact / sizeof(float));
    return 1 -
        2 * (float)type_vectors_differing(code, sought, s->exact / WORD) / (float)s->words.dims;
}

/* By the set's metric; the nearer, the larger. */
static inline float
near_view(const struct type_vectors *s, type_vectors_dot_fn *dot,
    const struct type_vectors_sought *q, const struct view *v)
{
    const float cosine = cosine_of(s, dot, q, v);
    if (__builtin_expect(s->metric == TYPE_VECTORS_COSINE, 1))
        return cosine;
    float a = q->norm, b = v->node.norm;
    if (s->metric == TYPE_VECTORS_PRODUCT)
        return a * b * cosine;
    if (s->metric == TYPE_VECTORS_INVERTED) {
        a = 1 / (a + INVERTED_NORM_MIN);
        b = 1 / (b + INVERTED_NORM_MIN);
    }
    return 2 * a * b * (cosine - 1) - (a - b) * (a - b);
}

/* Writes the bytes behind the floats of an aligned code, and returns their range. */
float type_vectors_round_floats(const struct type_vectors *s, char *code);

/* What is stored as what is sought. */
void type_vectors_seek_view(
    const struct type_vectors *s, const struct view *v, struct type_vectors_sought *q);

/* Have two candidates of one search the same vector? */
bool type_vectors_are_copies(const struct type_vectors *s, const struct type_vectors_found *a,
    const struct type_vectors_found *b);

/* The `best` nearest of one level; more of them if many have the same vector. */
bool type_vectors_search_level(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best, uint32_t level);

/* ---- members of a set that changes ----------------------------------------------------------- */

struct shm_tree type_vectors_tree(const struct type_vectors *s);
/* Puts the set's words back, if they are others now. */
bool type_vectors_store(struct type_vectors *s);
/* A number that leads to nobody yet. */
bool type_vectors_new_number(struct type_vectors *s, uint32_t *number);
/* Lets a number lead to a member (offset of its entry), or makes it free. */
bool type_vectors_place(struct type_vectors *s, uint32_t number, uint64_t word);
bool type_vectors_free_number(struct type_vectors *s, uint32_t number);

/* Links two members on a level. False: tx->want, or if that is nothing, they are linked already, or
 * one lacks the level or the room. */
bool type_vectors_link(struct type_vectors *s, uint32_t a, uint32_t b, uint32_t level);

/* What a member consists of. */
struct member_parts {
    struct type_vectors_node_sh node; /* sum and rest_at need not be set */
    const char *code;                 /* s->row bytes */
    const char *links, *attributes;
    size_t links_len, attributes_len;
};
/* A member's entry, which hangs nowhere yet; the parts are within the limits. 0: tx->want. */
shm_off type_vectors_new_member(
    struct type_vectors *s, const char *name, size_t len, const struct member_parts *parts);

#endif
