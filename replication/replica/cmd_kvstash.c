/* cmd_kvstash.c - the commands by which sentinels manage a server: KVSTASH STATE, ROLE, LEASE,
 * ENGINE, GROUP and IN-SYNC.
 *
 * Each replies with the server's state, as lines "field:value", so a sentinel sees the result of
 * its order at once. An error that begins with STALE means that another sentinel was faster, or
 * that the server's state has changed. The sentinel must then read the state and decide again.
 *
 * Process: workers. Locks: CONFIG, while an order is recorded.
 */
#include "replication/replica/cmd_kvstash.h"

#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/topology/elector.h"
#include "lib/topology/eligibility.h"
#include "runtime/clients/clients.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "replication/replica/startup_load.h"
#include "replication/replica/replica_info.h"
#include "runtime/call/cmd.h"
#include "runtime/config/config.h"
#include "runtime/server/order.h"

#define PORT_MAX 65535
#define PAUSE_MARGIN_MS 1000
#define GROUP_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

/* ---- STATE ----------------------------------------------------------------------------------- */

static long
lease_ms(const struct votes_sh *v)
{
    int64_t left_ns = atomic_load(&v->lease_ns) - clock_boot_ns();
    return atomic_load(&v->primary_token) != 0 && left_ns > 0 ? (long)(left_ns / 1000000) : 0;
}

static void
put_role(struct buf *text, const struct engine *e, const struct votes_answer *a)
{
    const struct replica_sh *r = replica_shared(e->control);
    const struct replica_role role = replica_reported_role(e);
    bool is_primary = !role.host[0], alone = votes_is_alone(&role);
    buf_printf(text, "role:%s\r\n", is_primary ? "leader" : alone ? "alone" : "follower");
    buf_printf(text, "data:%lu\r\noffset:%lu\r\ncomplete:%d\r\n", (unsigned long)a->data,
        (unsigned long)(is_primary ? replica_offset(r) : a->offset), a->complete);
    if (alone && a->offset == atomic_load(&r->quiet_to)) /* the end of a former primary's writes */
        buf_printf(text, "written:%lu\r\n", (unsigned long)atomic_load(&r->quiet_from));
    if (is_primary || alone)
        buf_append_str(text, "leader:\r\n");
    else
        buf_printf(text, "leader:%s %u\r\n", role.host, role.port);
    buf_printf(
        text, "link:%s\r\n", atomic_load(&r->upstream.state) == UPSTREAM_CONNECTED ? "up" : "down");
}

/* It may pause, so it counts only while it runs, and after a restart only if that has loaded it. */
static bool
has_default_log(const struct control_sh *c)
{
    return atomic_load(&votes_shared(c)->restarted)
        ? atomic_load(&c->loading.source) == LOADING_AOF
        : atomic_load(&c->persist.aof_state) == PERSIST_AOF_ON;
}

static enum persistence
persistence_of(const struct engine *e)
{
    enum { FSYNC_ALWAYS = 1 }; /* its index among the values of appendfsync */
    if (!config_requires_log(&e->control->config.live) && has_default_log(e->control))
        return PERSISTENCE_LOG;
    if (!config_requires_log(&e->control->config.live))
        return config_number(e, PARAM_SAVE) > 0 ? PERSISTENCE_SNAPSHOTS : PERSISTENCE_NONE;
    return config_number(e, PARAM_APPENDFSYNC) == FSYNC_ALWAYS ? PERSISTENCE_SYNCED_LOG
                                                               : PERSISTENCE_LOG;
}

static void
put_durability(struct buf *text, const struct engine *e)
{
    const struct votes_sh *v = votes_shared(e->control);
    buf_printf(
        text, "persistence:%d\r\nwrite_quorum:%u\r\n", (int)persistence_of(e), quorum_setting(e));
    buf_printf(text, "restarted:%d\r\nshut_down:%d\r\nstated:%d\r\n",
        atomic_load(&v->restarted) != 0, v->shut_down, v->loaded.token != 0);
}

/* The snapshot of a new group's first full sync is older than all tokens. If its offset is 0, which
 * also means "not known", the start has given it the last token. Without keys it is no copy. */
