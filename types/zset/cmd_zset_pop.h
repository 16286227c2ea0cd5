/* cmd_zset_pop.h - taking members from an end of a sorted set and replying with them, for whoever does so on
 * behalf of a client: its own command now, or later a writer that serves it while it waits.
 */
#ifndef KVSTASH_COMMAND_CMD_ZSET_POP_H
#define KVSTASH_COMMAND_CMD_ZSET_POP_H

#include "runtime/exec/keyspace.h"

struct zset_pop {
    bool max;      /* from the highest down */
    bool with_key; /* the reply names the key first */
    bool nested;   /* each member with its score is an array of its own */
    int64_t count; /* at most so many; at least 1 */
};

/* Pops from a sorted set that is there, as keyspace_open has found it for writing, and writes the reply to
 * `out`; an emptied key is deleted. Returns how many went. 0: tx->want. What is logged is the caller's. */
uint64_t zset_pop(struct cmd *c, struct key_ref *ref, struct type_at *z, const struct zset_pop *how,
    struct resp_out *out);
/* Logs what a pop from one of several keys has done: ZPOPMIN or ZPOPMAX of its key, with the number of members
 * unless that is 0. */
void zset_pop_effect(struct cmd *c, const struct key_ref *ref, bool max, uint64_t count);

#endif
