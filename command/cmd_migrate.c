/* cmd_migrate.c - MIGRATE: keys go to another server.
 *
 * The worker does not wait for the other server. The command comes again, once a millisecond while nothing happens,
 * and goes on where it was; what it has under way is the session's (struct migration). No lock is held
 * meanwhile, so a key may change after its DUMP was sent. Before it is deleted here it is compared with
 * what was sent, in one transaction, and if it is another it is sent again, to replace the first. If a client has
 * deleted it, the other server is told to delete it, too.
 *
 * Two clients do not send a key at the same time (exec/departure.h): the later one waits, and then finds it gone.
 *
 * The cluster's map tells whether a node's port has TLS: clients are told the ports of their own kind
 * (cluster/cluster_address.h), so redis-cli names either. With tls-cluster any other server gets TLS,
 * unless its port answers in the clear.
 *
 * The pieces of work are commands of their own, run like a client's (migrate_pieces.h).
 *
 * A script can be undone and run again here, but not what it has sent. So one that calls MIGRATE begins anew with
 * all shards, and then nothing remains that would have to be run again. From there on its transaction is final
 * (shm_tx.h); the worker waits for the other server with all locks held, as redis-server does, for as long as the
 * client's timeout allows.
 *
 * Process: workers. Locks: those of the pieces; all, in a script. Crash: a key is at the other server, here, or at
 * both; the command runs again in the worker's successor, and goes on with the keys that were on their way.
 */
#include "command/cmd_migrate.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/keyslot.h"
#include "replication/cluster/cluster.h"
#include "replication/replica/awaited.h"
#include "replication/replica/votes.h"
#include "command/migrate_pieces.h"
#include "runtime/exec/departure.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/long/long_read.h"
#include "runtime/lua/script_run.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "runtime/server/master_request.h"
#include "runtime/server/part.h"
#include "runtime/server/remote.h"

static void
end_session(struct engine *e, struct session *s)
{
    (void)e;
    cmd_migrate_end(s);
}

const struct part part_migrate = {.name = "migrate",
    .shared = sizeof(struct departure_back_sh),
    .each = sizeof(struct departure_sh),
    .start = departure_start,
    .inherit = departure_inherit,
    .regular = departure_tick,
    .close = departure_close,
    .session_end = end_session};

#define TIMEOUT_MS 1000 /* if none is given */
#define NS_PER_MS 1000000
#define MOVES_MAX 16  /* before the worker's other clients have their turn */
#define LOOK_MS 1     /* in a script: between two looks at them */
#define REFUSED_MS 10 /* until a server that refused to delete a key is told again */
#define ANSWER_MAX 1024u

struct options {
    bool copy, replace;
    int user, password; /* arguments; 0: none */
    int first_key, nkeys;
    int64_t db, timeout_ms;
};

struct migration {
    const struct engine *engine;
    struct remote remote;
    struct migrate_key
        *keys; /* in the order in which they were sent; arg 0: an answer that says nothing */
    unsigned nkeys, answered;
    int taken;                /* so many of the keys that the command names were looked at */
    uint64_t node;            /* see migrate_key */
    bool to_primary;          /* that node was a primary when the command began */
    unsigned settled;         /* a slot that does not go there, and 1; 0: there was none */
    unsigned greeting;        /* answers to AUTH and SELECT that are still to come */
    int64_t last_ns;          /* when something happened last */
    int64_t refused_ns;       /* since when the other server deletes no key; 0: it does */
    bool has_line, refused;   /* refused: AUTH or SELECT */
    char line[ANSWER_MAX];    /* the answer that is looked at */
    char error[ANSWER_MAX];   /* the first one that was an error */
    char no_dump[ANSWER_MAX]; /* the error of a DUMP here, whose key stays */
};

/* ---- arguments ------------------------------------------------------------------------------------------- */

