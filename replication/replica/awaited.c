/* awaited.c - see awaited.h. */
#include "replication/replica/awaited.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "replication/replica/managed.h"
#include "runtime/config/config.h"

_Static_assert(IN_SYNC_ID == REPLICA_ID, "struct follower_sh has room for a node ID");

static struct awaited_sh *
awaited_shared(const struct engine *e)
{
    return &managed_shared(e->control)->awaited;
}

static struct awaited_copy
read_copy(const struct awaited_sh *a)
{
    for (;;) {
        const uint64_t now = atomic_load(&a->now);
        const struct awaited_copy copy = a->copies[now % 2];
        atomic_thread_fence(memory_order_acquire);
        if (atomic_load(&a->now) == now)
            return copy;
    }
}

struct awaited_copy
awaited_read(const struct engine *e)
{
    return read_copy(awaited_shared(e));
}

unsigned
awaited_count(const struct engine *e)
{
    const struct awaited_sh *a = awaited_shared(e);
    if (!managed_on(e))
        return 0;
    for (;;) {
        const uint64_t now = atomic_load(&a->now);
        const unsigned count = a->copies[now % 2].list.count;
        atomic_thread_fence(memory_order_acquire);
        if (atomic_load(&a->now) == now)
            return count;
    }
}

bool
awaited_is_received(const struct engine *e)
{
    return atomic_load(&awaited_shared(e)->received) != 0;
}

static void
publish_locked(struct awaited_sh *a, const struct awaited_copy *next)
{
    a->copies[(atomic_load(&a->now) + 1) % 2] = *next;
    atomic_fetch_add(&a->now, 1); /* pairs with awaited_read */
}

/* A worker takes its log sequence number, and then reads the list. This function publishes the
 * list, and then reads the newest number. So each write uses the new list, or lies before the
 * barrier. */
void
awaited_take(struct engine *e, const struct awaited_copy *next)
{
    struct awaited_sh *a = awaited_shared(e);
    config_enter(e);
    const struct in_sync_version had = awaited_read(e).version;
    if (in_sync_is_newer(next->version, had))
        publish_locked(a, next);
    if (!in_sync_is_newer(had, next->version) &&
        atomic_load(&a->received) != atomic_load(&a->now)) {
        a->ticket = atomic_load(&e->region->header->ticket) - 1;
        a->barrier = 0;
        atomic_store(&a->received, atomic_load(&a->now));
    }
    config_leave(e);
}

void
awaited_forget(struct engine *e)
{
    struct awaited_sh *a = awaited_shared(e);
    config_enter(e);
    atomic_store(&a->received, 0);
    if (!e->cluster) /* kvstash.token has lost it too */
        a->node[0] = '\0';
    if (atomic_load(&a->now) != 0)
        publish_locked(a, &(struct awaited_copy){0});
    config_leave(e);
}

static bool
is_link_of(const struct downstream_sh *f, const char *id)
{
    return atomic_load(&f->state) == DOWNSTREAM_ONLINE && memcmp(f->node, id, IN_SYNC_ID) == 0;
}

/* The replicator keeps one link for each node. */
static uint64_t
acked_by(const void *replica, const char *id)
{
    const struct replica_sh *r = replica;
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++) {
        if (!is_link_of(f, id))
            continue;
        const uint64_t acked = MAX(atomic_load(&f->acked), atomic_load(&f->received));
        return is_link_of(f, id) ? acked : 0; /* another replica may have reused the entry */
    }
    return 0;
}

uint64_t
awaited_confirmed(const struct engine *e)
{
    const struct awaited_copy copy = awaited_read(e);
    if (copy.version.token < atomic_load(&votes_shared(e->control)->primary_token))
        return 0;
    return in_sync_confirmed(
        &copy.list, awaited_shared(e)->node, acked_by, replica_shared(e->control));
}

void
awaited_note_use(const struct engine *e)
{
    struct awaited_sh *a = awaited_shared(e);
    if (!atomic_load_explicit(&a->is_used, memory_order_relaxed)) /* all workers share the line */
        atomic_store(&a->is_used, 1);
}

static bool
has_new_use(const struct engine *e)
{
    const struct awaited_sh *a = awaited_shared(e);
    for (unsigned i = 0; i < e->region->nslots; i++)
        if (atomic_load(&replica_shared(e->control)->awaited[i]) & REPLICA_REPLIES_WAIT)
            return true;
    return atomic_load(&a->is_used) || atomic_load(&a->changes) != control_changes(e->control);
}

bool
awaited_is_idle(const struct engine *e)
{
    return e->cluster && !has_new_use(e) &&
        clock_ms() - atomic_load(&awaited_shared(e)->used_ms) >= IN_SYNC_IDLE_MS;
}

bool
awaited_has_one_copy(const struct control_sh *c)
{
    const struct awaited_copy copy = read_copy(&managed_shared(c)->awaited);
    return in_sync_count(&copy.list, IN_SYNC_SYNCED) == 1 &&
        !replica_role(replica_shared(c)).host[0];
}

bool
awaited_has_candidate(const struct control_sh *c)
{
    const struct replica_sh *r = replica_shared(c);
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++)
        if (atomic_load(&f->state) == DOWNSTREAM_ONLINE && f->port && !atomic_load(&f->leaves))
            return true;
    return false;
}

static void
describe_links(const struct replica_sh *r, struct buf *text)
{
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++) {
        char id[IN_SYNC_ID + 1] = "";
        memcpy(id, f->node, IN_SYNC_ID);
        if (!in_sync_is_id(id) || !is_link_of(f, id))
            continue;
        buf_printf(text, "acked_%s:%" PRIu64 "\r\nleaves_%s:%u\r\n", id, acked_by(r, id), id,
            atomic_load(&f->leaves));
        buf_printf(text, "silent_%s:%u\r\ndelay_%s:%u\r\nbusy_%s:%u\r\n", id,
            atomic_load(&f->silent_ms), id, atomic_load(&f->delay_ms), id,
            atomic_load(&f->is_busy));
    }
}

void
awaited_describe(struct engine *e, bool is_wanted, struct buf *text)
{
    struct awaited_sh *a = awaited_shared(e);
    const struct replica_sh *r = replica_shared(e->control);
    buf_printf(text, "node:%.*s\r\nin_sync_wanted:%d\r\n", (int)IN_SYNC_ID, a->node, is_wanted);
    if (atomic_load(&a->now) == 0)
        return;
    config_enter(e);
    const struct awaited_copy copy = awaited_read(e);
    const bool is_received = atomic_load(&a->received) == atomic_load(&a->now);
    if (is_received && a->barrier == 0 && replica_is_written(r, a->ticket + 1))
        a->barrier = replica_offset(r);
    const uint64_t barrier = is_received ? a->barrier : 0;
    if (has_new_use(e)) {
        atomic_store(&a->used_ms, clock_ms());
        atomic_store(&a->changes, control_changes(e->control));
        atomic_store(&a->is_used, 0);
    }
    config_leave(e);
    buf_printf(text, "in_sync_token:%" PRIu64 "\r\nin_sync_revision:%" PRIu64 "\r\n",
        copy.version.token, copy.version.revision);
    buf_printf(text, "in_sync_nodes:%u\r\nin_sync_received:%d\r\nin_sync_barrier:%" PRIu64 "\r\n",
        copy.list.count, is_received, barrier);
    buf_printf(text, "in_sync_idle:%d\r\n", awaited_is_idle(e));
    describe_links(r, text);
}
