/* type_zset.h - sorted sets: members with a score each, in order of score, then of the members' bytes.
 *
 *   encoding  value part of the entry                                        OBJECT ENCODING
 *   PACK      a run (type_run.h): member, score, member, score ...           listpack
 *   TREE      offset of a root block (type_root.h)                           skiplist
 *   LONG      the same: within the limits, but too long for an entry         listpack
 *
 * A tree has two indexes. One finds members by name: entries of SHM_TYPE_FIELD, whose value is the score's 8
 * bytes. The other has them in order: records of (score, offset of the member's entry) in a sequence
 * (shm_records.h). It follows from the first, so snapshots and files do without it, and an entry stays
 * where it is as long as the member is there.
 *
 * What has to do with order is said in ranks, 0 for the lowest: a range of scores or names becomes one of
 * ranks, which is counted, walked or removed.
 *
 * Scores are never NaN. In what shows listpack there is no -0, as in Redis.
 *
 * Locks: the shard's; a PACK may be read on a private copy of its entry as well. Changing calls run in a
 * transaction. Fails: tx->want; the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_ZSET_H
#define KVSTASH_TYPES_TYPE_ZSET_H

#include "shm/index/shm_records.h"
#include "runtime/value/type_elements.h"
#include "runtime/value/type_row.h"

enum type_zset_encoding { TYPE_ZSET_PACK = 1, TYPE_ZSET_TREE = 2, TYPE_ZSET_LONG = 3 };

uint64_t type_zset_length(const struct type_at *z);

/* ---- members --------------------------------------------------------------------------------------- */

/* A member that was looked for; good until the next change. The name stays the caller's. */
struct type_zset_spot {
    bool found;
    double score; /* if found */
    /* own */
    const char *name;
    size_t len;
    size_t at;         /* PACK: where the member's element lies */
    uint64_t position; /* TREE: in the index of names */
    struct shm_place place;
};

bool type_zset_find(
    const struct type_at *z, const char *name, size_t len, struct type_zset_spot *s);
/* The same for a member that is known to be absent; position: shm_table_field_position. */
void type_zset_absent(const char *name, size_t len, uint64_t position, struct type_zset_spot *s);
/* Gives the member this score, whether it was found or not. */
bool type_zset_put(struct type_at *z, const struct type_zset_spot *s, double score);
/* Removes the member, which was found. An empty set is the caller's to delete. */
bool type_zset_remove(struct type_at *z, const struct type_zset_spot *s);
/* How many members are in front of this one, which was found. */
uint64_t type_zset_rank(const struct type_at *z, const struct type_zset_spot *s);

/* ---- a new value (type_build.h) -------------------------------------------------------------------- */

/* At least t->count different members will come. Until type_build_end, only type_zset_find and
 * type_zset_length may look at the set. */
bool type_zset_build_begin(struct type_take *t);
/* Does the builder sort the members? Otherwise it is fastest if they come in order. */
bool type_zset_build_sorts(const struct type_take *t);
/* As type_zset_put. */
bool type_zset_build_put(struct type_take *t, const struct type_zset_spot *s, double score);

/* ---- ranges ---------------------------------------------------------------------------------------- */

struct type_zset_ranks {
    uint64_t from, count;
};

/* From min to max; an open end does not belong to the range itself. */
struct type_zset_scores {
    double min, max;
    bool min_open, max_open;
};
/* The members with these scores. */
struct type_zset_ranks type_zset_by_score(
    const struct type_at *z, const struct type_zset_scores *range);

struct type_zset_name {
    enum { TYPE_ZSET_NAME, TYPE_ZSET_LOWEST, TYPE_ZSET_HIGHEST } kind; /* the others have no name */
    bool open;
    const char *name;
    size_t len;
};
struct type_zset_names {
    struct type_zset_name min, max;
};
/* The members with these names without the first `skip`; all scores should be equal. Where they are not, the
 * outcome is that of a search from the lower end, or if `reverse`, from the higher one, as Redis does it. */
struct type_zset_ranks type_zset_by_name(
    const struct type_at *z, const struct type_zset_names *range, bool reverse, uint64_t skip);

/* Removes a range that is not all. */
bool type_zset_remove_ranks(struct type_at *z, struct type_zset_ranks ranks);

/* ---- walks ----------------------------------------------------------------------------------------- */

/*     type_zset_walk_begin(&w, z, rank, reverse);
 *     while (type_zset_walk_next(&w)) ... w.name, w.score ...
 *
 * from a rank upwards, or downwards. Nothing may change on the way. */
struct type_zset_walk {
    struct string_view name;
    double score;
    /* own */
    const struct type_at *z;
    bool reverse, begun;
    const uint8_t *run;
    size_t at, used;
    struct shm_records order;
    struct shm_record_place place;
};
void type_zset_walk_begin(
    struct type_zset_walk *w, const struct type_at *z, uint64_t rank, bool reverse);
bool type_zset_walk_next(struct type_zset_walk *w);

/* ZSCAN: some members from the cursor on, in no order that matters; what shows listpack is given whole and
 * in order. Returns the next cursor, 0 when done. Cursors are below 2^53. */
typedef void type_zset_fn(void *arg, const struct string_view *name, double score);
uint64_t type_zset_scan(const struct type_at *z, uint64_t cursor, type_zset_fn *fn, void *arg);

#endif
