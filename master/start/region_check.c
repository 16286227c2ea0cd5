/* region_check.c - see region_check.h. */
#include "master/start/region_check.h"

#include <stdio.h>
#include <sys/file.h>

#include "runtime/value/type_value.h"
#include "shm/shm_check_slots.h"

/* Refuses a region on which a server runs: recovery would take a living process's journal for a
 * dead one's. */
static bool
open_for_check(const struct start_data *d, struct shm_error *e)
{
    const struct region_wish w = start_data_wish(d);
    char path[256];
    if (!region_open_path(&w, path, e) || !shm_region_attach(d->region, path, e))
        return false;
    bool served = flock(d->region->fd, LOCK_EX | LOCK_NB) != 0;
    if (!served && !region_open_holds_nothing(d->region))
        return true;
    snprintf(e->text, sizeof e->text,
        served
            ? "a server runs on the region %s: stop it, or check it online with DEBUG CHECK-REGION"
            : "the region %s is incomplete: its creation was interrupted; the next start creates "
              "it again",
        path);
    return false;
}

/* The slots come first, because recovery would repair them. Recovery gets one attempt: further
 * deaths would switch shards off. */
bool
region_check(const struct start_data *d, bool *sound, struct shm_error *e)
{
    struct shm_region *region = d->region;
    struct shm_check_result result = {0};
    if (!open_for_check(d, e))
        return false;
    bool ok = shm_check_slots(region, &result);
    if (ok && !region_open_attach(region, 1, e))
        return false;
    ok = ok && shm_check_region(region, type_value_check, &result);
    printf("%s: %lu keys, %lu blocks, %lu bytes, %lu faults%s%s\n", region->path,
        (unsigned long)result.keys, (unsigned long)result.blocks, (unsigned long)result.bytes,
        (unsigned long)result.faults, ok ? "" : "; the first: ", ok ? "" : result.first);
    *sound = ok;
    return true;
}
