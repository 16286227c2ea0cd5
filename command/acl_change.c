/* acl_change.c - see acl_change.h. */
#include "command/acl_change.h"

#include <string.h>

#include "replication/cluster/cluster_tasks.h"
#include "replication/replica/quorum.h"
#include "replication/replica/votes.h"
#include "runtime/acl/acl_audit.h"
#include "runtime/acl/acl_check.h"
#include "runtime/acl/acl_list.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/acl/acl_require.h"
#include "runtime/acl/acl_users.h"
#include "runtime/call/command_table.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_limits.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/write_hold.h"
#include "runtime/lua/function_store.h"
#include "runtime/lua/users_library.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/check.h"
#include "runtime/server/loading.h"
#include "runtime/server/persist.h"
#include "shm/alloc/shm_span.h"

#define REFUSAL_BYTES 512

/* What a session keeps while its replicated change waits. */
struct change_wait {
    bool is_waiting;
    bool asks_agent;
    bool is_outdated; /* the agent's answer: the cluster had another list */
    uint64_t changes; /* which the file is to have */
    uint64_t led;     /* for persist_waited */
};

const struct part part_acl_change = {.name = "acl_change", .session = sizeof(struct change_wait)};

/* ---- the servers' own links ------------------------------------------------------------------ */

enum link_right { LINK_LOGS_IN = 1 << 0, LINK_REPLICATES = 1 << 1, LINK_VOTES = 1 << 2 };

static bool
link_may_run(const struct engine *e, const struct acl_user *u, const struct command_row *row)
{
    const struct resp_arg word = {.data = "?", .len = 1}, argv[] = {word, word, word};
    const struct command_request q = {row, 3, argv, 0, e->region->databases};
    int at;
    return row && acl_check(u, &q, &at) == ACL_ALLOWED;
}

/* What the stored users let other servers do, who are taken to log in as this one does. */
static unsigned
link_rights(struct engine *e)
{
    char name[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX];
    struct acl_user *u;
    uint64_t seen;
    unsigned rights = 0;
    const bool has_peers = e->cluster || votes_on(e);
    config_read_login(e, name, password);
    if (!password[0] && !has_peers && quorum_count_connected(replica_shared(e->control)) == 0)
        return 0;
    const char *who = name[0] && password[0] ? name : ACL_DEFAULT;
    if (acl_store_read(e, who, strlen(who), &u, &seen) == ACL_NO_MEMORY)
        e->tx.want = SHM_WANT_HEAP;
    if (u && !(u->flags & ACL_USER_OFF) &&
        ((u->flags & ACL_USER_NOPASS) ||
            (password[0] && acl_user_has_password(u, password, strlen(password))))) {
        const struct command_row *own = has_peers ? command_find_row("kvstash", 7) : NULL;
        rights = LINK_LOGS_IN |
            (link_may_run(e, u, command_find_row("psync", 5)) ? LINK_REPLICATES : 0) |
            (own && link_may_run(e, u, command_find_sub(own, "users", 5)) ? LINK_VOTES : 0);
    }
    acl_user_free(u);
    explicit_bzero(password, sizeof password);
    return rights;
}

/* ---- the transaction ------------------------------------------------------------------------- */

/* The rows of these commands say that they are no writes, so exec has not asked. */
static bool
change_may_write(struct cmd *c)
{
    struct engine *e = c->engine;
    char refusal[REFUSAL_BYTES];
    if (e->exec.follows)
        cmd_error(c, "READONLY With acl-replicate yes, only a primary can change users.");
    else if (acl_list_has_agent(e))
        return true;
    else if (exec_refuses_writes(e, refusal, sizeof refusal))
        cmd_error(c, "%s", refusal + 1);
    else if (lease_is_missing(e))
        cmd_error(c, "MASTERDOWN This primary cannot change users while it has no lease.");
    else if (loading_answer(e) == LOADING_REFUSE)
        cmd_error(c, "LOADING Redis is loading the dataset in memory");
    else if (loading_answer(e) == LOADING_WAIT || write_hold_is_on(e) || e->exec.writes_wait)
        c->again = true;
    else
        return true;
    return false;
}

/* A list that cannot be written stays short, so that a change can correct it. */
static bool
change_note_before(struct cmd *c, struct acl_change *change)
{
    struct engine *e = c->engine;
    const bool is_entered = acl_list_has_agent(e)
        ? channels_enter(e)
        : function_store_enter(c) && users_library_take_loaded(c);
    if (!is_entered)
        return false;
    change->version = acl_shared(e->control)->version;
    if (!acl_store_enter(e))
        return false;
    acl_list_write_current(e, change->version, &change->before);
    change->link_rights = link_rights(e);
    if (buf_failed(&change->before) || !part_session(c->session, PART_acl_change))
        c->tx->want = SHM_WANT_HEAP;
    return c->tx->want == SHM_WANT_NOTHING;
}

