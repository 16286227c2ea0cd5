/* keepalive.h - lets a sentinel repeat its heartbeat without a write to etcd.
 *
 * Each write costs all members of etcd a sync of their disks. So a heartbeat has a random stamp,
 * which changes with its content. After each answer of etcd the sentinel tells the others:
 *
 *     SENTINEL KEEPALIVE id stamp
 *
 * A receiver that counts this as a repetition of that heartbeat replies with its own ID. While all
 * do so at once, the sentinel only reads etcd (consensus.c). These rules hold:
 *
 *  1. A keepalive follows a transaction that a majority of etcd has answered, as a write does.
 *  2. The receiver counts it only if it has read that stamp in its own etcd. So both use the same
 *     etcd, and the receiver knows the heartbeat's content.
 *  3. A keepalive only extends a life. A sentinel that was silent must write to count again.
 *  4. After any other reply, or none, the sender writes before the receiver misses it. So it also
 *     writes for a sentinel of 0.10.0, and for one that has just failed and may return as such.
 *  5. No lease, token or record depends on a keepalive: their transactions always write.
 *
 * etcd's own leases would not do: its Raft leader renews them without a majority, and a new Raft
 * leader extends those of dead sentinels.
 *
 * Process: sentinel. Fails: silently; the heartbeat then goes through etcd.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_KEEPALIVE_H
#define KVSTASH_SENTINEL_GROUPS_KEEPALIVE_H

#include "sentinel/sentinel.h"

/* Each turn, before consensus_turn. */
void keepalive_turn(struct sentinel *s);
/* Handles another sentinel's keepalive. Returns whether it counts. */
bool keepalive_take(struct sentinel *s, const char *id, const char *stamp);

#endif
