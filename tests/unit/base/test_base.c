/* test_base.c - buffers, checksums, shares of a core. */
#include <criterion/criterion.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/buf.h"
#include "lib/base/bytes.h"
#include "lib/base/bytes_copy.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/keyslot.h"
#include "lib/base/large.h"
#include "lib/base/murmur.h"
#include "lib/base/slice.h"
#include "types/sketch/t_digest.h"

Test(crc, check_values)
{
    cr_assert_eq(crc64(0, "123456789", 9), 0xe9c6d914c4b8d9caull);
    cr_assert_eq(crc64(crc64(0, "1234", 4), "56789", 5), 0xe9c6d914c4b8d9caull);
}

/* By tables, by folding, whole or in pieces: the same at every length and alignment. */
Test(crc, all_ways_agree)
{
    static uint8_t bytes[700];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i * i * 31 + i * 7 + 1);
    for (size_t n = 0; n + 8 < sizeof bytes; n++) {
        const uint8_t *p = bytes + n % 8;
        uint64_t whole = crc64(n, p, n);
        cr_assert_eq(whole, crc64_tables(n, p, n), "%zu bytes", n);
        cr_assert_eq(whole, crc64(crc64(n, p, n / 3), p + n / 3, n - n / 3), "%zu bytes in two pieces", n);
    }
}

/* ---- slots of keys -------------------------------------------------------------------------- */

/* As the specification has it, bit by bit. */
static uint16_t
crc16_of(const char *bytes, size_t n)
{
    unsigned crc = 0;
    for (size_t i = 0; i < n; i++) {
        crc ^= (unsigned)(uint8_t)bytes[i] << 8;
        for (int bit = 0; bit < 8; bit++)
            crc = (crc & 0x8000 ? crc << 1 ^ 0x1021 : crc << 1) & 0xFFFF;
    }
    return (uint16_t)crc;
}

Test(keyslot, of_every_length)
{
    char key[120];
    cr_assert_eq(crc16_of("123456789", 9), 0x31c3);
    cr_assert_eq(keyslot_crc16(0, "123456789", 9), 0x31c3);
    for (size_t i = 0; i < sizeof key; i++)
        key[i] = (char)(i * 37 + 129); /* no { among them */
    for (size_t n = 0; n < sizeof key - 8; n++)
        cr_assert_eq(keyslot_of(key + n % 8, n), crc16_of(key + n % 8, n) % 16384, "%zu bytes", n);
}

