/* memory.c - the limits of clients' memory (see memory.h).
 *
 * A look costs a sum over the slots' numbers; only beyond a limit are the clients' records copied and sorted, and the largest
 * marked until what is left fits. The marks are the records' kill words, which each client's own worker acts on; who is marked
 * counts no more. Until they are gone, or where all are spared, the sum stays beyond the limit: then the next look is the regular
 * one, unless it has grown by much. A single client that grows beyond everything within a turn is judged by its own worker at once.
 */
#include "worker/memory.h"

#include <malloc.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/buf_limit.h"
#include "runtime/clients/clients.h"
#include "runtime/exec/multi.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/reserve.h"
#include "runtime/server/part.h"
#include "runtime/value/type_cold.h"
#include "shm/tx/shm_tx_record.h"
#include "worker/disconnect.h"

#define CLIENTS_LIMIT_MIN (128u << 10) /* less, and nobody could set it back; as in Redis */
#define GROWTH_LOOK (64u << 10)       /* beyond a limit: more than at the last look, for another one */
#define CREDIT_MIN (1 << 20)          /* bytes of traffic between two measurements, at least */
#define GROWTH_PART 4u                /* of the spare bytes: a buffer may get this beyond its need, */
#define GROWTH_MIN (256u << 10)       /* and gets so many bytes at least */
#define HEAP_SPARE (128 << 20)        /* bytes: once fewer are spare, the C library maps pieces */
#define MAPPED_BYTES (4 << 20)        /* of this size; by itself it keeps up to 32 MB in its heap */
#define REAL_TIMES 2                  /* a large buffer also has a piece or a copy in shared memory */
#define UNREAD_PART 2u                /* of the spare bytes: with more unread replies a client waits */
#define READER_WAIT_S 2.0
#define TIGHT_TIMES 4                 /* the cushion: with less to spare, each regular look measures */

/* maxmemory-clients in bytes; 0: none. A percentage is kept as a negative number. */
static uint64_t
clients_limit(const struct worker *w)
{
    int64_t limit = config_number(&w->engine, PARAM_MAXMEMORY_CLIENTS);
    uint64_t memory = (uint64_t)config_number(&w->engine, PARAM_MAXMEMORY);
    uint64_t bytes = limit >= 0 ? (uint64_t)limit : memory / 100 * (uint64_t)-limit;
    return bytes > 0 && bytes < CLIENTS_LIMIT_MIN ? CLIENTS_LIMIT_MIN : bytes;
}

uint64_t
memory_client_limit(const struct worker *w, uint32_t session_flags)
{
    uint64_t limit = clients_limit(w), share = w->engine.control->private_limit;
    return limit && limit < share && !(session_flags & SESSION_NO_EVICT) ? limit : share;
}

bool
memory_is_too_much(const struct worker *w, uint64_t bytes, uint32_t session_flags)
{
    return bytes > memory_client_limit(w, session_flags);
}

static uint64_t
sum_of_all(const struct worker *w)
{
    const struct shm_region *r = w->engine.region;
    uint64_t sum = 0;
    for (unsigned s = 0; s < r->nslots; s++)
        sum += atomic_load_explicit(&r->header->private_bytes[s], memory_order_relaxed);
    return sum;
}

bool
memory_awaits_reader(struct conn *c)
{
    const struct control_sh *control = c->worker->engine.control;
    const uint64_t room = MIN((uint64_t)MAX(reserve_spare(control), 0), control->private_limit);
    if (conn_unsent(c) + sum_of_all(c->worker) - c->session.out_bytes <= room / UNREAD_PART)
        return false;
    c->does_not_read |= worker_now(c->worker) - c->active > READER_WAIT_S;
    return !c->does_not_read;
}

static int
by_memory(const void *a, const void *b)
{
    uint64_t x = ((const struct client_view *)a)->copy.memory, y = ((const struct client_view *)b)->copy.memory;
    return x < y ? 1 : x > y ? -1 : 0;
}

