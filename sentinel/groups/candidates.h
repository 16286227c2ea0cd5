/* candidates.h - collects the facts from which topology/eligibility.h decides who may be promoted.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_CANDIDATES_H
#define KVSTASH_SENTINEL_CANDIDATES_H

#include "lib/topology/eligibility.h"
#include "sentinel/sentinel.h"

/* A sentinel stops an emptied replica with the lowest token. Each other order overrides that one,
 * and the server still counts as emptied. */
#define CANDIDATES_FENCE_TOKEN 1u

/* The decision for this server, by the latest reports of its whole group. */
struct eligibility candidates_judge(const struct member *m);
/* Does this replica need a manual failover, which nobody has requested? */
bool candidates_is_manual_only(const struct member *m);
/* The server that a forced failover should promote. That is a replica, unless the primary itself
 * waits. NULL: no server that answers is eligible. */
struct member *candidates_newest(const struct group *g);
/* The eligible replica with the newest data, if it answers and has more than this server; or NULL. */
const struct member *candidates_newer_replica(const struct member *primary);
/* Does the group have no primary until a server returns, or an operator acts? Then `text` gets
 * that server and the operator's command, as sentences without the last full stop. */
bool candidates_explain_wait(const struct group *g, char *text, size_t size);

/* See eligibility_prefers_data. */
bool candidates_prefers_data(const struct group *g);
/* Is it the recorded primary of a group under sentinels, and has it loaded no files? */
bool candidates_is_primary_without_files(const struct member *m);
/* Has it reported that it has none of the group's data, and has never known a primary? A server
 * that restarted from its files may not know their origin either, but it still has its last
 * token. */
bool candidates_is_emptied(const struct member *m);
/* Has the server reported its data's token and offset? */
bool candidates_has_reported_position(const struct member *m);
/* Does the group have an in-sync list, and may this server lack acknowledged writes? */
bool candidates_is_out_of_sync(const struct member *m);
/* The in-sync list with which the server that this sentinel promotes begins. */
struct in_sync_list candidates_still_in_sync(const struct group *g);

/* Has it reported its state within the last seconds? */
bool candidates_answers(const struct member *m);
/* Does etcd list it among the replicas that may be promoted, perhaps at a former address? */
bool candidates_is_listed(const struct member *m);
/* Was it the last primary? It may have a new address, which etcd does not know. */
bool candidates_was_primary(const struct member *m);
/* Has it replicated the primary of a group that is so new that no replica has received a token? */
bool candidates_is_first_replica(const struct member *m);

#endif