static void
correct_first_snapshot(const struct control_sh *c, struct votes_answer *a)
{
    const struct votes_sh *v = votes_shared(c);
    if (!atomic_load(&v->restarted) || !atomic_load(&v->from_files) || a->complete ||
        v->loaded.token != 0 || atomic_load(&c->loading.source) != LOADING_RDB)
        return;
    if (a->data != 0 && a->offset == 0) {
        a->data = 0;
        a->offset = 1;
    }
    if (a->data == 0 && atomic_load(&c->loading.keys) == 0)
        a->offset = 0;
}

static void
reply_state(struct cmd *c)
{
    struct engine *e = c->engine;
    const struct votes_sh *v = votes_shared(e->control);
    const struct managed_sh *m = managed_shared(e->control);
    struct votes_answer a;
    struct buf text;
    buf_init(&text);
    bool loads = startup_load_is_running(e->control);
    votes_describe(e, &a);
    if (managed_on(e) && loads) /* its files may have data of any token that it has promised */
        a.data = a.promised;
    else if (managed_on(e))
        correct_first_snapshot(e->control, &a);
    buf_printf(&text, "server:%s\r\nmanaged:%d\r\ngroup:%s\r\n", a.server, managed_on(e), m->group);
    buf_printf(&text, "token:%lu\r\nleads:%lu\r\nled:%lu\r\n", (unsigned long)a.promised,
        (unsigned long)atomic_load(&v->primary_token), (unsigned long)a.last_primary_token);
    put_role(&text, e, &a);
    buf_printf(&text, "lease_ms:%ld\r\nlasts_ms:%ld\r\nclock_ns:%ld\r\n", lease_ms(v), a.lasts_ms,
        (long)clock_boot_ns());
    buf_printf(&text, "from_files:%d\r\nends:%d\r\n", atomic_load(&v->from_files) != 0,
        order_is_open(order_of(e->control, ORDER_SHUTDOWN)));
    buf_printf(&text, "loading:%d\r\n", loads);
    buf_printf(&text, "priority:%ld\r\nvotes:%d\r\nengine:%s\r\n", (long)votes_priority(e),
        votes_on(e), m->etcd);
    buf_printf(&text, "members:%s\r\nengine_at:%s\r\nsilent_ms:%ld\r\n", m->members, m->etcd_at,
        managed_silent_ms(e));
    buf_printf(&text, "known_as:%s\r\nleases_ms:%u\r\nsentinels:%s\r\n", m->known_as, m->leases_ms,
        m->sentinels);
    const bool has_backup = m->backup_token != 0 && (loads || a.data == m->backup_token);
    buf_printf(&text, "restored:%d\r\n", has_backup);
    buf_printf(&text, "argument:%lx\r\nbackup:%lx\r\nreceipts:%s\r\n", (unsigned long)m->argument,
        (unsigned long)(has_backup ? m->backup : 0), m->receipts);
    put_durability(&text, e);
    awaited_describe(e, quorum_wants_list(e), &text);
    if (buf_failed(&text))
        cmd_error(c, "ERR out of process memory");
    else
        resp_out_bulk(c->out, buf_head(&text), buf_pending(&text));
    buf_destroy(&text);
}

void
cmd_kvstash_state(struct cmd *c)
{
    managed_note_poll(c->engine);
    reply_state(c);
}

/* ---- arguments ------------------------------------------------------------------------------- */

/* False: an error was replied. frees: the command unbinds the server from its etcd cluster, which a
 * voting server accepts too. */
static bool
read_token(struct cmd *c, uint64_t *token, bool frees)
{
    int64_t n;
    if (!cmd_arg_int_range(c, 2, 1, INT64_MAX, &n, "ERR The token must be a positive integer"))
        return false;
    *token = (uint64_t)n;
    if (frees || !votes_on(c->engine))
        return true;
    cmd_error(c,
        "ERR The servers in quorum-members elect the primary: use REPLICAOF NO ONE to promote one");
    return false;
}

/* FREE returns control to the administrator. LEAVE does the same for a node that the cluster has
 * removed from its shard. No sentinel can promote another server in its place, so it need not wait
 * until its lease expires. */
