/* move_command.h - turns a command of a source's stream into writes for the target's batch.
 *
 * Most commands go as they are to the shard that has their keys. The others:
 *
 *     keys in a slot that moves     their values are copied instead (move_slots.h)
 *     DEL, UNLINK, MSET, MSETNX     are split if a cluster needs that
 *     RESTORE                       gets the payload that the target reads
 *     FUNCTION                      all libraries are copied: each source shard has the same command
 *     FLUSHDB, SWAPDB, FT.*         go as they are between two servers, unless a FLUSHDB would delete
 *                                   more than half of the target's keys without --pass-flushdb
 *     all others without keys       need a new copy
 *
 * Process: kvstash-cli. Fails: false, with the fault.
 */
#ifndef KVSTASH_CLI_MOVE_COMMAND_H
#define KVSTASH_CLI_MOVE_COMMAND_H

#include "cli/move/move_follow.h"

/* item->place is the offset after the command, in the stream of this source shard. */
bool move_command_take(struct move_follow *f, unsigned shard, const struct item *item);
/* Adds the write that gives the key this value, which has been read. */
bool move_command_put_value(struct move_follow *f, const struct move_value *v);
/* Adds the writes that give the target the source's present libraries. */
bool move_command_copy_libraries(struct move_follow *f);

#endif
