/* refusal_text.c - see refusal_text.h.
 *
 * The state of the server decides, by the conditions of the checks. Only one thing cannot be read
 * from it: whether the clients' next values fit into what is left. So while no key can be evicted,
 * memory that is more than half full also counts as full for a moment after a write did not fit.
 */
#include "runtime/exec/refusal_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "runtime/exec/exec_limits.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_cut.h"
#include "shm/tx/shm_gate.h"

#define MOMENT_MS 2000
#define MB (1ull << 20)

static bool
was_just_refused(const struct engine *e, enum refusal_limit limit)
{
    struct refusals is;
    refusals_read(e->region, limit, &is);
    const int64_t age_ms = clock_wall_ms() - is.last_ms;
    return age_ms >= 0 && age_ms < MOMENT_MS; /* the clock may have been set back */
}

/* Near its end, the region makes writes wait for a snapshot's memory, and does not refuse them. */
static bool
region_is_full(struct engine *e, enum refusal_limit limit)
{
    const struct shm_region *r = e->region;
    if (limit != refusals_of_region(r) || exec_keeps_all(e) || evict_may(e))
        return false;
    if (was_just_refused(e, limit))
        return shm_span_available(r) < shm_headroom_region_spans(r) / 2;
    return !shm_cut_has_leavings(r) &&
        !shm_span_has_more_than(r, shm_headroom_floor(r, SHM_RANK_CLIENT));
}

static bool
any_database_is_full(struct engine *e)
{
    bool is_full = false;
    for (unsigned db = 0; db < e->region->databases && !is_full; db++)
        is_full = evict_is_stuck(e, db);
    return is_full;
}

bool
refusal_is_met(struct engine *e, enum refusal_limit limit)
{
    const struct persist_sh *p = &e->control->persist;
    const bool has_data = shm_gate_is_open(e->region);
    switch (limit) {
    case REFUSAL_MAXMEMORY:
        return has_data && evict_lacks_room(e, was_just_refused(e, limit) ? limit_bytes(e) / 2 : 0);
    case REFUSAL_REGION:
    case REFUSAL_FILE_SYSTEM:
        return has_data && region_is_full(e, limit);
    case REFUSAL_SNAPSHOT:
        return (atomic_load(&p->refuse_writes) & PERSIST_REFUSE_RDB) && exec_needs_saves(e);
    case REFUSAL_LOG:
        return atomic_load(&p->aof_errno) != 0;
    case REFUSAL_DATABASE:
        return has_data && any_database_is_full(e);
    case REFUSAL_PROCESS:
    case REFUSAL_LIMITS:
        break;
    }
    return was_just_refused(e, limit);
}

static void
size_text(uint64_t bytes, char text[32])
{
    bool large = bytes >= MB;
    snprintf(
        text, 32, "%lu %s", (unsigned long)(large ? bytes / MB : bytes), large ? "MB" : "bytes");
}

static void
maxmemory_text(const struct engine *e, char text[REFUSAL_TEXT_MAX])
{
    char size[32];
    bool never = config_number(e, PARAM_MAXMEMORY_POLICY) == EVICT_NEVER;
    size_text(limit_bytes(e), size);
    snprintf(text, REFUSAL_TEXT_MAX,
        limit_is_from_region(e)
            ? "the data have reached their limit in the region (%s); set a larger region-size%s"
            : "maxmemory (%s) is reached; raise it with CONFIG SET maxmemory%s",
        size,
        never ? ", or set a maxmemory-policy that evicts keys"
              : ": maxmemory-policy finds no key to evict");
}

size_t
refusal_text_of_save(const struct engine *e, char text[REFUSAL_TEXT_MAX])
{
    const int error = atomic_load(&e->control->persist.save.last_errno);
    snprintf(text, REFUSAL_TEXT_MAX, "the last snapshot failed");
    if (error != 0)
        snprintf(text, REFUSAL_TEXT_MAX, "the last snapshot failed (%s)", strerror(error));
    return strlen(text);
}

static void
snapshot_text(const struct engine *e, char text[REFUSAL_TEXT_MAX])
{
    const size_t length = refusal_text_of_save(e, text);
    snprintf(text + length, REFUSAL_TEXT_MAX - length,
        "; correct the cause that the server log names and send BGSAVE, or set "
        "stop-writes-on-bgsave-error to no");
}

void
refusal_text(const struct engine *e, enum refusal_limit limit, char text[REFUSAL_TEXT_MAX])
{
    int error = (int)atomic_load(&e->control->persist.aof_errno); /* 0: the error is over */
    const struct shm_header_sh *h = e->region->header;
    char most[32], got[32];
    size_text(atomic_load(&h->allowed_extents) * SHM_EXTENT_BYTES, most);
    size_text(atomic_load(&h->committed_limit) * SHM_EXTENT_BYTES, got);
    switch (limit) {
    case REFUSAL_MAXMEMORY:
        maxmemory_text(e, text);
        return;
    case REFUSAL_REGION:
        size_text(shm_region_room(e->region), most);
        snprintf(text, REFUSAL_TEXT_MAX,
            "the region (%s) is full; set a larger region-size, or a maxmemory-policy that "
            "evicts keys",
            most);
        return;
    case REFUSAL_FILE_SYSTEM:
        snprintf(text, REFUSAL_TEXT_MAX,
            "the system limits the region to %s of %s; enlarge its file system (/dev/shm) or raise "
            "the memory limit of its control group",
            got, most);
        return;
    case REFUSAL_SNAPSHOT:
        snapshot_text(e, text);
        return;
    case REFUSAL_LOG:
        snprintf(text, REFUSAL_TEXT_MAX,
            "the append-only file cannot be written (%s); %s, and writes resume automatically",
            error ? strerror(error) : "a moment ago",
            error == ENOSPC || error == EDQUOT ? "free disk space" : "correct that");
        return;
    case REFUSAL_DATABASE:
        snprintf(text, REFUSAL_TEXT_MAX,
            "a database is above its limit (see INFO databases); delete some of its keys, or raise "
            "the limit with CONFIG SET database-limit");
        return;
    case REFUSAL_PROCESS:
    case REFUSAL_LIMITS:
        break;
    }
    snprintf(text, REFUSAL_TEXT_MAX,
        "the server is out of process memory; stop other programs, or raise the limit of its "
        "control group");
}
