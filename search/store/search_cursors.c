/* search_cursors.c - see search_cursors.h. */
#include "search/store/search_cursors.h"

#include "lib/base/clock.h"
#include "shm/shm_epoch.h"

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

uint64_t
search_cursors_bytes(const struct shm_region *r, const struct shm_search_index_sh *index)
{
    uint64_t bytes = 0;
    for (const struct shm_search_cursor_sh *at = shm_search_at(r, index->cursors); at;
         at = shm_search_at(r, at->next))
        bytes += at->rows.len;
    return bytes;
}

struct shm_search_cursor_sh *
search_cursors_find(
    const struct shm_region *r, const struct shm_search_index_sh *index, uint64_t id)
{
    struct shm_search_cursor_sh *at = shm_search_at(r, index->cursors);
    while (at && at->id != id)
        at = shm_search_at(r, at->next);
    return at && (int64_t)at->deadline_ms >= search_cursors_now_ms() ? at : NULL;
}

struct shm_search_cursor_sh *
search_cursors_add(struct engine *e, struct shm_search_index_sh *index, struct search_upload *rows)
{
    struct shm_search_cursor_sh *cursor = search_upload_join(rows, e)
        ? search_block_create(e, sizeof *cursor)
        : NULL;
    if (!cursor)
        return NULL;
    cursor->next = index->cursors;
    /* The time keeps a client from meeting its old id on another server. Doubles hold 53 bits. */
    cursor->id = (uint64_t)e->region->header->created_ms + shm_epoch_raise(e->region);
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