/* Marks the largest until the rest is within the limit. */
static void
close_largest(struct worker *w, uint64_t limit, bool spare)
{
    struct control_slot_sh *own = &w->engine.control->slot[w->engine.slot];
    size_t n = 0;
    uint64_t sum = 0, before;
    struct client_view *all = clients_all(&w->engine, &n);
    for (size_t i = 0; all && i < n; i++)
        sum += all[i].copy.memory;
    before = sum;
    if (all)
        qsort(all, n, sizeof *all, by_memory);
    for (size_t i = 0; all && i < n && sum > limit; i++) {
        if ((spare && (all[i].copy.flags & SESSION_NO_EVICT)) ||
            (all[i].copy.flags & (SESSION_REPLICA | SESSION_PRIMARY)))
            continue;
        sum -= all[i].copy.memory;
        if (!clients_kill(&w->engine, &all[i]))
            continue;
        atomic_store(&own->evicted_clients, atomic_load(&own->evicted_clients) + 1);
        disconnect_largest(w, &all[i], before, limit);
    }
    free(all);
}

/* Is no worker before this one serving? */
static bool
is_first(const struct worker *w)
{
    for (unsigned s = 0; s < w->engine.slot; s++)
        if (atomic_load(&w->engine.region->slots[s].state) == SHM_PROC_UP)
            return false;
    return true;
}

static void
look(struct worker *w, uint64_t sum)
{
    uint64_t limit = clients_limit(w), share = w->engine.control->private_limit;
    w->memory_seen = sum;
    if (limit && sum > limit)
        close_largest(w, limit, true);
    if (sum > share)
        close_largest(w, share, false);
}

/* ---- the memory limit (runtime/memory/reserve.h) ---- */

/* Buffers grow no faster than this. */
static uint64_t
traffic(const struct worker *w)
{
    const struct control_slot_sh *own = &w->engine.control->slot[w->engine.slot];
    return atomic_load_explicit(&own->bytes_in, memory_order_relaxed) +
        atomic_load_explicit(&own->bytes_out, memory_order_relaxed) + w->private_bytes;
}

static int64_t
measure(struct worker *w)
{
    usage_publish_memory(&w->engine);
    return reserve_measure(&w->engine);
}

static void
free_unused(struct worker *w)
{
    if (w->memory_is_short)
        rooms_free(&w->rooms);
    if (!w->engine.exec.busy && !w->engine.tx.active) { /* else a script is using them */
        type_cold_free_buffers();
        shm_tx_record_free(&w->engine.tx);
    }
    malloc_trim(0);
}

/* One command may build a reply of any size, before the next measurement. Near the limit a buffer
 * gets less than it asks for, so that it asks again before it has filled all that is spare. It
 * leaves the cushion to the smaller buffers of other workers, which do not ask. */
static size_t
allow_growth(void *arg, size_t len, size_t least, size_t wanted)
{
    struct worker *w = arg;
    const size_t cushion = (size_t)reserve_cushion(w->engine.control);
    if (reserve_spare(w->engine.control) < HEAP_SPARE) { /* in the heap, realloc would hold it twice */
        mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES);
        mallopt(M_TRIM_THRESHOLD, 2 * MAPPED_BYTES);
    }
    if (least <= cushion)
        return MIN(wanted, cushion);
    const size_t most = MIN(wanted, least + reserve_share(w->engine.control, 0, GROWTH_PART));
    if (reserve_claim(&w->engine, most - len, (int64_t)cushion))
        return most;
    rooms_limit(&w->rooms, 0);
    malloc_trim(0);
    least = MIN(wanted, least + GROWTH_MIN);
    return reserve_claim(&w->engine, least - len, (int64_t)cushion) ? least : 0;
}

void
memory_start(struct worker *w)
{
    buf_set_limit(allow_growth, w);
}

/* Clients may always have the cushion, because closing them frees nothing else. */
static void
keep_limit(struct worker *w)
{
    const int64_t cushion = reserve_cushion(w->engine.control);
    int64_t spare = measure(w);
    /* The next large reply may be built in another process, which cannot use these rooms. */
    rooms_limit(&w->rooms, (size_t)MAX((spare + (int64_t)w->rooms.bytes - cushion) / 3, 0));
    w->memory_is_short = spare < cushion;
    if (w->memory_is_short || reserve_is_short(w->engine.control)) {
        free_unused(w);
        spare = measure(w);
    }
    const int64_t sum = spare < 0 ? (int64_t)sum_of_all(w) : 0;
    if (sum > cushion)
        close_largest(w, (uint64_t)MAX(sum + spare / REAL_TIMES, cushion), false);
    const int64_t credit = spare / (2 * REAL_TIMES * (int64_t)w->engine.control->workers);
    w->memory_due = traffic(w) + (uint64_t)MAX(credit, CREDIT_MIN);
}

