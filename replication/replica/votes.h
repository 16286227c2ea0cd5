/* votes.h - which server of a group may lead: tokens and promises.
 *
 * quorum-members names the data servers of a group; when it changes, the leader brings the list in
 * force to it step by step (topology/membership.h). Somebody orders a promotion at
 * one of them (REPLICAOF NO ONE): an administrator, or redis-sentinel, which chooses by what it saw
 * seconds ago. The servers themselves see to it that nothing is lost that a client was told, and
 * that never two of them answer clients.
 *
 *   - Each promotion has a token, higher than all before it. The candidate asks the members to hold:
 *     to promise that they acknowledge nothing any more to a leader with a lower one. Each stores
 *     that on the disk (token_file.h), leaves its leader, or stops to lead, and answers what it has.
 *   - The candidate needs so many answers that each set of servers which could have confirmed a
 *     reply has one among them. It copies what the newest of them has, and then leads
 *     (replicator/candidate.h). The first thing in its stream is its token.
 *   - A leader answers clients only while it has a lease: followers' acknowledgements prove that
 *     they followed it a moment ago, and they hold for nobody else before that lease is over
 *     (topology/lease_state.h).
 *   - A server that starts from files counts as complete if kvstash.token says that they have all
 *     that it has acknowledged (token_file.h). If too few members are complete, as when a group
 *     begins, all must answer, unless an operator sends KVSTASH TAKEOVER.
 *
 * Promises are those of Paxos; Raft's terms are tokens. lib/topology makes the decisions, and
 * tests/play plays them. A redis-server may follow in such a group, but has no vote.
 *
 * Process: as the words say. Locks: CONFIG, for what others ask the replicator. Crash: each word is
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
/* Is this server of a group whose members vote? */
static inline bool
votes_on(const struct engine *e)
{
    return atomic_load_explicit(&e->control->members, memory_order_relaxed) != 0;
}

/* Does a leader here have a token, and answer clients only under a lease? Also if kvstash-sentinel says
 * who leads (managed.h). */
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

/* ---- a server that neither leads nor follows ---- */

/* It is a follower of nobody: it waits to be elected, or to be told whom to follow. */
extern const struct replica_role votes_alone;
static inline bool
votes_is_alone(const struct replica_role *role)
{
    return role->host[0] == '?';
}
/* At a server's start: where a leader needs a lease, the configuration alone does not let it lead. */
bool votes_must_wait(struct control_sh *c);
/* Before the replicator runs: has this member of quorum-members had a leader's data? It finds out who leads now. The
 * leader that the configuration names may have been replaced, or be lost. */
bool votes_had_primary(const struct control_sh *c);
/* What kvstash.token says, before the replicator runs. False: it cannot be read. */
bool votes_read_file(const struct control_sh *c, struct token_file *f);
/* A server of a group has loaded its files; they say how far they are in which stream, or nothing of that.
 * known: they are this group's. A backup that was restored by order counts whatever it says. Returns the
 * token of the leader whose data they are; 0: nobody knows it. *whole: they have all that this server has
 * acknowledged, and *s is where its stream ended. */
uint64_t votes_loaded(
    const struct control_sh *c, struct loading_stream *s, bool known, bool *whole);
/* The server has ended in order, and its files have all records before this log sequence number: the next start
 * may count them as whole. 0: they may lack some. region: its hash seed. False: kvstash.token cannot be written, so
 * it will not. */
bool votes_ended(const struct control_sh *c, uint64_t next, uint64_t region);

/* A position as files state it: "GROUP TOKEN OFFSET", in hexadecimal. Returns text. */
#define VOTES_POSITION_TEXT 52u
#define VOTES_POSITION_AUX "kvstash-position" /* its name in a snapshot */
const char *votes_write_position(const struct token_position *p, char text[VOTES_POSITION_TEXT]);
/* The first loader has met such a text of len bytes. A malformed one is ignored. */
void votes_load_position(const struct control_sh *c, const char *text, size_t len);

/* ---- members ---- */

