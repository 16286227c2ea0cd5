/* resign.h - the leader of a group that votes is about to end: another member is to lead before.
 *
 * The master asks for that (ORDER_AWAY), and the leader does what FAILOVER does. So it needs no
 * sentinel. It ends at once if the others could not go on without it.
 *
 * Process: replicator. Locks: CONFIG (replica/failover.h). Crash: the successor begins again.
 */
#ifndef KVSTASH_REPLICATOR_RESIGN_H
#define KVSTASH_REPLICATOR_RESIGN_H

#include <stdint.h>

struct replicator;

struct resign {
    uint64_t order;   /* the master's, which is being carried out */
    unsigned tried;   /* members that were chosen for it: bits */
    int64_t waits_ms; /* when this server last led during it */
};

/* Ten times a second. */
void resign_watch(struct replicator *r);

#endif
