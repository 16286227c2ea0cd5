/* cmd_config.c - CONFIG: parameters shown and changed (values: config/config.h).
 *
 * "+OK" of CONFIG SET means everywhere: after the change the command waits until every other process that serves has
 * passed a point where it acts on nothing read before (its epoch word), and only then answers. It waits by being run
 * again, so nobody stands still meanwhile.
 *
 * Process: workers. Locks: CONFIG. Crash: a change is published whole or not at all.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>

#include "runtime/acl/acl_audit.h"
#include "command/acl_change.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_require.h"
#include "runtime/acl/acl_store.h"
#include "lib/base/glob.h"
#include "lib/base/log/log.h"
#include "command/change_stream.h"
#include "command/cmd_acl.h"
#include "runtime/config/param_check.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/reserve.h"
#include "types/common/cmd_rows.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/events.h"
#include "runtime/observe/slot_usage.h"
#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "runtime/call/cmd.h"
#include "runtime/config/change_rule.h"
#include "runtime/config/param_doubt.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"
#include "runtime/server/master_request.h"
#include "runtime/server/offload.h"
#include "runtime/server/order.h"
#include "runtime/server/stats.h"

#define NAMES (PARAM_COUNT * 2)
#define PATTERN_MAX 256

/* ---- GET ------------------------------------------------------------------------------------------------------------- */

/* What is shown: for each parameter its name and its alias; -1 no, else the argument that asked for it. */
struct shown {
    int by[NAMES];
    unsigned count;
};

/* The i-th name of all: even its own, odd its alias. NULL: none. */
static const char *
name_at(unsigned i)
{
    return i % 2 ? params[i / 2].alias : params[i / 2].name;
}

static void
show(struct shown *s, unsigned name, int arg)
{
    if (s->by[name] >= 0)
        return;
    s->by[name] = arg;
    s->count++;
}

/* A pattern with its letters in lower case, as all names are. False: longer than any name. */
static bool
lower(const struct resp_arg *a, char text[PATTERN_MAX])
{
    if (a->len >= PATTERN_MAX)
        return false;
    for (size_t i = 0; i < a->len; i++)
        text[i] = (char)(a->data[i] >= 'A' && a->data[i] <= 'Z' ? a->data[i] | 32 : a->data[i]);
    text[a->len] = '\0';
    return true;
}

static void
show_matching(struct shown *s, const struct resp_arg *a, int arg)
{
    char pattern[PATTERN_MAX];
    if (!lower(a, pattern))
        return;
    bool exact = !strpbrk(pattern, "[*?");
    for (unsigned i = 0; i < NAMES; i++) {
        const char *name = name_at(i);
        if (name && (exact ? name[0] == pattern[0] && strcmp(name, pattern) == 0
                           : !(params[i / 2].flags & PARAM_HIDDEN) && glob_match(pattern, a->len, name, strlen(name))))
            show(s, i, exact ? arg : 0);
    }
}

static void
reply_shown(struct cmd *c, const struct shown *s)
{
    const struct config_sh *live = &c->engine->control->config.live;
    struct param_value v = {0};
    char text[PARAM_TEXT_MAX];
    resp_out_map(c->out, s->count);
    for (unsigned i = 0; i < NAMES; i++) {
        if (s->by[i] < 0)
            continue;
        /* a name without a pattern is shown as it was written */
        if (s->by[i] > 0)
            resp_out_bulk(c->out, cmd_arg(c, s->by[i]), cmd_arg_len(c, s->by[i]));
        else
            resp_out_bulk_str(c->out, name_at(i));
        config_get(live, (int)(i / 2), &v);
        /* Tools know only yes and no, and one that reads yes for auto would never set it. */
        if (i / 2 == PARAM_APPENDONLY)
            v.number = config_requires_log(live);
        param_format(&params[i / 2], &v, text);
        resp_out_bulk(c->out, text, (params[i / 2].flags & PARAM_BINARY) ? (size_t)v.number : strlen(text));
    }
}

