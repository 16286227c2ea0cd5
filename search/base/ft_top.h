/* ft_top.h - keeps the first `limit` of many items, in a heap whose root is the last one. */
#ifndef KVSTASH_SEARCH_BASE_FT_TOP_H
#define KVSTASH_SEARCH_BASE_FT_TOP_H

#include "search/base/ft_work.h"

struct ft_top {
    size_t limit, size;                                      /* items, at least 1; bytes of one */
    int (*compare)(const void *a, const void *b, void *arg); /* below 0: a comes first */
    void *arg;
    void *items; /* in the work's memory */
    size_t count;
};

/* The item that a new one has to beat. NULL: there is still room. */
static inline const void *
ft_top_last(const struct ft_top *t)
{
    return t->count == t->limit ? t->items : NULL;
}

static inline bool
ft_top_wants(const struct ft_top *t, const void *item)
{
    return t->count < t->limit || t->compare(item, t->items, t->arg) < 0;
}

/* Copies an item that the heap wants. */
bool ft_top_add(struct ft_top *t, const void *item, struct ft_work *w);
/* Brings the items into their order; none may be added afterwards. */
bool ft_top_sort(struct ft_top *t, struct ft_work *w);

#endif
