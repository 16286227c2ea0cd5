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
 *     (replicator/lease.h).
 *   - A server that starts from files counts as complete if kvstash.token says that they have all
 *     that it has acknowledged (token_file.h). If too few members are complete, the newest one of a
 *     majority leads when the others have not come for ten seconds, and says that writes may be
 *     missing. When a group begins, all members must answer.
 *
 * Promises are those of Paxos; Raft's terms are tokens. topology/README.md has the rules, tests/play
 * plays them. A redis-server may follow in such a group, but has no vote.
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
#include "lib/topology/votes_answer.h"

#define VOTES_MEMBERS PARAM_MEMBERS_MAX
#define VOTES_LEASE_NS 1000000000LL
/* A follower's promise to its leader lasts longer: clocks may differ by a fifth in speed. */
#define VOTES_PROMISE_NS (VOTES_LEASE_NS * 5 / 4)

#define VOTES_WHY 800u

/* S of the replicator, but for what others ask of it. */
struct votes_sh {
    /* ---- what outlives the program ---- */
    _Atomic uint64_t promised; /* the highest token that this server holds for, or led under */
    _Atomic uint64_t data;     /* token of the newest leader whose stream the data are */
    _Atomic uint64_t complete; /* 1: they have all that this server has acknowledged */
    _Atomic uint64_t leads;    /* the token under which it leads; 0: it does not */
    _Atomic uint64_t led;      /* the last one under which it did */
    _Atomic int64_t acked_ns;  /* when it last acknowledged something to a leader (clock_boot_ns) */
    _Atomic uint64_t known;    /* 1: `promised` has what the file says, or more */
    /* until then it may answer clients (clock_boot_ns); 0: its lease is over; below: it leads, and had
     * none yet under this token */
    _Atomic int64_t lease_ns;
    /* commands that only this server had when it had led (replicator/lost.h), and under which token it led
     * then, the last time */
    _Atomic uint64_t lost, lost_under;
    /* 1: its group's last leader was elected by servers that had lost their power, so confirmed writes of
     * before may be missing */
    _Atomic uint64_t lacks;
    _Atomic uint64_t
        self; /* which member of quorum-members this server is, from 1 on; 0: not known */
    /* S: where quorum-members named it when it was a candidate last; "": it was none */
    struct replica_role own;
    /* ---- what does not ---- */
    /* clients up to this number came when it led, and are to be closed; 0: there are none */
    _Atomic uint64_t closes;
    _Atomic uint64_t
        began; /* the token under which a sentinel last had it begin to lead; 0: none has */
    _Atomic uint64_t unlisted; /* 1: quorum-members does not name it, as far as that is known */
    /* 1: it started from files, and has neither led nor caught up with a leader since */
    _Atomic uint64_t from_files;
    struct member_list list; /* in force, as in kvstash.token; under CONFIG */
    /* S of the agent. 1: the server's own sentinel has not had its place in the engine yet */
    _Atomic uint64_t sentinel_waits;
    /* a leader that no majority follows: bit i says that the member i runs, and refuses its login */
    _Atomic uint64_t refuse;
    /* what the disk was said to have before the last start; ticket: from the load on only whether the files lack
     * nothing */
    struct token_end end;
    _Atomic uint64_t asked;   /* under CONFIG: the highest token that it is asked to hold for, */
    _Atomic uint64_t ordered; /* and the highest of a candidate that was told to lead */
    _Atomic uint64_t heard;   /* C: the highest one that a follower has told */
    /* a primary that hands over: the member that it has chosen, from 1 on, and the request that its
     * stream repeats (MEMBERSHIP_PROBE); 0: none */
    _Atomic uint64_t successor, handover;
    /* why nobody leads, or why the leader answers no client; "": it does. Under CONFIG */
    char why[VOTES_WHY];
};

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
    return clock_boot_ns() < atomic_load(&votes_shared(e->control)->lease_ns);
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
bool votes_had_leader(const struct control_sh *c);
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

