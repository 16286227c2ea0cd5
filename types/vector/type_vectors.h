/* type_vectors.h - vector sets: names with vectors, and who is near to whom.
 *
 *   key's entry    | root | places | struct type_vectors_sh |
 *   root           members by name, as in every large value (type_row.h)
 *   member         | header | name | struct type_vectors_node_sh | code | links by level | attributes |
 *                  or, beyond one block: | header | name | blob of the same parts |
 *   places         by number: offset of the member's entry, or 1 | next free number << 1
 *
 * The graph is an HNSW (Malkov and Yashunin, arXiv:1603.09320). Links are numbers, and mutual: who is in a
 * list is all who name it, so a removal is exact, and Redis reads the files. They lie in the members, so
 * snapshots, copies and undoing are those of any member.
 *
 * Searches need no lock. A number leads to a member of this set or to nobody, whatever has happened since
 * the link was made: each offset is looked at before it is followed, and the worker's epoch keeps the
 * memory. So a search works on a private copy of the words above (type_vectors_open, under the lock), and
 * what a writer does meanwhile costs a result at worst, unless the set itself has gone
 * (type_vectors_is_same). Results are looked at again under the lock
 * (type_vectors_search_renew).
 *
 * Vectors are stored with length 1: as bytes (the default), floats or signs. Behind 64 floats or
 * more, a code has the same vector as bytes. A search walks the graph on these bytes, which reads a
 * quarter of the memory, and compares only its last candidates as floats. The bytes are in no file.
 *
 * Locks: the shard's, but for searches. Changing calls run inside a transaction. Fails: false with
 * tx->want; where it says so, with private memory short.
 */
#ifndef KVSTASH_TYPES_TYPE_VECTORS_H
#define KVSTASH_TYPES_TYPE_VECTORS_H

#include "lib/base/rand.h"
#include "runtime/value/type_row.h"

/* As files number them. */
enum type_vectors_code { TYPE_VECTORS_FLOATS = 0, TYPE_VECTORS_BYTES = 1, TYPE_VECTORS_SIGNS = 2 };

/* What "near" means. Keys always have the cosine; the graphs of search indexes have any of these. */
enum type_vectors_metric {
    TYPE_VECTORS_COSINE,
    TYPE_VECTORS_EUCLIDEAN,
    /* Only for searches. Links chosen by it all go to a few long vectors, and strand the others. */
    TYPE_VECTORS_PRODUCT,
    /* Euclidean, after each x is replaced by x / |x|^2. It chooses the links of a graph that is
     * searched by the product (the Moebius transformation of Zhou et al., NeurIPS 2019). */
    TYPE_VECTORS_INVERTED,
};

#define TYPE_VECTORS_DIMS_MAX 65536u
#define TYPE_VECTORS_MATRIX_MAX (64u << 20) /* bytes of REDUCE's matrix, which stands in files */
#define TYPE_VECTORS_CODE_MAX (16u << 10)   /* bytes of a stored vector: 4,096 floats */
#define TYPE_VECTORS_ROW_MAX (TYPE_VECTORS_CODE_MAX / 4 * 5) /* the same with their bytes */
#define TYPE_VECTORS_ATTRIBUTES_MAX (64u << 10)              /* bytes */
#define TYPE_VECTORS_M_MIN 4u
#define TYPE_VECTORS_M_MAX 4096u /* in files; VADD takes fewer */
#define TYPE_VECTORS_M 16u
#define TYPE_VECTORS_NOBODY UINT32_MAX
#define TYPE_VECTORS_LINKS_MAX (SHM_BLOCK_MAX / sizeof(uint32_t)) /* of a member */

/* The set's own words. T. Not aligned in the entry: read and written as a whole. */
struct type_vectors_sh {
    uint32_t dims, from;   /* from: dimensions that REDUCE brings down to dims; 0: it does not */
    uint16_t m;            /* links of a new member on a level */
    uint8_t code : 7;      /* enum type_vectors_code */
    uint8_t has_bytes : 1; /* behind the floats; never in a set that format 12 has made */
    uint8_t levels;        /* above the lowest, now */
    uint32_t entry;        /* the member at which searches begin, of the highest level */
    uint32_t used, free;   /* numbers that were ever given; one that is free */
    uint32_t attributes;   /* members that have some */
    uint32_t made;         /* the shard's count of transactions then: see type_vectors_is_same */
};

/* A set that is there, and a copy of its words. */
struct type_vectors {
    const struct shm_region *region;
    struct type_at *at; /* NULL: for searching only */
    uint64_t root;      /* tells whether it is still the same set */
    struct shm_blob_sh places;
    struct type_vectors_sh words;
    uint32_t row;   /* bytes of a code, with its zeros at the end */
    uint32_t exact; /* the same without the bytes behind floats */
    uint8_t metric; /* enum type_vectors_metric; the owner may set it unless the set has_bytes */
};

void type_vectors_open(struct type_vectors *s, struct type_at *at);
/* A set of this kind that is not there: for encoding vectors, and for type_vectors_limit. */
void type_vectors_imagine(struct type_vectors *s, const struct type_vectors_sh *words);
/* The limit that a member of this set with attributes of so many bytes would exceed, as a sentence
 * for users. NULL: none. */
const char *type_vectors_limit(const struct type_vectors *s, size_t attributes);
/* The key's value, which it does not have yet: a set of this kind without members (words: dims, from, m,
 * code). */
bool type_vectors_make(
    struct type_at *at, const struct type_vectors_sh *words, struct type_vectors *s);
