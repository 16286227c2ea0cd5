/* cmd_handshake.c - the primary's side of the replication handshake: REPLCONF, PSYNC and SYNC.
 *
 * At PSYNC the worker passes the connection to the replicator, once it has sent all earlier
 * replies. Vote requests arrive here too, as REPLCONF kvstash-hold.
 *
 * Process: workers. Locks: none.
 */
#include "replication/replica/cmd_handshake.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/host_port.h"
#include "lib/base/log/log.h"
#include "lib/base/version.h"
#include "runtime/clients/clients.h"
#include "replication/replica/startup_load.h"
#include "replication/replica/sync_handoff.h"
#include "replication/replica/managed.h"
#include "runtime/call/cmd.h"
#include "runtime/server/order.h"
#include "runtime/config/param_check.h"
#include "runtime/server/restoring.h"

#define PORT_MAX 65535
#define REFUSAL_LOG_MS 600000 /* a refused replica tries again each second */

#define VERSION_WORD " version=" KVSTASH_VERSION
#define NO_LINK "NOMASTERLINK Can't SYNC while not connected with my master"

/* The replica's statements during the handshake. */
struct link {
    struct sync_handoff handoff;
    bool goes;       /* the worker passes the connection on when it is done */
    uint64_t token;  /* the token that it has promised (votes.h) */
    bool is_own;     /* the replica is this server itself */
    bool is_foreign; /* it belongs to another group, whose primary had this address before */
    bool copies;     /* it is a candidate that fetches the newest data */
    bool is_recent;  /* it has announced kvstash-history, as all versions since 0.10.0 do */
    bool is_too_old; /* it has sent an option of kv-stash without that */
};

static void
end_session(struct engine *e, struct session *s)
{
    struct link *l = part_session_peek(s, PART_replica_link);
    if (!l || !l->goes)
        return;
    l->goes = false;
    bool clear = !(s->flags & SESSION_TLS) || e->hooks.keep_tls(e->hooks.arg, s);
    if (!clear || !sync_handoff_send(e->passage, &l->handoff, s->fd))
        log_warning("cannot accept replica %s:%u: %s", l->handoff.ip, l->handoff.port,
            clear ? "its connection could not be passed to the replicator process"
                  : "its TLS session was closed");
}

const struct part part_replica_link = {.name = "replica_link",
    .session = sizeof(struct link),
    .session_end = end_session};

bool
cmd_handshake_has_begun(const struct session *s)
{
    const struct link *l = part_session_peek(s, PART_replica_link);
    const struct sync_handoff *p = l ? &l->handoff : NULL;
    return l && (p->options != 0 || p->port != 0 || p->ip[0] || l->token != 0);
}

/* Returns the session's handshake state; NULL: an error was replied. */
static struct link *
link_of(struct cmd *c)
{
    struct link *l = part_session(c->session, PART_replica_link);
    if (!l)
        cmd_error(c, "ERR out of process memory");
    return l;
}

/* ---- REPLCONF -------------------------------------------------------------------------------- */

static void
set_option(struct link *l, uint32_t option, bool on)
{
    l->handoff.options = on ? l->handoff.options | option : l->handoff.options & ~option;
}

/* True: the replica runs an older kv-stash, and an error was replied. */
static bool
refuses_version(struct cmd *c, const struct link *l)
{
    static int64_t next_log_ms;
    if (!l->is_too_old)
        return false;
    if (clock_ms() >= next_log_ms) {
        log_warning("refusing the replica %s, which " VERSION_TOO_OLD, c->session->peer);
        next_log_ms = clock_ms() + REFUSAL_LOG_MS;
    }
    cmd_error(c, "ERR This replica " VERSION_TOO_OLD);
    return true;
}

/* ---- in a group that votes (votes.h) --------------------------------------------------------- */

/* Uses the connection's peer address if the replica has announced none. */
static void
find_ip(struct sync_handoff *p, const struct session *s)
{
    size_t n = host_port_split(s->peer).written_len;
    if (!p->ip[0])
        memcpy(p->ip, s->peer, n < sizeof p->ip ? n : sizeof p->ip - 1);
}

