/* stream_idle.c - see stream_idle.h. */
#include "types/stream/stream_idle.h"

#include <stdlib.h>

#define TOGETHER 64u /* entries that are read at once */

static int
compare(const void *a, const void *b)
{
    const struct type_stream_pending *p = a, *q = b;
    if (p->delivered_ms != q->delivered_ms)
        return p->delivered_ms < q->delivered_ms ? -1 : 1;
    return type_stream_id_compare(p->id, q->id);
}

/* Brings what was gathered into order, and moves up to `most` of it behind the others found: what the
 * stream still has. XDEL may have been faster than the group. */
static void
choose(const struct type_stream *s, struct buf *gathered, uint64_t most, struct stream_idle *found)
{
    struct type_stream_pending *p = (void *)gathered->data;
    size_t n = buf_failed(gathered) ? 0 : gathered->len / sizeof *p, i = 1;
    while (i < n && compare(&p[i - 1], &p[i]) < 0)
        i++;
    if (i < n) /* mostly they were delivered in this order */
        qsort(p, n, sizeof *p, compare);
    for (i = 0; i < n && stream_idle_count(found) < most; i++)
        if (type_stream_has(s, p[i].id))
            buf_append(&found->entries, &p[i], sizeof *p);
    found->entries.failed |= buf_failed(gathered);
    buf_truncate(gathered, 0);
}

static void
gather_given_back(const struct type_stream *s, uint64_t group, struct buf *gathered)
{
    struct type_stream_several all = type_stream_owned_of(s, group);
    for (uint64_t i = 0; i < all.count && i < STREAM_IDLE_WINDOW; i++) {
        struct type_stream_pending p;
        if (type_stream_pending_find(s, group, type_stream_owned_at(s, all.first + i), &p))
            buf_append(gathered, &p, sizeof p);
    }
}

/* Where to look among so many: half of the time at the beginning. */
static uint64_t
window_at(uint64_t count, int64_t now_ms)
{
    uint64_t turn = (uint64_t)now_ms * 0x9e3779b97f4a7c15ull >> 32,
             windows = (count + STREAM_IDLE_WINDOW - 1) / STREAM_IDLE_WINDOW;
    return turn % 2 || windows == 0 ? 0 : turn / 2 % windows * STREAM_IDLE_WINDOW;
}

static void
gather_idle(const struct type_stream *s, uint64_t group, int64_t idle_ms, int64_t now_ms,
    struct buf *gathered, int64_t *next_ms)
{
    struct type_stream_several all = type_stream_pending_of(s, group);
    struct type_stream_pending p[TOGETHER];
    uint64_t i = window_at(all.count, now_ms), left = all.count - i, n;
    for (left = left < STREAM_IDLE_WINDOW ? left : STREAM_IDLE_WINDOW; left > 0;
         left -= n, i += n) {
        n = left < TOGETHER ? left : TOGETHER;
        type_stream_pending_list(s, all.first + i, n, p);
        for (uint64_t k = 0; k < n; k++) {
            int64_t idle = now_ms > p[k].delivered_ms ? now_ms - p[k].delivered_ms : 0;
            if (type_stream_is_given_back(group, &p[k]))
                continue;
            if (idle >= idle_ms)
                buf_append(gathered, &p[k], sizeof p[k]);
            else if (*next_ms < 0 || idle_ms - idle < *next_ms)
                *next_ms = idle_ms - idle;
        }
    }
}

void
stream_idle_find(const struct type_stream *s, uint64_t group, int64_t idle_ms, int64_t now_ms,
    uint64_t most, struct stream_idle *found)
{
    struct buf gathered;
    *found = (struct stream_idle){.next_ms = -1};
    buf_init(&found->entries);
    buf_init(&gathered);
    gather_given_back(s, group, &gathered);
    choose(s, &gathered, most, found);
    if (stream_idle_count(found) < most) {
        gather_idle(s, group, idle_ms, now_ms, &gathered, &found->next_ms);
        choose(s, &gathered, most, found);
    }
    buf_destroy(&gathered);
}