/* ---- members ---- */

/* Those that such a text names: "host:port", "[::1]:6380", with blanks between. Returns how many. */
unsigned votes_split(const char *text, struct replica_role member[VOTES_MEMBERS]);
/* The list in force; quorum-members, with version 0, until a leader has given this server one. */
void votes_list(struct engine *e, struct member_list *list);
/* Its members. Returns how many. */
unsigned votes_members(struct engine *e, struct replica_role member[VOTES_MEMBERS]);
/* This server's statement about its group, for other servers. Returns text. Takes CONFIG. */
const char *votes_write_group(struct engine *e, char text[GROUP_ID_TEXT]);
/* Is a server that states this in the same group? If not, it gets the error below. Takes CONFIG. */
bool votes_is_own_group(struct engine *e, const struct group_id *peer);
#define VOTES_OTHER_GROUP "ERR This server belongs to another group"
/* Does the text have this address, as it is written? */
bool votes_names(const char *text, const struct replica_role *at);
/* Could a follower that announces this address be one of them? Workers look no names up. */
bool votes_may_name(const char *text, const char *ip, uint32_t port);
/* What sentinels are told: replica-priority, or 0 if this server is about to end, or quorum-members
 * does not name it. It could not lead, and they would wait for it. */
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
/* Has this server keys or libraries of functions that no leader of a group is known to have
 * written? Takes no lock. */
bool votes_has_outside_data(const struct engine *e);
/* As a line without its end, and back. with_keys: the candidate has asked for `keys`, `origin` and the ID;
 * older ones could not read them. False: it is no answer. */
void votes_write(const struct votes_answer *a, bool with_keys, char line[VOTES_ANSWER_MAX]);
bool votes_read(const char *line, struct votes_answer *a);
/* Each promotion's token is a little higher than the one before. What is far ahead is an error or
 * garbage, and would use up all numbers. */
bool votes_is_token(const struct engine *e, uint64_t token);
/* Another server wants this one to hold. What it returns is for session->awaits, until the
 * replicator has promised that (ORDER_HOLD). 0: this server holds for that token, or for a higher
 * one, already. Each is promised to one candidate alone. */
uint64_t votes_ask(struct engine *e, uint64_t token, bool ordered);
/* A candidate's token is higher than this one: what the server has promised, and that of its data. */
uint64_t votes_highest(const struct votes_sh *v);
/* The next token for a candidate here: higher than this one, and than all that was asked for. */
uint64_t votes_claim(struct engine *e, uint64_t above);

/* ---- tokens on the link ---- */

#define VOTES_MARK "kvstash:"
/* A leader of a group says its token with each PING, behind this word. 0: the command is no such one. */
uint64_t votes_mark(const struct resp_request *q);
#define VOTES_HANDOVER "handover:"
/* Likewise for the request of a primary that hands over. */
uint64_t votes_handover(const struct resp_request *q);
/* Which one a server tells those that want to follow it. */
uint64_t votes_token(const struct engine *e);
/* A follower has told what it holds for: a leader with a lower token leads no more. */
void votes_hear(struct engine *e, uint64_t token);

/* A server has come that has lost its promises. It does not follow a leader without a lease. If it is a member
 * that one leads no more, and the members elect anew: else it might wait for this member for ever. */
void votes_hear_forgetful(struct engine *e, const char *ip, uint32_t port);

/* ---- a leader without a lease ---- */

/* What helps, as "start host:port or host:port", to wait for members that copy the leader's data, or another
 * password. Returns how many members do not follow it. */
unsigned votes_missing(struct engine *e, char text[VOTES_WHY]);
/* Keeps the reason why nobody leads, or why the leader answers no client, for INFO and errors. */
void votes_tell_why(struct engine *e, const char *why);
void votes_read_why(const struct engine *e, char why[VOTES_WHY]);

#endif
