/* ft_top.c - keeps the first items of many (see ft_top.h).
 *
 * The items become a heap only once there are `limit` of them.
 */
#include "search/base/ft_top.h"

#include <string.h>

static void *
item_at(const struct ft_top *t, size_t i)
{
    return (char *)t->items + i * t->size;
}

/* Puts an item, which lies outside of the heap, at this place or below it. */
static void
sift_down(struct ft_top *t, size_t place, const void *item)
{
    for (size_t child; (child = 2 * place + 1) < t->count; place = child) {
        if (child + 1 < t->count &&
            t->compare(item_at(t, child), item_at(t, child + 1), t->arg) < 0)
            child++;
        if (t->compare(item, item_at(t, child), t->arg) >= 0)
            break;
        memcpy(item_at(t, place), item_at(t, child), t->size);
    }
    memcpy(item_at(t, place), item, t->size);
}

static bool
make_heap(struct ft_top *t, struct ft_work *w)
{
    void *moved = ft_alloc_raw(w, 1, t->size);
    for (size_t place = t->count / 2; moved && place-- > 0 && ft_step(w, 8);)
        sift_down(t, place, memcpy(moved, item_at(t, place), t->size));
    return !w->stop;
}

bool
ft_top_add(struct ft_top *t, const void *item, struct ft_work *w)
{
    if (t->count == t->limit) {
        sift_down(t, 0, item);
        return ft_step(w, 16);
    }
    if (!(t->items = ft_grow(w, t->items, t->count, t->size)))
        return false;
    memcpy(item_at(t, t->count++), item, t->size);
    return t->count < t->limit || make_heap(t, w);
}

bool
ft_top_sort(struct ft_top *t, struct ft_work *w)
{
    return ft_sort(w, t->items, t->count, t->size, t->compare, t->arg);
}
