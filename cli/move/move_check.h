/* move_check.h - what a move checks before it changes the target, beyond its rules (move_rules.h).
 *
 * A kv-stash target judges the snapshots as it does for a restore (restore_check.h). Redis and Valkey
 * cannot, so move_check_snapshots does that for them.
 *
 * Process: kvstash-cli. Fails: false, with a fault that says what to do.
 */
#ifndef KVSTASH_CLI_MOVE_CHECK_H
#define KVSTASH_CLI_MOVE_CHECK_H

#include "cli/move/move_side.h"
#include "cli/transfer/source.h"

#define MOVE_CHECK_IF_EMPTIED                                                                      \
    "If the source has lost its data, serve the target's with --to TARGET --switch --force. "      \
    "Otherwise use --replace"

/* Has the target each user of the source, other than the tool's own? It compares only names. */
bool move_check_users(struct move_side *from, struct move_side *to);
/* Is the target within its limits of memory? A kv-stash ignores them while it follows. */
bool move_check_room(struct move_side *to);
/* Would a copy with so many keys from each source shard leave at least half of the target's? Between
 * clusters that must hold for the slots of each source shard. */
bool move_check_not_halved(struct move_side *from, struct move_side *to, const uint64_t *keys);
/* Reads `file` to its end, and counts the bytes of its keys and their unpacked contents, which are about
 * the same whoever has written it. False, without a fault: it cannot be read. */
bool move_check_weigh(struct source *file, uint64_t *bytes);
/* Reads `snapshots` to its end. Has this Redis or Valkey their databases, types, commands for search
 * indexes, and at least their size as maxmemory? */
bool move_check_snapshots(struct move_side *to, struct source *snapshots);

#endif
