/* ft_set.c - sets of documents, and their unions (see ft_set.h). */
#include "search/query/ft_set.h"

#include <string.h>

#include "lib/base/xassert.h"

#define MERGED_MAX 4u

bool
ft_set_create(struct ft_set *set, uint32_t room, struct ft_work *w)
{
    double *scores = ft_scratch(w, room, sizeof *set->scores + sizeof *set->documents);
    if (!scores)
        return false;
    *set = (struct ft_set){.documents = (void *)(scores + room), .scores = scores, .room = room};
    return true;
}

bool
ft_set_copy(struct ft_set *copy, const struct ft_set *set, struct ft_work *w)
{
    if (!ft_set_create(copy, set->count, w))
        return false;
    copy->count = set->count;
    memcpy(copy->documents, set->documents, set->count * sizeof *set->documents);
    memset(copy->scores, 0, set->count * sizeof *set->scores);
    return ft_step(w, 1 + set->count / 4);
}

/* Moves *at to the first document that is not below this one, and tells whether it is this one. */
static bool
advance_to(const struct ft_set *set, uint32_t *at, uint32_t document)
{
    while (*at < set->count && set->documents[*at] < document)
        ++*at;
    return *at < set->count && set->documents[*at] == document;
}

void
ft_set_intersect(struct ft_set *set, const struct ft_set *other)
{
    uint32_t count = set->count;
    set->count = 0;
    for (uint32_t i = 0, at = 0; i < count; i++)
        if (advance_to(other, &at, set->documents[i]))
            ft_set_append(set, set->documents[i], set->scores[i] + other->scores[at]);
}

void
ft_set_subtract(struct ft_set *set, const struct ft_set *other)
{
    uint32_t count = set->count;
    set->count = 0;
    for (uint32_t i = 0, at = 0; i < count; i++)
        if (!advance_to(other, &at, set->documents[i]))
            ft_set_append(set, set->documents[i], set->scores[i]);
}

void
ft_set_add_scores(struct ft_set *set, const struct ft_set *subset)
{
    for (uint32_t i = 0, at = 0; i < subset->count; i++)
        if (advance_to(set, &at, subset->documents[i]))
            set->scores[at] += subset->scores[i];
}

/* ---- bitmaps ---- */

uint64_t *
ft_bitmap_create(uint32_t documents, struct ft_work *w)
{
    size_t words = documents / 64 + 1;
    uint64_t *bitmap = ft_scratch(w, words, sizeof *bitmap);
    return bitmap && ft_step(w, words) ? memset(bitmap, 0, words * sizeof *bitmap) : NULL;
}

void
ft_set_from_bitmap(struct ft_set *set, const uint64_t *bitmap, uint32_t documents, double score)
{
    set->count = 0;
    for (uint32_t word = 0; word <= documents / 64; word++)
        for (uint64_t bits = bitmap[word]; bits; bits &= bits - 1)
            ft_set_append(set, word * 64 + (uint32_t)__builtin_ctzll(bits), score);
    xassert(set->count <= set->room);
}

/* ---- unions ---- */

bool
ft_union_begin(struct ft_union *u, struct ft_set *result, uint32_t sets, uint32_t documents,
    bool highest, struct ft_work *w)
{
    *u = (struct ft_union){.result = result, .highest = highest, .documents = documents};
    result->count = 0;
    if (sets <= MERGED_MAX || (uint64_t)sets * result->room < documents / 64)
        return ft_set_create(&u->spare, result->room, w);
    u->bitmap = ft_bitmap_create(documents, w);
    u->scores = ft_scratch(w, documents, sizeof *u->scores);
    return u->bitmap && u->scores;
}

static double
combine(const struct ft_union *u, double a, double b)
{
    return !u->highest ? a + b : a > b ? a : b;
}

static void
merge_set(struct ft_union *u, const struct ft_set *b)
{
    struct ft_set *a = u->result, *to = &u->spare;
    uint32_t i = 0, j = 0;
    for (to->count = 0; j < b->count; j++) {
        for (; i < a->count && a->documents[i] < b->documents[j]; i++)
            ft_set_append(to, a->documents[i], a->scores[i]);
        bool in_both = i < a->count && a->documents[i] == b->documents[j];
        ft_set_append(
            to, b->documents[j], in_both ? combine(u, a->scores[i++], b->scores[j]) : b->scores[j]);
    }
    uint32_t rest = a->count - i;
    a->count = to->count + rest;
    xassert(a->count <= a->room);
    memmove(a->documents + to->count, a->documents + i, rest * sizeof *a->documents);
    memmove(a->scores + to->count, a->scores + i, rest * sizeof *a->scores);
    memcpy(a->documents, to->documents, to->count * sizeof *a->documents);
    memcpy(a->scores, to->scores, to->count * sizeof *a->scores);
}

void
ft_union_add(struct ft_union *u, const struct ft_set *set)
{
    if (!u->bitmap) {
        merge_set(u, set);
        return;
    }
    for (uint32_t i = 0; i < set->count; i++) {
        uint32_t d = set->documents[i];
        bool known = u->bitmap[d / 64] >> d % 64 & 1;
        u->scores[d] = known ? combine(u, u->scores[d], set->scores[i]) : set->scores[i];
        ft_bitmap_set(u->bitmap, d);
    }
}

void
ft_union_end(struct ft_union *u)
{
    if (!u->bitmap)
        return;
    ft_set_from_bitmap(u->result, u->bitmap, u->documents, 0);
    for (uint32_t i = 0; i < u->result->count; i++)
        u->result->scores[i] = u->scores[u->result->documents[i]];
}
