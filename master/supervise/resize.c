/* resize.c - see resize.h. */
#include "master/supervise/resize.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "master/start/worker_count.h"
#include "master/start/limits.h"
#include "master/start/region_open.h"
#include "runtime/connections/descriptors.h"
#include "runtime/memory/borrow.h"
#include "runtime/memory/evict_rule.h"
#include "runtime/server/limit.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

/* Data need spare room: to move, and for a transaction's old content. */
#define SPARE_PART 8u
#define SPARE_EXTENTS 4u
#define FRAGMENTED_PART 2u
#define LOAD_PART 8u         /* of region-size: a load may take that much more */
#define REHEARSAL_LOOKS 100u /* 4 of the 10 seconds that a rehearsal has */
#define REHEARSAL_PAUSE_US 40000

static int64_t size; /* region-size, as it was last applied */

static unsigned long
megabytes(uint64_t bytes)
{
    return (unsigned long)(bytes >> 20);
}

/* The extents for a region-size, where 0 means all that the machine allows. */
static uint64_t
extents_for(const struct shm_region *r, uint64_t wanted)
{
    uint64_t most = limits_room(r).bytes;
    return shm_region_extents(r, wanted && wanted < most ? wanted : most);
}

static void
set_load_ceiling(const struct shm_region *r, struct control_sh *control)
{
    const uint64_t most = limits_load_extents(r);
    const uint64_t by_size = ((uint64_t)size + (uint64_t)size / LOAD_PART) / SHM_EXTENT_BYTES;
    borrow_set_ceiling(control, size ? MIN(by_size, most) : most);
}

/* A larger limit applies at once, so that waiting writers need not wait for the housekeeper. */
static void
set_limit(struct shm_region *r, struct control_sh *control, uint64_t extents)
{
    atomic_store(&control->region_extents, extents > 0 ? extents : 1);
    shm_headroom_limit_clients(r, extents > 0 ? extents : 1);
    if (extents > atomic_load(&r->header->allowed_extents))
        shm_region_limit(r, extents);
    set_load_ceiling(r, control);
}

/* The part of the region's former size that the memory limit allows. Others may fill its file
 * system for a moment, so that does not count. */
static uint64_t
extents_within_limit(const struct shm_region *r, const struct control_sh *control)
{
    const uint64_t room = MIN(
        limits_memory_room(r), size ? (uint64_t)size : limits_machine_bytes());
    return MIN(control->region_former_extents, shm_region_extents(r, room));
}

static void
set_limit_until_former(struct shm_region *r, struct control_sh *control, uint64_t extents)
{
    set_limit(r, control, extents);
    if (extents >= control->region_former_extents)
        control->region_former_extents = 0;
}

void
resize_begin(
    const struct heritage *h, struct control_sh *control, const struct config_sh *c, bool found)
{
    size = config_value(c, PARAM_REGION_SIZE);
    if (found && size)
        set_limit_until_former(h->region, control, extents_for(h->region, (uint64_t)size));
    else if (found && control->region_former_extents != 0)
        set_limit_until_former(h->region, control, extents_within_limit(h->region, control));
    else
        set_limit(h->region, control, atomic_load(&h->region->header->allowed_extents));
}

/* ---- refusals -------------------------------------------------------------------------------- */

/* The smallest size into which the data fit, with room below their limit. */
static uint64_t
least_bytes(const struct shm_region *r, const struct config_sh *wish)
{
    uint64_t used = 0;
    for (unsigned i = 0; i <= shm_region_common(r); i++)
        used += *(volatile const uint64_t *)&r->shards[i].used_bytes;
    uint64_t extents = (used + used / SPARE_PART) / SHM_EXTENT_BYTES + SPARE_EXTENTS;
    while (extents < r->header->extents &&
        limit_of_region(wish, r, extents) < r->header->off_journals + used + SHM_EXTENT_BYTES)
        extents++;
    return shm_region_bytes(r, extents);
}

static const char *
refuse_size(const struct shm_region *r, const struct config_sh *wish, uint64_t bytes)
{
    static char why[256];
    uint64_t made = shm_region_bytes(r, r->header->extents), machine = limits_room(r).bytes;
    uint64_t least = least_bytes(r, wish);
    if (bytes < least)
        snprintf(why, sizeof why, "the data need at least %lumb", megabytes(least) + 1);
    else if (bytes > machine)
        snprintf(why, sizeof why,
            "there are only %lumb for the region: enlarge its file system or raise the cgroup "
            "memory limit",
            megabytes(machine));
    else if (bytes > made)
        snprintf(why, sizeof why,
            "the region was made with room for %lumb: shut the server down cleanly and start it "
            "with this size",
            megabytes(made));
    else
        return NULL;
    return why;
}

/* 0 if the data and the headroom fit into `extents` at this moment. */
static uint64_t
needed_extents(const struct shm_region *r, uint64_t extents)
{
    const uint64_t all = shm_headroom_region_spans(r), unused = shm_span_available(r);
    const uint64_t taken = all > unused ? all - unused : 0, used = shm_region_used(r);
    if (taken + shm_headroom_floor(r, SHM_RANK_SERVER) <= extents * SHM_SPANS_PER_EXTENT)
        return 0;
    if (used + used / FRAGMENTED_PART < extents * SHM_EXTENT_BYTES) /* defragmentation makes room */
        return 0;
    return (taken + taken / SPARE_PART) / SHM_SPANS_PER_EXTENT + SPARE_EXTENTS;
}