/* Checks a peer's statement about its group, and returns its ID in *id. False: an error was
 * replied. */
static bool
admit_peer(struct cmd *c, int at, uint64_t *id)
{
    struct group_id peer;
    char room[GROUP_ID_TEXT];
    if (!group_id_read(&peer, cmd_arg(c, at), cmd_arg_len(c, at), room)) {
        cmd_error(c, "ERR kvstash-member must have the form ID|MEMBERS|QUORUM-MEMBERS");
        return false;
    }
    *id = peer.id;
    if (votes_is_own_group(c->engine, &peer))
        return true;
    cmd_error(c, VOTES_OTHER_GROUP);
    return false;
}

/* REPLCONF kvstash-member: a voting replica states its group, and the reply states this
 * server's. */
static void
exchange_groups(struct cmd *c, struct link *l)
{
    char text[GROUP_ID_TEXT];
    struct member_list list;
    votes_list(c->engine, &list);
    l->handoff.list = list.version;
    set_option(l, SYNC_HANDOFF_MEMBER, true);
    l->is_foreign = !admit_peer(c, 2, &l->handoff.group_id);
    if (!l->is_foreign)
        resp_out_simple(c->out, votes_write_group(c->engine, text));
}

/* A replica sends the token that it has promised. The reply has this server's token, the end of its
 * stream, the previous replication ID and its end, the database selected there, whether the server
 * has a lease, its uptime in seconds, its ancestry if it votes, and the members in force.
 *
 * If this server is a replica, it may lack writes of the primary. It then reports an end only to a
 * candidate that copies its data.
 */
static void
exchange_tokens(struct cmd *c, struct link *l, bool copies)
{
    struct engine *e = c->engine;
    const struct replica_sh *r = replica_shared(e->control);
    struct replica_ids ids;
    struct member_list list;
    char text[224 + MEMBER_LIST_LINE], members[MEMBER_LIST_LINE], ancestry[32] = "";
    int64_t token;
    if (l->is_foreign) { /* it would lose its data, and its token could depose this server */
        cmd_error(c, MANAGED_OTHER_GROUP " '%s'", managed_shared(e->control)->group);
        return;
    }
    if (!cmd_arg_int_range(
            c, 2, 0, INT64_MAX, &token, "ERR value is not an integer or out of range"))
        return;
    l->token = (uint64_t)token;
    l->copies = copies;
    set_option(l, SYNC_HANDOFF_VOTES, true);
    bool is_primary = atomic_load(&votes_shared(e->control)->primary_token) != 0;
    uint64_t end = replica_offset(r);
    if (copies && !is_primary && replica_has_data(r) && r->upstream.applied > end)
        end = r->upstream.applied; /* its files contained the data, but no backlog */
    find_ip(&l->handoff, c->session);
    replica_ids(r, &ids);
    votes_list(e, &list);
    list.named = votes_may_name(list.text, l->handoff.ip, l->handoff.port);
    promise_hear_replica(votes_shared(e->control), l->token, list.named, clock_boot_ns());
    /* if the ID has changed since exchange_groups, the replicator closes the link, and it begins
     * again */
    if (!(l->handoff.options & SYNC_HANDOFF_MEMBER))
        l->handoff.list = list.version;
    if (votes_on(e))
        snprintf(ancestry, sizeof ancestry, "ancestry=%lx ",
            (unsigned long)promise_ancestry(votes_shared(e->control)));
    snprintf(text, sizeof text, "OK %lu %lu %s %lu %lu %d %ld %s%s",
        (unsigned long)promise_token(votes_shared(e->control)),
        is_primary || copies ? (unsigned long)end : ULONG_MAX, ids.id2, (unsigned long)ids.second,
        (unsigned long)r->upstream.applied_db, votes_has_lease(e),
        (long)((clock_wall_ms() - e->control->started_ms) / 1000), ancestry,
        member_list_write(&list, members));
    resp_out_simple(c->out, text);
}

