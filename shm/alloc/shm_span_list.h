/* shm_span_list.h - a shard's lists of spans with room, for shm_alloc.c and shm_mixed.c.
 *
 * The lists are doubly linked through the spans' metadata (struct shm_span_meta_sh). A `number` is
 * a span's index plus 1, and 0 ends a list. `head` is a word of the shard.
 *
 * Process: all that change the region. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#ifndef KVSTASH_SHM_SPAN_LIST_H
#define KVSTASH_SHM_SPAN_LIST_H

#include "lib/base/xassert.h"
#include "shm/alloc/shm_span.h"
#include "shm/tx/shm_tx.h"

static inline struct shm_span_meta_sh *
shm_span_list_meta(const struct shm_tx *tx, uint32_t number)
{
    xassert(number > 0 && number <= tx->region->header->spans);
    return &tx->region->span_metas[number - 1];
}

/* Adds a span at the front; one that is to be vacated goes second, so that it is not used first. */
static inline bool
shm_span_list_push(struct shm_tx *tx, uint32_t *head, uint32_t number)
{
    struct shm_span_meta_sh *m = shm_span_list_meta(tx, number);
    uint32_t prev = shm_span_is_to_vacate(tx->region, number - 1) ? *head : 0;
    uint32_t *from = prev ? &shm_span_list_meta(tx, prev)->next : head, next = *from;
    if (!shm_tx_set32(tx, &m->next, next) || !shm_tx_set32(tx, &m->prev, prev) ||
        !shm_tx_set32(tx, &m->listed, 1))
        return false;
    if (next && !shm_tx_set32(tx, &shm_span_list_meta(tx, next)->prev, number))
        return false;
    return shm_tx_set32(tx, from, number);
}

static inline bool
shm_span_list_remove(struct shm_tx *tx, uint32_t *head, uint32_t number)
{
    struct shm_span_meta_sh *m = shm_span_list_meta(tx, number);
    xassert(m->listed);
    uint32_t *from = m->prev ? &shm_span_list_meta(tx, m->prev)->next : head;
    if (!shm_tx_set32(tx, from, m->next))
        return false;
    if (m->next && !shm_tx_set32(tx, &shm_span_list_meta(tx, m->next)->prev, m->prev))
        return false;
    return shm_tx_set32(tx, &m->listed, 0);
}

#endif
