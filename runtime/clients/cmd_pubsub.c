/* cmd_pubsub.c - SUBSCRIBE and its kin, PUBLISH, PUBSUB.
 *
 * subscriptions.h has this worker's subscribers, channels.h has the counts of all workers, and
 * publish.h routes the messages.
 *
 * Process: workers. Locks: CHANNELS.
 */
#include "runtime/clients/cmd_pubsub.h"

#include "lib/base/clock.h"
#include "lib/base/glob.h"
#include "runtime/call/cmd.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/config/redis_version.h"
#include "runtime/memory/reserve.h"
#include "runtime/pubsub/patterns.h"
#include "runtime/pubsub/publish.h"
#include "runtime/server/check.h"
#include "shm/log/shm_ring.h"

/* ---- listening ------------------------------------------------------------------------------- */

/* How many subscriptions the session has, of those that are counted together. */
static int64_t
count_of(const struct session *s, enum channels_kind kind)
{
    if (kind == CHANNELS_SHARD)
        return s->listens[CHANNELS_SHARD].count;
    return (int64_t)s->listens[CHANNELS_PLAIN].count + s->listens[CHANNELS_PATTERNS].count;
}

/* Confirmations are not replies, so CLIENT REPLY does not suppress them. */
static void
begin_confirmation(struct cmd *c, enum channels_kind kind, const char *what)
{
    static const char *const prefix[] = {
        [CHANNELS_PLAIN] = "", [CHANNELS_SHARD] = "s", [CHANNELS_PATTERNS] = "p"};
    c->session->flags |= SESSION_PUSHED;
    resp_out_push(c->out, 3);
    resp_out_bulkf(c->out, "%s%s", prefix[kind], what);
}

static void
confirm_subscribe(struct cmd *c, enum channels_kind kind, const char *name, size_t len)
{
    begin_confirmation(c, kind, "subscribe");
    resp_out_bulk(c->out, name, len);
    resp_out_int(c->out, count_of(c->session, kind));
}

static void
confirm_unsubscribe(struct cmd *c, enum channels_kind kind, const char *name, size_t len)
{
    begin_confirmation(c, kind, "unsubscribe");
    resp_out_bulk(c->out, name, len);
    resp_out_int(c->out, count_of(c->session, kind));
}

static void
subscribe_to(struct cmd *c, enum channels_kind kind)
{
    if (subscriptions_join(c, kind, 1, confirm_subscribe))
        clients_update(c->engine, c->session);
}

static void
unsubscribe_from(struct cmd *c, enum channels_kind kind)
{
    if (c->argc > 1 || c->session->listens[kind].count > 0) {
        if (subscriptions_leave(c, kind, 1, confirm_unsubscribe))
            clients_update(c->engine, c->session);
        return;
    }
    begin_confirmation(c, kind, "unsubscribe");
    resp_out_null(c->out);
    resp_out_int(c->out, count_of(c->session, kind));
}

void
cmd_subscribe(struct cmd *c)
{
    subscribe_to(c, CHANNELS_PLAIN);
}

void
cmd_ssubscribe(struct cmd *c)
{
    subscribe_to(c, CHANNELS_SHARD);
}

void
cmd_psubscribe(struct cmd *c)
{
    subscribe_to(c, CHANNELS_PATTERNS);
}

void
cmd_unsubscribe(struct cmd *c)
{
    unsubscribe_from(c, CHANNELS_PLAIN);
}

void
cmd_sunsubscribe(struct cmd *c)
{
    unsubscribe_from(c, CHANNELS_SHARD);
}

void
cmd_punsubscribe(struct cmd *c)
{
    unsubscribe_from(c, CHANNELS_PATTERNS);
}

/* In RESP2 a client could not distinguish a reply from a message. */
bool
check_listening(const struct check_request *q)
{
    if (q->session->resp >= 3)
        return false;
    resp_out_errorf(q->out,
        "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
        "allowed in this context",
        q->row->name);
    return true;
}

/* ---- publishing ------------------------------------------------------------------------------ */

/* In RESP3 a client can receive its own message. That comes before the reply until Redis 7.2, and
 * after it from then on. */
