/* moves.h - runs atomic slot migrations ("moves") at the target, which imports slots with their
 * keys while both nodes serve.
 *
 *     1. kvstash-cli take-slots copies the keys and replicates later writes; at the end the source
 *        pauses the slots' clients
 *     2. when all keys are here, the agent assigns the slots to this group in etcd
 *     3. this node's server gets the new map, and the source redirects the paused clients here
 *
 * One move runs at a time, and the others wait. The agent retries a move a few times if its
 * copying or its handover fails.
 *
 * The source's agent gets progress reports, and may request or cancel a move (moves_export.h). Each
 * node deletes the keys that a move leaves on it (moves_cleanup.h).
 *
 * Process: sentinel, as a cluster's node. Crash: kvstash-cli dies with it, and the slots stay where
 * they are.
 */
#ifndef KVSTASH_SENTINEL_MOVES_H
#define KVSTASH_SENTINEL_MOVES_H

#include "lib/base/buf.h"
#include "sentinel/front/commands.h"
#include "sentinel/node/node.h"

#define MOVES_CONSENT_MS 4500 /* from `go` to the commit; clients wait little longer */

void moves_open(struct sentinel *s);
void moves_close(struct sentinel *s);
/* Each turn. */
void moves_turn(struct sentinel *s);

/* Begins to import these slots ("0-100", ended by NULL). Returns the move's ID, which is valid
 * until the next call. NULL: *why is the error reply. */
const char *moves_begin_import(struct sentinel *s, char *const *ranges, const char **why);
/* Does an unfinished move import the slot? */
bool moves_has(const struct sentinel *s, unsigned slot);
/* May keys of it still arrive? A paused server can have writes of a program that has ended. */
bool moves_may_write(const struct sentinel *s, unsigned slot);

/* Asks other nodes to import slots of this one. words: node IDs, each followed by ranges, ended by
 * NULL. Call it until it returns true: they have answered. `why` is then the error reply, or "" if
 * they accept. */
bool moves_begin_export(struct sentinel *s, char *const *words, char *why, size_t size);

/* Cancels all moves, or the one with this ID, unless they are already committing. leave: only
 * exports. Call it until it returns true; *n is the number of moves that were asked to stop. */
bool moves_cancel(struct sentinel *s, const char *id, bool leave, unsigned *n);
/* Appends a status line (moves_status.h) for the move with this ID, or with NULL for all:
 * unfinished ones first, then the newest first. */
void moves_describe(const struct sentinel *s, const char *id, struct buf *out);

/* SENTINEL NODE TAKE, and LEAVES */
void moves_answer_take(struct client *c, const struct request *q);
void moves_answer_leaves(struct client *c, const struct request *q);

#endif
