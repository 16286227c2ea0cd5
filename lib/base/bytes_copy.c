/* bytes_copy.c - see bytes_copy.h. */
#include "lib/base/bytes_copy.h"

#include "lib/base/bytes.h"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define LINE 64u        /* of the processor's cache */
#define AHEAD 2048u     /* bytes: copying so many takes longer than a read from memory */
#define READ_AHEAD 512u /* bytes; little, because nothing prefetches the first ones */

static inline void
copy_line(char *to, const char *from)
{
    bytes16 a = bytes_load16(from), b = bytes_load16(from + 16);
    bytes16 c = bytes_load16(from + 32), d = bytes_load16(from + 48);
    bytes_store16(to, a);
    bytes_store16(to + 16, b);
    bytes_store16(to + 32, c);
    bytes_store16(to + 48, d);
}

/* The first and the last 64 bytes go to any address. Between them, and over a part of them, each
 * step fills a line. A large value is seldom in the cache, and the processor's own prefetcher starts
 * slowly in every page. So both halves are read side by side, and ahead. */
void
bytes_copy_long(char *to, const char *from, size_t n)
{
    const size_t first = LINE - (uintptr_t)to % LINE, half = (n - first) / (2 * LINE) * LINE;
    copy_line(to, from);
    for (size_t at = first; at < first + half; at += LINE) {
        __builtin_prefetch((const void *)((uintptr_t)from + at + READ_AHEAD));
        __builtin_prefetch((const void *)((uintptr_t)from + at + half + READ_AHEAD));
        copy_line(to + at, from + at);
        copy_line(to + at + half, from + at + half);
    }
    const size_t rest = first + 2 * half;
    if (rest + LINE < n)
        copy_line(to + rest, from + rest);
    copy_line(to + n - LINE, from + n - LINE);
}

/* An ordinary store first reads its line from memory, only to overwrite it. Non-temporal stores do
 * not, but they have no place in the order of the others. */
void
bytes_copy_past_cache(char *to, const char *from, size_t n)
{
#ifdef __SSE2__
    for (size_t at = 0; at < n; at += LINE) {
        const __m128i *f = (const __m128i *)(const void *)(from + at);
        __m128i *t = (__m128i *)(void *)(to + at);
        __m128i a = _mm_loadu_si128(f), b = _mm_loadu_si128(f + 1);
        __m128i c = _mm_loadu_si128(f + 2), d = _mm_loadu_si128(f + 3);
        _mm_stream_si128(t, a);
        _mm_stream_si128(t + 1, b);
        _mm_stream_si128(t + 2, c);
        _mm_stream_si128(t + 3, d);
    }
#else
    memcpy(to, from, n);
#endif
}

/* The processor's own prefetcher stops at every 4 KiB. This one goes on beyond the end, where the
 * next leaf of a value mostly lies; a prefetch cannot fault. */
void
bytes_copy_prefetching(char *to, const char *from, size_t n)
{
    for (size_t at = 0; at < n; at += LINE) {
        __builtin_prefetch((const void *)((uintptr_t)to + at + AHEAD), 1, 2);
        copy_line(to + at, from + at);
    }
}

/* Measured with SETs of 1 MiB: on an AMD EPYC non-temporal stores save up to a quarter of the time.
 * On an Intel Xeon prefetching takes a sixth less time than they do. */
void
bytes_copy_cold(char *to, const char *from, size_t n)
{
#ifdef __SSE2__
    if (!__builtin_cpu_is("intel")) {
        bytes_copy_past_cache(to, from, n);
        return;
    }
#endif
    bytes_copy_prefetching(to, from, n);
}

void
bytes_copy_cold_end(void)
{
#ifdef __SSE2__
    _mm_sfence();
#endif
}