enum what { HOLD, LEAD, ADOPT, FOLLOW, FREE, LEAVE, WHATS };

struct words {
    enum what what;
    struct managed_order by;
    struct replica_role role;
};

static bool
read_group(struct cmd *c, int at, struct managed_order *by)
{
    const struct managed_sh *m = managed_shared(c->engine->control);
    size_t n = at < c->argc ? cmd_arg_len(c, at) : 0;
    if (n >= sizeof by->group) {
        cmd_error(c, "ERR The group's name is longer than %zu bytes", sizeof by->group - 1);
        return false;
    }
    memcpy(by->group, n ? cmd_arg(c, at) : "", n);
    if (strspn(by->group, GROUP_CHARACTERS) != n) {
        cmd_error(c, "ERR A group name may contain only letters, digits and . _ -");
        return false;
    }
    if (!managed_is_foreign(c->engine, by->group, n))
        return true;
    if (n > 0)
        cmd_error(c, MANAGED_OTHER_GROUP " '%s'", m->group);
    else
        memcpy(by->group, m->group, sizeof by->group);
    return n == 0;
}

static bool
read_primary(struct cmd *c, struct replica_role *role)
{
    int64_t port;
    size_t n = cmd_arg_len(c, 4);
    if (!cmd_arg_int_range(c, 5, 1, PORT_MAX, &port, "ERR Invalid master port"))
        return false;
    if (n == 0 || n >= sizeof role->host || memchr(cmd_arg(c, 4), 0, n) ||
        cmd_arg(c, 4)[0] == '?') {
        cmd_error(c, "ERR Invalid master host");
        return false;
    }
    memcpy(role->host, cmd_arg(c, 4), n);
    role->port = (uint32_t)port;
    return true;
}

/* False: an error was replied. */
static bool
read_role_args(struct cmd *c, struct words *w)
{
    static const char *const names[] = {"hold", "lead", "adopt", "follow", "free", "leave"};
    unsigned i = 0;
    *w = (struct words){0};
    if (!read_token(c, &w->by.token, cmd_arg_is(c, 3, "free")))
        return false;
    while (i < WHATS && !cmd_arg_is(c, 3, names[i]))
        i++;
    w->what = i;
    int more = i == FOLLOW ? 6 : 4;
    if (i == WHATS || c->argc < more || c->argc > more + 1) {
        cmd_error_syntax(c);
        return false;
    }
    return (i != FOLLOW || read_primary(c, &w->role)) && read_group(c, more, &w->by);
}

/* ---- ROLE ------------------------------------------------------------------------------------ */

/* Does the server have the role already, by this order? */
static bool
is_done(const struct engine *e, const struct words *w)
{
    const struct replica_sh *r = replica_shared(e->control);
    const struct votes_sh *v = votes_shared(e->control);
    const struct replica_role role = replica_role(r);
    if (!managed_on(e) || atomic_load(&v->promised) != w->by.token)
        return false;
    if (w->what == LEAD || w->what == ADOPT)
        return atomic_load(&v->primary_token) == w->by.token && !role.host[0];
    return w->what == FOLLOW && role.port == w->role.port &&
        strcasecmp(role.host, w->role.host) == 0;
}

/* True: an error was replied. */
static bool
is_stale(struct cmd *c, const struct words *w)
{
    const struct engine *e = c->engine;
    uint64_t promised = atomic_load(&votes_shared(e->control)->promised);
    enum promise_refusal refusal = promise_check_order(votes_shared(e->control),
        &(struct promise_order){.token = w->by.token,
            .promotes = w->what == LEAD,
            .adopts = w->what == ADOPT,
            .held = atomic_load(&managed_shared(e->control)->held),
            .is_primary = !replica_reported_role(e).host[0],
            .loads = startup_load_is_running(e->control)});
    if (refusal == PROMISE_STALE)
        cmd_error(c, "STALE This server has already accepted election token %lu",
            (unsigned long)promised);
    else if (refusal == PROMISE_TOO_HIGH)
        cmd_error(c, "ERR The token is too far ahead of the last election token, %lu",
            (unsigned long)promised);
    else if (refusal == PROMISE_LOADING)
        cmd_error(c, "LOADING This server cannot become primary until it has loaded its files");
    else if (refusal == PROMISE_NOT_HELD)
        cmd_error(c,
            "STALE This server was not put on hold with this token, or has since changed role or "
            "lost its data");
    else if (refusal == PROMISE_NOT_PROMOTED)
        cmd_error(c, "STALE This server is not the primary");
    else if (w->what == FREE && managed_is_leased(e))
        cmd_error(c,
            "ERR A sentinel manages this server and may promote another one: send SENTINEL REMOVE "
            "to all sentinels, or stop them all, then try again");
    else
        return false;
    return true;
}