void
cmd_config_get(struct cmd *c)
{
    struct shown s = {.count = 0};
    for (unsigned i = 0; i < NAMES; i++)
        s.by[i] = -1;
    for (int arg = 2; arg < c->argc; arg++)
        show_matching(&s, &c->argv[arg], arg);
    config_enter(c->engine);
    reply_shown(c, &s);
    config_leave(c->engine);
}

/* ---- SET ------------------------------------------------------------------------------------------------------------- */

static bool
set_failed(struct cmd *c, const char *name, size_t len, const char *why)
{
    cmd_error(c, "ERR CONFIG SET failed (possibly related to argument '%.*s') - %s", (int)len, name, why);
    return false;
}

static bool
allows_protected(const struct cmd *c)
{
    int64_t who = config_number(c->engine, PARAM_ENABLE_PROTECTED_CONFIGS); /* no, yes, local */
    return who == 1 || (who == 2 && (c->session->flags & SESSION_LOCAL));
}

/* Is the name of argument `arg` given before? */
static bool
is_repeated(const struct cmd *c, int arg)
{
    for (int i = 2; i < arg; i += 2)
        if (cmd_arg_len(c, i) == cmd_arg_len(c, arg) && strncasecmp(cmd_arg(c, i), cmd_arg(c, arg), cmd_arg_len(c, i)) == 0)
            return true;
    return false;
}

/* Not while data are loaded: the log would begin in the middle of them. If that may end at once, the command comes again. */
static bool
waits_for_load(struct cmd *c, int id)
{
    enum loading_answer answer = id == PARAM_DIR || id == PARAM_APPENDONLY ? loading_answer(c->engine) : LOADING_GO_ON;
    c->again = answer == LOADING_WAIT;
    if (answer == LOADING_REFUSE)
        cmd_error(c, "LOADING Redis is loading the dataset in memory");
    return answer != LOADING_GO_ON;
}

/* One of the start's may be set to what it is, if it is not Redis's: programs do so who set again all that CONFIG GET told. */
static bool
is_fixed(const struct cmd *c, int id, int arg)
{
    struct param_value v = {0};
    char text[PARAM_TEXT_MAX];
    if (!(params[id].flags & PARAM_IMMUTABLE) || !(params[id].flags & PARAM_OWN))
        return (params[id].flags & PARAM_IMMUTABLE) != 0;
    config_get(&c->engine->control->config.live, id, &v);
    param_format(&params[id], &v, text);
    return strlen(text) != cmd_arg_len(c, arg) || memcmp(text, cmd_arg(c, arg), cmd_arg_len(c, arg)) != 0;
}

/* May these parameters be set at all? */
static bool
check_names(struct cmd *c)
{
    for (int i = 2; i < c->argc; i += 2) {
        const char *name = cmd_arg(c, i);
        size_t len = cmd_arg_len(c, i);
        int id = param_find(name, len);
        if (id < 0) {
            cmd_error(c, "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'", (int)len, name);
            return false;
        }
        if ((params[id].flags & PARAM_PROTECTED) && !allows_protected(c))
            return set_failed(c, name, len, "can't set protected config");
        if (waits_for_load(c, id))
            return false;
        if (is_fixed(c, id, i + 1))
            return set_failed(c, name, len, "can't set immutable config");
        if (is_repeated(c, i))
            return set_failed(c, name, len, "duplicate parameter");
    }
    return true;
}

/* Has every process descriptors for so many clients? All have the master's limit. */
static bool
fits_descriptors(const struct engine *e, int64_t clients, char error[PARAM_ERROR_MAX])
{
    struct rlimit l;
    if (getrlimit(RLIMIT_NOFILE, &l) != 0 || (uint64_t)clients + e->control->descriptors <= l.rlim_cur)
        return true;
    snprintf(error, PARAM_ERROR_MAX, "The operating system is not able to handle the specified number of clients, try with %ld",
        (long)(l.rlim_cur > e->control->descriptors ? l.rlim_cur - e->control->descriptors : 0));
    return false;
}

/* Can the server follow the new rules of change-stream, if there are any? It looks at keys, whose
 * locks rank before CONFIG. False: it has replied, or tx->want is set. */
