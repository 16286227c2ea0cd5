/* refusal_text.c - see refusal_text.h.
 *
 * The counts tell that commands were refused; what the server is like now tells whether more would
 * be. A large value may find no room where a small one does, so memory counts as short for a moment
 * after each refusal, too.
 */
#include "runtime/exec/refusal_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "runtime/memory/evict.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/usage.h"
#include "shm/alloc/shm_hollow.h"

#define MOMENT_MS 3000
#define NEARLY 0.95 /* of a limit: what a command wanted did not fit */
#define MB (1ull << 20)

static bool
region_is_full(const struct shm_header_sh *h)
{
    uint64_t free_bytes = (atomic_load(&h->free_spans) + shm_hollow_room(h)) * SHM_SPAN_BYTES;
    uint64_t taken = atomic_load(&h->committed_extents) * SHM_EXTENT_BYTES - free_bytes;
    uint64_t limit = atomic_load(&h->committed_limit) * SHM_EXTENT_BYTES;
    return (double)taken > NEARLY * (double)limit;
}

static bool
is_met(const struct engine *e, enum refusal_limit limit, bool just_now)
{
    const struct persist_sh *p = &e->control->persist;
    switch (limit) {
    case REFUSAL_MAXMEMORY:
        return (just_now && !limit_is_from_region(e)) ||
            (double)usage_counted(e) > NEARLY * (double)limit_bytes(e);
    case REFUSAL_REGION:
    case REFUSAL_FILE_SYSTEM:
        return just_now || region_is_full(e->region->header);
    case REFUSAL_SNAPSHOT:
        return atomic_load(&p->save.last_failed) && config_number(e, PARAM_SAVE) > 0 &&
            config_yes(e, PARAM_STOP_WRITES_ON_BGSAVE_ERROR);
    case REFUSAL_LOG:
        return atomic_load(&p->aof_errno) != 0;
    case REFUSAL_DATABASE:
    case REFUSAL_PROCESS:
    case REFUSAL_LIMITS:
        break;
    }
    return just_now;
}

bool
refusal_lasts(
    const struct engine *e, enum refusal_limit limit, int64_t within_ms, struct refusals *is)
{
    int64_t now = clock_wall_ms();
    refusals_look(e->region, limit, is);
    return is->last_ms != 0 && now - is->last_ms < within_ms &&
        is_met(e, limit, now - is->last_ms < MOMENT_MS);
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

void
refusal_text(const struct engine *e, enum refusal_limit limit, char text[REFUSAL_TEXT_MAX])
{
    int error = (int)atomic_load(&e->control->persist.aof_errno); /* 0: it was so a moment ago */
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
        snprintf(text, REFUSAL_TEXT_MAX,
            "the last snapshot failed; free disk space and send BGSAVE, or set "
            "stop-writes-on-bgsave-error to no");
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
