/* borrow.c - see borrow.h. */
#include "runtime/memory/borrow.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>

#include "runtime/memory/reserve.h"
#include "runtime/memory/room.h"
#include "runtime/server/restoring.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_ring.h"
#include "shm/log/shm_ring_back.h"
#include "shm/tx/shm_mode.h"

#define WAIT_STEP_NS 200000
#define REQUEST_TIMES 4u         /* short elements take more than in a request */
#define WORKER_BYTES (256 << 10) /* by which an idle worker grows with its first clients */
#define LOG_COPIES 8u            /* of a long record: some wait for the disk, one for replicas */
#define RESTORE_BYTES (4 << 20)  /* half of the smallest cushion */

static struct room_borrow_sh *
borrow_shared(const struct control_sh *c)
{
    return &((struct room_sh *)part_shared(c, PART_evict))->borrow;
}

void
borrow_set_ceiling(struct control_sh *c, uint64_t extents)
{
    atomic_store(&borrow_shared(c)->ceiling_extents, extents);
}

uint64_t
borrow_ceiling(const struct control_sh *c)
{
    return atomic_load(&borrow_shared(c)->ceiling_extents);
}

static uint64_t
extents_leaving(const struct shm_region *r, uint64_t free_spans)
{
    const uint64_t all = shm_headroom_region_spans(r), unused = shm_span_available(r);
    return howmany(all - MIN(unused, all) + free_spans, SHM_SPANS_PER_EXTENT);
}

/* A replica's data may take all that SHM_RANK_INDEX leaves there, so it needs a higher floor. */
uint64_t
borrow_needed_extents(const struct shm_region *r)
{
    const enum shm_rank rank = shm_mode_role(r) == SHM_ROLE_REPLICA ? SHM_RANK_BORROWER
                                                                    : SHM_RANK_INDEX;
    return extents_leaving(r, shm_headroom_floor(r, rank));
}

bool
borrow_is_allowed(const struct shm_region *r)
{
    return atomic_load(&r->header->state) == SHM_REGION_LOADING || restoring_is_marked(r->shared);
}

/* ---- loaders ---- */

static bool
borrow_ask(struct engine *e, bool for_headroom)
{
    struct room_borrow_sh *sh = borrow_shared(e->control);
    xassert(e->tx.bare);
    if (!room_is_tended(e))
        return false;
    usage_publish_memory(e);
    atomic_store(&sh->for_headroom, for_headroom);
    const uint64_t number = atomic_fetch_add(&sh->asked, 1) + 1;
    room_wake(e);
    while (atomic_load(&sh->answered) < number) {
        shm_region_progress(e->region);
        nanosleep(&(struct timespec){.tv_nsec = WAIT_STEP_NS}, NULL);
    }
    return atomic_load(&sh->has_room);
}

bool
borrow_for_data(struct engine *e)
{
    return borrow_ask(e, false);
}

void
borrow_for_headroom(struct engine *e)
{
    if (borrow_needed_extents(e->region) > atomic_load(&e->region->header->allowed_extents))
        borrow_ask(e, true);
}

/* ---- the housekeeper ---- */

static uint64_t
request_spans(const struct engine *e)
{
    const uint64_t wanted = room_wanted(e->control);
    return wanted - MIN(shm_headroom_floor(e->region, SHM_RANK_CLIENT), wanted);
}

/* After the load, clients and a snapshot need memory that nobody takes yet. A restore has deleted
 * the former data, and a small container has only the cushion to lend, so it gets a part of that.
 * But the persister will copy the request that waits. */
static int64_t
cushion_bytes(const struct engine *e)
{
    const uint64_t copies = shm_ring_logging(e->region) ? LOG_COPIES * request_spans(e) : 0;
    const int64_t usual = reserve_cushion(e->control);
    return restoring_is_marked(e->control)
        ? MAX(usual - RESTORE_BYTES, (int64_t)(copies * SHM_SPAN_BYTES))
        : usual;
}

static int64_t
spare_memory_bytes(const struct engine *e, int copy_fd)
{
    const struct control_sh *c = e->control;
    struct stat copy;
    if (!atomic_load(&c->budget.counts_region))
        return RESERVE_UNLIMITED;
    return reserve_measure(e) - (fstat(copy_fd, &copy) == 0 ? copy.st_size : 0) - cushion_bytes(e) -
        (int64_t)reserve_buffer_bytes(c) - (int64_t)c->workers * WORKER_BYTES;
}

/* The log rings lie in the same file, and may get their memory only after the load. */
static int64_t
spare_file_bytes(const struct shm_region *r)
{
    struct statfs fs;
    if (fstatfs(r->fd, &fs) != 0 || fs.f_blocks == 0) /* 0: it has no limit */
        return RESERVE_UNLIMITED;
    return (int64_t)fs.f_bavail * fs.f_bsize - (int64_t)shm_ring_back_least_bytes(r->nslots);
}

static uint64_t
affordable_extents(const struct engine *e, int copy_fd)
{
    const int64_t memory = spare_memory_bytes(e, copy_fd), file = spare_file_bytes(e->region);
    const int64_t bytes = (int64_t)shm_hollow_backed_bytes(e->region->header) + MIN(memory, file);
    const uint64_t ceiling = borrow_ceiling(e->control);
    return MIN((uint64_t)MAX(bytes, 0) / SHM_EXTENT_BYTES, ceiling);
}

/* False: the limit is unchanged. */
static bool
borrow_raise_limit(struct engine *e, int copy_fd, uint64_t needed, bool for_headroom)
{
    struct shm_region *r = e->region;
    const uint64_t kept = for_headroom ? 0 : howmany(shm_span_reserve(r), SHM_SPANS_PER_EXTENT);
    const uint64_t most = affordable_extents(e, copy_fd);
    const uint64_t extents = MIN(needed, most - MIN(kept, most));
    const uint64_t allowed = atomic_load(&r->header->allowed_extents);
    const bool system_refuses = atomic_load(&r->header->committed_limit) < allowed;
    if (extents <= allowed || system_refuses || !borrow_is_allowed(r))
        return false;
    xassert(extents <= r->header->extents);
    shm_region_limit(r, extents);
    return true;
}

/* A restore's commands ask as all others do (room.h), and leave a part of the headroom by
 * themselves. False: one of them waits in vain. */
static bool
lend_to_restore(struct engine *e, int copy_fd)
{
    const struct shm_region *r = e->region;
    if (room_wanted(e->control) == 0)
        return true;
    const uint64_t spans = REQUEST_TIMES * request_spans(e);
    const uint64_t needed = extents_leaving(r, shm_headroom_floor(r, SHM_RANK_BORROWER) + spans);
    return needed <= atomic_load(&r->header->committed_limit) ||
        borrow_raise_limit(e, copy_fd, needed, true);
}

void
borrow_turn(struct engine *e, int copy_fd)
{
    struct room_borrow_sh *sh = borrow_shared(e->control);
    const uint64_t number = atomic_load(&sh->asked);
    if (restoring_is_marked(e->control))
        atomic_store(&sh->is_spent, !lend_to_restore(e, copy_fd));
    if (number == atomic_load(&sh->answered))
        return;
    const bool for_headroom = atomic_load(&sh->for_headroom);
    const uint64_t needed = borrow_needed_extents(e->region);
    /* Loaders run out together, and one step serves them all. */
    const bool has_room = !for_headroom && shm_span_has_more_than(e->region, 0);
    atomic_store(&sh->has_room, has_room || borrow_raise_limit(e, copy_fd, needed, for_headroom));
    atomic_store(&sh->answered, number);
}
