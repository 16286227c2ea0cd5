/* moving.h - tells whether the data have a record of `kvstash-cli move` (move_record.h) other than
 * `switched`. Then only that tool writes, and the server neither expires nor evicts keys, as on a
 * replica.
 *
 * The record goes wherever the data go: to replicas, to files, and to the next primary.
 * command/cmd_move.h has the commands. The state lies in the struct of a restore (restoring.h).
 *
 * Process: any. Locks: none. Crash: the record is the transaction's; a start forgets the tool.
 */
#ifndef KVSTASH_SERVER_MOVING_H
#define KVSTASH_SERVER_MOVING_H

#include "runtime/server/restoring.h"

#define MOVING_TEXT                                                                                \
    "READONLY kvstash-cli move is copying to this server, or has moved its writes to another one"
/* An AUX field of snapshots. It tells the loader to keep expired keys; the record comes too late
 * for that, after the keys. */
#define MOVING_AUX "kvstash-moving"
#define MOVING_OVER 1u    /* in move_ms: the record is `switched`, and has no effect here */
#define MOVING_NO_TIME 2u /* in move_ms: the record has no time */

static inline uint64_t
moving_time_ms(const struct control_sh *c)
{
    return *(const volatile uint64_t *)&restoring_shared(c)->move_ms;
}

static inline bool
moving_is_on(const struct control_sh *c)
{
    return __builtin_expect(moving_time_ms(c) > MOVING_OVER, 0);
}

/* Is this client the tool, or a connection of the restore that the tool has begun? */
static inline bool
moving_admits(const struct control_sh *c, uint64_t client)
{
    const struct restoring_sh *r = restoring_shared(c);
    const uint64_t mover = atomic_load(&r->mover);
    return mover != 0 &&
        (client == mover || (atomic_load(&r->client[0]) == mover && restoring_admits(c, client)));
}

static inline bool
moving_is_from_redis(const struct control_sh *c, uint64_t client)
{
    return atomic_load(&restoring_shared(c)->mover_from_redis) == client;
}

#endif
