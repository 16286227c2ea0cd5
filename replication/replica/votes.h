/* votes.h - a server's side of its group's elections: tokens, votes, the member list and the lease.
 *
 * quorum-members names the data servers of a group. When it changes, the primary adapts the list in
 * force step by step (topology/membership.h). An administrator orders a promotion with REPLICAOF NO
 * ONE, or redis-sentinel does, whose view may be seconds old. The servers themselves ensure that no
 * confirmed write is lost, and that two primaries never serve clients at once.
 *
 *   - Each promotion has a token, higher than all before it. The candidate asks the members to
 *     promise that they acknowledge nothing more to a primary with a lower one. Each stores that on
 *     disk (token_file.h), leaves its primary or steps down, and reports which data it has.
 *   - The candidate needs an answer from each set of servers that could have confirmed a write. It
 *     copies the newest data among them, and then becomes the primary (replicator/candidate.h). Its
 *     stream begins with its token.
 *   - A primary serves clients only while it has a lease. Acknowledgements prove that the members
 *     were its replicas a moment ago, and their votes let no other primary begin before that lease
 *     expires (topology/lease_state.h).
 *   - A server that starts from files counts as complete if kvstash.token records that they have
 *     all that it has acknowledged (token_file.h). If too few members are complete, as in a new
 *     group, all must answer, unless an operator sends KVSTASH TAKEOVER.
 *
 * Promises are those of Paxos, and tokens are Raft's terms. lib/topology makes the decisions, and
 * tests/play simulates them. A redis-server may be a replica in such a group, but has no vote.
 *
 * Process: see each function. Locks: CONFIG, for requests to the replicator. Crash: each word is
 * one store; promises are also in a file.
 */
#ifndef KVSTASH_REPLICA_VOTES_H
#define KVSTASH_REPLICA_VOTES_H

#include "lib/base/clock.h"
#include "replication/replica/replica.h"
#include "replication/replica/token_file.h"
#include "lib/resp/resp_parse.h"
#include "runtime/server/engine.h"
#include "runtime/config/param_check.h"
#include "lib/topology/election.h"
#include "lib/topology/group_id.h"
#include "lib/topology/lease_state.h"
#include "lib/topology/promise.h"

#define VOTES_MEMBERS PARAM_MEMBERS_MAX

static inline struct votes_sh *
votes_shared(const struct control_sh *c)
{
    return part_shared(c, PART_votes);
}
/* Is this server in a group whose members vote? */
static inline bool
votes_on(const struct engine *e)
{
    return atomic_load_explicit(&e->control->members, memory_order_relaxed) != 0;
}

/* Does this server need a token and a lease to serve as a primary? It also does if kvstash-sentinel
 * manages it (managed.h). */
static inline bool
votes_needs_lease(const struct engine *e)
{
    return votes_on(e) || atomic_load_explicit(&e->control->managed, memory_order_relaxed) != 0;
}
static inline bool
votes_has_lease(const struct engine *e)
{
    return lease_state_lasts(votes_shared(e->control), clock_boot_ns());
}

/* Does the server start a sentinel of its own, as a cluster's node or with `group`? */
bool votes_runs_sentinel(const struct control_sh *c);

/* ---- a server without a primary ---- */

/* The role of a replica without a primary. It waits to be elected, or to be given a primary. */
extern const struct replica_role votes_alone;
static inline bool
votes_is_alone(const struct replica_role *role)
{
    return role->host[0] == '?';
}
/* Must a starting server wait for a promotion? Where a primary needs a lease, the configuration
 * alone does not make it one. */
bool votes_must_wait(struct control_sh *c);
/* Has this member of quorum-members had a primary's data? Then it looks for the current primary,
 * because the configured one may have been replaced or lost. Call it before the replicator runs. */
bool votes_had_primary(const struct control_sh *c);
/* Reads kvstash.token, before the replicator runs. False: it cannot be read. */
bool votes_read_file(const struct control_sh *c, struct token_file *f);
/* A server of a group has loaded its files; *s has their replication ID and offset, if they state
 * any. known: they are this group's. A backup from --restore-from counts whatever it states.
 * Returns the token of the primary that wrote the data; 0: not known. *whole: they have all that
 * this server has acknowledged, and *s is where its stream ended. */
uint64_t votes_loaded(
    const struct control_sh *c, struct loading_stream *s, bool known, bool *whole);
/* The server has shut down cleanly, and its files have all records before the log sequence number
 * `next`; 0: they may lack some. Records that the next start may count them as complete. region:
 * its hash seed. False: kvstash.token cannot be written, so they will count as incomplete. */
