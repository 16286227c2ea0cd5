/* stats.c - numbers of commands (see stats.h).
 *
 * Rows get their numbers in the order of the command table, found again through a small hash of the row's address. A bucket
 * is chosen by the leading bits of the time, four for each power of two. Sums over all slots skip those whose generation is
 * older than the last reset. Error codes are few: a slot's table is searched from its beginning.
 */
#include "runtime/server/stats.h"

#include <string.h>

#include "lib/base/text.h"
#include "lib/base/xassert.h"
#include "runtime/call/command_table.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_back.h"

#define LATER                                                                                      \
    {                                                                                              \
        offsetof(struct stats_sh, bucket), sizeof(((struct stats_sh *)0)->bucket)                  \
    }

/* All children inherit the table of rows. */
static void
start(struct control_sh *c)
{
    (void)c;
    stats_count();
}

/* The server's piece is the replicator's: as in Redis, what a leader sends counts too. */
const struct part part_stats = {.name = "stats",
    .shared = sizeof(struct stats_sh),
    .later = LATER,
    .each = sizeof(struct stats_sh),
    .each_later = LATER,
    .start = start};

#define INDEX 2048u
#define FIRST_POWER 6u /* bucket 0 holds all below 64 ns */

/* ---- rows by number --------------------------------------------------------------------------------------------------- */

static struct {
    const struct command_row *row[STATS_ROWS];
    bool cheap[STATS_ROWS];
    uint16_t index[INDEX]; /* number + 1, by the row's address */
    unsigned count;
} rows;

static unsigned
place_of(const struct command_row *row)
{
    return (unsigned)((uintptr_t)row / 16 * 0x9E3779B1u) % INDEX;
}

static void
add_rows(const struct command_row *row)
{
    for (; row && row->name; row++) {
        unsigned at = place_of(row);
        xassert(rows.count < STATS_ROWS);
        while (rows.index[at])
            at = (at + 1) % INDEX;
        rows.cheap[rows.count] = (row->flags & CMD_FAST) ||
            (row->complexity && strncmp(row->complexity, "O(1)", 4) == 0);
        rows.row[rows.count++] = row;
        rows.index[at] = (uint16_t)rows.count;
        add_rows(row->subs); /* one level */
        add_rows(row->own_subs);
    }
}

static void
fill(void)
{
    for (const struct command_row *const *group = command_groups; *group; group++)
        add_rows(*group);
}

unsigned
stats_count(void)
{
    if (rows.count == 0)
        fill();
    return rows.count;
}

const struct command_row *
stats_row(unsigned id)
{
    xassert(id < stats_count());
    return rows.row[id];
}

unsigned
stats_id(const struct command_row *row)
{
    if (rows.count == 0)
        fill();
    unsigned at = place_of(row);
    while (rows.row[rows.index[at] - 1] != row) /* ends: every row of the table is in the index */
        at = (at + 1) % INDEX;
    return rows.index[at] - 1u;
}

bool
stats_is_cheap(const struct command_row *row)
{
    return rows.cheap[stats_id(row)];
}

/* ---- writing ------------------------------------------------------------------------------------------------------------ */

/* Those of a worker's slot; behind the last one stand the replicator's. */
static struct stats_sh *
numbers_of(const struct control_sh *c, unsigned slot)
{
    return slot < c->workers ? part_of_worker(c, PART_stats, slot) : part_shared(c, PART_stats);
}

static struct stats_sh *
own(const struct engine *e)
{
    xassert_debug(
        e->slot < e->control->workers || e->slot == e->control->first_slot[SHM_PROC_REPLICATOR]);
    return numbers_of(e->control, e->slot);
}

static void
add(_Atomic uint64_t *to, uint64_t n)
{
    atomic_store_explicit(
        to, atomic_load_explicit(to, memory_order_relaxed) + n, memory_order_relaxed);
}

void
stats_refresh(struct engine *e)
{
    struct stats_sh *s = own(e);
    uint64_t now = atomic_load_explicit(&e->control->stats_generation, memory_order_acquire);
    if (atomic_load_explicit(&s->generation, memory_order_relaxed) == now)
        return;
    for (unsigned id = 0; id < STATS_ROWS; id++)
        if (atomic_load_explicit(
                &s->row[id].calls, memory_order_relaxed)) /* others' may have no memory */
            memset(s->bucket[id], 0, sizeof s->bucket[id]);
    memset(s->row, 0, sizeof s->row);
    memset(s->error, 0, sizeof s->error);
    memset(s->wait, 0, sizeof s->wait);
    atomic_store_explicit(&s->generation, now, memory_order_release);
}

