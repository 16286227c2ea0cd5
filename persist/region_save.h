/* region_save.h - writes a region's data into a snapshot, while no server runs on it.
 *
 * A start that continues with other data (master/start/start_data.h) keeps the region's data as a
 * file in this way. A running server saves with saves.h.
 *
 * Process: a child that the master forks for this, because the master follows no pointer in the
 * region. It is alone with a recovered region. Locks: the region's, which nobody else takes. Crash:
 * a temporary file stays, which the next persister removes. Fails: returned; the region is
 * unchanged.
 */
#ifndef KVSTASH_PERSIST_REGION_SAVE_H
#define KVSTASH_PERSIST_REGION_SAVE_H

#include <sys/types.h>

#include "shm/shm_region.h"

struct region_saved {
    uint64_t keys; /* in the file */
    /* of a damaged region, with libraries of functions among the keys: */
    uint64_t counted; /* keys that the region counts */
    bool is_whole;    /* the file has all its data */
};

/* Writes the file `name` with this mode into the directory, and syncs it. Of a damaged region it
 * writes the keys that can still be read. False: why is a sentence. */
bool region_save(struct shm_region *r, int dir, const char *name, mode_t mode,
    struct region_saved *saved, char *why, size_t room);

#endif
