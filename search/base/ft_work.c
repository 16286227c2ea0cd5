/* ft_work.c - memory, steps and errors of one piece of search work (see ft_work.h). */
#include "search/base/ft_work.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/rand.h"
#include "lib/base/sort_steps.h"
#include "lib/base/test_record.h"

#define ALIGNMENT 16u
#define RADIX_MIN 96u /* fewer items are sorted by insertion */
#define CHUNK_BYTES 16384u
#ifdef __SANITIZE_ADDRESS__
#define SHARED_MAX 0u /* each allocation has its own chunk, whose bounds the sanitizer knows */
#else
#define SHARED_MAX (CHUNK_BYTES / 4)
#endif

struct ft_chunk {
    struct ft_chunk *next;
    _Alignas(ALIGNMENT) char bytes[];
};

struct ft_cleanup {
    struct ft_cleanup *next;
    void (*release)(void *arg);
    void *arg;
};

void
ft_work_begin(struct ft_work *w, ft_report_fn *report, void *arg)
{
    *w = (struct ft_work){.report = report, .arg = arg, .memory_max = FT_MEMORY_MAX};
}

static void
arena_release(struct ft_arena *a, struct ft_arena mark)
{
    while (a->chunks != mark.chunks) {
        struct ft_chunk *chunk = a->chunks;
        a->chunks = chunk->next;
        free(chunk);
    }
    *a = mark;
}

void
ft_work_end(struct ft_work *w)
{
    for (; w->cleanups; w->cleanups = w->cleanups->next)
        w->cleanups->release(w->cleanups->arg);
    arena_release(&w->lasting, (struct ft_arena){0});
    arena_release(&w->scratch, (struct ft_arena){0});
}

/* ---- failures and steps ---- */

void
ft_work_stop(struct ft_work *w, enum ft_stop why, const char *format, ...)
{
    w->steps = FT_REPORT_STEPS; /* the next ft_step takes the slow path */
    if (w->stop)
        return;
    w->stop = why;
    va_list args;
    va_start(args, format);
    vsnprintf(w->error, sizeof w->error, format, args);
    va_end(args);
    for (char *c = w->error; *c; c++)
        if ((unsigned char)*c < ' ')
            *c = ' ';
}

bool
ft_work_report(struct ft_work *w)
{
    if (w->stop)
        return false;
    uint64_t steps = w->steps;
    w->steps = 0;
    return !w->report || w->report(w->arg, steps) || ft_fail_owner(w);
}

/* ---- memory ---- */

static char *
arena_add_chunk(struct ft_work *w, struct ft_arena *a, size_t bytes)
{
    if (bytes > w->memory_max || w->lasting.bytes + w->scratch.bytes > w->memory_max - bytes) {
        ft_fail(w, "The query needs more than %zu MiB of memory: narrow it", w->memory_max >> 20);
        return NULL;
    }
    struct ft_chunk *chunk = malloc(sizeof *chunk + bytes);
    if (!chunk) {
        ft_fail_memory(w);
        return NULL;
    }
    chunk->next = a->chunks;
    a->chunks = chunk;
    a->bytes += bytes;
    return chunk->bytes;
}