static bool
read_option(struct cmd *c, struct options *o, int *i)
{
    int more = c->argc - 1 - *i;
    if (cmd_arg_is(c, *i, "copy")) {
        o->copy = true;
    } else if (cmd_arg_is(c, *i, "replace")) {
        o->replace = true;
    } else if (cmd_arg_is(c, *i, "auth") && more >= 1) {
        o->password = ++*i;
    } else if (cmd_arg_is(c, *i, "auth2") && more >= 2) {
        o->user = ++*i;
        o->password = ++*i;
    } else if (cmd_arg_is(c, *i, "keys")) {
        if (cmd_arg_len(c, 3) > 0) {
            cmd_error(c,
                "ERR When using MIGRATE KEYS option, the key argument must be set to the "
                "empty string");
            return false;
        }
        o->first_key = *i + 1;
        o->nkeys = more;
        *i = c->argc;
    } else {
        cmd_error_syntax(c);
        return false;
    }
    return true;
}

static bool
read_options(struct cmd *c, struct options *o)
{
    *o = (struct options){.first_key = 3, .nkeys = 1};
    for (int i = 6; i < c->argc; i++)
        if (!read_option(c, o, &i))
            return false;
    if (!cmd_arg_int(c, 5, &o->timeout_ms) || !cmd_arg_int(c, 4, &o->db))
        return false;
    if (o->timeout_ms <= 0)
        o->timeout_ms = TIMEOUT_MS;
    if (o->timeout_ms > INT64_MAX / NS_PER_MS)
        o->timeout_ms = INT64_MAX / NS_PER_MS;
    return true;
}

/* ---- sending -------------------------------------------------------------------------------------------------- */

static void
put_arg(struct buf *b, const char *bytes, size_t n)
{
    buf_printf(b, "$%zu\r\n", n);
    buf_append(b, bytes, n);
    buf_append(b, "\r\n", 2);
}

static void
put_word(struct buf *b, const char *word)
{
    put_arg(b, word, strlen(word));
}

/* False: no private memory. */
static bool
add_key(struct migration *m, const struct migrate_key *key)
{
    struct migrate_key *more = realloc(m->keys, (m->nkeys + 1) * sizeof *more);
    if (!more)
        return false;
    m->keys = more;
    more[m->nkeys++] = *key;
    return true;
}

/* Its value is in the request as DUMP answered it. */
static void
put_restore(struct cmd *c, struct buf *b, const struct migrate_key *key, const struct buf *value,
    bool replace)
{
    char digits[DECIMAL_DIGITS];
    int64_t ms = key->expiry_ms - cmd_now(c);
    buf_printf(b, "*%d\r\n", replace ? 5 : 4);
    put_word(b, c->engine->cluster ? "RESTORE-ASKING" : "RESTORE");
    put_arg(b, cmd_arg(c, key->arg), cmd_arg_len(c, key->arg));
    put_arg(b, digits, decimal_write(key->expiry_ms < 0 ? 0 : ms > 0 ? ms : 1, digits));
    buf_append(b, buf_head(value), buf_pending(value));
    if (replace)
        put_word(b, "REPLACE");
}

/* The other server is to delete its copy: a client has deleted the key here meanwhile, or it stays. */
static bool
queue_delete(struct cmd *c, struct migration *m, struct migrate_key *key)
{
    struct buf *b = &m->remote.out;
    if (c->engine->cluster) {
        buf_append_str(b, "*1\r\n");
        put_word(b, "ASKING");
        if (!add_key(m, &(struct migrate_key){0}))
            return false;
    }
    buf_append_str(b, "*2\r\n");
    put_word(b, "DEL");
    put_arg(b, cmd_arg(c, key->arg), cmd_arg_len(c, key->arg));
    key->deletes_ns = clock_ns();
    return add_key(m, key) && !buf_failed(b);
}

/* There is no answer. */
static void
end_key(const struct engine *e, const struct migrate_key *key)
{
    (key->left ? departure_leave : departure_end)(e, key->position);
}