bool
acl_change_begin(struct cmd *c, struct acl_change *change)
{
    struct engine *e = c->engine;
    *change = (struct acl_change){.reply = -1, .replicates = acl_list_is_on(e)};
    if (change->replicates ? !change_may_write(c) || !exec_tx_begin(e) : !shm_tx_begin(c->tx))
        return false;
    if (change->replicates ? change_note_before(c, change) : acl_store_enter(e))
        return true;
    return acl_change_end(c, change, false);
}

/* Writes the list after the change. False: an error was replied, or tx->want. */
static bool
change_check(struct cmd *c, const struct acl_change *change, uint64_t version, struct buf *after)
{
    const bool is_written = acl_list_write_current(c->engine, version, after);
    const unsigned lost = change->link_rights & ~link_rights(c->engine);
    if (buf_failed(after) || c->tx->want != SHM_WANT_NOTHING)
        c->tx->want = SHM_WANT_HEAP;
    else if (!is_written)
        cmd_error(c, "ERR With acl-replicate yes, no user's name can have a NUL");
    else if (after->len > USER_LIST_BYTES_MAX && after->len > change->before.len)
        cmd_error(c, "ERR With acl-replicate yes, all users are limited to 1 MiB: delete some");
    else if (lost != 0)
        cmd_error(c,
            "ERR This change would lock the servers out of each other. First add the new password "
            "or user, and set masterauth and masteruser to it on every server");
    else
        return true;
    return false;
}

static bool
change_commit(struct cmd *c, struct user_text after, uint64_t version, struct change_wait *wait)
{
    struct engine *e = c->engine;
    if (!users_library_write(c, after, version)) {
        shm_tx_abort(c->tx);
        return false;
    }
    wait->changes = acl_store_changes(e);
    c->dirty++;
    if (!cmd_commit(c))
        return false;
    e->exec.changes++;
    engine_publish(e);
    shm_span_wake_housekeeper(e->region);
    return true;
}

static bool
change_replicate(struct cmd *c, const struct acl_change *change)
{
    struct engine *e = c->engine;
    struct change_wait *wait = part_session_peek(c->session, PART_acl_change);
    const uint64_t version = user_list_next_version(change->version);
    struct buf after = {0}, difference = {0};
    bool ok = change_check(c, change, version, &after);
    *wait = (struct change_wait){.asks_agent = acl_list_has_agent(e)};
    wait->led = !wait->asks_agent && cmd_needs_others(c) ? e->exec.led : 0;
    if (ok && !wait->asks_agent) {
        ok = change_commit(c, user_text_of(&after), version, wait);
    } else {
        shm_tx_abort(c->tx);
        if (ok)
            user_list_subtract(user_text_of(&change->before), user_text_of(&after), &difference);
        ok = ok && cluster_tasks_change_users(c, change->version, &difference);
    }
    wait->is_waiting = ok;
    buf_destroy(&after);
    buf_destroy(&difference);
    return ok;
}

bool
acl_change_end(struct cmd *c, struct acl_change *change, bool is_done)
{
    if (!is_done)
        shm_tx_abort(c->tx);
    const bool ok = is_done && (change->replicates ? change_replicate(c, change) : cmd_commit(c));
    c->session->awaits_reply = change->reply;
    buf_destroy(&change->before);
    return ok;
}

/* ---- the wait -------------------------------------------------------------------------------- */

static void
change_note_answer(struct cmd *c, const char *text)
{
    struct change_wait *wait = part_session_peek(c->session, PART_acl_change);
    wait->asks_agent = false;
    wait->is_outdated = strcmp(text, "OUTDATED") == 0;
}

/* After OUTDATED the command runs again from its start, on the list that this node has by now. */
static bool
change_await_agent(struct cmd *c, struct change_wait *wait)
{
    cluster_tasks_wait_for(c, change_note_answer);
    if (c->again)
        return false;
    c->again = wait->is_outdated;
    wait->is_waiting = !wait->asks_agent && !wait->is_outdated;
    return wait->is_waiting;
}

/* The reply waits for the disk and the replicas, as that of a write without keys does. */
static void
change_confirm(struct cmd *c, uint64_t led)
{
    static const struct command_row write = {.name = "acl", .flags = CMD_WRITE};
    struct cmd as_write = *c;
    as_write.row = &write;
    exec_note_ticket(&as_write);
    persist_waited(c, led);
}

bool
acl_change_await(struct cmd *c)
{
    struct engine *e = c->engine;
    struct change_wait *wait = part_session_peek(c->session, PART_acl_change);
    if (!wait || !wait->is_waiting)
        return acl_users_await(c);
    if ((wait->asks_agent && !change_await_agent(c, wait)) || !acl_users_await(c))
        return false;
    if (atomic_load(&acl_shared(e->control)->filed) < wait->changes && acl_list_is_on(e)) {
        c->session->awaits = wait->changes; /* which all workers have swept */
        c->again = true;
        return false;
    }
    wait->is_waiting = false;
    if (wait->changes != 0)
        change_confirm(c, wait->led);
    const int error = acl_list_is_on(e) ? atomic_load(&acl_shared(e->control)->file_errno) : 0;
    if (error != 0)
        cmd_error(c,
            "MISCONF The users have changed, but a restart may undo that: cannot write %s: %s. "
            "Correct that, and run the command again",
            USER_LIST_FILE, strerror(error));
    return error == 0;
}

