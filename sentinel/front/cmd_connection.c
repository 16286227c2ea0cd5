/* cmd_connection.c - the sentinel's PING, ROLE, SHUTDOWN, AUTH, HELLO and CLIENT commands. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/log/log.h"
#include "sentinel/front/audit.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/groups/groups.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/front/config_save.h"
#include "sentinel/front/protected_mode.h"
#include "sentinel/front/server_users.h"
#include "sentinel/front/users.h"
#include "sentinel/version.h"

static unsigned
subscriptions(const struct client *c)
{
    return names_count(c->channels) + names_count(c->patterns);
}

void
cmd_ping(struct client *c, const struct request *q)
{
    if (q->argc > 2) {
        resp_out_error(&c->out, "ERR wrong number of arguments for 'ping' command");
    } else if (c->out.version == 2 && subscriptions(c) > 0) {
        resp_out_array(&c->out, 2);
        resp_out_bulk_str(&c->out, "pong");
        resp_out_bulk_str(&c->out, q->argc == 2 ? q->argv[1] : "");
    } else if (q->argc == 2) {
        resp_out_bulk(&c->out, q->argv[1], q->len[1]);
    } else {
        resp_out_simple(&c->out, "PONG");
    }
}

void
cmd_role(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_array(&c->out, 2);
    resp_out_bulk_str(&c->out, "sentinel");
    resp_out_array(&c->out, group_count(c->sentinel));
    for (const struct group *g = c->sentinel->groups; g; g = g->next)
        resp_out_bulk_str(&c->out, g->name);
}

void
cmd_shutdown(struct client *c, const struct request *q)
{
    static const char *const words[] = {"nosave", "save", "now", "force"};
    for (int i = 1; i < q->argc; i++) {
        bool known = false;
        for (unsigned k = 0; k < 4; k++)
            known |= strcasecmp(words[k], q->argv[i]) == 0;
        if (!known) {
            resp_out_error(&c->out, "ERR syntax error");
            return;
        }
    }
    for (int i = 1; i < q->argc; i++)
        c->sentinel->exits_now |= strcasecmp(q->argv[i], "now") == 0;
    log_warning("User requested shutdown...");
    ev_break(c->sentinel->loop, EVBREAK_ALL);
}

/* ---- AUTH and HELLO -------------------------------------------------------------------------- */

/* A stranger learns from its rights whether it has guessed an auth-pass. */
static void
log_wrong_guess(struct client *c, const char *name)
{
    if (c->is_stranger)
        users_log_denial(c->sentinel, name, "auth", "AUTH", c);
}

static bool
log_in(struct client *c, const char *name, const char *password)
{
    const bool knows_servers = protected_mode_admits(c, password);
    const struct acl_user *u = user_find(c->sentinel, name);
    if (!u && knows_servers) /* a server logs in as its masteruser */
        u = user_find(c->sentinel, "default");
    if (!u || !user_accepts_password(u, password))
        u = server_users_find(c->sentinel, name);
    if (u && user_accepts_password(u, password)) {
        c->user = u;
        c->known = true;
        c->is_stranger &= !knows_servers && (u->flags & ACL_USER_NOPASS);
        log_wrong_guess(c, name);
        audit_client(c, "login", NULL, "");
        return true;
    }
    users_log_denial(c->sentinel, name, "auth", "AUTH", c);
    audit_client(c, "login refused", name, "");
    resp_out_error(&c->out, "WRONGPASS invalid username-password pair or user is disabled.");
    return false;
}

void
cmd_auth(struct client *c, const struct request *q)
{
    if (q->argc > 3) {
        resp_out_error(&c->out, "ERR syntax error");
    } else if (q->argc == 2 && (user_find(c->sentinel, "default")->flags & ACL_USER_NOPASS) &&
        !protected_mode_admits(c, q->argv[1])) {
        log_wrong_guess(c, "default");
        resp_out_error(&c->out,
            "ERR AUTH <password> called without any password configured for the default user. Are "
            "you sure your configuration is correct?");
    } else if (log_in(c, q->argc == 3 ? q->argv[1] : "default", q->argv[q->argc - 1])) {
        resp_out_ok(&c->out);
    }
}

/* A name has only printable ASCII characters, and no spaces. */
static bool
is_name(const char *name)
{
    for (; *name; name++)
        if (*name < '!' || *name > '~')
            return false;
    return true;
}

