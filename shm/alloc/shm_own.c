/* shm_own.c - see shm_own.h. */
#include "shm/alloc/shm_own.h"

#include <stdlib.h>

#define FIRST_ROOM 32u
#define SPREAD 0x9E3779B97F4A7C15u

struct shm_own {
    uint64_t transaction; /* the journal's number of the transaction that these fields describe */
    shm_off *part;        /* a set with open addressing, at most half full; 0: a free place */
    size_t parts, room;
    uint64_t unlinked_sum;
    uint64_t unlinked[SHM_SHARDS_MAX + 1]; /* by shard */
};

void
shm_own_forget_unlinked(struct shm_tx *tx)
{
    if (!tx->own || tx->own->unlinked_sum == 0)
        return;
    tx->own->unlinked_sum = 0;
    memset(tx->own->unlinked, 0, (tx->region->nshards + 1) * sizeof tx->own->unlinked[0]);
}

/* The state of the running transaction. It is reset here, so that a begin costs nothing. */
static struct shm_own *
own_state(struct shm_tx *tx)
{
    if (!tx->own && !(tx->own = calloc(1, sizeof *tx->own)))
        return NULL;
    struct shm_own *own = tx->own;
    if (own->transaction != tx->journal->transactions) {
        own->transaction = tx->journal->transactions;
        free(own->part);
        own->part = NULL;
        own->parts = own->room = 0;
        shm_own_forget_unlinked(tx);
    }
    return own;
}

static shm_off *
own_place(shm_off *set, size_t room, shm_off part)
{
    size_t i = (size_t)(part * SPREAD >> 32) & (room - 1);
    while (set[i] != 0 && set[i] != part)
        i = (i + 1) & (room - 1);
    return &set[i];
}

static bool
own_grow(struct shm_own *own)
{
    const size_t room = own->room ? 2 * own->room : FIRST_ROOM;
    shm_off *set = calloc(room, sizeof *set);
    if (!set)
        return false;
    for (size_t i = 0; i < own->room; i++)
        if (own->part[i])
            *own_place(set, room, own->part[i]) = own->part[i];
    free(own->part);
    own->part = set;
    own->room = room;
    return true;
}

static bool
is_claimed(const struct shm_region *r, shm_off part)
{
    const _Atomic uint64_t *word = &r->span_words[shm_span_of(r, part)];
    return shm_span_word_state(atomic_load_explicit(word, memory_order_relaxed)) ==
        SHM_SPAN_CLAIMED;
}

void
shm_own_add(struct shm_tx *tx, shm_off part)
{
    struct shm_own *own = is_claimed(tx->region, part) ? NULL : own_state(tx);
    if (!own || (2 * own->parts >= own->room && !own_grow(own)))
        return;
    *own_place(own->part, own->room, part) = part;
    own->parts++;
}

bool
shm_own_is(struct shm_tx *tx, shm_off part)
{
    if (is_claimed(tx->region, part))
        return true;
    const struct shm_own *own = own_state(tx);
    return own && own->parts > 0 && *own_place(own->part, own->room, part) == part;
}

void
shm_own_count_unlinked(struct shm_tx *tx, unsigned shard, shm_off part)
{
    struct shm_own *own = tx->recycles && shm_own_is(tx, part) ? own_state(tx) : NULL;
    if (!own)
        return;
    own->unlinked[shard]++;
    own->unlinked_sum++;
}

bool
shm_own_has_unlinked(struct shm_tx *tx)
{
    return tx->own && own_state(tx)->unlinked_sum > 0;
}

bool
shm_own_take_unlinked(struct shm_tx *tx, unsigned shard)
{
    if (!shm_own_has_unlinked(tx) || tx->own->unlinked[shard] == 0)
        return false;
    tx->own->unlinked[shard]--;
    tx->own->unlinked_sum--;
    return true;
}

void
shm_own_close(struct shm_tx *tx)
{
    if (tx->own)
        free(tx->own->part);
    free(tx->own);
    tx->own = NULL;
}
