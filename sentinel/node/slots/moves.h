/* moves.h - slots come to this node's group with their keys, while both nodes serve.
 *
 *     COPIES    kvstash-cli take-slots copies the keys, and follows what changes; at last the other node
 *               lets clients of the slots wait
 *     CHANGES   all keys are here: the roster gives the slots to this group
 *     TELLS     the own server is told the new map; then the waiting clients are sent here
 *
 * One runs at a time, the others wait. One that fails is tried again some times.
 *
 * The agent of the node that has the slots is told how far it is, and may end it or ask for it
 * (moves_away.h). Keys that a move leaves behind, at either node, are deleted there (moves_sweep.h).
 *
 * Process: sentinel, as a cluster's node. Crash: the program ends with it, and the slots stay.
 */
#ifndef KVSTASH_SENTINEL_MOVES_H
#define KVSTASH_SENTINEL_MOVES_H

#include "lib/base/buf.h"
#include "sentinel/front/commands.h"
#include "sentinel/node/node.h"

#define MOVES_CONSENT_MS 4500 /* from `go` to the change; clients wait little longer */

void moves_open(struct sentinel *s);
void moves_close(struct sentinel *s);
/* Each turn. */
void moves_turn(struct sentinel *s);

/* The own group is to get these slots ("0-100", ended by NULL). Returns the move's name, which is valid
 * until the next call; NULL: *why, as clients are told. */
const char *moves_begin_import(struct sentinel *s, char *const *ranges, const char **why);
/* Is the slot on its way here? */
bool moves_has(const struct sentinel *s, unsigned slot);
/* May keys of it still arrive? The program of a cancelled move waits for its last writes. */
bool moves_may_write(const struct sentinel *s, unsigned slot);

/* Other nodes are to get own slots: their names, each followed by ranges, ended by NULL. To be called
 * until it returns true: they have answered. why: "": they take them; or as clients are told. */
bool moves_begin_export(struct sentinel *s, char *const *words, char *why, size_t size);

/* Ends all moves, or the one with this name, as far as they are not nearly done; leave: only those by
 * which slots leave this node. To be called until it returns true: *n are to end. */
bool moves_cancel(struct sentinel *s, const char *id, bool leave, unsigned *n);
/* Appends a line for each (moves_text.h), those that are not over first, then the newest first. id:
 * NULL: all. */
void moves_describe(const struct sentinel *s, const char *id, struct buf *out);

/* SENTINEL NODE TAKE, and LEAVES */
void moves_answer_take(struct client *c, const struct request *q);
void moves_answer_leaves(struct client *c, const struct request *q);

#endif