static void
deliver_own_message(struct cmd *c)
{
    struct engine *e = c->engine;
    if (session_listens(c->session) && e->hooks.hear && !redis_is(e, REDIS_7_2))
        e->hooks.hear(e->hooks.arg, shm_mail_end(e->region, e->slot));
}

/* The other servers that get the message for their own clients. */
enum others {
    OTHERS_NONE,
    OTHERS_FOLLOWERS, /* with the stream of changes */
    OTHERS_NODES,     /* of the cluster, which includes the replicas */
};

static enum others
other_receivers(const struct engine *e)
{
    if (e->broadcasts)
        return OTHERS_NODES;
    return shm_ring_used_for(e->region, SHM_RING_STREAM) ? OTHERS_FOLLOWERS : OTHERS_NONE;
}

static void
forward_to_servers(struct cmd *c, enum channels_kind kind, enum others to)
{
    if (to == OTHERS_NODES)
        publish_broadcast(c->engine, c->session, kind, cmd_arg(c, 1), cmd_arg_len(c, 1),
            cmd_arg(c, 2), cmd_arg_len(c, 2));
    if (to != OTHERS_FOLLOWERS)
        return;
    if (c->tx->nlocked == 0) /* else its first lock has decided that */
        c->tx->logging = true;
    shm_tx_effect(c->tx, c->db | SHM_EFFECT_NOT_FILE, c->argc,
        (const struct shm_effect_arg *)(const void *)c->argv);
}

/* Inside EXEC or a script the message is sent only when the whole commits, so a repeated run sends
 * nothing twice. The channel is argument number `at`. */
static enum publish_result
try_publish(
    struct cmd *c, enum channels_kind kind, int at, enum others to, bool unlocked, uint64_t *count)
{
    const char *channel = cmd_arg(c, at), *text = cmd_arg(c, at + 1);
    size_t clen = cmd_arg_len(c, at), len = cmd_arg_len(c, at + 1);
    *count = publish_count(c->engine, kind, channel, clen);
    if (*count == 0 && to == OTHERS_NONE)
        return PUBLISH_SENT;
    if (!c->tx->active && !shm_tx_begin(c->tx))
        return PUBLISH_FAILED;
    if (*count > 0)
        publish_post(c->engine, kind, *count, channel, clen, text, len);
    if (to == OTHERS_FOLLOWERS && !unlocked && !channels_enter(c->engine))
        return PUBLISH_FAILED;
    forward_to_servers(c, kind, to);
    if (c->inside)
        return PUBLISH_SENT;
    enum publish_result result = PUBLISH_FAILED;
    if (unlocked)
        result = publish_commit_unlocked(c->engine);
    else if (shm_tx_commit(c->tx))
        result = PUBLISH_SENT;
    if (result == PUBLISH_SENT)
        deliver_own_message(c);
    return result;
}

/* False: it was not sent, as tx->want says. */
static bool
publish(struct cmd *c, enum channels_kind kind, int at, enum others to, uint64_t *count)
{
    enum publish_result result = try_publish(c, kind, at, to, !c->inside && !c->tx->active, count);
    if (result == PUBLISH_STALE)
        result = try_publish(c, kind, at, to, false, count);
    return result == PUBLISH_SENT;
}

/* The transaction copies a message that has subscribers. Like a buffer, a copy above the cushion
 * needs spare memory. A replica does not refuse what its primary has accepted. */
static bool
has_memory_for_copy(struct cmd *c, enum channels_kind kind)
{
    struct engine *e = c->engine;
    const int64_t cushion = reserve_cushion(e->control);
    const size_t len = cmd_arg_len(c, 2);
    return len <= (size_t)cushion || (c->session->flags & SESSION_PRIMARY) ||
        publish_count(e, kind, cmd_arg(c, 1), cmd_arg_len(c, 1)) == 0 ||
        reserve_claim(e, len, cushion);
}

static void
publish_own(struct cmd *c, enum channels_kind kind)
{
    uint64_t count;
    if (!has_memory_for_copy(c, kind))
        c->tx->want = SHM_WANT_HEAP;
    else if (publish(c, kind, 1, other_receivers(c->engine), &count))
        resp_out_int(c->out, (int64_t)count);
}

