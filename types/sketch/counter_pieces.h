/* counter_pieces.h - a restore fills the table of a count-min sketch or a top-k list in pieces
 * (lib/format/restore_pieces.h).
 *
 * Process: workers, loaders, replicator. Locks: the shard's. Fails: as type_append.h.
 */
#ifndef KVSTASH_TYPES_COUNTER_PIECES_H
#define KVSTASH_TYPES_COUNTER_PIECES_H

#include "runtime/value/type_append.h"

/* Adds a record to the table behind the value's head, whose counters have `size` bytes. `measures`
 * are its width and depth; the caller stores them again afterwards. */
bool counter_pieces_append(
    struct type_at *v, struct type_append *in, size_t size, uint64_t measures[2]);

#endif