/* A candidate asks for this server's vote, or with token 0 only for its state. Options after the
 * token: "ordered 1" if it has a promotion order, and "kvstash-member" with its group. */
static void
answer_vote_request(struct cmd *c)
{
    struct session *s = c->session;
    struct votes_answer a;
    char line[VOTES_ANSWER_MAX];
    unsigned failed = 0;
    int64_t token;
    if (!cmd_arg_int_range(
            c, 2, 0, INT64_MAX, &token, "ERR value is not an integer or out of range"))
        return;
    uint64_t id;
    for (int i = 3; i + 1 < c->argc && !s->awaits; i += 2)
        if (cmd_arg_is(c, i, "kvstash-member") && !admit_peer(c, i + 1, &id))
            return;
    if (!s->awaits && startup_load_is_running(c->engine->control)) {
        cmd_error(c, "LOADING This server cannot vote until it has loaded its files");
        return;
    }
    if (!s->awaits && token != 0) {
        clients_update(c->engine, s); /* a primary that steps down closes other clients (role.c) */
        s->awaits = votes_ask(
            c->engine, (uint64_t)token, c->argc > 3 && cmd_arg_is(c, 3, "ordered"));
    }
    bool asked = s->awaits != 0;
    if (asked && !order_wait(c, &failed))
        return;
    if (failed) {
        cmd_error(c, VOTES_DISK_FAULT);
        return;
    }
    votes_describe(c->engine, &a);
    promise_answer(votes_shared(c->engine->control), asked ? (uint64_t)token : 0, &a);
    votes_write(&a, line);
    resp_out_simple(c->out, line);
}

/* One option and its value. False: an error was replied. */
static bool
take_option(struct cmd *c, struct link *l, int i)
{
    int64_t n;
    if (cmd_arg_is(c, i, "listening-port")) {
        if (!cmd_arg_int_range(
                c, i + 1, 0, PORT_MAX, &n, "ERR value is not an integer or out of range"))
            return false;
        l->handoff.port = (uint32_t)n;
    } else if (cmd_arg_is(c, i, "ip-address")) {
        if (cmd_arg_len(c, i + 1) >= sizeof l->handoff.ip) {
            cmd_error(c,
                "ERR REPLCONF ip-address provided by replica instance is too long: %lu bytes",
                (unsigned long)cmd_arg_len(c, i + 1));
            return false;
        }
        if (!param_is_line(cmd_arg(c, i + 1), cmd_arg_len(c, i + 1))) {
            cmd_error(c, "ERR REPLCONF ip-address must not contain control characters");
            return false;
        }
        memset(l->handoff.ip, 0, sizeof l->handoff.ip);
        memcpy(l->handoff.ip, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1));
    } else if (cmd_arg_is(c, i, "capa")) {
        if (cmd_arg_is(c, i + 1, "psync2"))
            set_option(l, SYNC_HANDOFF_PSYNC2, true);
        if (cmd_arg_is(c, i + 1, "kvstash-reader"))
            set_option(l, SYNC_HANDOFF_READER, true);
        l->is_recent |= cmd_arg_is(c, i + 1, "kvstash-history");
    } else if (cmd_arg_is(c, i, "rdb-only")) {
        if (!cmd_arg_int_range(
                c, i + 1, 0, 1, &n, "ERR value is out of range, must be between 0 and 1"))
            return false;
        set_option(l, SYNC_HANDOFF_RDB_ONLY, n == 1);
    } else if (cmd_arg_is(c, i, "rdb-filter-only")) {
        if (cmd_arg_len(c, i + 1) > 0 && !cmd_arg_is(c, i + 1, "functions")) {
            cmd_error(c, "ERR Unsupported rdb-filter-only option: %.*s", (int)cmd_arg_len(c, i + 1),
                cmd_arg(c, i + 1));
            return false;
        }
        set_option(l, SYNC_HANDOFF_FUNCTIONS, cmd_arg_len(c, i + 1) > 0);
    } else if (c->engine->cluster && cmd_arg_is(c, i, "kvstash-slots")) {
        if (!slot_set_read(&l->handoff.slots, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1))) {
            cmd_error(c, "ERR Slots must be numbers or ranges, for example: 0-5460 7000");
            return false;
        }
        set_option(l, SYNC_HANDOFF_SLOTS, true);
    } else if (c->engine->cluster && cmd_arg_is(c, i, "kvstash-node")) {
        if (cmd_arg_len(c, i + 1) != REPLICA_ID) {
            cmd_error(c, "ERR REPLCONF kvstash-node must be a node ID of 40 characters");
            return false;
        }
        memcpy(l->handoff.node, cmd_arg(c, i + 1), REPLICA_ID);
    } else if (cmd_arg_is(c, i, "version")) {
        set_option(l, SYNC_HANDOFF_VALKEY, true);
    } else if (cmd_arg_is(c, i, "kvstash-server")) {
        l->is_own = cmd_arg_is(c, i + 1, c->engine->control->run_id);
    } else if (cmd_arg_is(c, i, "kvstash-group")) {
        l->is_foreign = managed_is_foreign(c->engine, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1));
    } else {
        cmd_error(
            c, "ERR Unrecognized REPLCONF option: %.*s", (int)cmd_arg_len(c, i), cmd_arg(c, i));
        return false;
    }
    return true;
}

