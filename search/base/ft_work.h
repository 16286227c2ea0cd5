/* ft_work.h - what one piece of search work needs: memory, a count of its steps, and its error.
 *
 *     struct ft_work work;
 *     ft_work_begin(&work, report, arg);
 *     if (!ft_request_read(...  &work) || !ft_search_run(... &work))
 *         ... work.stop says why; work.error is the text for the client
 *     ft_work_end(&work);                         frees all that was allocated from it
 *
 * A step is about the time for one posting: a few nanoseconds. Every loop whose length a client
 * chooses counts its steps, and the owner hears of them every FT_REPORT_STEPS. So the owner can
 * show progress, look at the clock, or stop the work to move it to another process.
 *
 * The first failure stays. Every function of the library that returns false or NULL has stopped
 * the work, unless its comment gives that result another meaning.
 *
 * Process: any, in one thread. Locks: none, here and in all of the library.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_WORK_H
#define KVSTASH_SEARCH_BASE_FT_WORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/bytes.h"

#define FT_REPORT_STEPS 16384u
#define FT_MEMORY_MAX ((size_t)512 << 20) /* bytes that one query may allocate */
#define FT_ERROR_MAX 320u

/* Bytes without a NUL behind them. Where a text is optional, bytes is NULL if it is absent. */
struct ft_text {
    const char *bytes;
    size_t len;
};
#define FT_TEXT(literal) ((struct ft_text){literal, sizeof(literal) - 1})
/* The arguments for "%.*s" in an error; a long text is cut. */
#define FT_SHOW(text) (int)((text).len < 100 ? (text).len : 100), ((text).len ? (text).bytes : "")

struct ft_pair {
    struct ft_text name, value;
};

enum ft_stop {
    FT_STOP_NONE,
    FT_STOP_ERROR,  /* bad input, or a limit */
    FT_STOP_OWNER,  /* a callback of the owner returned false */
    FT_STOP_MEMORY, /* private memory is short */
};

/* Gets the steps since its last call. False stops the work. */
typedef bool ft_report_fn(void *arg, uint64_t steps);

struct ft_chunk;
struct ft_cleanup;

/* Memory that is handed out from chunks, and freed all at once. */
struct ft_arena {
    struct ft_chunk *chunks;
    char *free, *end; /* the unused part of the newest shared chunk */
    size_t bytes;     /* of all chunks */
};

struct ft_work {
    ft_report_fn *report; /* may be NULL */
    void *arg;
    uint64_t steps;    /* since the last report */
    size_t memory_max; /* FT_MEMORY_MAX, unless the owner changes it */
    struct ft_arena lasting, scratch;
    struct ft_cleanup *cleanups;
    enum ft_stop stop;
    /* Once stopped: the whole error for the client, without "-" and without line breaks. Like
     * those of RediSearch it has no "ERR" in front. */
    char error[FT_ERROR_MAX];
};

void ft_work_begin(struct ft_work *w, ft_report_fn *report, void *arg);
void ft_work_end(struct ft_work *w);

/* Stops the work, unless it has stopped before. The functions below do the same and return false;
 * they are inline so that the compiler sees that. */
void ft_work_stop(struct ft_work *w, enum ft_stop why, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline bool
ft_false(void)
{
    return false;
}

#define ft_fail(w, ...) (ft_work_stop(w, FT_STOP_ERROR, __VA_ARGS__), ft_false())

static inline bool
ft_fail_memory(struct ft_work *w)
{
    ft_work_stop(w, FT_STOP_MEMORY, "OOM not enough private memory for the search");
    return false;
}

static inline bool
ft_fail_owner(struct ft_work *w)
{
    ft_work_stop(w, FT_STOP_OWNER, "The search was interrupted");
    return false;
}

/* For the reason that has stopped another work. */
static inline bool
ft_fail_as(struct ft_work *w, const struct ft_work *other)
{
    ft_work_stop(w, other->stop, "%s", other->error);
    return false;
}

/* For something of RediSearch that kv-stash leaves out. */
static inline bool
ft_fail_unsupported(struct ft_work *w, const char *what)
{
    return ft_fail(w, "%s is not supported by kv-stash", what);
}

/* The slow part of ft_step. */
bool ft_work_report(struct ft_work *w);
/* Counts steps. False: the work has stopped. */
static inline bool
ft_step(struct ft_work *w, uint64_t steps)
{
    w->steps += steps;
    return __builtin_expect(w->steps < FT_REPORT_STEPS, 1) || ft_work_report(w);
}

/* Memory for `count` items that lasts until ft_work_end, aligned to 16; ft_alloc zeroes it. */
void *ft_alloc(struct ft_work *w, size_t count, size_t size);
void *ft_alloc_raw(struct ft_work *w, size_t count, size_t size);
/* For an array that grows by ones from NULL: the array, with a zeroed item behind its `count`. */
void *ft_grow(struct ft_work *w, void *items, size_t count, size_t size);
/* Replaces *text by a copy that lasts until ft_work_end, and has a NUL behind it. */
bool ft_keep(struct ft_work *w, struct ft_text *text);
/* Memory for a while, not zeroed. ft_scratch_release frees what was taken since the caller copied
 * w->scratch as a mark; marks are released in the reverse order of their taking. */
void *ft_scratch(struct ft_work *w, size_t count, size_t size);
void ft_scratch_release(struct ft_work *w, struct ft_arena mark);
/* Has ft_work_end call release(arg). */
bool ft_defer(struct ft_work *w, void (*release)(void *arg), void *arg);

/* A stable sort that counts its steps. */
bool ft_sort(struct ft_work *w, void *items, size_t count, size_t size,
    int (*compare)(const void *a, const void *b, void *arg), void *arg);

struct ft_keyed {
    uint64_t key;
    uint32_t item;
};
/* The same by keys, in a fifth of the time: a radix sort. */
bool ft_sort_keyed(struct ft_work *w, struct ft_keyed *items, uint32_t count);

static inline bool
ft_text_equal(struct ft_text a, struct ft_text b)
{
    return a.len == b.len && bytes_equal(a.bytes, b.bytes, a.len);
}

/* By bytes, as memcmp; a prefix comes first. */
int ft_text_compare(struct ft_text a, struct ft_text b);
bool ft_text_begins(struct ft_text text, struct ft_text prefix);
/* Without the white space at both ends. */
struct ft_text ft_text_trim(struct ft_text text);
/* Takes the bytes up to the first one of `separators` off *rest. False: *rest is used up. */
bool ft_text_split(struct ft_text *rest, struct ft_text separators, struct ft_text *piece);
uint64_t ft_text_hash(struct ft_text text, uint64_t seed);
/* A seed that clients cannot guess, for a hash table. */
uint64_t ft_hash_seed(void);
/* Is it this keyword, in any case? */
bool ft_text_is(struct ft_text text, const char *keyword);

#endif
