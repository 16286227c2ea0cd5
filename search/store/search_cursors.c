/* search_cursors.c - see search_cursors.h. */
#include "search/store/search_cursors.h"

#include <sys/random.h>

#include "lib/base/clock.h"
#include "runtime/config/config.h"
#include "runtime/exec/fanout.h"
#include "runtime/server/limit.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

#define FREE_PART 10u     /* of the region must be free; more than where eviction begins */
#define HEADROOM_PART 8u  /* of the headroom is for cursors, however full the region is */
#define OVERHEAD_PART 64u /* of the rows' length, for the blocks that refer to them */
#define ID_BITS 46        /* Lua writes numbers with 14 digits */

int64_t
search_cursors_now_ms(void)
{
    return clock_ns() / 1000000;
}

unsigned
search_cursors_count(const struct shm_region *r, const struct shm_search_index_sh *index)
{
    unsigned n = 0;
    for (const struct shm_search_cursor_sh *at = shm_search_at(r, index->cursors); at;
         at = shm_search_at(r, at->next))
        n++;
    return n;
}

/* ---- memory ---- */

/* Rather too much than too little: blocks are rounded up. */
static uint64_t
cost_of(uint64_t row_bytes)
{
    const uint64_t rounding = row_bytes < SHM_BLOCK_MAX ? row_bytes : SHM_BLOCK_MAX;
    return 2 * sizeof(struct shm_search_cursor_sh) + row_bytes + row_bytes / OVERHEAD_PART +
        rounding;
}

static uint64_t
cost_of_all(const struct engine *e)
{
    const struct shm_region *r = e->region;
    uint64_t bytes = 0;
    xassert(shm_tx_holds(&e->tx, SHM_SEARCH_HOME));
    const shm_off first = search_root(e) ? search_root(e)->indexes : 0;
    for (const struct shm_search_index_sh *index = shm_search_at(r, first); index;
         index = shm_search_at(r, index->next))
        for (const struct shm_search_cursor_sh *at = shm_search_at(r, index->cursors); at;
             at = shm_search_at(r, at->next))
            bytes += cost_of(at->rows.len);
    return bytes;
}

bool
search_cursors_fit_budget(const struct engine *e, size_t bytes)
{
    return cost_of_all(e) + cost_of(bytes) <= limit_bytes(e) / SEARCH_CURSORS_SHARE;
}

bool
search_cursors_fit_region(const struct engine *e, size_t bytes)
{
    const struct shm_region *r = e->region;
    const uint64_t total = cost_of_all(e) + (bytes > 0 ? cost_of(bytes) : 0);
    if (total <= shm_headroom_spans(r) * SHM_SPAN_BYTES / HEADROOM_PART)
        return true;
    const uint64_t wanted = shm_region_room(r) / FREE_PART + cost_of(bytes);
    return shm_span_has_more_than(r, shm_span_reserve(r) + wanted / SHM_SPAN_BYTES);
}

void
search_cursors_recount(const struct engine *e)
{
    atomic_store(&e->control->search_cursor_bytes, cost_of_all(e));
}

/* ---- the list of an index ---- */

struct shm_search_cursor_sh *
search_cursors_find(
    const struct shm_region *r, const struct shm_search_index_sh *index, uint64_t id)
{
    struct shm_search_cursor_sh *at = shm_search_at(r, index->cursors);
    while (at && at->id != id)
        at = shm_search_at(r, at->next);
    return at && (int64_t)at->deadline_ms >= search_cursors_now_ms() ? at : NULL;
}

/* A client must not guess another one's id, or meet its old id after a restart or a failover. */
static uint64_t
draw_id(struct engine *e, const struct shm_search_index_sh *index)
{
    uint64_t id;
    do {
        if (getrandom(&id, sizeof id, GRND_NONBLOCK) != (ssize_t)sizeof id)
            id = rand_next(&e->exec.random);
        id >>= 64 - ID_BITS;
        if (e->cluster)
            id = id >> FANOUT_PREFIX_BITS << FANOUT_PREFIX_BITS |
                e->exec.cluster->fanout->own_prefix(e);
    } while (id == 0 || search_cursors_find(e->region, index, id));
    return id;
}

struct shm_search_cursor_sh *
search_cursors_add(struct engine *e, struct shm_search_index_sh *index, struct search_upload *rows)
{
    atomic_store(&e->control->search_cursor_bytes, cost_of_all(e) + cost_of(rows->bytes->len));
    struct shm_search_cursor_sh *cursor = search_upload_join(rows, e)
        ? search_block_create(e, sizeof *cursor)
        : NULL;
    if (!cursor)
        return NULL;
    cursor->next = index->cursors;
    cursor->id = draw_id(e, index);
    cursor->rows = rows->blob;
    return shm_tx_set64(&e->tx, &index->cursors, shm_off_of(e->region, cursor)) ? cursor : NULL;
}

static bool
unlink_cursor(struct engine *e, uint64_t *link)
{
    const struct shm_search_cursor_sh *cursor = shm_at(e->region, *link);
    shm_tx_free(&e->tx, *link);
    return shm_blob_free(&e->tx, SHM_SEARCH_HOME, &cursor->rows) &&
        shm_tx_set64(&e->tx, link, cursor->next);
}

bool
search_cursors_remove(
    struct engine *e, struct shm_search_index_sh *index, struct shm_search_cursor_sh *cursor)
{
    uint64_t *link = &index->cursors;
    for (struct shm_search_cursor_sh *at; (at = shm_search_at(e->region, *link)) != cursor;)
        link = &at->next;
    return unlink_cursor(e, link);
}

bool
search_cursors_expire(struct engine *e, struct shm_search_index_sh *index, int64_t now_ms)
{
    for (uint64_t *link = &index->cursors; *link;) {
        struct shm_search_cursor_sh *cursor = shm_at(e->region, *link);
        if ((int64_t)cursor->deadline_ms >= now_ms)
            link = &cursor->next;
        else if (!unlink_cursor(e, link))
            return false;
    }
    return true;
}