/* Sends a key that is in transit. again: the other server has a copy. */
static enum exec_result
queue_key(struct cmd *c, struct migration *m, struct migrate_key *key, bool replace, bool again)
{
    struct buf *b = &m->remote.out, value;
    enum migrate_state state;
    bool ok = true;
    buf_init(&value);
    key->deletes_ns = 0;
    enum exec_result result = migrate_dump(c, key, &value, &state);
    key->stays = state == MIGRATE_NO_DUMP;
    if (key->stays) /* without the '-' and the line's end */
        snprintf(m->no_dump, sizeof m->no_dump, "%.*s", (int)buf_pending(&value) - 3,
            buf_head(&value) + 1);
    if (result == EXEC_DONE && state == MIGRATE_DONE) {
        put_restore(c, b, key, &value, replace);
        ok = add_key(m, key) && !buf_failed(b);
    } else if (result == EXEC_DONE && again) {
        ok = queue_delete(c, m, key);
    } else if (result == EXEC_DONE) {
        departure_end(c->engine, key->position);
    }
    buf_destroy(&value);
    return ok ? result : EXEC_CLOSE;
}

/* A process has died that was sending the key. If the other server has one of this name, is it that copy? It
 * may also have had one of its own, which only REPLACE allows to replace, or be the slot's owner and have a newer one. */
static bool
has_our_copy(const struct cmd *c, const struct migrate_key *key, const struct options *o)
{
    const struct cluster_map_sh *m = c->engine->map;
    unsigned slot = keyslot_of(cmd_arg(c, key->arg), cmd_arg_len(c, key->arg));
    return o->replace || (m && m->owner[slot] == m->myself && m->other[slot] != CLUSTER_NOBODY);
}

/* Sends keys that are here, until it meets one that another client sends, or has sent enough for now. */
static enum exec_result
queue_keys(struct cmd *c, struct migration *m, const struct options *o)
{
    enum exec_result result = EXEC_DONE;
    while (m->taken < o->nkeys && result == EXEC_DONE) {
        struct migrate_key key = {.arg = o->first_key + m->taken, .node = m->node};
        enum migrate_state state;
        result = migrate_begin(c, &key, &state);
        if (result == EXEC_DONE && state == MIGRATE_BUSY)
            break;
        key.left = state == MIGRATE_LEFT && has_our_copy(c, &key, o);
        if (result == EXEC_DONE && state != MIGRATE_GONE) {
            result = queue_key(c, m, &key, o->replace || key.left, key.left && !o->copy);
            if (result != EXEC_DONE)
                end_key(c->engine, &key);
        }
        m->taken += result == EXEC_DONE;
    }
    return result;
}

static void
queue_greeting(struct cmd *c, struct migration *m, const struct options *o)
{
    struct buf *b = &m->remote.out;
    char digits[DECIMAL_DIGITS];
    if (o->password) {
        buf_printf(b, "*%d\r\n", o->user ? 3 : 2);
        put_word(b, "AUTH");
        if (o->user)
            put_arg(b, cmd_arg(c, o->user), cmd_arg_len(c, o->user));
        put_arg(b, cmd_arg(c, o->password), cmd_arg_len(c, o->password));
    }
    buf_append_str(b, "*2\r\n");
    put_word(b, "SELECT");
    put_arg(b, digits, decimal_write(o->db, digits));
    m->greeting = o->password ? 2 : 1;
}

/* ---- from the first try to the reply ---------------------------------------------------------------------------- */

void
cmd_migrate_end(struct session *s)
{
    struct migration *m = s->migration;
    if (!m)
        return;
    const bool has_sent = m->remote.connected;
    remote_close(&m->remote); /* first, or a doubt could end while a copy may still arrive */
    for (unsigned i = m->answered; i < m->nkeys; i++) {
        if (m->keys[i].arg == 0)
            continue;
        if (has_sent)
            departure_doubt(m->engine, m->keys[i].position);
        end_key(m->engine, &m->keys[i]);
    }
    free(m->keys);
    free(m);
    s->migration = NULL;
    s->awaits = 0;
}

static void
fail(struct cmd *c, const char *doing)
{
    cmd_migrate_end(c->session);
    cmd_error(c, "IOERR error or timeout %s", doing);
}

/* The connection has failed, or the other server is silent. */
static void
fail_remote(struct cmd *c, const struct migration *m, bool sending)
{
    const char *fault = remote_tls_fault(&m->remote);
    if (!fault) {
        fail(c, sending ? "writing to target instance" : "reading to target instance");
        return;
    }
    cmd_error(c, "IOERR error or timeout in TLS with target instance: %s", fault);
    cmd_migrate_end(c->session);
}