/* A planned failover has paused writes, and its replica has caught up. The pause must outlast a slow
 * disk on which this primary stores its promise. It ends when the server steps down, or else well
 * after the lease: both are read from different clocks, and rounded. */
static void
prolong_pause(struct engine *e, uint64_t token)
{
    const struct votes_sh *v = votes_shared(e->control);
    const int64_t now_ms = clock_wall_ms(), left_ms = lease_ms(v);
    const int64_t end_ms = now_ms + left_ms + PAUSE_MARGIN_MS;
    int64_t until_ms = atomic_load(&e->control->pause_until_ms);
    if (left_ms > 0 && token > atomic_load(&v->primary_token) && until_ms > now_ms &&
        until_ms < end_ms)
        atomic_compare_exchange_strong(&e->control->pause_until_ms, &until_ms, end_ms);
}

static uint64_t
ask(struct engine *e, const struct words *w)
{
    if (w->what == HOLD) {
        prolong_pause(e, w->by.token);
        return managed_ask_hold(e, &w->by, MANAGED_HOLDS);
    }
    if (w->what == FREE || w->what == LEAVE)
        return managed_ask_hold(e, &w->by, MANAGED_FREES);
    return managed_ask_role(e, &w->by, &w->role);
}

void
cmd_kvstash_role(struct cmd *c)
{
    const struct votes_sh *v = votes_shared(c->engine->control);
    struct words w;
    unsigned failed;
    if (!read_role_args(c, &w))
        return;
    if (votes_on(c->engine)) { /* it keeps its role, and only forgets its etcd cluster */
        managed_unbind_etcd(c->engine);
        reply_state(c);
        return;
    }
    if (!c->session->awaits) {
        if (is_done(c->engine, &w)) {
            reply_state(c);
            return;
        }
        if (is_stale(c, &w))
            return;
        clients_update(
            c->engine, c->session); /* a primary that steps down closes all clients but sentinels */
        c->session->awaits = ask(c->engine, &w);
    }
    if (!order_wait(c, &failed))
        return;
    if (atomic_load(&v->promised) != w.by.token) /* or another order has overtaken it */
        cmd_error(c,
            failed ? "ERR Cannot save the election token; see the server log"
                   : "STALE This server has accepted a different election token");
    else
        reply_state(c);
    managed_note_order(c->engine);
}

/* ---- LEASE ----------------------------------------------------------------------------------- */

void
cmd_kvstash_lease(struct cmd *c)
{
    struct managed_successors others = {0};
    char error[PARAM_ERROR_MAX];
    uint64_t token;
    int64_t clock_ns, ms;
    if (!read_token(c, &token, false) ||
        !cmd_arg_int_range(c, 3, 1, clock_boot_ns(), &clock_ns,
            "ERR The lease start must be a clock_ns value reported by this server") ||
        !cmd_arg_int_range(c, 4, 1, MANAGED_LEASE_MAX_MS, &ms,
            "ERR The lease must last from 1 to 86400000 milliseconds"))
        return;
    if (c->argc > 5 && !managed_read_successors(cmd_arg(c, 5), cmd_arg_len(c, 5), &others, error)) {
        cmd_error(c, "ERR %s", error);
        return;
    }
    switch (managed_give_lease(c->engine, token, clock_ns, ms, &others)) {
    case LEASE_GRANTED:
        reply_state(c);
        break;
    case LEASE_NOT_PRIMARY:
        cmd_error(c, "STALE This server is not the primary for token %lu", (unsigned long)token);
        break;
    case LEASE_LATE:
        cmd_error(c,
            "LATE The lease has expired and cannot be renewed: promote the server with a new "
            "token");
        break;
    }
}

