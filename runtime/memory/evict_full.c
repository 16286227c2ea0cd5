/* evict_full.c - room in a full region (see evict_full.h).
 *
 * What is lacking is not bytes, but a free block of one size in one shard, or a free span. So nothing
 * is counted here: some keys go, and the command tries again.
 */
#include "runtime/memory/evict_full.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "runtime/call/session.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"
#include "shm/shm_alloc.h"
#include "shm/shm_cut.h"
#include "shm/shm_hollow.h"
#include "shm/shm_reclaim.h"
#include "shm/shm_span.h"

#define SMALL_MAX (16u << 10)  /* bytes of a command whose room may be a few blocks of its shard */
#define OWN_ROUNDS 8u          /* of keys of the shard, before others' go */
#define SHARD_PART 128u        /* of the shard's bytes goes at once */
#define ROUND_BYTES (1u << 20) /* of all shards */
#define ROUND_NS 200000        /* for a round */
#define MOVING_PART 4u         /* of what is lent lies idle: the housekeeper moves it together, */
#define MOVING_NS 20000000     /* and so long is waited before more keys go */
#define SPARE_PATIENCE_US 200u /* for the lock of a shard with empty spans */
#define VAIN_NS 100000000
#define UNKNOWN_PART                                                                               \
    2u /* of the data that are left may have gone for what EXEC or a script writes */

/* The housekeeper frees, gathers and looks for empty spans: it is to begin at once. */
static void
wake_housekeeper(struct shm_region *r)
{
    atomic_fetch_add(&r->header->commit_wanted, 1);
    syscall(SYS_futex, &r->header->commit_wanted, FUTEX_WAKE, 1, NULL, NULL, 0);
}

static uint64_t
bytes_of(const struct cmd *c)
{
    uint64_t sum = 0;
    for (int i = 0; i < c->argc; i++)
        sum += c->argv[i].len;
    return sum;
}

/* Until when this process waits for nothing that is only in quarantine: it did, and was refused all the same.
 * In a full region the index leaves a span there now and then, and each refusal would wait for it. */
static int64_t vain_ns;

static bool
is_being_freed(const struct cmd *c, int64_t now_ns)
{
    const struct shm_region *r = c->engine->region;
    bool waits = now_ns > vain_ns || !(c->row->flags & CMD_DENYOOM); /* it may take data away */
    return shm_reclaim_has_unlinked(r) || (waits && shm_reclaim_is_under_way(r));
}

/* Does so much lie idle in spans which are lent that moving entries together gives whole ones? */
static bool
much_lies_idle(const struct shm_region *r)
{
    uint64_t spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT, used = 0;
    uint64_t free = atomic_load(&r->header->free_spans) + shm_hollow_spans(r->header);
    uint64_t lent = free < spans ? (spans - free) * SHM_SPAN_BYTES : 0;
    for (unsigned i = 0; i <= shm_region_common(r); i++)
        used += *(const volatile uint64_t *)&r->shards[i].used_bytes;
    return lent > used && lent - used > lent / MOVING_PART + lent / (4 * MOVING_PART);
}

/* Frees what is unlinked, until there is some free memory or the time is over. */
static enum evict_full
reclaim(struct engine *e, int64_t until_ns)
{
    while (evict_reclaim(e) && clock_ns() < until_ns)
        if (!shm_span_is_scarce(e->region))
            return EVICT_FULL_NOW;
    return EVICT_FULL_LATER;
}

/* Keys of the shard that lacked memory. */
static bool
evict_own(struct cmd *c, uint64_t bytes, int64_t until_ns)
{
    struct engine *e = c->engine;
    unsigned shard = c->nkeys == 1 ? c->keys[0].shard : e->tx.lacking;
    if (shard >= e->region->nshards)
        return false;
    uint64_t part = *(volatile uint64_t *)&e->region->shards[shard].used_bytes / SHARD_PART;
    return evict_of(e, shard, part > bytes ? part : bytes, until_ns) > 0;
}