static bool
check_change_rules(struct cmd *c)
{
    const struct param *p = &params[PARAM_CHANGE_STREAM];
    for (int i = 2; i < c->argc; i += 2) {
        struct param_value v = {0};
        char error[PARAM_ERROR_MAX];
        if (!cmd_arg_is(c, i, p->name) ||
            (param_parse_text(p, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1), &v, error) &&
                change_rule_fits(v.text, c->engine->region->databases, c->engine->cluster, error) &&
                change_stream_keys_fit(c, v.text, error)))
            continue;
        return c->tx->want == SHM_WANT_NOTHING && set_failed(c, p->name, strlen(p->name), error);
    }
    return true;
}

/* Puts all values aside. Needs the lock. */
static bool
put_values(struct cmd *c, struct config_sh *next)
{
    for (int i = 2; i < c->argc; i += 2) {
        int id = param_find(cmd_arg(c, i), cmd_arg_len(c, i));
        const struct param *p = &params[id];
        struct param_value v;
        char error[PARAM_ERROR_MAX], text[PARAM_TEXT_MAX];
        config_get(next, id, &v);
        if (!param_parse_text(p, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1), &v, error) ||
            (id == PARAM_MAXCLIENTS && !fits_descriptors(c->engine, v.number, error)) ||
            (id == PARAM_DATABASE_TTL && !database_ttl_fits(v.text, c->engine->region->databases, error, sizeof error)) ||
            (id == PARAM_DATABASE_LIMIT && !database_limit_fits(v.text, c->engine->region->databases, error))) {
            const char *name = cmd_arg_is(c, i, p->name) ? p->name : p->alias;
            return set_failed(c, name, strlen(name), error);
        }
        config_put(next, id, &v);
        if ((p->flags & PARAM_VITAL) && config_is_idle(next, id, text))
            return set_failed(c, p->name, strlen(p->name), "not supported by this version");
    }
    return true;
}

/* The servers of a much shorter quorum-members could lose their disks and found a second group,
 * while the others are still a majority. Only sizes are compared: workers look no names up. */
static bool
keeps_one_group(struct cmd *c, const struct config_sh *next)
{
    const struct control_sh *control = c->engine->control;
    const char *line = next->text[PARAM_TEXT_QUORUM_MEMBERS], *name = params[PARAM_QUORUM_MEMBERS].name;
    if (!line[0] || !config_value(next, PARAM_QUORUM_BOOTSTRAP) ||
        strcmp(line, control->config.live.text[PARAM_TEXT_QUORUM_MEMBERS]) == 0 ||
        2 * member_list_count(line) >= member_list_count(votes_shared(control)->list.text))
        return true;
    return set_failed(c, name, strlen(name),
        "it leaves out most members, so a second group could form. Remove at most half at a time, "
        "or first set quorum-bootstrap no, also in the servers' files");
}

static bool
fits_memory(struct cmd *c, const struct config_sh *next)
{
    char why[PARAM_ERROR_MAX];
    int id;
    return reserve_admits(c->engine, next, &id, why) || set_failed(c, params[id].name, strlen(params[id].name), why);
}

/* Warns of doubtful values, and once of each setting without effect. Not under the lock: logging is a system call. */
static void
warn_of_values(struct cmd *c)
{
    char value[PARAM_TEXT_MAX], warning[PARAM_IDLE_WARNING_MAX];
    for (int i = 2; i < c->argc; i += 2) {
        int id = param_find(cmd_arg(c, i), cmd_arg_len(c, i));
        if (config_tell_idle(&c->engine->control->config, id, value)) {
            param_idle_warning(id, value, warning, sizeof warning);
            log_warning("%s", warning);
        }
        const char *doubt = param_doubt(id, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1));
        if (doubt)
            log_warning("CONFIG SET: %s %s", params[id].name, doubt);
    }
}

/* Comes again until no other process acts on what it read before `epoch`. */
static void
await_others(struct cmd *c)
{
    if (tls_change_is_done(c) && cmd_await_others(c))
        resp_out_ok(c->out);
}

