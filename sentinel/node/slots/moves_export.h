/* moves_away.h - own slots that other nodes bring to themselves (moves.h), as far as their agents tell.
 *
 *     SENTINEL NODE TAKE id source slots     said to the agent of the node that is to have them, which
 *                                            answers with the move's line (moves_text.h), or an error
 *     SENTINEL NODE LEAVES line              said by that agent, again and again until the move is over:
 *                                            `id state`, which this one has noted now; or `id cancel`
 *
 * So both nodes can begin a move and end it, and the node that takes the slots decides. A message that
 * gets lost is followed by the next one.
 *
 * The own node serves the slots again only behind a strike (release.h), when the other node's program has gone,
 * or has said nothing for some seconds.
 *
 * Process: sentinel, as a cluster's node. Fails: a move of which nothing is heard any more is taken for
 * failed, until something is heard.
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

/* Asks nodes to take own slots: their names, each followed by ranges, ended by NULL. False: nobody was
 * asked; why, as clients are told. */
bool moves_export_ask(struct moves_export *a, char *const *words, char *why, size_t size);
/* Have all that were asked answered? why: "": they take the slots. If one refuses, all are to stop. */
bool moves_export_answered(struct moves_export *a, char *why, size_t size);

/* A line has come. Puts the answer into text. False: it is no line. */
#define MOVES_ANSWER (SENTINEL_ID + 16)
bool moves_export_take_status(struct moves_export *a, const char *line, char text[MOVES_ANSWER]);

/* All, or the one with this name, are to stop, as far as they are not over. Returns how many. */
unsigned moves_export_cancel(struct moves_export *a, const char *id);
/* Has another node not said yet that it has stopped? */
bool moves_export_cancels(const struct moves_export *a);

/* The newest, or the next older one; NULL: there is none. */
const struct moves_status *moves_export_next(const struct moves_export *a, const struct moves_status *f);

#endif
