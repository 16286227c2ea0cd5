/* test_shm_stream.c - the replication stream's bytes: what was appended is read, whatever was
 * trimmed, however short memory is, and wherever a writer died. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/rand.h"
#include "fixture.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_recover.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_stream.h"

#define PIECE_MAX 100000u

static char
byte_at(uint64_t n)
{
    return (char)(n * 2654435761u >> 13);
}

static bool
append(struct shm_stream *s, size_t n)
{
    static char piece[PIECE_MAX];
    uint64_t at = shm_stream_place(s->sh).end;
    for (size_t i = 0; i < n; i++)
        piece[i] = byte_at(at + i);
    bool ok = shm_stream_append(s, piece, n);
    shm_stream_publish(s, at + n + 1);
    return ok;
}

/* All that is kept is right, and what is older is refused. */
static void
check(const struct shm_region *r, const struct shm_stream_sh *sh)
{
    static char out[PIECE_MAX];
    uint64_t first = atomic_load(&sh->first), end = shm_stream_place(sh).end;
    cr_assert_leq(first, end);
    for (uint64_t at = first; at < end;) {
        size_t n = shm_stream_read(r, sh, at, out, 77777);
        cr_assert(n > 0 && n <= 77777, "%zu bytes at %lu of %lu", n, at, end);
        for (size_t i = 0; i < n; i++, at++)
            cr_assert_eq(out[i], byte_at(at), "byte %lu", at);
    }
    cr_assert_eq(shm_stream_read(r, sh, end, out, 10), 0);
    cr_assert(end == 0 || shm_stream_place(sh).mark == end + 1);
    if (first > 0)
        cr_assert_eq(shm_stream_read(r, sh, first - 1, out, 10), SIZE_MAX);
}

/* Spans that are the stream's: as many as it says, so none is lost. */
static void
check_spans(const struct shm_region *r, const struct shm_stream_sh *sh)
{
    uint64_t n = 0, end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = 0; s < end; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        n += shm_span_word_state(word) == SHM_SPAN_USED &&
            shm_span_word_owner(word) == SHM_STREAM_OWNER;
    }
    cr_assert_eq(n * SHM_SPAN_BYTES, shm_stream_memory(sh), "%lu spans for %lu .. %lu", n,
        atomic_load(&sh->first), shm_stream_place(sh).end);
}