static bool
set_name(struct client *c, const char *name)
{
    if (is_name(name)) {
        need_replace(&c->name, name);
        return true;
    }
    resp_out_error(
        &c->out, "ERR Client names cannot contain spaces, newlines or special characters.");
    return false;
}

/* Applies the options after HELLO's version. False: the client got an error. */
static bool
take_hello(struct client *c, const struct request *q)
{
    for (int i = 2; i < q->argc; i++) {
        int more = q->argc - 1 - i;
        if (strcasecmp(q->argv[i], "auth") == 0 && more >= 2) {
            if (!log_in(c, q->argv[i + 1], q->argv[i + 2]))
                return false;
            i += 2;
        } else if (strcasecmp(q->argv[i], "setname") == 0 && more >= 1) {
            if (!set_name(c, q->argv[++i]))
                return false;
        } else {
            resp_out_errorf(&c->out, "ERR Syntax error in HELLO option '%.128s'", q->argv[i]);
            return false;
        }
    }
    if (c->known)
        return true;
    resp_out_error(&c->out,
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
    return false;
}

void
cmd_hello(struct client *c, const struct request *q)
{
    int64_t version = c->out.version;
    if (q->argc > 1 && !decimal_read(q->argv[1], q->len[1], &version)) {
        resp_out_error(&c->out, "ERR Protocol version is not an integer or out of range");
        return;
    }
    if (version < 2 || version > 3) {
        resp_out_error(&c->out, "NOPROTO unsupported protocol version");
        return;
    }
    if (!take_hello(c, q))
        return;
    c->out.version = (int)version;
    resp_out_map(&c->out, 6);
    resp_out_bulk_str(&c->out, "server");
    resp_out_bulk_str(&c->out, "redis");
    resp_out_bulk_str(&c->out, "version");
    resp_out_bulk_str(&c->out, REDIS_VERSION);
    resp_out_bulk_str(&c->out, "proto");
    resp_out_int(&c->out, version);
    resp_out_bulk_str(&c->out, "id");
    resp_out_int(&c->out, (int64_t)c->id);
    resp_out_bulk_str(&c->out, "mode");
    resp_out_bulk_str(&c->out, "sentinel");
    resp_out_bulk_str(&c->out, "modules");
    resp_out_array(&c->out, 0);
}

/* ---- CLIENT ---------------------------------------------------------------------------------- */

void
cmd_client_id(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_int(&c->out, (int64_t)c->id);
}

void
cmd_client_getname(struct client *c, const struct request *q)
{
    (void)q;
    if (c->name)
        resp_out_bulk_str(&c->out, c->name);
    else
        resp_out_null(&c->out);
}

/* CLIENT LIST has the fields of Redis 7.0, so the value is not kept. */
void
cmd_client_setinfo(struct client *c, const struct request *q)
{
    const char *what = q->argv[2];
    if (strcasecmp(what, "lib-name") != 0 && strcasecmp(what, "lib-ver") != 0)
        resp_out_errorf(&c->out, "ERR Unrecognized option '%.128s'", what);
    else if (!is_name(q->argv[3]))
        resp_out_errorf(
            &c->out, "ERR %s cannot contain spaces, newlines or special characters.", what);
    else
        resp_out_ok(&c->out);
}

void
cmd_client_setname(struct client *c, const struct request *q)
{
    if (set_name(c, q->argv[2]))
        resp_out_ok(&c->out);
}

static void
describe(const struct client *c, struct buf *to)
{
    char command[COMMAND_NAME] = "NULL";
    int64_t now = clock_ms();
    if (c->last)
        command_full_name(c->last, command);
    buf_printf(to,
        "id=%" PRIu64 " addr=%s laddr=%s fd=%d name=%s age=%" PRId64 " idle=%" PRId64
        " flags=%s db=0 sub=%u psub=%u ssub=0 multi=-1 qbuf=%zu qbuf-free=%zu argv-mem=0 "
        "multi-mem=0 rbs=0 rbp=0 obl=%zu oll=0 omem=0 tot-mem=%zu events=r cmd=%s user=%s "
        "redir=-1 resp=%d\n",
        c->id, c->peer, c->local, c->wire.io.fd, c->name ? c->name : "", (now - c->since_ms) / 1000,
        (now - c->used_ms) / 1000, subscriptions(c) ? "P" : "N", names_count(c->channels),
        names_count(c->patterns), buf_pending(&c->wire.in), c->wire.in.cap - c->wire.in.len,
        buf_pending(&c->wire.out), sizeof *c + c->wire.in.cap + c->wire.out.cap, command,
        c->known ? c->user->name : "(superuser)", c->out.version);
}

static void
put_text(struct client *c, struct buf *b)
{
    resp_out_verbatim(&c->out, "txt", b->data, b->len);
    buf_destroy(b);
}

void
cmd_client_info(struct client *c, const struct request *q)
{
    struct buf b;
    (void)q;
    buf_init(&b);
    describe(c, &b);
    put_text(c, &b);
}

/* -1: there is no such type. */
static int
type_of(const char *word)
{
    static const char *const types[] = {"normal", "pubsub", "master", "replica", "slave"};
    for (int i = 0; i < 5; i++)
        if (strcasecmp(types[i], word) == 0)
            return i;
    return -1;
}

static bool
has_id(const struct client *c, const struct request *q, int from)
{
    for (int i = from; i < q->argc; i++)
        if (strtoull(q->argv[i], NULL, 10) == c->id)
            return true;
    return false;
}

void
cmd_client_list(struct client *c, const struct request *q)
{
    bool by_type = q->argc == 4 && strcasecmp(q->argv[2], "type") == 0;
    bool by_id = q->argc > 3 && strcasecmp(q->argv[2], "id") == 0;
    int type = by_type ? type_of(q->argv[3]) : 0;
    struct buf b;
    if (type < 0) {
        resp_out_errorf(&c->out, "ERR Unknown client type '%.128s'", q->argv[3]);
        return;
    }
    if (q->argc > 2 && !by_type && !by_id) {
        resp_out_error(&c->out, "ERR syntax error");
        return;
    }
    buf_init(&b);
    for (const struct client *x = c->sentinel->clients->first; x; x = x->next)
        if ((!by_type || type == (subscriptions(x) > 0)) && (!by_id || has_id(x, q, 3)))
            describe(x, &b);
    put_text(c, &b);
}

struct filter {
    uint64_t id; /* 0: any */
    const char *peer, *local, *user;
    int type;
    bool me;
};

/* False: the client got an error. */
static bool
read_filter(struct client *c, const struct request *q, struct filter *f)
{
    for (int i = 2; i < q->argc; i += 2) {
        const char *name = q->argv[i], *value = i + 1 < q->argc ? q->argv[i + 1] : NULL;
        if (value && strcasecmp(name, "id") == 0) {
            f->id = strtoull(value, NULL, 10);
        } else if (value && strcasecmp(name, "addr") == 0) {
            f->peer = value;
        } else if (value && strcasecmp(name, "laddr") == 0) {
            f->local = value;
        } else if (value && strcasecmp(name, "type") == 0) {
            f->type = type_of(value);
            if (f->type < 0) {
                resp_out_errorf(&c->out, "ERR Unknown client type '%.128s'", value);
                return false;
            }
        } else if (value && strcasecmp(name, "user") == 0) {
            f->user = value;
            if (!user_find(c->sentinel, value) && !server_users_find(c->sentinel, value)) {
                resp_out_errorf(&c->out, "ERR No such user '%.128s'", value);
                return false;
            }
        } else if (value && strcasecmp(name, "skipme") == 0) {
            f->me = strcasecmp(value, "no") == 0;
        } else {
            resp_out_error(&c->out, "ERR syntax error");
            return false;
        }
    }
    return true;
}

static bool
fits(const struct client *x, const struct filter *f)
{
    return (!f->id || x->id == f->id) && (!f->peer || strcmp(x->peer, f->peer) == 0) &&
        (!f->local || strcmp(x->local, f->local) == 0) &&
        (!f->user || (x->known && strcmp(x->user->name, f->user) == 0)) &&
        (f->type < 0 || f->type == (subscriptions(x) > 0));
}

void
cmd_client_kill(struct client *c, const struct request *q)
{
    struct filter f = {.type = -1};
    bool old_form = q->argc == 3;
    int64_t killed = 0;
    if (old_form) {
        f.peer = q->argv[2];
        f.me = true;
    } else if (!read_filter(c, q, &f)) {
        return;
    }
    for (struct client *x = c->sentinel->clients->first, *next; x; x = next) {
        next = x->next;
        if (!fits(x, &f) || (x == c && !f.me))
            continue;
        killed++;
        if (x == c)
            c->ends = true;
        else
            client_close(x);
    }
    if (!old_form)
        resp_out_int(&c->out, killed);
    else if (killed)
        resp_out_ok(&c->out);
    else
        resp_out_error(&c->out, "ERR No such client");
}