/* The first of a name's addresses that can be had. False with c->again: it is still looked up. */
static bool
connect_by_name(struct cmd *c, struct migration *m, const char *host, const char *port)
{
    struct buf addresses;
    int error;
    buf_init(&addresses);
    buf_append(&addresses, host, strlen(host) + 1);
    if (master_request_run(c, MASTER_REQUEST_FIND_HOST, &addresses, &error)) {
        const char *at = buf_head(&addresses), *end = at + buf_pending(&addresses);
        for (; !error && at < end && m->remote.fd < 0; at += strlen(at) + 1)
            remote_open(&m->remote, at, port);
    }
    buf_destroy(&addresses);
    return m->remote.fd >= 0;
}

static bool
connect_to(struct cmd *c, struct migration *m)
{
    char host[NI_MAXHOST], port[NI_MAXSERV];
    if (cmd_arg_len(c, 1) >= sizeof host || cmd_arg_len(c, 2) >= sizeof port)
        return false;
    snprintf(host, sizeof host, "%.*s", (int)cmd_arg_len(c, 1), cmd_arg(c, 1));
    snprintf(port, sizeof port, "%.*s", (int)cmd_arg_len(c, 2), cmd_arg(c, 2));
    bool asks = c->session->awaits != 0;
    return (!asks && remote_open(&m->remote, host, port)) ||
        ((asks || errno == EINVAL) && connect_by_name(c, m, host, port));
}

/* Has nothing happened for longer than the client wants to wait? */
static bool
is_late(const struct migration *m, const struct options *o)
{
    return clock_ns() - m->last_ns > o->timeout_ms * NS_PER_MS;
}

/* False: it replied, or comes again. */
static bool
be_connected(struct cmd *c, struct migration *m, const struct options *o)
{
    if (m->remote.fd >= 0)
        return true;
    if (!connect_to(c, m)) {
        if (c->again && !is_late(m, o))
            return false;
        c->again = false; /* the answer of who looks the name up is nobody's then */
        fail(c, "connecting to the client");
        return false;
    }
    c->session->awaits = 1;
    m->last_ns = clock_ns();
    return true;
}

/* Nothing is under way: takes the next keys. False: it replied, or comes again. */
static bool
take_keys(struct cmd *c, struct migration *m, const struct options *o)
{
    unsigned before = m->nkeys;
    enum exec_result result = m->refused ? EXEC_DONE : queue_keys(c, m, o);
    if (result == EXEC_DONE && m->nkeys > before)
        return true;
    if (result == EXEC_DONE && m->taken < o->nkeys &&
        !m->refused) { /* another client sends the next one */
        if (c->inside) {
            cmd_migrate_end(c->session);
            cmd_error(c, "TRYAGAIN Another client is migrating this key to another server");
        } else if (is_late(m, o)) {
            fail(c, "waiting for another client that is migrating the key");
        } else {
            c->again = true;
        }
        return false;
    }
    if (result == EXEC_AGAIN && before > 0) {
        c->again = true;
        return false;
    }
    if (result == EXEC_AGAIN) /* from the beginning, perhaps in another process */
        c->again = true;
    else if (result != EXEC_DONE)
        cmd_error(c, "ERR out of process memory for the values");
    else if (m->settled)
        cmd_error(c, "ERR Slot %u is not being migrated: run CLUSTER SETSLOT %u MIGRATING first",
            m->settled - 1, m->settled - 1);
    else if (m->error[0])
        cmd_error(c, "ERR Target instance replied with error: %s", m->error);
    else if (m->no_dump[0])
        cmd_error(c, "%s", m->no_dump);
    else if (m->nkeys > 0)
        resp_out_ok(c->out);
    else
        resp_out_simple(c->out, "NOKEY");
    cmd_migrate_end(c->session);
    return false;
}

/* NULL: the cluster has none with this address, or there is no cluster. */
static const struct cluster_node_sh *
find_node(const struct cluster_map_sh *m, const char *host, int64_t port)
{
    for (unsigned i = 0; m && port > 0 && i < m->nodes; i++) {
        const struct cluster_node_sh *n = &m->node[i];
        if ((port == n->port || port == n->tls_port) &&
            (strcmp(host, n->ip) == 0 || strcmp(host, n->host) == 0))
            return n;
    }
    return NULL;
}