/* The default user has requirepass as his password from now on. False: not yet, the whole is done again. */
static bool
follow_password(struct cmd *c)
{
    int i = 2;
    while (i < c->argc && param_find(cmd_arg(c, i), cmd_arg_len(c, i)) != PARAM_REQUIREPASS)
        i += 2;
    if (i >= c->argc)
        return true;
    if (!acl_require(c->engine, cmd_arg(c, i + 1), cmd_arg_len(c, i + 1)))
        return false;
    acl_audit_required(c->engine, c->session, cmd_arg_len(c, i + 1) > 0);
    return true;
}

void
cmd_config_set(struct cmd *c)
{
    const bool replicates_users = acl_list_is_on(c->engine);
    if (!acl_change_requirepass(c))
        return;
    if (c->session->awaits && order_awaited(c->session) != ORDER_TRY_CONFIG) {
        await_others(c);
        return;
    }
    if (c->argc % 2) {
        cmd_error_syntax(c);
        return;
    }
    if (!check_names(c) || !cmd_others_answer(c) || !check_change_rules(c)) {
        c->session->awaits = 0;
        return;
    }
    config_enter(c->engine);
    struct config_sh *next = config_begin(c->engine);
    bool ok = put_values(c, next) && keeps_one_group(c, next) && fits_memory(c, next) && tls_change_may(c, next);
    const char *doubt = param_doubt_reserved(next);
    if (doubt && param_doubt_reserved(&c->engine->control->config.live))
        doubt = NULL; /* the log has it already */
    if (ok)
        config_publish(c->engine);
    config_leave(c->engine);
    if (!ok) {
        if (c->again)
            order_wake(c->engine, ORDER_TRY_CONFIG);
        else
            c->session->awaits = 0;
        return;
    }
    if (doubt)
        log_warning("CONFIG SET: %s", doubt);
    if (!replicates_users && !follow_password(c)) {
        c->session->awaits = 0; /* of the master: else nothing but its answer would be waited for */
        return;
    }
    events_refresh(c->engine); /* others see it with their next batch */
    warn_of_values(c);
    persist_ask(c->engine);
    await_others(c);
}

/* ---- RESETSTAT ---------------------------------------------------------------------------------------------------------- */

void
cmd_config_resetstat(struct cmd *c)
{
    struct replica_sh *r = replica_shared(c->engine->control);
    config_enter(c->engine);
    control_reset_totals(c->engine->control);
    stats_reset(c->engine);
    slot_usage_reset(c->engine);
    db_usage_reset(c->engine);
    offload_reset_counts(c->engine->control);
    atomic_store(&r->full, 0);
    atomic_store(&r->partial, 0);
    atomic_store(&r->refused, 0);
    atomic_store(&c->engine->control->persist.save.saves, 0);
    config_leave(c->engine);
    resp_out_ok(c->out);
}

/* ---- REWRITE ------------------------------------------------------------------------------------------------------------- */

/* A worker may open no file: the master writes, and the command comes again until it is done. The users go with it if they are no
 * more those of the start. With an aclfile, the hash of requirepass goes instead (master/settings/rewrite_password.h). */
static void
rewrite(struct cmd *c, enum master_request_kind kind)
{
    struct buf users;
    int error;
    if (!c->engine->control->config_file[0]) {
        cmd_error(c, "ERR The server is running without a config file");
        return;
    }
    buf_init(&users);
    const bool may_differ = acl_store_changes(c->engine) > 0 || acl_list_is_on(c->engine); /* the start may have read kvstash.users */
    if (!c->session->awaits && may_differ &&
        !(config_yes(c->engine, PARAM_ACLFILE) ? acl_change_append_required(c->engine, &users) : cmd_acl_lines(c, &users)))
        cmd_error(c, "ERR out of process memory for the users");
    else if (master_request_run(c, kind, &users, &error)) {
        if (error)
            cmd_error(c, "ERR Rewriting config file: %s", master_request_error_text(error));
        else
            resp_out_ok(c->out);
    }
    buf_destroy(&users);
}

void
cmd_config_rewrite(struct cmd *c)
{
    rewrite(c, MASTER_REQUEST_REWRITE);
}

void
cmd_config_rewrite_all(struct cmd *c)
{
    rewrite(c, MASTER_REQUEST_REWRITE_ALL);
}
