/* slot_sink.h - passes on the keys of some slots of a cluster, and leaves out all others.
 *
 * Stands between a walk over the region (types/type_walk.h) and what writes its keys down.
 *
 * Process: persister. Locks: as the walk.
 */
#ifndef KVSTASH_PERSIST_SLOT_SINK_H
#define KVSTASH_PERSIST_SLOT_SINK_H

#include "lib/base/slot_set.h"
#include "runtime/value/type_walk.h"

struct slot_sink {
    struct type_walk_sink to;
    const struct shm_region *region;
    const struct slot_set *slots;
    uint16_t clock; /* of the key that comes next */
    bool takes;     /* the large value that comes in pieces */
};

/* Both, and `slots`, are to last as long as the walk. */
struct type_walk_sink slot_sink(struct slot_sink *s);

#endif