void
cmd_publish(struct cmd *c)
{
    if (cmd_arg_is(c, 1, PUBLISH_HELLO))
        atomic_store(&publish_shared(c->engine->control)->hello_ms, clock_ms());
    publish_own(c, CHANNELS_PLAIN);
}

void
cmd_spublish(struct cmd *c)
{
    publish_own(c, CHANNELS_SHARD);
}

static void
publish_here(struct cmd *c, enum channels_kind kind)
{
    uint64_t count;
    c->again = c->engine->exec.busy; /* a slow script is using the worker's transaction */
    if (c->again || !publish(c, kind, 2, OTHERS_NONE, &count))
        return;
    atomic_fetch_add_explicit(
        &publish_shared(c->engine->control)->received[kind], 1, memory_order_relaxed);
    resp_out_int(c->out, (int64_t)count);
}

void
cmd_kvstash_publish(struct cmd *c)
{
    publish_here(c, CHANNELS_PLAIN);
}

void
cmd_kvstash_spublish(struct cmd *c)
{
    publish_here(c, CHANNELS_SHARD);
}

/* ---- PUBSUB ---------------------------------------------------------------------------------- */

struct listing {
    struct cmd *c;
    const struct resp_arg *pattern; /* NULL: all */
    size_t n;
};

/* A long name is copied for the comparison. Without memory for that it is left out, and the reply
 * fails too. */
static bool
matches_pattern(const struct listing *l, const struct string_view *name)
{
    struct buf text;
    if (!l->pattern)
        return true;
    if (name->bytes)
        return glob_match(l->pattern->data, l->pattern->len, name->bytes, name->len);
    buf_init(&text);
    bool ok = buf_reserve(&text, name->len);
    if (ok) {
        type_string_copy(name, 0, text.data, name->len);
        ok = glob_match(l->pattern->data, l->pattern->len, text.data, name->len);
    }
    buf_destroy(&text);
    return ok;
}

static void
list_one(void *arg, const struct shm_entry_sh *entry)
{
    struct listing *l = arg;
    struct string_view name;
    type_string_view_key(&name, l->c->engine->region, entry);
    if (!matches_pattern(l, &name))
        return;
    cmd_out_view(l->c, &name);
    l->n++;
}

static void
list_channels(struct cmd *c, enum channels_kind kind)
{
    struct listing l = {.c = c, .pattern = c->argc > 2 ? &c->argv[2] : NULL};
    if (c->argc > 3) {
        cmd_error_subcommand(c);
        return;
    }
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    channels_lock(c->engine);
    channels_each(c->engine, kind, list_one, &l);
    channels_unlock(c->engine);
    resp_out_deferred_array(c->out, place, l.n);
}

void
cmd_pubsub_channels(struct cmd *c)
{
    list_channels(c, CHANNELS_PLAIN);
}

void
cmd_pubsub_shardchannels(struct cmd *c)
{
    list_channels(c, CHANNELS_SHARD);
}

/* Under the lock, so that all numbers are those of one moment. */
static void
count_listeners(struct cmd *c, enum channels_kind kind)
{
    resp_out_array(c->out, 2 * ((size_t)c->argc - 2));
    channels_lock(c->engine);
    for (int i = 2; i < c->argc; i++) {
        uint64_t n = channels_listeners(c->engine, kind, cmd_arg(c, i), cmd_arg_len(c, i));
        resp_out_bulk(c->out, cmd_arg(c, i), cmd_arg_len(c, i));
        resp_out_int(c->out, (int64_t)n);
    }
    channels_unlock(c->engine);
}

void
cmd_pubsub_numsub(struct cmd *c)
{
    count_listeners(c, CHANNELS_PLAIN);
}

void
cmd_pubsub_shardnumsub(struct cmd *c)
{
    count_listeners(c, CHANNELS_SHARD);
}

void
cmd_pubsub_numpat(struct cmd *c)
{
    resp_out_int(c->out, (int64_t)patterns_count(c->engine));
}
