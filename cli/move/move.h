/* move.h - kvstash-cli move: copies a server, group or cluster to another one while clients write,
 * follows it, and hands the writes over.
 *
 * The tool reads each source primary as a replica would, and writes to the target as a client. It
 * keeps no state on its own disk. After any failure it closes all connections and begins again, with
 * what the servers say (move_rules.h). So each start runs the code of a recovery.
 *
 * Each target primary has a record (lib/format/move_record.h) among its data:
 *
 *     none -> copying -> following -> switching -> switched      the source: none -> fenced
 *                ^-----------'
 *
 * `switched` keeps no writer out. Redis and Valkey lose their record instead of getting that one.
 *
 * The invariants:
 *
 * 1. A record with positions is exact: the shard has each write of the source before these
 *    positions once, and none after them. One transaction brings writes together with the record
 *    that covers them (move_batch.h). Files and replicas get both or neither, so this holds after a
 *    restart or failover of the target, even one that loses its last writes.
 * 2. Where the tool cannot keep that, it first stores a record without positions: during a copy,
 *    while slots move at the source (move_slots.h), and during each batch for a Redis Cluster. If
 *    it finds such a record, it copies again.
 * 3. It resumes only if the source's present history contains every position of every target shard.
 *    A source that has lost writes in a failover causes a new copy.
 * 4. One tool writes at a time. A tool shuts out the connections of earlier ones before it reads the
 *    record, so no late transaction of theirs can commit. An earlier tool that finds a higher run in
 *    the record exits.
 * 5. Only the source's stream deletes keys. A kv-stash with a record refuses other writers, and
 *    neither expires nor evicts (runtime/server/moving.h). Redis and Valkey do all three, which the
 *    switch's comparison finds (move_compare.h).
 * 6. The two sides never both accept writes because of a switch, wherever it is interrupted. The
 *    tool fences the source (move_fence.h), applies and compares all that came before the fence,
 *    stores `switching` on all target shards, and only then releases them. Before the first
 *    `switching` it may lift the fence, unless a later tool has begun. After it, a tool finishes
 *    the switch only if that still holds (move_rules_switch_holds), and otherwise begins again. The
 *    fence of a kv-stash lasts as long as its data, and that of Redis or Valkey until a restart.
 * 7. Without --replace the tool replaces only an empty target, a copy, or a side with a fence; never a
 *    switched kv-stash. The target's whole data are kept in a file first. Without --replace no copy
 *    halves its keys, and without --pass-flushdb no flush does.
 *
 * Process: kvstash-cli. Ends with 0 after a switch, or when a signal ends the following; with 1 and
 * a reason if the operator must act; with 2 if the command line is wrong; with 3 if a side cannot be
 * reached at the start. Later it waits for a side without limit, but with --switch for a minute.
 */
#ifndef KVSTASH_CLI_MOVE_H
#define KVSTASH_CLI_MOVE_H

#include "cli/tool_options.h"

int move_main(const struct tool_options *o, int count, char **operands);

#endif
