/* move_compare.h - compares the contents of both sides while the source is written.
 *
 * The follower notes each key that the streams name from the comparison's beginning on. A key that
 * differs, and that no stream has named when all have been read past that moment, really differs.
 * Each other key has been written, and is compared again in the next pass. So the passes get
 * shorter, and the last one, in the pause, has only the newest writes.
 *
 *     move_compare_all       scans both sides
 *     move_compare_written   compares the keys that were written since the last pass
 *
 * Both compare type, expiry and contents (value_digest.h, move_series.h). A key that expires within
 * a second counts as absent. Redis and Valkey expire keys by their own clock, so as targets they may
 * lose a key whose time the source has just extended. Such keys are not counted as different, but
 * copied again in the pause. So is each vector set of a Redis, whose stream lacks a VADD that changes
 * a present element.
 *
 * Process: kvstash-cli. Memory: the names of the keys that are written during a pass. Fails: false,
 * with the fault, which is final for a difference.
 */
#ifndef KVSTASH_CLI_MOVE_COMPARE_H
#define KVSTASH_CLI_MOVE_COMPARE_H

#include "cli/move/move_follow.h"
#include "lib/format/rdb_value.h"

struct move_compare {
    struct move_follow *f;
    int64_t deadline_ms; /* clock_ms; the caller sets it while the source is paused. 0: it is not */
    uint64_t keys;       /* that the scan of the source has found */
    uint64_t by_type;    /* of those: the digest covers only their type, and their bytes differ */
    uint64_t repaired;
    /* ---- own ---- */
    struct key_set differing; /* in this pass, unless they have been written */
    struct key_set lost;      /* to be copied again in the pause */
    struct key_set copied;    /* in the pause */
    struct move_payload payload;
    struct rdb_value reader;
    int64_t skew_ms;     /* by which the clock of some server is ahead of this machine's */
    int64_t followed_ms; /* clock_ms when the follower last caught up */
    size_t allowed;      /* keys of the next pipeline */
    bool is_scanning;
};

/* `c` is zeroed, except for `f`. Call move_compare_end in either case. */
bool move_compare_all(struct move_compare *c);
bool move_compare_written(struct move_compare *c);
/* After a pass: how many keys has the next one? With 0, both sides are equal as of the pass's end. */
size_t move_compare_left(const struct move_compare *c);
/* False: the deadline has passed. Otherwise neither side gets longer than that for a reply. */
bool move_compare_is_in_time(struct move_compare *c);
/* Runs rounds until the target has all that the source had at the call. */
bool move_compare_catch_up(struct move_compare *c);
void move_compare_end(struct move_compare *c);

#endif