/* Only in a command's first rounds, because other workers may empty spans again and again. */
static bool
take_empty_spans(struct cmd *c, uint64_t bytes)
{
    struct session *s = c->session;
    if (s->short_rounds >= OWN_ROUNDS)
        return false;
    c->tx->urgent = true; /* the journal may use the reserve */
    /* If there are none, the housekeeper may have taken them since the command failed. */
    if (!shm_alloc_give_all_spare(c->tx, SPARE_PATIENCE_US) &&
        (s->short_rounds > 0 || bytes > SMALL_MAX || shm_span_is_scarce(c->engine->region)))
        return false;
    s->short_rounds++;
    vain_ns = 0; /* spans that go through the quarantine are worth waiting for */
    return true;
}

/* Keys of all shards: for as much as the command brings, then slowly, as the housekeeper gets on. */
static enum evict_full
evict_others(struct cmd *c, uint64_t bytes, int64_t now_ns)
{
    struct session *s = c->session;
    bool pays = s->short_freed < bytes;
    wake_housekeeper(c->engine->region);
    if (!pays && much_lies_idle(c->engine->region) && now_ns < s->short_next_ns)
        return EVICT_FULL_LATER;
    s->short_next_ns = now_ns + MOVING_NS;
    uint64_t freed = evict_of(c->engine, EVICT_ANYWHERE, ROUND_BYTES, now_ns + ROUND_NS);
    s->short_freed += freed;
    return pays && freed > 0 && s->short_freed >= bytes ? EVICT_FULL_NOW : EVICT_FULL_LATER;
}

static enum evict_full
make_room(struct cmd *c, int64_t now_ns)
{
    struct session *s = c->session;
    struct shm_region *r = c->engine->region;
    uint64_t bytes = bytes_of(c);
    if (is_being_freed(c, now_ns)) {
        wake_housekeeper(r);
        return reclaim(c->engine, now_ns + ROUND_NS);
    }
    if (take_empty_spans(c, bytes))
        return EVICT_FULL_NOW;
    if (bytes <= SMALL_MAX && s->short_rounds++ < OWN_ROUNDS &&
        evict_own(c, bytes, now_ns + ROUND_NS))
        return EVICT_FULL_NOW;
    if (shm_cut_give_way(r))
        return EVICT_FULL_LATER;
    if (evict_may(c->engine))
        return evict_others(c, bytes, now_ns);
    /* the last of what was unlinked may have been freed since the command found none */
    bool has_some = !shm_span_is_scarce(r) && s->short_rounds++ < OWN_ROUNDS;
    return has_some ? EVICT_FULL_LATER : EVICT_FULL_REFUSE;
}

/* What EXEC and scripts write shows only while they run. One impossible write must not empty the store. */
static bool
takes_too_much(const struct cmd *c)
{
    const struct shm_region *r = c->engine->region;
    uint64_t data = 0;
    if (c->row->flags & CMD_WRITE)
        return false;
    for (unsigned i = 0; i < r->nshards; i++)
        data += *(const volatile uint64_t *)&r->shards[i].used_bytes;
    return c->session->short_freed > data / UNKNOWN_PART;
}

/* Can it ever fit, and has it not waited for too long? */
static bool
may_wait(const struct cmd *c, int64_t now_ns)
{
    const struct session *s = c->session;
    return !c->tx->bare && bytes_of(c) < shm_region_room(c->engine->region) && !takes_too_much(c) &&
        (s->short_ns == 0 || now_ns - s->short_ns < EVICT_FULL_MAX_S * 1000000000LL);
}

enum evict_full
evict_full(struct cmd *c)
{
    int64_t now_ns = clock_ns();
    bool urgent = c->tx->urgent;
    if (!may_wait(c, now_ns))
        return EVICT_FULL_REFUSE;
    if (c->session->short_ns == 0)
        c->session->short_ns = now_ns;
    enum evict_full result = make_room(c, now_ns);
    if (result == EVICT_FULL_REFUSE)
        vain_ns = now_ns + VAIN_NS;
    c->tx->urgent = urgent; /* the transactions in between had other rights */
    return result;
}