/* The tag counts, whole or in pieces, wherever these end. */
Test(keyslot, of_tags)
{
    static const struct {
        const char *key, *counts;
    } cases[] = {{"{user1000}.following", "user1000"}, {"foo{}{bar}", "foo{}{bar}"},
        {"foo{{bar}}zap", "{bar"}, {"foo{bar}{zap}", "bar"}, {"}{", "}{"}, {"{", "{"}, {"a}b{c}d", "c"},
        {"no tag in a key that is long { at all", "no tag in a key that is long { at all"},
        {"{a tag that takes more than eight bytes}", "a tag that takes more than eight bytes"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *key = cases[i].key;
        size_t n = strlen(key);
        unsigned slot = crc16_of(cases[i].counts, strlen(cases[i].counts)) % 16384;
        cr_assert_eq(keyslot_of(key, n), slot, "%s", key);
        for (size_t a = 0; a <= n; a++)
            for (size_t b = a; b <= n; b++) {
                struct keyslot k = {0};
                keyslot_add(&k, key, a);
                keyslot_add(&k, key + a, b - a);
                keyslot_add(&k, key + b, n - b);
                cr_assert_eq(keyslot_end(&k), slot, "%s in pieces at %zu and %zu", key, a, b);
            }
    }
}

/* Each byte counts, at every length, and none behind the end. */
Test(bytes, equal)
{
    for (size_t n = 0; n <= 40; n++) {
        char a[42] = {0}, b[42] = {0};
        for (size_t i = 0; i < n; i++)
            a[i] = b[i] = (char)('a' + i % 26);
        b[n] = 1;
        cr_assert(bytes_equal(a, b, n), "%zu bytes", n);
        for (size_t i = 0; i < n; i++) {
            b[i] ^= 0x40;
            cr_assert_not(bytes_equal(a, b, n), "byte %zu of %zu", i, n);
            b[i] ^= 0x40;
        }
    }
}

Test(bytes, copy)
{
    char from[200], to[202];
    for (size_t i = 0; i < sizeof from; i++)
        from[i] = (char)(i + 1);
    for (size_t n = 0; n < sizeof from; n++) {
        memset(to, 0, sizeof to);
        bytes_copy(to + 1, from, n);
        cr_assert(memcmp(to + 1, from, n) == 0, "%zu bytes", n);
        cr_assert(to[0] == 0 && to[1 + n] == 0, "%zu bytes, and no other", n);
    }
}

Test(bytes, copy_long)
{
    static char from[600], to[800];
    for (size_t i = 0; i < sizeof from; i++)
        from[i] = (char)(i * 7 + i / 256 + 1);
    for (size_t n = 64; n < 500; n++)
        for (size_t at = 1; at < 130; at += 9) {
            memset(to, 0, sizeof to);
            bytes_copy_long(to + at, from + n % 5, n);
            cr_assert(memcmp(to + at, from + n % 5, n) == 0, "%zu bytes", n);
            cr_assert(to[at - 1] == 0 && to[at + n] == 0, "%zu bytes, and no other", n);
        }
}

static void
expect_cold_copies(void (*copy)(char *to, const char *from, size_t n))
{
    static char from[600], to[600] __attribute__((aligned(64)));
    for (size_t i = 0; i < sizeof from; i++)
        from[i] = (char)(i * 7 + 1);
    for (size_t n = 0; n <= 512; n += 64) {
        memset(to, 0, sizeof to);
        copy(to + 16, from + n % 5, n);
        bytes_copy_cold_end();
        cr_assert_arr_eq(to + 16, from + n % 5, n);
        cr_assert(to[15] == 0 && to[16 + n] == 0, "%zu bytes, and no other", n);
    }
}

Test(bytes, copy_cold)
{
    expect_cold_copies(bytes_copy_cold);
    expect_cold_copies(bytes_copy_past_cache);
    expect_cold_copies(bytes_copy_prefetching);
}

Test(buf, appends_and_consumes)
{
    struct buf b;
    buf_init(&b);
    buf_append_str(&b, "hello ");
    buf_printf(&b, "%d", 42);
    cr_assert_eq(buf_pending(&b), 8);
    buf_consume(&b, 6);
    cr_assert_eq(memcmp(buf_head(&b), "42", 2), 0);
    buf_consume(&b, 2);
    cr_assert_eq(b.off, 0, "an empty buffer starts again at the front");
    buf_destroy(&b);
}

/* Whether a text fits is known only when it was printed: all lengths around the first room. */
Test(buf, prints_across_its_room)
{
    for (int n = 1; n < 600; n++) {
        struct buf b;
        buf_init(&b);
        buf_append_str(&b, "x");
        buf_printf(&b, "%0*d", n, 7);
        buf_printf(&b, "%s", "end");
        cr_assert_eq(buf_pending(&b), (size_t)n + 4);
        cr_assert_eq(memcmp(buf_head(&b) + n, "7end", 4), 0, "%d", n);
        buf_destroy(&b);
    }
}

Test(buf, failure_is_sticky)
{
    struct buf b;
    buf_init(&b);
    buf_append_str(&b, "kept");
    cr_assert_not(buf_reserve(&b, (size_t)-1 / 2));
    buf_append_str(&b, "ignored");
    cr_assert(buf_failed(&b));
    cr_assert_eq(buf_pending(&b), 4);
    buf_destroy(&b);
}

Test(slice, is_had_and_given_back_where_there_are_slices)
{
    if (!slice_set(SLICE_LONG))
        cr_skip_test("this kernel has no slices (before Linux 6.12), or forbids them");
    cr_assert(slice_set(SLICE_USUAL), "needs no privileges");
    cr_assert(slice_set(SLICE_LONG), "nor does it again");
}

static _Atomic bool spinning;

static void *
spin(void *cpu_ns)
{
    struct timespec t;
    while (atomic_load(&spinning))
        ;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    *(int64_t *)cpu_ns = t.tv_sec * 1000000000 + t.tv_nsec;
    return NULL;
}

/* Work in pieces of 20 us for so long; its processor time. */
static int64_t
work_in_pieces(int64_t ns)
{
    struct slice_work work = {0};
    struct timespec t;
    int64_t began = clock_ns(), now = began;
    while (now - began < ns) {
        for (int64_t piece = clock_ns(); clock_ns() - piece < 20000;)
            ;
        now = slice_yield(&work);
    }
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * 1000000000 + t.tv_nsec;
}

/* Without what slice_yield remembers it is 20 us of every 4 ms. */
Test(slice, work_that_gives_the_core_up_has_a_part_of_it_beside_a_thread_that_never_sleeps)
{
    pthread_t other;
    int64_t others_ns = 0;
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    cr_assert_eq(sched_setaffinity(0, sizeof one, &one), 0);
    atomic_store(&spinning, true);
    cr_assert_eq(pthread_create(&other, NULL, spin, &others_ns), 0);
    slice_set(SLICE_LONG);
    int64_t own_ns = work_in_pieces(500000000);
    atomic_store(&spinning, false);
    pthread_join(other, NULL);
    cr_assert_gt(own_ns, others_ns / 10, "%ld ns of work, %ld of the other", (long)own_ns, (long)others_ns);
}

/* ---- hashes and digests of sketches ---------------------------------------------------------- */

/* As others compute them, for tails of all lengths. */
Test(murmur, known_values)
{
    cr_assert_eq(murmur_32("hello", 5, 0), 0xe56129cbu);
    cr_assert_eq(murmur_32("hello world!", 12, 7), 0x5a2e4cbeu);
}

/* Observations 0 .. n - 1 in a mixed order, or all the same: nothing is lost, and the ends are exact. */
static void
check_digest(uint64_t compression, int n, bool alike)
{
    struct t_digest d;
    int64_t weights = 0;
    t_digest_init(&d, compression);
    for (int i = 0; i < n; i++)
        cr_assert_eq(t_digest_add(&d, alike ? 5 : i * 7919ll % n, 1), T_DIGEST_ADDED);
    t_digest_merge(&d);
    for (uint32_t i = 0; i < d.head.merged; i++) {
        weights += d.nodes[i].weight;
        cr_assert(i == 0 || d.nodes[i - 1].mean <= d.nodes[i].mean);
    }
    cr_assert_eq(weights, n);
    cr_assert_lt(d.head.merged, d.head.room);
    for (double share = 0.001; share < 1 && !alike; share += 0.0499) {
        double error = t_digest_quantile(&d, share) / n - share, most = 2.0 / (double)compression;
        cr_assert(error < most && error > -most, "%g: %g", share, error);
    }
    cr_assert_float_eq(t_digest_quantile(&d, 1), alike ? 5 : n - 1, 1e-9);
    t_digest_free(&d);
}

Test(t_digest, keeps_all_observations)
{
    check_digest(100, 100003, false);
    check_digest(10, 20011, false);
    check_digest(5000, 100003, true); /* also quickly */
}

static void
count_rest(void *rests)
{
    ++*(unsigned *)rests;
}

Test(large, moves_in_steps_only_while_deferring)
{
    const size_t n = (3u << 20) + 5, by = 7;
    char *p = malloc(n + by), *was = malloc(n);
    unsigned rests = 0;
    cr_assert(p && was);
    for (size_t i = 0; i < n; i++)
        was[i] = (char)(i % 251);
    large_defer(count_rest, &rests);
    for (int round = 0; round < 2; round++) {
        memcpy(p, was, n);
        large_move_up(p + by, p, n);
        cr_assert_eq(memcmp(p + by, was, n), 0);
        cr_assert_eq(rests, 3);
        large_defer_end();
    }
    free(p);
    free(was);
}

/* A piece that was freed too soon is no longer mapped, or the sanitizer tells. */
Test(large, frees_later_while_deferring)
{
    const size_t n = 40u << 20;
    unsigned rests = 0;
    large_defer(count_rest, &rests);
    char *p[] = {large_realloc(NULL, n), large_realloc(strdup("kept"), n)};
    cr_assert_str_eq(p[1], "kept");
    large_free(NULL);
    for (int i = 0; i < 2; i++) {
        p[i][n - 1] = 'x';
        large_free(p[i]);
    }
    cr_assert(p[0][n - 1] == 'x' && p[1][n - 1] == 'x');
    size_t before = mallinfo2().hblkhd; /* the sanitizer's allocator tells 0 */
    large_defer_end();
    cr_assert(before == 0 || mallinfo2().hblkhd <= before - 2 * n);
}

/* Else realloc cannot move it by mremap, and copies hundreds of megabytes while others wait. */
Test(large, stays_one_mapping)
{
    const size_t n = (64u << 20) + 5;
    char *p = large_realloc(NULL, n), line[512];
    unsigned long from = 0, to = 0;
    FILE *maps = fopen("/proc/self/maps", "r");
    cr_assert(p && maps);
    while (to <= (uintptr_t)p && fgets(line, sizeof line, maps))
        cr_assert_eq(sscanf(line, "%lx-%lx", &from, &to), 2);
    cr_assert(from <= (uintptr_t)p && (uintptr_t)p + n <= to, "%lx-%lx", from, to);
    fclose(maps);
    free(p);
}