/* Others may have taken what was spare. A worker at rest gives up its buffers early, because a busy
 * one would not wait for it. */
static void
look_at_limit(struct worker *w)
{
    const struct control_sh *c = w->engine.control;
    const bool rests = traffic(w) == w->memory_traffic;
    if (reserve_spare(c) >= TIGHT_TIMES * reserve_cushion(c) && !w->memory_is_short)
        return;
    if (rests)
        rooms_free(&w->rooms);
    w->memory_traffic = traffic(w);
    keep_limit(w);
}

void
memory_look(struct worker *w)
{
    look_at_limit(w);
    if (is_first(w))
        look(w, sum_of_all(w));
    w->memory_seen = 0;
}

/* The worker's clients hold so many bytes more than before. */
static void
add(struct worker *w, uint64_t bytes)
{
    w->private_bytes += bytes;
    atomic_store_explicit(
        &w->engine.region->header->private_bytes[w->engine.slot], w->private_bytes, memory_order_relaxed);
}

/* How many of a client's bytes hold a large request or transaction (EVICT_LARGE_REQUEST). */
static uint64_t
large_request_bytes(const struct conn *c, uint64_t bytes)
{
    const struct session *s = &c->session;
    if (bytes + c->parser.wanted <= EVICT_LARGE_REQUEST)
        return 0;
    bytes = bytes - buf_pending(&c->out) - parts_session_memory(s) + (s->multi ? s->multi->bytes : 0);
    return bytes + c->parser.wanted > EVICT_LARGE_REQUEST ? bytes : 0;
}

/* The housekeeper reads both sums at any time, and must never take a large request for other memory. */
static void
set_bytes(struct conn *c, uint64_t bytes, uint64_t of_request)
{
    struct session *s = &c->session;
    _Atomic uint64_t *requests = &c->worker->engine.control->slot[c->worker->engine.slot].large_requests;
    if (of_request > s->room.request_bytes)
        atomic_fetch_add(requests, of_request - s->room.request_bytes);
    add(c->worker, bytes - s->memory); /* a smaller one wraps, and so does the sum */
    if (of_request < s->room.request_bytes)
        atomic_fetch_sub(requests, s->room.request_bytes - of_request);
    s->memory = bytes;
    s->room.request_bytes = of_request;
}

void
memory_note(struct conn *c)
{
    struct session *s = &c->session;
    size_t bytes = conn_bytes(c), in = conn_unparsed(c), out = conn_unsent(c);
    if (__builtin_expect(bytes == s->memory && in == s->in_bytes && out == s->out_bytes, 1))
        return;
    c->worker->memory_grew |= bytes > s->memory;
    set_bytes(c, bytes, large_request_bytes(c, bytes));
    s->in_bytes = in;
    s->in_free = rooms_bytes(&c->in) - c->in.len;
    s->out_bytes = out;
    clients_update_buffers(s);
}

void
memory_forget(struct conn *c)
{
    set_bytes(c, 0, 0);
}

void
memory_turn(struct worker *w)
{
    if (__builtin_expect(traffic(w) >= w->memory_due, 0))
        keep_limit(w);
    /* acquire: the parameters are at least as new; pairs with settle() in config.c */
    uint64_t generation = atomic_load_explicit(&w->engine.control->config.generation, memory_order_acquire);
    if (__builtin_expect(!w->memory_grew && generation == w->memory_config, 1))
        return;
    uint64_t sum = sum_of_all(w);
    if (generation != w->memory_config || sum > w->memory_seen + GROWTH_LOOK || w->memory_seen == 0)
        look(w, sum);
    w->memory_grew = false;
    w->memory_config = generation;
    evict_for_buffers(&w->engine, w->private_bytes);
}