static unsigned
bucket_of(uint64_t ns)
{
    if (ns < 1u << FIRST_POWER)
        return 0;
    unsigned power = 63u - (unsigned)__builtin_clzll(ns);
    unsigned bucket = (power - FIRST_POWER) * 4 + (unsigned)(ns >> (power - 2) & 3) + 1;
    return bucket < STATS_BUCKETS ? bucket : STATS_BUCKETS - 1;
}

uint64_t
stats_bucket_top(unsigned bucket)
{
    if (bucket == 0)
        return (1u << FIRST_POWER) - 1;
    unsigned power = (bucket - 1) / 4 + FIRST_POWER;
    return (1ull << power) + (((uint64_t)(bucket - 1) % 4 + 1) << (power - 2)) - 1;
}

void
stats_calls(struct engine *e, unsigned id, uint64_t n, uint64_t ns, bool histogram)
{
    struct stats_sh *s = own(e);
    if (__builtin_expect(atomic_load_explicit(&s->row[id].calls, memory_order_relaxed) == 0, 0) &&
        !shm_back(e->region, s->bucket[id], sizeof s->bucket[id]))
        return; /* no memory for its first call: not counted */
    add(&s->row[id].calls, n);
    add(&s->row[id].ns, ns);
    if (histogram)
        add(&s->bucket[id][bucket_of(n == 1 ? ns : ns / n)], n);
}

void
stats_waited(struct engine *e, unsigned id, uint64_t ns, uint64_t all_ns, bool histogram)
{
    struct stats_sh *s = own(e);
    if (atomic_load_explicit(&s->row[id].calls, memory_order_relaxed) == 0)
        return; /* its call was not counted, and its buckets may have no memory */
    add(&s->row[id].ns, ns);
    if (histogram)
        add(&s->bucket[id][bucket_of(all_ns)], 1);
}

void
stats_rejected(struct engine *e, unsigned id)
{
    add(&own(e)->row[id].rejected, 1);
}

void
stats_failed(struct engine *e, unsigned id)
{
    add(&own(e)->row[id].failed, 1);
}

static const char other_codes[STATS_CODE_MAX] = "OTHER";