/* n: the node that has this port; NULL: none. A node that announces one number for both of its
 * ports tells nothing by it. */
static bool
needs_tls(const struct engine *e, const struct cluster_node_sh *n, int64_t port)
{
    if (n && n->port != n->tls_port)
        return port == n->tls_port;
    return config_yes(e, PARAM_TLS_CLUSTER);
}

static void
choose_target(const struct cmd *c, struct migration *m)
{
    int64_t port = 0;
    char host[NI_MAXHOST];
    snprintf(host, sizeof host, "%.*s", (int)cmd_arg_len(c, 1), cmd_arg(c, 1));
    decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &port);
    const struct cluster_node_sh *n = find_node(c->engine->map, host, port);
    m->node = n ? migrate_node(n) : 0;
    m->to_primary = n && !(n->flags & CLUSTER_REPLICA);
    m->remote.resets = awaited_count(c->engine) > 0; /* a late copy would undo writes */
    if (needs_tls(c->engine, n, port))
        remote_secure(&m->remote, c->engine->tls, host);
}

/* False: an error was replied. */
static bool
begin(struct cmd *c, const struct options *o)
{
    struct migration *m = calloc(1, sizeof *m);
    c->session->migration = m;
    if (!m) {
        cmd_error(c, "ERR out of process memory for the values");
        return false;
    }
    m->engine = c->engine;
    remote_init(&m->remote);
    choose_target(c, m);
    m->last_ns = clock_ns();
    queue_greeting(c, m, o);
    return true;
}

/* A key has arrived: it goes here, or again if it has changed since. */
static enum exec_result
let_go(struct cmd *c, struct migration *m, struct migrate_key *key)
{
    enum migrate_state state;
    enum exec_result result = migrate_let_go(c, key, &state);
    if (result != EXEC_DONE || state == MIGRATE_DONE)
        return result;
    if (state == MIGRATE_STAYS && key->deletes_ns == 0) {
        m->settled = keyslot_of(cmd_arg(c, key->arg), cmd_arg_len(c, key->arg)) + 1;
        return queue_delete(c, m, key) ? EXEC_DONE : EXEC_CLOSE;
    }
    if (state == MIGRATE_STAYS) {
        departure_end(c->engine, key->position);
        return EXEC_DONE;
    }
    return queue_key(c, m, key, true, true);
}

/* Another client sends the key back just now, or the other node refuses keys until it has counted
 * those that it has (sentinel/node/slots/migration_abort.h). */
static bool
refuses_for_now(struct migration *m, const struct options *o)
{
    if (strncmp(m->line, "-TRYAGAIN", 9) != 0 && strncmp(m->line, "-MOVED", 6) != 0) {
        m->refused_ns = 0;
        return false;
    }
    m->refused_ns = m->refused_ns ? m->refused_ns : clock_ns();
    return clock_ns() - m->refused_ns <= o->timeout_ms * NS_PER_MS;
}

/* New ones get their places. */
static void
drop_answered(struct migration *m)
{
    m->nkeys -= m->answered;
    memmove(m->keys, m->keys + m->answered, m->nkeys * sizeof *m->keys);
    m->answered = 0;
}

/* Does the key stay, while the other server may have a copy? It runs RESTORE also after it has
 * refused AUTH or SELECT. */
static bool
leaves_copy(const struct migration *m, const struct options *o, const struct migrate_key *key,
    bool is_error)
{
    return is_error ? key->left : m->refused || o->copy;
}

