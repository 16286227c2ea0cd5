/* refusals.c - see refusals.h. */
#include "runtime/server/refusals.h"

#include "lib/base/clock.h"

_Static_assert(REFUSAL_LIMITS <= SHM_REFUSALS_MAX, "a place for each in the header");

void
refusals_count(struct shm_region *r, enum refusal_limit limit)
{
    struct shm_refusals_sh *s = &r->header->refusals[limit];
    atomic_store_explicit(&s->last_ms, clock_wall_ms(), memory_order_relaxed);
    atomic_fetch_add_explicit(&s->count, 1, memory_order_relaxed);
}

void
refusals_read(const struct shm_region *r, enum refusal_limit limit, struct refusals *to)
{
    const struct shm_refusals_sh *s = &r->header->refusals[limit];
    to->count = atomic_load_explicit(&s->count, memory_order_relaxed);
    to->last_ms = atomic_load_explicit(&s->last_ms, memory_order_relaxed);
}

const char *
refusals_word(enum refusal_limit limit)
{
    static const char *const words[REFUSAL_LIMITS] = {
        [REFUSAL_MAXMEMORY] = "maxmemory",
        [REFUSAL_REGION] = "region",
        [REFUSAL_FILE_SYSTEM] = "file_system",
        [REFUSAL_PROCESS] = "process",
        [REFUSAL_SNAPSHOT] = "snapshot",
        [REFUSAL_LOG] = "log",
        [REFUSAL_DATABASE] = "database",
    };
    return words[limit];
}

enum refusal_limit
refusals_of_region(const struct shm_region *r)
{
    const struct shm_header_sh *h = r->header;
    return atomic_load(&h->committed_limit) < atomic_load(&h->allowed_extents) ? REFUSAL_FILE_SYSTEM
                                                                               : REFUSAL_REGION;
}

enum refusal_limit
refusals_of(const struct shm_tx *tx)
{
    return tx->want == SHM_WANT_HEAP ? REFUSAL_PROCESS : refusals_of_region(tx->region);
}
