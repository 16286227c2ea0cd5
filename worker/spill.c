/* spill.c - see spill.h. Positions wrap at 32 bits, so the place of a connection is a ring. */
#include "worker/spill.h"

#include <fcntl.h>
#include <unistd.h>

#include "shm/shm_crash.h"

#define AT_ONCE (64u << 10)    /* bytes that a flush copies */
#define STEP_BYTES (32u << 20) /* that a worker copies in regular work, for all its connections, */
#define STEP_S 0.05            /* and not again within this time */
#define MOST_BYTES (1u << 30)  /* unsent; positions that lie further apart cannot be compared */
#define LOAD_BYTES (16u << 20) /* that a successor reads between two signs of progress */
#define PAGE 4096u

/* How many of n bytes from this position on lie before the ring's end. */
static size_t
in_one_run(uint32_t position, size_t n)
{
    uint64_t room = CONN_SPILL_BYTES - position;
    return n < room ? n : (size_t)room;
}

/* Memory that cannot be given back is used again by the descriptor's next copy. */
static void
give_back(int fd, uint32_t position, size_t n)
{
    (void)!fallocate(conn_table_file(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
        conn_table_spill(fd) + position, (off_t)n);
}

static void
publish(struct conn *c, uint32_t copied)
{
    SHM_POINT();
    c->spilled = (uint64_t)CONN_SPILLED << 32 | copied;
    atomic_store_explicit(&c->record->out, c->spilled, memory_order_release);
    SHM_POINT();
}

static bool
needs_copy(const struct conn *c)
{
    size_t unsent = buf_pending(&c->out);
    return c->record && !c->out.lent && unsent > 0 && unsent <= MOST_BYTES;
}

/* Where the replies begin that are neither sent nor copied. */
static uint32_t
first_missing(const struct conn *c)
{
    bool ahead = c->spilled && (int32_t)((uint32_t)c->spilled - c->went) > 0;
    return ahead ? (uint32_t)c->spilled : c->went;
}

/* How many bytes those are. The record counts only replies that no command takes back any more. */
static size_t
missing(const struct conn *c)
{
    uint32_t made = (uint32_t)(atomic_load(&c->record->place) >> 32);
    int32_t n = (int32_t)(made - first_missing(c));
    return n > 0 && c->early == 0 ? (size_t)n : 0;
}

/* Copies up to n missing bytes. Returns how many it has tried. */
static size_t
copy(struct conn *c, size_t n)
{
    uint32_t from = first_missing(c);
    ssize_t written = 0;
    n = in_one_run(from, n);
    xassert(from - c->went + n <= buf_pending(&c->out));
    if (!c->spilled)
        c->spill_start = from - from % PAGE;
    if (n > 0)
        written = pwrite(conn_table_file(), buf_head(&c->out) + (from - c->went), n,
            conn_table_spill(c->session.fd) + from);
    publish(c, from + (written > 0 ? (uint32_t)written : 0));
    return n;
}

void
spill_after_flush(struct conn *c)
{
    if (needs_copy(c))
        copy(c, missing(c) <= AT_ONCE ? missing(c) : 0);
    else
        spill_end(c);
}

static void
give_back_sent(struct conn *c)
{
    size_t n = in_one_run(c->spill_start, (uint32_t)(c->went - c->went % PAGE - c->spill_start));
    if (n > 0)
        give_back(c->session.fd, c->spill_start, n);
    c->spill_start += (uint32_t)n;
}

void
spill_step(struct conn *c)
{
    static ev_tstamp refilled;
    static size_t budget;
    if (!needs_copy(c))
        return;
    if (ev_now(c->worker->loop) - refilled > STEP_S || ev_now(c->worker->loop) < refilled) {
        refilled = ev_now(c->worker->loop);
        budget = STEP_BYTES;
    }
    budget -= copy(c, missing(c) < budget ? missing(c) : budget);
    give_back_sent(c);
}

void
spill_end(struct conn *c)
{
    if (__builtin_expect(!c->spilled, 1))
        return;
    c->spilled = 0;
    if (c->record && !c->out.lent)
        atomic_store_explicit(&c->record->out, 0, memory_order_release);
    spill_discard(c->session.fd);
}

bool
spill_covers(uint64_t word, uint32_t made)
{
    return word >> 32 == CONN_SPILLED && (int32_t)((uint32_t)word - made) >= 0;
}

bool
spill_load(struct conn *c, uint32_t made)
{
    const struct engine *e = &c->worker->engine;
    c->spill_start = c->went - c->went % PAGE;
    publish(c, made); /* the copy may be longer, if a message was cut off (takeover.c) */
    if (!buf_reserve(&c->out, made - c->went))
        return false;
    for (uint32_t at = c->went; at != made;) {
        size_t n = in_one_run(at, made - at < LOAD_BYTES ? made - at : LOAD_BYTES);
        off_t from = conn_table_spill(c->session.fd) + at;
        if (pread(conn_table_file(), c->out.data + c->out.len, n, from) != (ssize_t)n)
            return false;
        c->out.len += n;
        at += (uint32_t)n;
        shm_region_progress(e->region);
    }
    return true;
}

void
spill_discard(int fd)
{
    give_back(fd, 0, CONN_SPILL_BYTES);
}
