/* ack_times.h - measures how promptly one replica answers its primary.
 *
 * Sentinels decide by these times which replicas the primary waits for (topology/in_sync.h).
 *
 * Process: the one that has the link (loans.h). Locks, clocks and sockets: none. Times are
 * monotonic milliseconds.
 */
#ifndef KVSTASH_REPLICA_ACK_TIMES_H
#define KVSTASH_REPLICA_ACK_TIMES_H

#include <stdbool.h>
#include <stdint.h>

/* The initial state is all zeros. */
struct ack_times {
    int64_t silent_ms;     /* how long this process has listened in vain */
    int64_t delay_ms;      /* the usual time from a write to its acknowledgement */
    int64_t looked_ms;     /* the last call of ack_times_look, or the last input */
    int64_t busy_until_ms; /* it works on a large command until then, */
    uint64_t busy_offset;  /* or until it acknowledges more than this */
    int64_t probe_ms;      /* when the bytes after `probe_offset` were sent; 0: none are timed */
    uint64_t probe_offset;
};

/* The primary sends the stream from this offset on, with a request for an acknowledgement. */
void ack_times_sent(struct ack_times *t, uint64_t from, int64_t now_ms);
/* Any input has come from the replica. */
void ack_times_heard(struct ack_times *t, int64_t now_ms);
void ack_times_acked(struct ack_times *t, uint64_t offset, int64_t now_ms);
/* The replica has received another part of a large command, which begins at this offset. It is
 * silent while it runs that. */
void ack_times_note_busy(struct ack_times *t, uint64_t offset, int64_t now_ms);
bool ack_times_is_busy(const struct ack_times *t, int64_t now_ms);
/* Updates silent_ms. Call it about every 100 ms. */
void ack_times_look(struct ack_times *t, int64_t now_ms);

#endif
