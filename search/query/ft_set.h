/* ft_set.h - sets of the documents of one segment, with scores; and unions of such sets.
 *
 * All memory is the work's scratch memory, which the caller releases.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_SET_H
#define KVSTASH_SEARCH_QUERY_FT_SET_H

#include "search/base/ft_work.h"

struct ft_set {
    uint32_t *documents; /* ascending */
    double *scores;
    uint32_t count, room;
};

/* An empty set. */
bool ft_set_create(struct ft_set *set, uint32_t room, struct ft_work *w);
/* A set of the same documents, whose scores are 0. */
bool ft_set_copy(struct ft_set *copy, const struct ft_set *set, struct ft_work *w);
/* Keeps the documents that `other` has too, and adds its scores. */
void ft_set_intersect(struct ft_set *set, const struct ft_set *other);
/* Keeps the documents that `other` lacks. */
void ft_set_subtract(struct ft_set *set, const struct ft_set *other);
/* Adds the scores of a subset. */
void ft_set_add_scores(struct ft_set *set, const struct ft_set *subset);

static inline void
ft_set_append(struct ft_set *set, uint32_t document, double score)
{
    set->documents[set->count] = document;
    set->scores[set->count++] = score;
}

/* Joins sets into `result`, which has room for their union. A few are merged one by one. Many go
 * through a bitmap, so that each costs only its own size. */
struct ft_union {
    struct ft_set *result;
    bool highest; /* a document gets the highest of its scores, not their sum */
    uint32_t documents;
    uint64_t *bitmap; /* NULL: the sets are merged */
    double *scores;   /* by document; valid where the bitmap has a 1 */
    struct ft_set spare;
};

/* For `sets` of them, in a segment of so many documents. */
bool ft_union_begin(struct ft_union *u, struct ft_set *result, uint32_t sets, uint32_t documents,
    bool highest, struct ft_work *w);
void ft_union_add(struct ft_union *u, const struct ft_set *set);
void ft_union_end(struct ft_union *u);

/* A bitmap with a 0 for each document. */
uint64_t *ft_bitmap_create(uint32_t documents, struct ft_work *w);
static inline void
ft_bitmap_set(uint64_t *bitmap, uint32_t document)
{
    bitmap[document / 64] |= UINT64_C(1) << document % 64;
}
/* Fills the set with the bitmap's documents, which all get this score. */
void ft_set_from_bitmap(
    struct ft_set *set, const uint64_t *bitmap, uint32_t documents, double score);

#endif