void
stats_error(struct engine *e, const char *text, size_t n, bool of_script)
{
    struct stats_sh *s = own(e);
    const char *blank = memchr(text, ' ', n < STATS_CODE_MAX - 1 ? n : STATS_CODE_MAX - 1);
    size_t len = blank ? (size_t)(blank - text) : 0;
    static const char capitals[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ_-";
    if (len == 0 || (of_script ? text_first_invalid(text, len) : strspn(text, capitals)) < len) {
        text = "ERR";
        len = strlen(text);
    }
    for (unsigned i = 0; i < STATS_ERRORS; i++) {
        struct stats_error_sh *error = &s->error[i];
        if (i + 1 == STATS_ERRORS) {
            text = other_codes;
            len = strlen(text);
        }
        if (atomic_load_explicit(&error->count, memory_order_relaxed) == 0)
            memcpy(error->code, text, len); /* the rest is zero */
        else if (strlen(error->code) != len || memcmp(error->code, text, len) != 0)
            continue;
        atomic_store_explicit(&error->count,
            atomic_load_explicit(&error->count, memory_order_relaxed) + 1, memory_order_release);
        return;
    }
}

void
stats_wait_add(struct engine *e, unsigned event, uint64_t count, uint64_t ns)
{
    stats_refresh(e); /* a worker whose clients all wait runs no batch that would do it */
    add(&own(e)->wait[event].count, count);
    add(&own(e)->wait[event].ns, ns);
}

/* ---- reading ------------------------------------------------------------------------------------------------------------ */

/* The numbers of a slot; NULL: they are from before the last reset. */
static const struct stats_sh *
current(const struct engine *e, unsigned slot)
{
    const struct stats_sh *s = numbers_of(e->control, slot);
    uint64_t now = atomic_load_explicit(&e->control->stats_generation, memory_order_acquire);
    return atomic_load_explicit(&s->generation, memory_order_acquire) == now ? s : NULL;
}

struct stats_sum
stats_sum(const struct engine *e, unsigned id)
{
    struct stats_sum sum = {0};
    for (unsigned slot = 0; slot <= e->control->workers; slot++) {
        const struct stats_sh *s = current(e, slot);
        if (!s)
            continue;
        sum.calls += atomic_load_explicit(&s->row[id].calls, memory_order_relaxed);
        sum.ns += atomic_load_explicit(&s->row[id].ns, memory_order_relaxed);
        sum.rejected += atomic_load_explicit(&s->row[id].rejected, memory_order_relaxed);
        sum.failed += atomic_load_explicit(&s->row[id].failed, memory_order_relaxed);
    }
    return sum;
}

uint64_t
stats_histogram(const struct engine *e, unsigned id, uint64_t bucket[STATS_BUCKETS])
{
    uint64_t n = 0;
    memset(bucket, 0, STATS_BUCKETS * sizeof *bucket);
    for (unsigned slot = 0; slot <= e->control->workers; slot++) {
        const struct stats_sh *s = current(e, slot);
        bool any = s && atomic_load_explicit(&s->row[id].calls, memory_order_relaxed) != 0;
        for (unsigned b = 0; any && b < STATS_BUCKETS; b++) {
            uint64_t count = atomic_load_explicit(&s->bucket[id][b], memory_order_relaxed);
            bucket[b] += count;
            n += count;
        }
    }
    return n;
}

uint64_t
stats_histogram_of_all(const struct engine *e, uint64_t bucket[STATS_BUCKETS])
{
    uint64_t all = 0;
    memset(bucket, 0, STATS_BUCKETS * sizeof *bucket);
    for (unsigned id = 0; id < stats_count(); id++) {
        uint64_t one[STATS_BUCKETS];
        uint64_t calls = stats_sum(e, id).calls ? stats_histogram(e, id, one) : 0;
        for (unsigned b = 0; calls && b < STATS_BUCKETS; b++)
            bucket[b] += one[b];
        all += calls;
    }
    return all;
}

uint64_t
stats_percentile_ns(const uint64_t bucket[STATS_BUCKETS], uint64_t calls, double percent)
{
    double wanted = (double)calls * percent / 100;
    uint64_t sum = 0;
    unsigned b = 0;
    while (b + 1 < STATS_BUCKETS && (double)(sum += bucket[b]) < wanted)
        b++;
    return stats_bucket_top(b);
}

static unsigned
add_error(struct stats_errors *out, unsigned n, const char code[STATS_CODE_MAX], uint64_t count)
{
    unsigned at = 0;
    while (at < n && strncmp(out[at].code, code, STATS_CODE_MAX) != 0)
        at++;
    if (at == n && n + 1 >= STATS_ERRORS && code != other_codes)
        return add_error(out, n, other_codes, count);
    if (at == n) {
        memcpy(out[at].code, code, STATS_CODE_MAX);
        out[at].code[STATS_CODE_MAX - 1] = '\0';
        out[at].count = 0;
        n++;
    }
    out[at].count += count;
    return n;
}

unsigned
stats_errors(const struct engine *e, struct stats_errors out[STATS_ERRORS])
{
    unsigned n = 0;
    for (unsigned slot = 0; slot <= e->control->workers; slot++) {
        const struct stats_sh *s = current(e, slot);
        for (unsigned i = 0; s && i < STATS_ERRORS; i++) {
            uint64_t count = atomic_load_explicit(
                &s->error[i].count, memory_order_acquire); /* the code stands before it */
            if (count == 0)
                break;
            n = add_error(out, n, s->error[i].code, count);
        }
    }
    return n;
}

struct stats_wait
stats_wait_sum(const struct engine *e, unsigned event)
{
    struct stats_wait sum = {0};
    for (unsigned slot = 0; slot < e->control->workers; slot++) {
        const struct stats_sh *s = current(e, slot);
        if (!s)
            continue;
        sum.count += atomic_load_explicit(&s->wait[event].count, memory_order_relaxed);
        sum.ns += atomic_load_explicit(&s->wait[event].ns, memory_order_relaxed);
    }
    return sum;
}

void
stats_reset(struct engine *e)
{
    atomic_fetch_add(&e->control->stats_generation, 1);
    stats_refresh(e);
}