/* The data must fit into a smaller region-size. A cache makes room by itself. */
bool
resize_rehearse(const struct shm_region *r, const struct config_sh *c, struct shm_error *e)
{
    if (evict_rule_takes_any_key((unsigned)config_value(c, PARAM_MAXMEMORY_POLICY)) &&
        r->shards[0].search_indexes == 0)
        return true;
    limits_expect_pages(r);
    const uint64_t wanted = (uint64_t)config_value(c, PARAM_REGION_SIZE);
    const uint64_t now = atomic_load(&r->header->allowed_extents);
    const uint64_t then = wanted ? extents_for(r, wanted) : now;
    if (then >= now)
        return true;
    /* A merge of an index or a snapshot may fill the region for a moment. */
    uint64_t needed = needed_extents(r, then);
    for (unsigned i = 0; needed > 0 && i < REHEARSAL_LOOKS; i++) {
        usleep(REHEARSAL_PAUSE_US);
        needed = needed_extents(r, then);
    }
    if (needed == 0)
        return true;
    snprintf(e->text, sizeof e->text,
        "the data need region-size %lumb in this version, and would have %lumb (the machine allows "
        "%lumb): raise region-size or delete keys, then upgrade again",
        megabytes(shm_region_bytes(r, needed)) + 1, megabytes(shm_region_bytes(r, then)),
        megabytes(limits_room(r).bytes));
    return false;
}

unsigned
resize_workers_max(const struct heritage *h, const struct shm_region *r)
{
    unsigned others = heritage_first(h, SHM_PROC_LOADER) - heritage_workers(h);
    unsigned room = r->nslots - others - 1; /* an indexer needs one */
    unsigned most = region_open_workers(r);
    return room < most ? room : most;
}

static const char *
refuse_workers(const struct heritage *h, int64_t workers, unsigned now)
{
    static char why[256];
    unsigned most = resize_workers_max(h, h->region);
    if (workers == 0)
        return "0 (automatic) is only valid at startup: give a number";
    const char *limit = worker_count_refusal(now, (unsigned)workers);
    if (limit)
        return limit;
    if (workers <= heritage_workers(h) - h->offloads)
        return NULL;
    if (!descriptors_are_shared())
        return "this system does not let processes share descriptors, so clients would be "
               "disconnected: restart the server with this number";
    snprintf(why, sizeof why,
        "the region was made with room for %u: shut the server down cleanly and start it with this "
        "number",
        most);
    return workers > most ? why : NULL;
}

const char *
resize_refusal(const struct heritage *h, const struct control_sh *control,
    const struct config_sh *wish, int *id)
{
    const struct config_sh *live = &control->config.live;
    int64_t bytes = config_value(wish, PARAM_REGION_SIZE);
    int64_t workers = config_value(wish, PARAM_WORKERS);
    const char *why = NULL;
    if (bytes && bytes != config_value(live, PARAM_REGION_SIZE))
        why = refuse_size(h->region, wish, (uint64_t)bytes);
    if (why) {
        *id = PARAM_REGION_SIZE;
        return why;
    }
    if (workers != config_value(live, PARAM_WORKERS))
        why = refuse_workers(h, workers, resize_workers(h, control));
    if (why)
        *id = PARAM_WORKERS;
    return why;
}

/* ---- changes --------------------------------------------------------------------------------- */

void
resize_set_worker_slots(
    struct heritage *h, unsigned workers, unsigned offloads, unsigned before, unsigned most)
{
    unsigned places = workers + offloads > before ? workers + offloads : before;
    places = places < most ? places : most;
    h->count[SHM_PROC_WORKER] = places;
    h->offloads = places < workers ? 0 : places - workers < offloads ? places - workers : offloads;
}

void
resize_apply(const struct heritage *h, struct control_sh *control, const struct config_sh *live)
{
    if (config_value(live, PARAM_REGION_SIZE) == size)
        return;
    size = config_value(live, PARAM_REGION_SIZE);
    limits_publish(h->region, control);
    set_limit(h->region, control, extents_for(h->region, (uint64_t)size));
    control->region_former_extents = 0;
}

void
resize_follow_limit(struct shm_region *r, struct control_sh *control)
{
    const enum limits_change change = limits_follow(r, control);
    const uint64_t before = atomic_load(&control->region_extents);
    /* A start that finds this region must know its size without what a load has borrowed. */
    const bool has_borrowed = atomic_load(&r->header->allowed_extents) > before;
    if (control->region_former_extents == 0 && (has_borrowed || change != LIMITS_SAME))
        control->region_former_extents = before;
    if (change == LIMITS_SAME)
        return;
    const uint64_t fits = extents_within_limit(r, control);
    const uint64_t extents = change == LIMITS_RAISED ? MAX(before, fits) : MIN(before, fits);
    if (change == LIMITS_LOWERED)
        log_warning("the memory limit was lowered to %lu MB, which leaves the region %lu MB; "
                    "if the data take more, delete keys or raise the limit",
            megabytes(atomic_load(&control->budget.limit)),
            megabytes(shm_region_bytes(r, extents)));
    set_limit_until_former(r, control, extents);
}

unsigned
resize_workers(const struct heritage *h, const struct control_sh *control)
{
    int64_t wanted = config_value(&control->config.live, PARAM_WORKERS);
    unsigned places = heritage_workers(h);
    return wanted > 0 && wanted < places ? (unsigned)wanted : places;
}

unsigned
resize_slots_needed(const struct heritage *h, const struct control_sh *control)
{
    int64_t wanted = config_value(&control->config.live, PARAM_WORKERS);
    unsigned most = resize_workers_max(h, h->region);
    unsigned places = wanted < most ? (unsigned)wanted : most;
    return places > heritage_workers(h) - h->offloads ? places : 0;
}
