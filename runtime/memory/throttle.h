/* throttle.h - slows writers with token buckets while a snapshot keeps too many old versions.
 *
 * A token is a byte. A write runs while its bucket has any, and takes its size, so the bucket may go
 * into debt. The housekeeper refills with three quarters of what the snapshot frees, so the old
 * versions shrink however many clients write. A stalled snapshot still leaves writers 2.5 MB a second.
 *
 * Small and large writes have a bucket each, so neither kind starves the other. Each gets half of the
 * tokens, and what overflows from the other. A write also runs when it has waited long enough for
 * its size, and after a second at most.
 *
 * Process: the housekeeper refills, workers wait; room.h has the bucket. These functions are pure.
 */
#ifndef KVSTASH_MEMORY_THROTTLE_H
#define KVSTASH_MEMORY_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

enum throttle_bucket { THROTTLE_SMALL, THROTTLE_LARGE, THROTTLE_BUCKETS };

/* The housekeeper's; starts as zeros. */
struct throttle {
    bool is_on;                       /* writers need tokens */
    int64_t tokens[THROTTLE_BUCKETS]; /* after the last turn */
    uint64_t old_bytes;               /* of old versions then */
    int64_t turn_ns;
    int64_t harmless_ns; /* since then writes have run and made no old version; 0: they make some */
};

/* One turn. `tokens` has what writers have left in each bucket, and gets the new amounts. Sets
 * t->is_on. */
void throttle_turn(struct throttle *t, bool is_behind, uint64_t old_bytes,
    int64_t tokens[THROTTLE_BUCKETS], int64_t now_ns);
/* Returns the bucket from which a write of `bytes` takes its tokens. */
enum throttle_bucket throttle_bucket_of(uint64_t bytes);
/* Returns how long a write of `bytes` waits while its bucket holds `tokens`; 0: it runs at once. */
int64_t throttle_wait_ms(int64_t tokens, uint64_t bytes);

#endif