/* ---- CONFIG SET requirepass ------------------------------------------------------------------ */

static bool
default_has_only(struct engine *e, const struct resp_arg *password)
{
    struct acl_user *u = acl_users_take(e, ACL_DEFAULT, strlen(ACL_DEFAULT));
    const bool has_only = u &&
        (password->len == 0
                ? (u->flags & ACL_USER_NOPASS) != 0
                : u->passwords.n == 1 && acl_user_has_password(u, password->data, password->len));
    acl_users_drop(e, u);
    return has_only;
}

bool
acl_change_append_required(struct engine *e, struct buf *to)
{
    char password[PARAM_TEXT_MAX], hash[ACL_HASH_DIGITS];
    config_read_text(e, PARAM_REQUIREPASS, password);
    const struct resp_arg required = {.data = password, .len = strlen(password)};
    acl_hash(password, required.len, hash);
    if (required.len > 0 && !acl_list_is_on(e) && default_has_only(e, &required))
        buf_append(to, hash, sizeof hash);
    explicit_bzero(password, sizeof password);
    return !buf_failed(to);
}

bool
acl_change_requirepass(struct cmd *c)
{
    const struct change_wait *wait = part_session_peek(c->session, PART_acl_change);
    struct acl_change change;
    int i = 2;
    if (wait && wait->is_waiting)
        return acl_change_await(c);
    while (i + 1 < c->argc && param_find(cmd_arg(c, i), cmd_arg_len(c, i)) != PARAM_REQUIREPASS)
        i += 2;
    if (c->session->awaits || !acl_list_is_on(c->engine) || i + 1 >= c->argc ||
        cmd_arg_len(c, i + 1) >= PARAM_TEXT_MAX)
        return true;
    /* A primary writes the same password again, because the first change may be unconfirmed. */
    if ((c->engine->exec.follows || c->argc != 4) && default_has_only(c->engine, &c->argv[i + 1]))
        return true;
    if (c->argc != 4) { /* another value might be refused after the password has changed */
        cmd_error(c, "ERR With acl-replicate yes, set requirepass in a CONFIG SET of its own");
        return false;
    }
    if (!acl_change_begin(c, &change) ||
        !acl_change_end(c, &change, acl_require_put(c->engine, cmd_arg(c, 3), cmd_arg_len(c, 3))))
        return false;
    acl_audit_required(c->engine, c->session, cmd_arg_len(c, 3) > 0);
    return !change.replicates || acl_change_await(c);
}

/* ---- KVSTASH USERS --------------------------------------------------------------------------- */

static void
users_reply_version(struct cmd *c)
{
    const struct acl_sh *a = acl_shared(c->engine->control);
    channels_lock(c->engine);
    const uint64_t version = a->version, changes = a->changes;
    channels_unlock(c->engine);
    resp_out_array(c->out, 2);
    resp_out_int(c->out, (int64_t)version);
    resp_out_int(c->out, atomic_load(&a->filed) >= changes);
}

static void
users_reply_list(struct cmd *c)
{
    struct acl_lines users;
    struct buf list = {0};
    if (acl_store_list(c->engine, &users) && acl_list_write(&users, users.version, &list))
        resp_out_bulk(c->out, list.data, list.len);
    else
        cmd_error(c, "ERR A user's name has a NUL, or process memory is short");
    acl_lines_close(&users);
    buf_destroy(&list);
}

static void
users_take(struct cmd *c, bool is_forced)
{
    struct engine *e = c->engine;
    const struct user_text list = {cmd_arg(c, 3), cmd_arg_len(c, 3)};
    uint64_t version;
    if (!user_list_check(list, &version) || version == 0) {
        cmd_error(c, "ERR The argument is no list of users");
        return;
    }
    const struct acl_sh *a = acl_shared(e->control);
    const bool is_first = *(const volatile uint64_t *)&a->version == 0;
    /* The housekeeper can keep only users that it has seen since the setting was turned on. */
    c->again = is_first && atomic_load(&a->filed) < acl_store_changes(e);
    if (c->again || !shm_tx_begin(c->tx))
        return;
    if (channels_enter(e) && (is_forced || version > a->version) &&
        acl_list_take(e, list, version) && (is_forced || is_first))
        acl_list_keep_former(e);
    if (!cmd_commit(c))
        return;
    shm_span_wake_housekeeper(e->region);
    users_reply_version(c);
}

void
cmd_kvstash_users(struct cmd *c)
{
    if (!acl_permit_node(c))
        return;
    if (!acl_list_is_on(c->engine) || !acl_list_has_agent(c->engine))
        cmd_error(c, "ERR This command needs a cluster's node with acl-replicate yes");
    else if (c->argc == 2)
        users_reply_version(c);
    else if (c->argc == 3 && cmd_arg_is(c, 2, "list"))
        users_reply_list(c);
    else if ((c->argc == 4 || (c->argc == 5 && cmd_arg_is(c, 4, "force"))) &&
        cmd_arg_is(c, 2, "take"))
        users_take(c, c->argc == 5);
    else
        cmd_error_syntax(c);
}