/* The list in force; quorum-members, with version 0, until a leader has given this server one. */
void votes_list(struct engine *e, struct member_list *list);
/* Its members. Returns how many. */
unsigned votes_members(struct engine *e, struct replica_role member[VOTES_MEMBERS]);
/* This server's statement about its group, for other servers. Returns text. Takes CONFIG. */
const char *votes_write_group(struct engine *e, char text[GROUP_ID_TEXT]);
/* Is a server that states this in the same group? If not, it gets the error below. Takes CONFIG. */
bool votes_is_own_group(struct engine *e, const struct group_id *peer);
#define VOTES_OTHER_GROUP "ERR This server belongs to another group"
/* Could a follower that announces this address be in the list? Workers look no names up. */
bool votes_may_name(const char *text, const char *ip, uint32_t port);
/* What sentinels are told: replica-priority, or 0 if this server is damaged or about to end, or
 * quorum-members does not name it. It could not lead, and they would wait for it. */
int64_t votes_priority(const struct engine *e);
/* So many servers must have a write under a list of that size, the leader included. */
unsigned votes_quorum(const struct engine *e, unsigned members);
/* A checksum of such a text and of its write-quorum, by which candidates compare lists. 1: the text
 * is empty; never 0. */
uint64_t votes_group(const struct engine *e, const char *text);
/* Is this the member's address, as it stands there? */
bool votes_is_at(const struct replica_role *member, const char *ip, uint32_t port);

/* So many other members must have what this server tells clients as their leader. */
unsigned votes_others(const struct engine *e);

/* ---- what a member answers ---- */

#define VOTES_ANSWER_MAX (512u + MEMBER_LIST_LINE)
void votes_describe(struct engine *e, struct votes_answer *a);
/* Has this server keys, functions or search indexes that no leader of a group is known to have
 * written? Takes no lock. */
bool votes_has_outside_data(const struct engine *e);
/* The same, whoever has written them. */
bool votes_has_any_data(const struct engine *e);
/* What a candidate has asked for; older ones could not read more. */
enum votes_form {
    VOTES_PLAIN,
    VOTES_WITH_KEYS,    /* `keys`, `origin` and the ID */
    VOTES_WITH_OUTSIDE, /* these, `outside` and `ancestry` */
};
/* As a line without its end, and back. False: it is no answer. */
void votes_write(const struct votes_answer *a, enum votes_form form, char line[VOTES_ANSWER_MAX]);
bool votes_read(const char *line, struct votes_answer *a);
/* The error that a candidate gets if the promise could not be stored. */
#define VOTES_DISK_FAULT                                                                           \
    "MISCONF Cannot store a vote in kvstash.token: check permissions and free disk space"
/* Another server wants this one to hold. What it returns is for session->awaits, until the
 * replicator has promised that (ORDER_HOLD). 0: this server holds for that token, or for a higher
 * one, already. Each is promised to one candidate alone. */
uint64_t votes_ask(struct engine *e, uint64_t token, bool ordered);
/* The next token for a candidate here: higher than this one, and than all that was asked for. */
uint64_t votes_claim(struct engine *e, uint64_t above);

/* ---- tokens on the link ---- */

#define VOTES_MARK "kvstash:"
/* A leader of a group says its token with each PING, behind this word. 0: the command is no such one. */
uint64_t votes_mark(const struct resp_request *q);
#define VOTES_HANDOVER "handover:"
/* Likewise for the request of a primary that hands over. */
uint64_t votes_handover(const struct resp_request *q);

/* ---- a leader without a lease ---- */

/* What helps, as "start host:port or host:port", to wait for members that copy the leader's data, or another
 * password. Returns how many members do not follow it. */
unsigned votes_missing(struct engine *e, char text[VOTES_WHY]);
/* Keeps the reason why nobody leads, or why the leader answers no client, for INFO and errors. */
void votes_set_why(struct engine *e, const char *why);
void votes_read_why(const struct engine *e, char why[VOTES_WHY]);

#endif