static struct shm_stream_sh *
shared(void)
{
    return mmap(NULL, sizeof(struct shm_stream_sh), PROT_READ | PROT_WRITE,
        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

Test(stream, keeps_what_was_appended_and_not_trimmed)
{
    struct fixture f;
    struct shm_stream s;
    struct shm_stream_sh *sh = shared();
    struct rand random = {{7, 8}};
    fixture_open(&f, 24);
    shm_stream_take_over(&s, &f.region, sh, 0);
    for (int i = 0; i < 500; i++) {
        cr_assert(append(&s, 1 + rand_below(&random, i % 10 ? 3000 : PIECE_MAX)));
        if (i % 7 == 0)
            shm_stream_trim(&s, shm_stream_place(sh).end - rand_below(&random, 500000));
        if (i % 50 == 0)
            check(&f.region, sh);
        check_spans(&f.region, sh);
    }
    check(&f.region, sh);
    fixture_check(&f);
    fixture_close(&f);
}

Test(stream, gives_up_its_oldest_bytes_where_memory_is_short)
{
    struct fixture f;
    struct shm_stream s;
    struct shm_stream_sh *sh = shared();
    fixture_open(&f, 2);
    shm_stream_take_over(&s, &f.region, sh, 0);
    for (int i = 0; i < 100; i++)
        cr_assert(append(&s, PIECE_MAX));
    cr_assert(atomic_load(&sh->first) > 0 && shm_stream_place(sh).end == 100ull * PIECE_MAX);
    check(&f.region, sh);
    check_spans(&f.region, sh);
    cr_assert(shm_span_count_free(&f.region) > 0, "writers of data find spans all the same");
    fixture_close(&f);
}

Test(stream, goes_on_anywhere_after_a_reset)
{
    struct fixture f;
    struct shm_stream s;
    struct shm_stream_sh *sh = shared();
    fixture_open(&f, 24);
    shm_stream_take_over(&s, &f.region, sh, 0);
    append(&s, PIECE_MAX);
    shm_stream_reset(&s, 123456789012345, 123456789012346);
    check_spans(&f.region, sh);
    cr_assert(append(&s, PIECE_MAX));
    cr_assert_eq(atomic_load(&sh->first), 123456789012345);
    check(&f.region, sh);
    check_spans(&f.region, sh);
    fixture_close(&f);
}

/* A writer that must not wait gets all spans before it appends, and never those of kept bytes. */
Test(stream, reserves_only_spans_that_are_free)
{
    struct fixture f;
    struct shm_stream s;
    struct shm_stream_sh *sh = shared();
    struct rand random = {{9, 10}};
    fixture_open(&f, 2);
    shm_stream_take_over(&s, &f.region, sh, 0);
    cr_assert(shm_stream_reserve(&s, 0) && shm_stream_memory(sh) == 0);
    size_t n = SHM_SPAN_BYTES; /* the second piece begins exactly with a span */
    for (; shm_stream_reserve(&s, n); n = 1 + rand_below(&random, PIECE_MAX)) {
        const uint64_t free_spans = shm_span_count_free(&f.region);
        cr_assert(shm_stream_reserve(&s, n) && append(&s, n));
        cr_assert_eq(shm_span_count_free(&f.region), free_spans);
        check_spans(&f.region, sh);
    }
    cr_assert(atomic_load(&sh->first) == 0 && s.at > PIECE_MAX);
    check(&f.region, sh);
    cr_assert(append(&s, n), "the owner goes on with the spans of a reservation that has failed");
    check(&f.region, sh);
    check_spans(&f.region, sh);
    fixture_close(&f);
}

#define LAP ((uint64_t)SHM_STREAM_SPANS * SHM_SPAN_BYTES)
#define LAPS 4u

static void
check_laps(const struct shm_region *r, const struct shm_stream_sh *sh, uint64_t first)
{
    for (uint64_t lap = 0, got; lap < LAPS; lap++) {
        size_t n = shm_stream_read(r, sh, lap * LAP, (char *)&got, sizeof got);
        cr_assert(lap < first ? n == SIZE_MAX : n == sizeof got && got == lap, "lap %lu", lap);
    }
}

/* As if all between these bytes had been written, which takes 12 GB. */
Test(stream, keeps_spans_that_share_a_bucket)
{
    struct fixture f;
    struct shm_stream s;
    struct shm_stream_sh *sh = shared();
    fixture_open(&f, 24);
    shm_stream_take_over(&s, &f.region, sh, 0);
    for (uint64_t lap = 0; lap < LAPS; lap++) {
        s.at = lap * LAP;
        cr_assert(shm_stream_append(&s, (const char *)&lap, sizeof lap));
        shm_stream_publish(&s, 0);
    }
    check_laps(&f.region, sh, 0);
    memset(sh->span, 0, sizeof sh->span); /* as an upgrade does */
    shm_stream_take_over(&s, &f.region, sh, 0);
    check_laps(&f.region, sh, 0);
    shm_stream_trim(&s, LAP);
    check_laps(&f.region, sh, 1);
    atomic_store(&sh->first, 2 * LAP); /* a writer has died while it trimmed */
    shm_stream_take_over(&s, &f.region, sh, 0);
    check_laps(&f.region, sh, 2);
    shm_stream_reset(&s, LAPS * LAP, 0);
    check_spans(&f.region, sh);
    fixture_close(&f);
}

#ifdef KVSTASH_CRASH_POINTS

/* Appends, trims, appends: dies at the n-th point. False: it came to its end. */
static bool
die_at(struct fixture *f, struct shm_stream_sh *sh, uint64_t n)
{
    int status;
    pid_t pid = fork();
    cr_assert(pid >= 0);
    if (pid == 0) {
        struct shm_stream s;
        shm_crash_arm(n);
        shm_stream_take_over(&s, &f->region, sh, 1);
        append(&s, 70000);
        shm_stream_trim(&s, shm_stream_place(sh).end - 40000);
        append(&s, 50000);
        _exit(0);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    return WIFSIGNALED(status);
}

Test(stream, a_writers_death_loses_nothing_that_counted)
{
    struct fixture f;
    struct shm_stream_sh *sh = shared();
    struct shm_stream s;
    unsigned deaths = 0;
    fixture_open(&f, 24);
    shm_stream_take_over(&s, &f.region, sh, 0);
    append(&s, 90000);
    for (uint64_t n = 1; die_at(&f, sh, n); n++, deaths++) {
        cr_assert(shm_recover_slot(&f.region, 1, 0));
        shm_span_sweep(&f.region, 1);
        check(&f.region, sh);
        shm_stream_take_over(&s, &f.region, sh, 0);
        check(&f.region, sh);
        check_spans(&f.region, sh);
        cr_assert(append(&s, 1000));
        check(&f.region, sh);
    }
    cr_assert_gt(deaths, 20);
    fixture_close(&f);
}

/* The next writer finds the spans that the dead one has reserved, or they are free again. */
Test(stream, goes_on_after_a_death_in_a_reservation)
{
    struct fixture f;
    struct shm_stream_sh *sh = shared();
    struct shm_stream s;
    int status = 0;
    uint64_t point = 1;
    fixture_open(&f, 24);
    shm_stream_take_over(&s, &f.region, sh, 0);
    for (; point == 1 || WIFSIGNALED(status); point++) {
        const pid_t pid = fork();
        if (pid == 0) {
            struct shm_tx tx;
            if (!shm_tx_open(&tx, &f.region, 1))
                _exit(3);
            s.slot = 1;
            shm_crash_arm(point);
            _exit(shm_stream_reserve(&s, 2 * SHM_SPAN_BYTES) ? 0 : 2);
        }
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        cr_assert(shm_recover_slot(&f.region, 1, 0));
        shm_stream_take_over(&s, &f.region, sh, 0);
        check_spans(&f.region, sh);
        cr_assert(append(&s, 40000));
        check(&f.region, sh);
        check_spans(&f.region, sh);
    }
    cr_assert(WEXITSTATUS(status) == 0 && point > 4);
    fixture_check(&f);
    fixture_close(&f);
}

/* The stream goes on at its old end or at the new place, and no span is lost. */
Test(stream, goes_on_after_a_death_in_a_reset)
{
    struct fixture f;
    struct shm_stream_sh *sh = shared();
    struct shm_stream s;
    int status = 0;
    fixture_open(&f, 2);
    shm_stream_take_over(&s, &f.region, sh, 0);
    cr_assert(append(&s, 40000));
    for (uint64_t point = 1; point == 1 || WIFSIGNALED(status); point++) {
        const uint64_t end = s.at, at = end + 1000000;
        const pid_t pid = fork();
        if (pid == 0) {
            shm_crash_arm(point);
            shm_stream_reset(&s, at, at + 1);
            _exit(0);
        }
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        shm_stream_take_over(&s, &f.region, sh, 0);
        cr_assert((s.at == end || s.at == at) && atomic_load(&sh->first) == s.at);
        cr_assert(append(&s, 40000));
        check(&f.region, sh);
        check_spans(&f.region, sh);
    }
    fixture_close(&f);
}

#endif