/* The answer in m->line. AGAIN: it is to be looked at again. */
static enum exec_result
take_answer(struct cmd *c, struct migration *m, const struct options *o)
{
    struct migrate_key key = {0}; /* the array may grow */
    enum exec_result result = EXEC_DONE;
    bool is_error = m->line[0] == '-';
    if (m->greeting == 0)
        key = m->keys[m->answered];
    if (key.deletes_ns && refuses_for_now(m, o)) {
        if (clock_ns() - key.deletes_ns < REFUSED_MS * NS_PER_MS)
            return EXEC_AGAIN;
        m->answered++;
        drop_answered(m);
        return queue_delete(c, m, &key) ? EXEC_DONE : EXEC_CLOSE;
    }
    if (is_error && m->error[0] == '\0' && (m->greeting > 0 || key.arg != 0))
        memcpy(m->error, m->line + 1, sizeof m->error - 1);
    if (m->greeting > 0) {
        m->greeting--;
        m->refused |= is_error;
        return EXEC_DONE;
    }
    if (key.arg != 0 && leaves_copy(m, o, &key, is_error))
        departure_doubt(c->engine, key.position);
    if (key.arg != 0 && (is_error || m->refused || o->copy || key.stays))
        departure_end(c->engine, key.position);
    else if (key.arg != 0)
        result = let_go(c, m, &key);
    m->answered += result != EXEC_AGAIN;
    return result;
}

/* Takes the answers that are there. True: the command has to come again, or an error was replied. */
static bool
take_answers(struct cmd *c, struct migration *m, const struct options *o)
{
    while (m->answered < m->nkeys &&
        (m->has_line || remote_line(&m->remote, m->line, sizeof m->line))) {
        enum exec_result result = take_answer(c, m, o);
        m->has_line = c->again = result == EXEC_AGAIN;
        if (c->again)
            return true;
        if (result == EXEC_DONE)
            continue;
        cmd_error(c, "ERR out of process memory for the values");
        cmd_migrate_end(c->session);
        return true;
    }
    return false;
}

/* With write-quorum in-sync, writers wait for the keys in transit (cluster/in_doubt.h). They must
 * not wait for a target that a failover has replaced. */
static bool
is_target_deposed(const struct cmd *c, const struct migration *m)
{
    const struct cluster_map_sh *map = c->engine->map;
    for (unsigned i = 0; map && m->remote.resets && m->to_primary && i < map->nodes; i++)
        if (migrate_node(&map->node[i]) == m->node)
            return map->node[i].flags & CLUSTER_REPLICA;
    return false;
}

/* Does what can be done without waiting. */
static void
go_on(struct cmd *c)
{
    struct options o;
    bool moved = true;
    if (!read_options(c, &o) || (!c->session->migration && !begin(c, &o)))
        return;
    struct migration *m = c->session->migration;
    for (int i = 0; i < MOVES_MAX && moved; i++) {
        if ((m->answered == m->nkeys && !take_keys(c, m, &o)) || !be_connected(c, m, &o))
            return;
        c->tx->final = c->inside;
        bool sending = buf_pending(&m->remote.out) > 0;
        /* After a long pause the shard may have another primary, whose writes a copy would undo. */
        const bool is_deposed = m->remote.resets && !votes_has_lease(c->engine);
        if (is_deposed || !remote_move(&m->remote, &moved) || is_late(m, &o) ||
            (!moved && is_target_deposed(c, m))) {
            fail_remote(c, m, sending);
            return;
        }
        if (moved)
            m->last_ns = clock_ns();
        if (take_answers(c, m, &o))
            return;
        moved |= m->answered == m->nkeys;
    }
    c->again = true;
}

/* False: the script begins anew, with all shards, and when no long command reads what it may want to change. From
 * then on it cannot. */
static bool
has_all_shards(struct cmd *c)
{
    const struct engine *e = c->engine;
    for (unsigned i = 0; i < e->region->nshards; i++)
        if (!shm_tx_holds(c->tx, i))
            exec_tx_need_shard(c->engine, i);
    if (c->tx->want == SHM_WANT_NOTHING && long_read_any(e))
        long_read_await_all(c->engine);
    return c->tx->want == SHM_WANT_NOTHING;
}

void
cmd_migrate(struct cmd *c)
{
    c->effect_given = true; /* the pieces give theirs */
    if (c->inside && !has_all_shards(c))
        return;
    go_on(c);
    while (c->inside && c->again) {
        const struct migration *m = c->session->migration;
        remote_wait(&m->remote, LOOK_MS);
        script_run_look(c->engine);
        c->again = false;
        go_on(c);
    }
}
