/* move_snapshots.h - the snapshots of all source primaries, as one source of items (source.h).
 *
 * Each snapshot goes into a temporary file, and its stream goes on into another (move_follow.h). The
 * snapshots are of different moments. A key in the snapshot of a shard that does not own its slot is
 * left out, and followed by value (move_slots.h).
 *
 * Process: kvstash-cli. Fails: false or NULL, with the fault.
 */
#ifndef KVSTASH_CLI_MOVE_SNAPSHOTS_H
#define KVSTASH_CLI_MOVE_SNAPSHOTS_H

#include "cli/move/move_follow.h"
#include "cli/transfer/source.h"

struct move_snapshots {
    struct move_follow *follow;
    struct nameless *file; /* one for each source primary */
    uint64_t *keys;        /* of each file, once a source has been read to its end */
    unsigned count;
};

/* Receives all snapshots, and begins the streams. Call move_snapshots_drop in either case. */
bool move_snapshots_receive(struct move_snapshots *s, struct move_follow *f);
/* One pass over them, without the servers' own libraries. The caller closes it. */
struct source *move_snapshots_open(struct move_snapshots *s);
void move_snapshots_drop(struct move_snapshots *s);

#endif