bool votes_ended(const struct control_sh *c, uint64_t next, uint64_t region);

/* A position as files state it: "GROUP TOKEN OFFSET", in hexadecimal. Returns text. */
#define VOTES_POSITION_TEXT 52u
#define VOTES_POSITION_AUX "kvstash-position" /* its name in a snapshot */
const char *votes_write_position(const struct token_position *p, char text[VOTES_POSITION_TEXT]);
/* The first loader has met such a text of len bytes. A malformed one is ignored. */
void votes_load_position(const struct control_sh *c, const char *text, size_t len);

/* ---- members ---- */

/* The list in force; quorum-members, with version 0, until a primary has sent this server a
 * list. */
void votes_list(struct engine *e, struct member_list *list);
/* Its members. Returns how many. */
unsigned votes_members(struct engine *e, struct replica_role member[VOTES_MEMBERS]);
/* This server's statement about its group, for other servers. Returns text. Takes CONFIG. */
const char *votes_write_group(struct engine *e, char text[GROUP_ID_TEXT]);
/* Is a server that states this in the same group? If not, it gets the error below. Takes CONFIG. */
bool votes_is_own_group(struct engine *e, const struct group_id *peer);
#define VOTES_OTHER_GROUP "ERR This server belongs to another group"
/* Could a replica that announces this address be in the list? Workers do not resolve names. */
bool votes_may_name(const char *text, const char *ip, uint32_t port);
/* The priority that sentinels see: replica-priority, or 0 if this server is damaged, is shutting
 * down, or is not in quorum-members. It could not be promoted then, and they would wait for it. */
int64_t votes_priority(const struct engine *e);
/* The number of servers that must have a write with a list of this size, including the primary. */
unsigned votes_quorum(const struct engine *e, unsigned members);
/* A checksum of such a text and of its write-quorum, by which candidates compare lists. 1: the text
 * is empty; never 0. */
uint64_t votes_group(const struct engine *e, const char *text);
/* Is this the member's address, as it is written in the list? */
bool votes_is_at(const struct replica_role *member, const char *ip, uint32_t port);

/* ---- a member's answer to a candidate ---- */

#define VOTES_ANSWER_MAX (512u + MEMBER_LIST_LINE)
void votes_describe(struct engine *e, struct votes_answer *a);
/* Does this server have keys, functions or search indexes that no primary of a group is known to
 * have written? Takes no lock. */
bool votes_has_outside_data(const struct engine *e);
/* The same, whoever has written them. */
bool votes_has_any_data(const struct engine *e);
/* The same for keys alone. */
bool votes_has_keys(const struct engine *e);
/* These format and parse an answer, as a line without a line ending. False: the line is
 * malformed. */
void votes_write(const struct votes_answer *a, char line[VOTES_ANSWER_MAX]);
bool votes_read(const char *line, struct votes_answer *a);
/* The error that a candidate gets if the promise could not be stored. */
#define VOTES_DISK_FAULT                                                                           \
    "MISCONF Cannot store a vote in kvstash.token: check permissions and free disk space"
/* A candidate requests this server's vote. The result is for session->awaits, until the replicator
 * has stored the promise (ORDER_HOLD). 0: this server has already promised that token or a higher
 * one. It promises each token to only one candidate. */
uint64_t votes_ask(struct engine *e, uint64_t token, bool ordered);
/* Reserves a token for this server's candidacy: higher than `above` and than all requested ones. */
uint64_t votes_claim(struct engine *e, uint64_t above);

/* ---- tokens on the link ---- */

#define VOTES_MARK "kvstash:"
/* A group's primary sends its token with each PING, after VOTES_MARK. Returns that token; 0: the
 * command is no such PING. */
uint64_t votes_mark(const struct resp_request *q);
#define VOTES_HANDOVER "handover:"
/* Likewise for the request of a primary that hands over. */
uint64_t votes_handover(const struct resp_request *q);

/* ---- a primary without a lease ---- */

/* Writes advice for the operator: "start host:port or host:port", to wait for members in a full
 * sync, or to fix a password. Returns how many members are not online replicas. */
unsigned votes_missing(struct engine *e, char text[VOTES_WHY]);
/* Stores the reason why there is no primary, or why it serves no client, for INFO and errors. */
void votes_set_why(struct engine *e, const char *why);
void votes_read_why(const struct engine *e, char why[VOTES_WHY]);

#endif
