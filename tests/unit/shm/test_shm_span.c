/* test_shm_span.c - finding and counting free spans, with the tables of a large region alone. */
#include <criterion/criterion.h>
#include <sys/mman.h>

#include "shm/alloc/shm_span.h"

#define EXTENTS 131072ul /* 256 GB */
#define SPANS (EXTENTS * SHM_SPANS_PER_EXTENT)

static void *
zeros(size_t bytes)
{
    void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    cr_assert_neq(p, MAP_FAILED);
    return p;
}

static struct shm_region
full_region(void)
{
    struct shm_region r = {.header = zeros(4096),
        .extent_hints = zeros(EXTENTS * sizeof(uint32_t)),
        .span_words = zeros(SPANS * sizeof(uint64_t))};
    r.base = (char *)r.header;
    r.header->extents = EXTENTS;
    r.header->committed_extents = EXTENTS;
    r.header->committed_limit = EXTENTS;
    r.header->spans = SPANS;
    return r;
}

static void
make_free(struct shm_region *r, uint64_t span)
{
    cr_assert(shm_span_swap(r, span, 0, shm_span_word(1, 0, 0, SHM_SPAN_FREE)));
}

static uint64_t
claim(struct shm_region *r)
{
    uint64_t rover = EXTENTS, word;
    return shm_span_claim(r, 0, SHM_CLASS_WHOLE, &rover, &word);
}

Test(span, claims_from_the_front_and_misses_none)
{
    struct shm_region r = full_region();
    uint64_t n = 0;
    for (uint64_t span = 0; span < SPANS; span += 9973, n++)
        make_free(&r, span);
    for (uint64_t span = 0; span < SPANS; span += 9973, n--) {
        cr_assert_eq(shm_span_available(&r), n);
        cr_assert_eq(claim(&r), span);
    }
    cr_assert_eq(claim(&r), UINT64_MAX);
}

Test(span, reads_no_hint_of_the_full_part)
{
    struct shm_region r = full_region();
    make_free(&r, SPANS - 1);
    cr_assert_eq(mprotect(r.extent_hints, EXTENTS * sizeof(uint32_t) / 8 * 7, PROT_NONE), 0);
    cr_assert_eq(shm_span_count_free(&r), 1);
    cr_assert(shm_span_has_more_than(&r, 0) && !shm_span_has_more_than(&r, 1));
    cr_assert_eq(claim(&r), SPANS - 1);
}

/* An older program keeps no sums, and a process may die between a hint and its sum. */
Test(span, recount_and_audit_repair_the_sums)
{
    struct shm_region r = full_region();
    uint64_t cursor = 0;
    for (uint64_t extent = 1; extent <= 2; extent++) {
        r.span_words[extent * SHM_SPANS_PER_EXTENT] = shm_span_word(1, 0, 0, SHM_SPAN_FREE);
        r.extent_hints[extent] = 1;
        if (extent == 1)
            shm_span_recount(&r);
        else
            shm_span_audit(&r, &cursor, 4096, 0);
        cr_assert_eq(claim(&r), extent * SHM_SPANS_PER_EXTENT);
    }
}