uint64_t type_vectors_count(const struct type_vectors *s);
/* Is it the set that was searched without a lock, with its numbers where they were? Else the search may have
 * gone through memory that was somebody else's by then, and its results mean nothing. */
static inline bool
type_vectors_is_same(const struct type_vectors *s, const struct type_vectors *searched)
{
    return s->root == searched->root && s->words.made == searched->words.made &&
        s->places.root == searched->places.root;
}

/* ---- vectors --------------------------------------------------------------------------------- */

/* What is sought, as members have it. */
struct type_vectors_sought {
    float range, norm;
    _Alignas(64) char code[TYPE_VECTORS_ROW_MAX];
};

/* v gets length 1; one of zeros stays so. False: a component or the length is no number that a float can have. */
bool type_vectors_normalize(float *v, uint32_t dims, float *norm);
/* A normalized vector of s->words.dims. */
void type_vectors_seek(
    const struct type_vectors *s, const float *v, float norm, struct type_vectors_sought *q);
/* Is the matrix that brings `from` dimensions down to `dims` short enough for files? from 0: there is none. */
static inline bool
type_vectors_may_reduce(uint32_t from, uint32_t dims)
{
    return (uint64_t)from * dims * sizeof(float) <= TYPE_VECTORS_MATRIX_MAX;
}
/* From `from` dimensions to s->words.dims, in place: Redis's projection. */
void type_vectors_reduce(uint32_t from, uint32_t to, float *v);

/* ---- members --------------------------------------------------------------------------------- */

/* NULL: there is none. */
const struct shm_entry_sh *type_vectors_find(
    const struct type_vectors *s, const char *name, size_t n);
/* By number, under the lock. */
const struct shm_entry_sh *type_vectors_member(const struct type_vectors *s, uint32_t number);
void type_vectors_seek_member(
    const struct type_vectors *s, const struct shm_entry_sh *e, struct type_vectors_sought *q);
/* The cosine between what is sought and a member. */
float type_vectors_near(const struct type_vectors *s, const struct type_vectors_sought *q,
    const struct shm_entry_sh *e);
/* Its vector with its old length: s->words.dims floats. */
void type_vectors_vector(const struct type_vectors *s, const struct shm_entry_sh *e, float *v);
/* The same as it is stored; returns its bytes, which are valid until the next call. */
const char *type_vectors_raw(const struct type_vectors *s, const struct shm_entry_sh *e,
    uint32_t *n, float *norm, float *range);
/* In one piece, valid until the next call. Length 0: it has none. */
struct string_view type_vectors_attributes(
    const struct type_vectors *s, const struct shm_entry_sh *e);
/* Its level, and a copy of its links on one level. */
uint32_t type_vectors_level(const struct type_vectors *s, const struct shm_entry_sh *e);
uint32_t type_vectors_links(const struct type_vectors *s, const struct shm_entry_sh *e,
    uint32_t level, uint32_t link[TYPE_VECTORS_LINKS_MAX]);

/* ---- searches: no lock is needed ------------------------------------------------------------- */

struct type_vectors_found {
    float near; /* cosine */
    uint32_t number : 31, done : 1;
};

/* Is this member wanted? It may change while it is looked at. */
typedef bool type_vectors_wants_fn(void *arg, const char *attributes, size_t n);
/* Called now and then in a long search. */
typedef void type_vectors_rest_fn(void *arg);

/* A process's room for searches, used again by the next one. */
struct type_vectors_search {
    struct type_vectors_found *found; /* the nearest first */
    uint32_t n;
    type_vectors_wants_fn *wants; /* NULL: everybody */
    type_vectors_rest_fn *rest;
    void *arg;
    /* own */
    uint32_t best, room;
    size_t filtered; /* bytes of attributes since the last rest */
    uint64_t *seen;
    uint32_t *marked, nmarked;
    size_t words;
    char *chosen;
    char attributes[TYPE_VECTORS_ATTRIBUTES_MAX];
};

/* The `best` nearest as far as a search of that effort finds them; exact: looks at everybody. False: private
 * memory is short. */
bool type_vectors_search(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best, bool exact);
/* The same, but only those that f->wants, of about the `effort` nearest. */
bool type_vectors_search_wanted(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best, uint64_t effort, bool exact);

/* Under the lock again, in the same set: the nearest of what was found, as they are now. Some more than
 * `count` may be left. */
void type_vectors_search_renew(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint64_t count);

/* ---- changes --------------------------------------------------------------------------------- */

/* Who may become a new member's neighbours. Found without a lock; good as long as the set is the same. */
struct type_vectors_plan {
    uint32_t level;
    uint32_t *to; /* m for each level */
    uint32_t n[16];
    uint32_t room;
};
/* effort: members to choose from; more than 2048 count as 2048. False: private memory is short. */
bool type_vectors_plan(struct type_vectors_plan *p, struct type_vectors_search *f,
    const struct type_vectors *s, const struct type_vectors_sought *q, uint32_t effort,
    struct rand *r);

/* A member that is not there. */
bool type_vectors_add(struct type_vectors *s, struct type_vectors_search *f, const char *name,
    size_t len, const struct type_vectors_sought *q, const char *attributes, size_t n,
    const struct type_vectors_plan *p);
bool type_vectors_remove(struct type_vectors *s, const struct shm_entry_sh *e);
/* The member gets a new entry, so `e` is no longer valid. */
bool type_vectors_set_attributes(
    struct type_vectors *s, const struct shm_entry_sh *e, const char *attributes, size_t n);

#endif
