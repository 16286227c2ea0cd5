/* moves_export.h - the source's side of atomic slot migration (moves.h): requests moves, tracks the
 * target's reports, and cancels.
 *
 *     SENTINEL NODE TAKE id source slots     to the target's agent, which answers with the move's
 *                                            status line (moves_status.h), or an error
 *     SENTINEL NODE LEAVES line              from that agent, repeatedly until the move is over.
 *                                            The answer is `id state`, or `id cancel`
 *
 * So either node can begin or cancel a move, and the target decides. The next report replaces one
 * that was lost.
 *
 * If the target's program has disconnected, or is silent for some seconds, this node serves the
 * slots again, but only after it has raised the fencing counter (release.h).
 *
 * Process: sentinel, as a cluster's node. Fails: a move without reports counts as failed until
 * another report arrives.
 */
#ifndef KVSTASH_NODE_SLOTS_MOVES_EXPORT_H
#define KVSTASH_NODE_SLOTS_MOVES_EXPORT_H

#include "sentinel/node/slots/moves_status.h"
#include "sentinel/node/node.h"

struct moves_export;

struct moves_export *moves_export_open(struct sentinel *s);
void moves_export_close(struct moves_export *a);
/* Each turn. */
void moves_export_turn(struct moves_export *a);

/* Asks other nodes to import slots of this one. words: node IDs, each followed by ranges, ended by
 * NULL. False: no node was asked, and `why` is the error reply. */
bool moves_export_ask(struct moves_export *a, char *const *words, char *why, size_t size);
/* Have all targets answered? `why` is "" if they accept. If one refuses, all these moves are
 * cancelled. */
bool moves_export_answered(struct moves_export *a, char *why, size_t size);

/* Handles a target's status line, and puts the answer into `text`. False: the line is invalid. */
#define MOVES_ANSWER (SENTINEL_ID + 16)
bool moves_export_take_status(struct moves_export *a, const char *line, char text[MOVES_ANSWER]);

/* Asks to cancel all unfinished moves, or the one with this ID. Returns how many. */
unsigned moves_export_cancel(struct moves_export *a, const char *id);
/* Is a cancellation still waiting for its target's confirmation? */
bool moves_export_cancels(const struct moves_export *a);

/* Returns the next older move after `f`, or with NULL the newest. NULL: there is none. */
const struct moves_status *moves_export_next(
    const struct moves_export *a, const struct moves_status *f);

#endif