/* ---- ENGINE ---------------------------------------------------------------------------------- */

static bool
read_text(struct cmd *c, int at, const char *what, char *text, size_t size)
{
    size_t n = cmd_arg_len(c, at);
    const char *p = cmd_arg(c, at);
    bool good = n < size;
    for (size_t i = 0; i < n && good; i++)
        good = p[i] >= ' ' && p[i] <= '~';
    if (!good) {
        cmd_error(c, "ERR %s limited to %zu printable characters", what, size - 1);
        return false;
    }
    memcpy(text, p, n);
    text[n] = '\0';
    return true;
}

void
cmd_kvstash_engine(struct cmd *c)
{
    char old[MANAGED_ETCD_MAX + 1], new[MANAGED_ETCD_MAX + 1], at[TOKEN_FILE_TEXT] = "";
    if (!read_text(c, 2, "The etcd identifier is", old, sizeof old) ||
        !read_text(c, 3, "The etcd identifier is", new, sizeof new) ||
        (c->argc > 4 && !read_text(c, 4, "The list of sentinels is", at, sizeof at)))
        return;
    if (managed_bind_etcd(c->engine, old, new, at))
        reply_state(c);
    else
        cmd_error(c, "STALE This server is bound to the etcd cluster '%s'",
            managed_shared(c->engine->control)->etcd);
}

/* ---- GROUP ----------------------------------------------------------------------------------- */

void
cmd_kvstash_group(struct cmd *c)
{
    struct token_memory m = {0};
    int64_t leases_ms = 0;
    if (!read_text(c, 2, "The etcd identifier is", m.etcd, sizeof m.etcd) ||
        !read_text(c, 3, "The list of servers is", m.members, sizeof m.members) ||
        !read_text(c, 4, "The list of sentinels is", m.etcd_at, sizeof m.etcd_at) ||
        (c->argc > 5 && !read_text(c, 5, "The name is", m.known_as, sizeof m.known_as)) ||
        (c->argc > 6 &&
            !cmd_arg_int_range(c, 6, 0, MANAGED_LEASE_MAX_MS, &leases_ms,
                "ERR The lease must last from 1 to 86400000 milliseconds, or 0 if unknown")) ||
        (c->argc > 7 &&
            !read_text(c, 7, "The list of sentinels is", m.sentinels, sizeof m.sentinels)) ||
        (c->argc > 8 && !read_text(c, 8, "The list of receipts is", m.receipts, sizeof m.receipts)))
        return;
    m.leases_ms = (uint32_t)leases_ms;
    if (managed_keep(c->engine, &m))
        reply_state(c);
    else
        cmd_error(c, "STALE This server is bound to the etcd cluster '%s'",
            managed_shared(c->engine->control)->etcd);
}

/* ---- IN-SYNC --------------------------------------------------------------------------------- */

void
cmd_kvstash_in_sync(struct cmd *c)
{
    struct engine *e = c->engine;
    struct awaited_copy next = {0};
    struct managed_order by = {0};
    char awaited[IN_SYNC_TEXT], synced[IN_SYNC_TEXT];
    int64_t revision;
    if (!read_token(c, &next.version.token, false) ||
        !cmd_arg_int_range(
            c, 3, 1, INT64_MAX, &revision, "ERR The revision must be a positive integer") ||
        !read_text(c, 4, "A list of nodes is", awaited, sizeof awaited) ||
        !read_text(c, 5, "A list of nodes is", synced, sizeof synced) || !read_group(c, 6, &by))
        return;
    next.version.revision = (uint64_t)revision;
    if (!in_sync_read(&next.list, awaited, synced)) {
        cmd_error(c, "ERR Both lists must be node IDs, and the second a part of the first");
    } else if (!managed_on(e)) {
        cmd_error(c, "STALE No sentinel manages this server");
    } else if (!elector_is_token(
                   atomic_load(&votes_shared(e->control)->promised), next.version.token)) {
        cmd_error(c, "ERR The token is too far ahead of the last election token");
    } else {
        awaited_take(e, &next);
        managed_wake_workers(e);
        reply_state(c);
    }
}
