/* move_fence.h - makes the old side of a move refuse writes.
 *
 * A kv-stash gets the record `fenced`, and answers READONLY. The record is part of its data, so it
 * outlasts failovers, and restarts that keep the data.
 *
 * Redis and Valkey get a min-replicas-to-write that nobody can meet, and answer NOREPLICAS. Their
 * replicas get it too, so it outlasts a failover. It ends with a restart, unless somebody sends
 * CONFIG REWRITE. The number also holds the move's tag and the former value: 1TTTTTTFFF.
 *
 * Only the tool that has taken the side last (move_side_take) can set or lift a fence.
 *
 * Process: kvstash-cli. Fails: false, with the side's fault.
 */
#ifndef KVSTASH_CLI_MOVE_FENCE_H
#define KVSTASH_CLI_MOVE_FENCE_H

#include "cli/move/move_side.h"

/* Sets is_fenced and fence_tag of a shard whose record has been read. */
bool move_fence_read(struct move_side *s, unsigned shard);
/* The first shard that is fenced, or NULL. A shard of Redis loses its fence when it restarts. */
const struct move_shard *move_fence_find(const struct move_side *s);
/* Will this login be able to pause and fence the side? It changes nothing. */
bool move_fence_is_possible(struct move_side *s);
/* Fences the replicas of Redis and Valkey. That may take seconds, but no client notices it. A replica
 * that cannot be reached causes a warning. */
bool move_fence_prepare(struct move_side *s, uint64_t move);
/* Fences all shards. Afterwards no write is running there. It ends a CLIENT PAUSE of kv-stash,
 * which would hold the record back. */
bool move_fence_set(struct move_side *s, uint64_t move);
/* Lifts the fence of every shard that has one, and goes on after a failure. */
bool move_fence_lift(struct move_side *s);
/* Before the fence of an earlier switch is lifted: the configuration file of Redis may have it too. */
void move_fence_warn_of_files(const struct move_side *s);
/* Does both of these, and frees replicas that an interrupted switch has fenced before their primary. */
bool move_fence_lift_all(struct move_side *s);
/* After a switch: clients that wait in BLPOP or XREAD get an error, because no data will come. A
 * failure causes a warning. */
void move_fence_end_waits(struct move_side *s);
/* Says how the side refuses writes, and for how long. */
const char *move_fence_describe(const struct move_side *s);

#endif