static void *
arena_take(struct ft_work *w, struct ft_arena *a, size_t count, size_t size)
{
    size_t bytes;
    if (__builtin_mul_overflow(count, size, &bytes))
        bytes = SIZE_MAX;
    if (bytes + !bytes > SHARED_MAX)
        return arena_add_chunk(w, a, bytes);
    bytes = (bytes + !bytes + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    if ((size_t)(a->end - a->free) < bytes) {
        char *fresh = arena_add_chunk(w, a, CHUNK_BYTES);
        if (!fresh)
            return NULL;
        a->free = fresh;
        a->end = fresh + CHUNK_BYTES;
    }
    a->free += bytes;
    return a->free - bytes;
}

void *
ft_alloc_raw(struct ft_work *w, size_t count, size_t size)
{
    return arena_take(w, &w->lasting, count, size);
}

void *
ft_alloc(struct ft_work *w, size_t count, size_t size)
{
    void *items = ft_alloc_raw(w, count, size);
    return items ? memset(items, 0, count * size) : NULL;
}

void *
ft_scratch(struct ft_work *w, size_t count, size_t size)
{
    return arena_take(w, &w->scratch, count, size);
}

void
ft_scratch_release(struct ft_work *w, struct ft_arena mark)
{
    arena_release(&w->scratch, mark);
}

/* An array has room up to the next power of two, so its count tells when it is full. */
void *
ft_grow(struct ft_work *w, void *items, size_t count, size_t size)
{
    if ((count & (count - 1)) == 0) {
        void *larger = ft_alloc_raw(w, count ? 2 * count : 1, size);
        if (!larger)
            return NULL;
        items = count ? memcpy(larger, items, count * size) : larger;
    }
    memset((char *)items + count * size, 0, size);
    return items;
}

bool
ft_keep(struct ft_work *w, struct ft_text *text)
{
    char *copy = ft_alloc_raw(w, text->len + 1, 1);
    if (!copy)
        return false;
    if (text->len)
        memcpy(copy, text->bytes, text->len);
    copy[text->len] = 0;
    text->bytes = copy;
    return true;
}

bool
ft_defer(struct ft_work *w, void (*release)(void *arg), void *arg)
{
    struct ft_cleanup *cleanup = ft_alloc_raw(w, 1, sizeof *cleanup);
    if (!cleanup)
        return false;
    *cleanup = (struct ft_cleanup){w->cleanups, release, arg};
    w->cleanups = cleanup;
    return true;
}

static void
count_sort_steps(void *work)
{
    ft_step(work, 4096);
}

bool
ft_sort(struct ft_work *w, void *items, size_t count, size_t size,
    int (*compare)(const void *a, const void *b, void *arg), void *arg)
{
    if (count > 1)
        sort_steps(items, count, size, compare, arg, count_sort_steps, w);
    return !w->stop;
}

static void
sort_by_insertion(struct ft_keyed *items, uint32_t count)
{
    for (uint32_t i = 1, at; i < count; i++) {
        const struct ft_keyed moved = items[i];
        for (at = i; at > 0 && items[at - 1].key > moved.key; at--)
            items[at] = items[at - 1];
        items[at] = moved;
    }
}

/* False: all keys have the same byte there, and nothing was copied. */
static bool
sort_by_byte(const struct ft_keyed *from, struct ft_keyed *to, uint32_t count, unsigned shift)
{
    uint32_t places[256] = {0};
    for (uint32_t i = 0; i < count; i++)
        places[from[i].key >> shift & 0xff]++;
    if (places[from->key >> shift & 0xff] == count)
        return false;
    for (uint32_t byte = 0, sum = 0; byte < 256; byte++) {
        sum += places[byte];
        places[byte] = sum - places[byte];
    }
    for (uint32_t i = 0; i < count; i++)
        to[places[from[i].key >> shift & 0xff]++] = from[i];
    return true;
}

bool
ft_sort_keyed(struct ft_work *w, struct ft_keyed *items, uint32_t count)
{
    if (count < RADIX_MIN) {
        sort_by_insertion(items, count);
        return ft_step(w, count);
    }
    struct ft_arena mark = w->scratch;
    struct ft_keyed *halves[2] = {items, ft_scratch(w, count, sizeof *items)};
    bool moved = false;
    for (unsigned shift = 0; halves[1] && shift < 64 && ft_step(w, count); shift += 8)
        moved ^= sort_by_byte(halves[moved], halves[!moved], count, shift);
    if (moved)
        memcpy(items, halves[1], count * sizeof *items);
    ft_scratch_release(w, mark);
    return !w->stop;
}

/* ---- texts ---- */

int
ft_text_compare(struct ft_text a, struct ft_text b)
{
    size_t shared = a.len < b.len ? a.len : b.len;
    int order = shared ? memcmp(a.bytes, b.bytes, shared) : 0;
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

bool
ft_text_begins(struct ft_text text, struct ft_text prefix)
{
    return text.len >= prefix.len && bytes_equal(text.bytes, prefix.bytes, prefix.len);
}

static bool
is_white(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

struct ft_text
ft_text_trim(struct ft_text text)
{
    while (text.len && is_white(text.bytes[text.len - 1]))
        text.len--;
    for (; text.len && is_white(*text.bytes); text.len--)
        text.bytes++;
    return text;
}

bool
ft_text_split(struct ft_text *rest, struct ft_text separators, struct ft_text *piece)
{
    if (!rest->bytes)
        return false;
    size_t n = separators.len ? 0 : rest->len;
    while (n < rest->len && !memchr(separators.bytes, rest->bytes[n], separators.len))
        n++;
    *piece = (struct ft_text){rest->bytes, n};
    *rest = n < rest->len ? (struct ft_text){rest->bytes + n + 1, rest->len - n - 1}
                          : (struct ft_text){0};
    return true;
}

uint64_t
ft_text_hash(struct ft_text text, uint64_t seed)
{
    return XXH3_64bits_withSeed(text.bytes, text.len, seed);
}

uint64_t
ft_hash_seed(void)
{
    static struct rand state;
    if ((state.s[0] | state.s[1]) == 0)
        state.s[0] = test_record_seed();
    return rand_next(&state);
}

bool
ft_text_is(struct ft_text text, const char *keyword)
{
    return text.len == strlen(keyword) &&
        (!text.len || !strncasecmp(text.bytes, keyword, text.len));
}
