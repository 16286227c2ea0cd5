/* type_zset_parts.h - what type_zset.c and the files of its two forms share; nobody else includes it.
 *
 * type_zset_pack.c has the runs in an entry, type_zset_tree.c the trees. Each function works on a value of
 * its own form and leaves the choice to type_zset.c. Locks, failures: as in type_zset.h.
 */
#ifndef KVSTASH_TYPES_TYPE_ZSET_PARTS_H
#define KVSTASH_TYPES_TYPE_ZSET_PARTS_H

#include "types/zset/type_zset.h"

/* Is a score beyond the end of a range? */
static inline bool
type_zset_is_below(double score, const struct type_zset_scores *range)
{
    return range->min_open ? score <= range->min : score < range->min;
}
static inline bool
type_zset_is_above(double score, const struct type_zset_scores *range)
{
    return range->max_open ? score >= range->max : score > range->max;
}

/* ---- runs: type_zset_pack.c ------------------------------------------------------------------------ */

bool type_zset_pack_find(const struct type_at *z, struct type_zset_spot *s);
/* How many bytes the run would have with the member at this score. */
size_t type_zset_pack_size_with(
    const struct type_at *z, const struct type_zset_spot *s, double score);
/* There may be no entry yet. */
bool type_zset_pack_put(struct type_at *z, const struct type_zset_spot *s, double score);
/* Appends a member to the run in t->gathered. False: it does not belong at the end, is there
 * already, or does not fit; or tx->want. */
bool type_zset_pack_gather(struct type_take *t, const char *name, size_t len, double score);
bool type_zset_pack_remove(struct type_at *z, const struct type_zset_spot *s);
uint64_t type_zset_pack_rank(const struct type_at *z, const struct type_zset_spot *s);
struct type_zset_ranks type_zset_pack_by_score(
    const struct type_at *z, const struct type_zset_scores *range);
struct type_zset_ranks type_zset_pack_by_name(
    const struct type_at *z, const struct type_zset_names *range, bool reverse, uint64_t skip);
bool type_zset_pack_remove_ranks(struct type_at *z, struct type_zset_ranks ranks);
void type_zset_pack_walk_begin(struct type_zset_walk *w, uint64_t rank);
bool type_zset_pack_walk_next(struct type_zset_walk *w);
const char *type_zset_pack_check(const struct shm_entry_sh *e);

/* ---- trees: type_zset_tree.c ----------------------------------------------------------------------- */

uint64_t type_zset_tree_length(const struct type_at *z);
bool type_zset_tree_find(const struct type_at *z, struct type_zset_spot *s);
bool type_zset_tree_put(struct type_at *z, const struct type_zset_spot *s, double score);
bool type_zset_tree_remove(struct type_at *z, const struct type_zset_spot *s);
uint64_t type_zset_tree_rank(const struct type_at *z, const struct type_zset_spot *s);
struct type_zset_ranks type_zset_tree_by_score(
    const struct type_at *z, const struct type_zset_scores *range);
struct type_zset_ranks type_zset_tree_by_name(
    const struct type_at *z, const struct type_zset_names *range, bool reverse, uint64_t skip);
bool type_zset_tree_remove_ranks(struct type_at *z, struct type_zset_ranks ranks);
void type_zset_tree_walk_begin(struct type_zset_walk *w, uint64_t rank);
bool type_zset_tree_walk_next(struct type_zset_walk *w);
uint64_t type_zset_tree_scan(const struct type_at *z, uint64_t cursor, type_zset_fn *fn, void *arg);
/* Makes a run or a missing entry a tree of this encoding. The old entry stays readable until the commit. */
bool type_zset_tree_begin(struct type_at *z, unsigned encoding);
/* Gives a tree that has just begun an index for at least so many members. */
bool type_zset_tree_presize(struct type_at *z, uint64_t count);
/* As type_zset_tree_put, for such a tree; it has no order until type_zset_tree_build_order. */
bool type_zset_tree_build_put(struct type_take *t, const struct type_zset_spot *s, double score);
bool type_zset_tree_build_order(struct type_take *t);

#endif
