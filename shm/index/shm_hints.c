/* shm_hints.c - see shm_hints.h. */
#include "shm/index/shm_hints.h"

#include <sys/param.h>

#include "shm/shm_crash.h"

#define READ_MAX 12 /* buckets; if the hints ask for more, they are rebuilt */

static uint64_t
all_buckets(const struct shm_segment_sh *s)
{
    return (1ull << s->buckets) - 1;
}

static bool
has_hints(const struct shm_region *r, const struct shm_segment_sh *s)
{
    return s->hint_run == r->run;
}

uint64_t
shm_hints_before(const struct shm_region *r, const struct shm_segment_sh *s, int64_t ms)
{
    if (!has_hints(r, s))
        return all_buckets(s);
    const uint16_t last = shm_table_hint(s, ms - 1);
    uint64_t buckets = 0;
    for (unsigned b = 0; b < s->buckets; b++)
        buckets |= (uint64_t)(s->bucket[b].hint <= last) << b;
    return buckets;
}

bool
shm_hints_allow(
    const struct shm_region *r, const struct shm_segment_sh *s, unsigned bucket, int64_t ms)
{
    return !has_hints(r, s) || s->bucket[bucket].hint <= shm_table_hint(s, ms);
}

uint64_t
shm_hints_next(
    const struct shm_region *r, const struct shm_segment_sh *s, uint64_t read, int64_t first_ms)
{
    if (__builtin_popcountll(read) > READ_MAX)
        return all_buckets(s) & ~read;
    uint64_t left = shm_hints_before(r, s, first_ms) & ~read;
    if (left == 0)
        return 0;
    unsigned earliest = (unsigned)__builtin_ctzll(left);
    for (; left != 0; left &= left - 1) {
        const unsigned b = (unsigned)__builtin_ctzll(left);
        if (s->bucket[b].hint < s->bucket[earliest].hint)
            earliest = b;
    }
    return 1ull << earliest;
}

/* The hints are most exact just after the base. Kept keys that have expired need no exact one. */
static int64_t
choose_base(const struct shm_segment_sh *s, const int64_t *earliest_ms, int64_t now_ms)
{
    int64_t first_ms = SHM_NEVER;
    for (unsigned b = 0; b < s->buckets; b++)
        first_ms = MIN(first_ms, earliest_ms[b]);
    return first_ms == SHM_NEVER ? now_ms : MAX(first_ms, now_ms);
}

/* The stores are volatile, so a killed process has made them in this order. */
void
shm_hints_raise(const struct shm_region *r, struct shm_segment_sh *s, uint64_t read,
    const int64_t earliest_ms[SHM_SEGMENT_BUCKETS_MAX], int64_t now_ms)
{
    volatile struct shm_segment_sh *stored = s;
    const bool has_read_all = read == all_buckets(s);
    xassert(r->run != 0 && (has_read_all || has_hints(r, s)));
    if (has_read_all) {
        stored->hint_run = 0; /* the old hints would mean other times with the new base */
        SHM_POINT();
        stored->hint_base_ms = choose_base(s, earliest_ms, now_ms);
        atomic_signal_fence(memory_order_seq_cst);
    }
    for (; read != 0; read &= read - 1) {
        const unsigned b = (unsigned)__builtin_ctzll(read);
        SHM_POINT();
        stored->bucket[b].hint = shm_table_hint(s, earliest_ms[b]);
    }
    stored->hint_run = r->run;
}
