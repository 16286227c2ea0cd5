/* stream_ids.h - frees expired idempotent ids in streams that get no more entries.
 *
 * XADD frees such ids as it goes (types/stream/type_stream_idmp.h). For the other streams the
 * housekeeper walks over all keys now and then. It rests a millisecond for each key between two
 * walks, so they cost next to nothing at any size. An expired id has no effect, so the log gets no
 * record, and a replica frees its own.
 *
 * Process: housekeeper. Locks: one shard at a time, for a few segments or a few ids. Crash: each
 * step is a transaction; a successor begins a new walk.
 */
#ifndef KVSTASH_HOUSEKEEPER_STREAM_IDS_H
#define KVSTASH_HOUSEKEEPER_STREAM_IDS_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Zero at first. */
struct stream_ids {
    unsigned tree;     /* of all shards' databases */
    uint64_t cursor;   /* 0: at its beginning */
    uint64_t keys;     /* that this walk has seen */
    int64_t rests_ns;  /* the next walk is due then */
    struct buf found;  /* streams with ids: each a size_t, and a name of that length */
    unsigned found_in; /* their tree */
    uint64_t producer; /* the next one to sweep in the first stream */
};

/* Takes some steps. True: call it again soon. */
bool stream_ids_turn(struct stream_ids *w, struct engine *e, int64_t now_ns);

#endif
