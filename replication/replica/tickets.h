/* tickets.h - maps a transaction's ticket (log sequence number) to an offset in the replication
 * stream.
 *
 * A ring has the end offsets of the stream's last batches, each with the ticket of its last
 * transaction.
 *
 * Process: the feed writes, workers read. Locks: none. Crash: an entry counts when `next` has
 * passed it.
 */
#ifndef KVSTASH_REPLICA_TICKETS_H
#define KVSTASH_REPLICA_TICKETS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define TICKETS_KEPT 1024u

struct tickets_sh {
    _Atomic uint64_t next, from; /* entries from .. next - 1 count */
    struct {
        _Atomic uint64_t ticket, offset;
    } at[TICKETS_KEPT]; /* both grow */
};

/* Records that all transactions up to this ticket lie before this offset. */
void tickets_note(struct tickets_sh *t, uint64_t ticket, uint64_t offset);
/* Drops all entries, because a new stream begins. */
void tickets_forget(struct tickets_sh *t);
/* An offset after that transaction: the end of its batch, or, if that was long ago, of the oldest
 * known batch. UINT64_MAX: the stream does not have it yet. */
uint64_t tickets_offset(const struct tickets_sh *t, uint64_t ticket);

#endif