/* The reply to REPLCONF kvstash-server. */
static void
describe_stream(struct cmd *c)
{
    const struct replica_sh *r = replica_shared(c->engine->control);
    const struct history_list h = history_get(&r->history);
    char entries[HISTORY_TEXT], text[sizeof REPLICA_FROM_REDIS VERSION_WORD + HISTORY_TEXT];
    snprintf(text, sizeof text, "%s%s" VERSION_WORD,
        atomic_load(&r->upstream.from_redis) ? REPLICA_FROM_REDIS : "OK",
        history_write(&h, entries));
    resp_out_simple(c->out, text);
}

void
cmd_replconf(struct cmd *c)
{
    struct link *l;
    if (c->argc % 2 == 0) {
        cmd_error_syntax(c);
        return;
    }
    if (c->argc > 1 &&
        (cmd_arg_is(c, 1, "ack") || cmd_arg_is(c, 1, "fack") || cmd_arg_is(c, 1, "getack")))
        return; /* sent before PSYNC: as in Redis, there is no reply */
    if (c->argc >= 3 && votes_on(c->engine) && cmd_arg_is(c, 1, "kvstash-hold")) {
        answer_vote_request(c);
        return;
    }
    if (!(l = link_of(c)))
        return;
    l->is_too_old |= !l->is_recent && c->argc == 3 &&
        (cmd_arg_is(c, 1, "kvstash-server") || cmd_arg_is(c, 1, "kvstash-token") ||
            cmd_arg_is(c, 1, "kvstash-copy"));
    if (refuses_version(c, l))
        return;
    if (c->argc == 3 && cmd_arg_is(c, 1, "kvstash-member")) {
        exchange_groups(c, l);
        return;
    }
    bool copies = c->argc == 3 && cmd_arg_is(c, 1, "kvstash-copy");
    if (c->argc == 3 && votes_needs_lease(c->engine) &&
        (copies || cmd_arg_is(c, 1, "kvstash-token"))) {
        exchange_tokens(c, l, copies);
        return;
    }
    for (int i = 1; i < c->argc; i += 2)
        if (!take_option(c, l, i))
            return;
    if (c->argc == 3 && cmd_arg_is(c, 1, "kvstash-server"))
        describe_stream(c);
    else
        resp_out_ok(c->out);
}

/* ---- PSYNC and SYNC -------------------------------------------------------------------------- */

/* A replica that does not have its primary's data yet cannot serve a sync. False: an error was
 * replied. */
