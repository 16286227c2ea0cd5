/* search_fanout.h - queries in a cluster: what a coordinator tells the shards, and their views.
 *
 * A command's function runs in three roles (runtime/exec/fanout.h). With call->part it packs its
 * result into call->part->out. If search_fanout_coordinates, it gathers and merges the parts.
 * Otherwise it is alone. The coordinator checks the request and the user's rights, and its settings
 * apply. A shard with another definition of the index refuses until its agent has caught up.
 *
 * Process: workers. Locks: those of a view; all shards briefly while slots move key by key.
 */
#ifndef KVSTASH_SEARCH_COMMANDS_SEARCH_FANOUT_H
#define KVSTASH_SEARCH_COMMANDS_SEARCH_FANOUT_H

#include "runtime/exec/fanout.h"
#include "search/commands/search_call.h"

/* ---- the coordinator ---- */

bool search_fanout_coordinates(const struct search_call *call);
/* Sets the request's round and context; its timeout_ms is that of struct ft_request. With
 * `with_scores` a round for the counts comes first. */
bool search_fanout_gather(struct search_call *call, struct fanout_request request, bool with_scores,
    struct fanout_parts *parts);

/* ---- a shard ---- */

/* Runs the command's function as a part. call->index may be NULL. */
bool search_fanout_answer(struct search_call *call, search_call_fn *fn);
/* Hides the documents of a new view that the part does not cover. */
bool search_fanout_narrow(struct search_call *call);
/* The part of the first round, which call->asked.only_counts asks for. */
bool search_fanout_count(struct search_call *call, const struct ft_query *query);

#endif