static bool
has_stream(struct cmd *c, const struct link *l)
{
    const struct engine *e = c->engine;
    bool has = replica_has_data(replica_shared(e->control)) && !l->is_own;
    /* A former primary sends its data only to the candidate that it has voted for. Its former
     * replicas have promised its last token too, and may have writes that it has lost. */
    if (atomic_load(&e->control->alone) != 0)
        has &= l->copies && l->token != 0 &&
            l->token == atomic_load(&votes_shared(e->control)->promised);
    if (!has)
        cmd_error(c, NO_LINK);
    return has;
}

static bool
is_ahead(const struct replica_sh *r, const struct sync_handoff *p)
{
    struct replica_ids ids;
    replica_ids(r, &ids);
    return strcmp(p->id, ids.id) == 0 && p->from > replica_offset(r) + 1;
}

/* A replica whose link is down may have started from files that are older than the requester's
 * data. So may one whose link leads to such a replica. */
static bool
may_replace_newer(const struct cmd *c, const struct link *l)
{
    const struct replica_sh *r = replica_shared(c->engine->control);
    const uint32_t state = atomic_load(&r->upstream.state);
    if (state == UPSTREAM_NONE || l->copies || (l->handoff.options & SYNC_HANDOFF_RDB_ONLY))
        return false;
    if (state == UPSTREAM_CONNECTED)
        return is_ahead(r, &l->handoff);
    return !replica_has_all_before(r, l->handoff.id, l->handoff.from);
}

/* The replicator gets the connection as soon as the worker has sent all its replies. */
static void
hand_off(struct cmd *c, struct link *l)
{
    struct sync_handoff *p = &l->handoff;
    struct session *s = c->session;
    p->kind = SYNC_HANDOFF_REPLICA;
    p->number = s->id;
    memcpy(p->peer, s->peer, sizeof p->peer);
    memcpy(p->local, s->local, sizeof p->local);
    find_ip(p, s);
    l->goes = true;
    s->flags |= SESSION_CLOSE_AFTER_REPLY;
}

/* PSYNC id offset FAILOVER: the primary swaps roles with this server. False: the promotion is still
 * pending, or an error was replied. */
static bool
promote_for_failover(struct cmd *c)
{
    static const struct replica_role none;
    const struct replica_sh *r = replica_shared(c->engine->control);
    struct replica_ids ids;
    unsigned answer;
    if (c->session->awaits)
        return order_wait(c, &answer);
    replica_ids(r, &ids);
    if (managed_refuses(c))
        return false;
    if (!replica_role(r).host[0]) {
        cmd_error(c, "ERR PSYNC FAILOVER can't be sent to a master.");
    } else if (!cmd_arg_is(c, 1, ids.id)) {
        cmd_error(c, "ERR PSYNC FAILOVER replid must match my replid.");
    } else {
        log_notice("failover: %s asked this server to become primary", c->session->peer);
        c->session->awaits = replica_ask_role(c->engine, &none);
        return order_wait(c, &answer);
    }
    return false;
}

void
cmd_psync(struct cmd *c)
{
    struct link *l = link_of(c);
    int64_t from;
    if (!l || refuses_version(c, l) || !cmd_arg_int(c, 2, &from) ||
        (c->argc > 3 && cmd_arg_is(c, 3, "failover") && !promote_for_failover(c)) ||
        !has_stream(c, l))
        return;
    size_t n = cmd_arg_len(c, 1) < REPLICA_ID ? cmd_arg_len(c, 1) : REPLICA_ID;
    memcpy(l->handoff.id, cmd_arg(c, 1), n);
    l->handoff.id[n] = '\0'; /* it may ask again after a refusal */
    l->handoff.from = from > 0 ? (uint64_t)from : 0;
    if (may_replace_newer(c, l))
        cmd_error(c, NO_LINK);
    else
        hand_off(c, l);
}

void
cmd_sync(struct cmd *c)
{
    /* Backup tools send SYNC, and would replace a good file with incomplete data. */
    if (restoring_refuses(c->engine->control, c->session->id)) {
        cmd_error(c, RESTORING_TEXT);
        return;
    }
    struct link *l = link_of(c);
    if (!l || !has_stream(c, l))
        return;
    set_option(l, SYNC_HANDOFF_SYNC, true);
    hand_off(c, l);
}
