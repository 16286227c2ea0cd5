/* fanout_query.c - see fanout_query.h. */
#include "replication/cluster/fanout_query.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_tasks.h"
#include "replication/cluster/fanout_part.h"
#include "runtime/clients/clients.h"
#include "runtime/config/config.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/control.h"

#define WORDS (CLUSTER_SLOTS / 64)
#define GRACE_MS 1000 /* after the time-out, so that a part's own error arrives first */
#define PAUSE_MAX_MS 50
#define CLOCK_STEPS_MS 20 /* two nodes may measure one interval this differently */
#define IDLE_MS 60000

/* One request to one node. */
struct ask {
    struct ask *next;
    char node[CLUSTER_ID + 1];
    struct slot_set slots;
    bool arrive; /* the slots move to this node key by key */
    bool is_done;
    struct buf excluded, reply;
    struct unpack part;       /* in the reply */
    struct fanout_link *link; /* NULL: no request is under way */
};

struct round {
    bool has_begun;
    int64_t began_ms;
    struct buf context;
    struct slot_set open; /* slots that no request covers yet */
    struct ask *asks;
    size_t budget;    /* bytes that parts may still have */
    struct buf parts; /* struct unpack */
};

struct fanout_query {
    LIST_ENTRY(fanout_query) entry;
    struct session *session;
    uint64_t request; /* its number in the session */
    int64_t began_ms, troubled_ms, resume_ms;
    int64_t failures;
    struct round rounds[FANOUT_ROUNDS];
};

/* One try of the command. Its functions return false once it has an error or must run again. */
struct gathering {
    struct cmd *cmd;
    const struct cluster_map_sh *map;
    const struct fanout_request *request;
    struct fanout_query *query;
    struct round *round;
    int64_t now_ms;
    bool restarts, has_new_asks;
};

static LIST_HEAD(, fanout_query) queries;

/* ---- memory ---- */

static bool
lack_memory(struct cmd *c)
{
    c->tx->want = SHM_WANT_HEAP;
    return false;
}

static void
remove_ask(struct round *r, struct ask *a)
{
    struct ask **at = &r->asks;
    while (*at != a)
        at = &(*at)->next;
    *at = a->next;
    if (a->link)
        fanout_link_release(a->link);
    buf_destroy(&a->excluded);
    buf_destroy(&a->reply);
    free(a);
}

static void
clear_round(struct round *r)
{
    while (r->asks)
        remove_ask(r, r->asks);
    buf_destroy(&r->context);
    buf_destroy(&r->parts);
    r->has_begun = false;
}

void
fanout_query_end(struct session *s)
{
    struct fanout_session *own = part_session_peek(s, PART_cluster);
    if (!own || !own->query)
        return;
    for (unsigned i = 0; i < FANOUT_ROUNDS; i++)
        clear_round(&own->query->rounds[i]);
    LIST_REMOVE(own->query, entry);
    free(own->query);
    own->query = NULL;
}

static uint64_t
request_number(const struct session *s)
{
    return s->record ? s->record->commands : 0;
}

void
fanout_query_tidy(void)
{
    for (struct fanout_query *q = LIST_FIRST(&queries), *next; q; q = next) {
        next = LIST_NEXT(q, entry);
        if (q->request != request_number(q->session))
            fanout_query_end(q->session);
    }
    fanout_link_close_idle(IDLE_MS);
}

static struct fanout_query *
query_of(struct session *s)
{
    struct fanout_session *own = part_session(s, PART_cluster);
    if (!own)
        return NULL;
    if (own->query && own->query->request != request_number(s))
        fanout_query_end(s);
    if (!own->query && (own->query = calloc(1, sizeof *own->query))) {
        own->query->session = s;
        own->query->request = request_number(s);
        own->query->began_ms = clock_ms();
        LIST_INSERT_HEAD(&queries, own->query, entry);
    }
    return own->query;
}

/* ---- choosing the nodes ---- */

/* Finds or adds an unsent request to this node. NULL: no memory. */
static struct ask *
ask_for(struct gathering *g, const char *node, bool arrive)
{
    struct ask *a = g->round->asks;
    while (a &&
        (a->link || a->is_done || a->arrive != arrive || memcmp(a->node, node, CLUSTER_ID) != 0))
        a = a->next;
    if (!a && (a = calloc(1, sizeof *a))) {
        memcpy(a->node, node, CLUSTER_ID);
        a->arrive = arrive;
        a->next = g->round->asks;
        g->round->asks = a;
        g->has_new_asks = true;
    }
    return a;
}

static bool
divide_slots(struct gathering *g)
{
    for (size_t word = 0; word < WORDS; word++) {
        const uint16_t *owners = &g->map->owner[word * 64];
        uint64_t *open = &g->round->open.word[word];
        const bool has_one_owner = *open && memcmp(owners, owners + 1, 63 * sizeof *owners) == 0;
        while (*open) {
            const unsigned bit = (unsigned)__builtin_ctzll(*open);
            if (owners[bit] == CLUSTER_NOBODY) {
                cmd_error(g->cmd, "CLUSTERDOWN no node serves the slot %zu", word * 64 + bit);
                return false;
            }
            struct ask *a = ask_for(g, g->map->node[owners[bit]].id, false);
            if (!a)
                return lack_memory(g->cmd);
            a->slots.word[word] |= has_one_owner ? *open : 1ull << bit;
            *open &= ~a->slots.word[word];
        }
    }
    return true;
}

static unsigned
prefix_of(const struct cluster_node_sh *node)
{
    char digits[FANOUT_PREFIX_BITS / 4 + 1] = "";
    memcpy(digits, node->id, sizeof digits - 1);
    return (unsigned)strtoul(digits, NULL, 16);
}

static bool
choose_nodes(struct gathering *g)
{
    /* A successor would repeat the request, so it must close the client's connection instead. */
    conn_mark_once();
    g->cmd->session->returns = true;
    for (unsigned i = 0; i < g->map->nodes; i++)
        if (i != g->map->myself && prefix_of(&g->map->node[i]) == g->request->prefix &&
            !ask_for(g, g->map->node[i].id, false))
            return lack_memory(g->cmd);
    return true;
}

static bool
begin_round(struct gathering *g)
{
    struct round *r = g->round;
    const struct buf *context = g->request->context;
    const bool by_slots = g->request->kind != FANOUT_NODES;
    if (r->has_begun &&
        (!by_slots ||
            (r->context.len == context->len &&
                (context->len == 0 || memcmp(r->context.data, context->data, context->len) == 0))))
        return true;
    clear_round(r);
    if (context->len > 0)
        buf_append(&r->context, context->data, context->len);
    if (buf_failed(context) || buf_failed(&r->context))
        return lack_memory(g->cmd);
    r->has_begun = true;
    r->began_ms = g->now_ms;
    r->budget = FANOUT_BYTES_MAX;
    memset(&r->open, by_slots ? 0xff : 0, sizeof r->open);
    return by_slots || choose_nodes(g);
}

/* ---- failures ---- */

/* NULL: the map does not have it. */
static const struct cluster_node_sh *
node_of(const struct gathering *g, const struct ask *a)
{
    const unsigned number = cluster_map_find(g->map, a->node, CLUSTER_ID);
    return number == CLUSTER_NOBODY ? NULL : &g->map->node[number];
}

static bool
give_up(const struct gathering *g, const struct ask *a, const char *code, const char *why)
{
    const struct cluster_node_sh *node = node_of(g, a);
    struct buf slots = {0};
    atomic_fetch_add(&cluster_shared(g->cmd->engine->control)->fanout.failures, 1);
    slot_set_write(&a->slots, &slots);
    cmd_error(g->cmd, "%s no answer%s%.*s from %s:%u: %s", code, slots.len ? " for the slots " : "",
        (int)(slots.len < 80 ? slots.len : 80), slots.data ?: "", node ? node->ip : a->node,
        node ? fanout_link_port(g->cmd->engine, node) : 0, why);
    buf_destroy(&slots);
    return false;
}

static bool
is_late(const struct gathering *g, int64_t grace_ms)
{
    return g->request->timeout_ms > 0 &&
        g->now_ms - g->query->began_ms - grace_ms > g->request->timeout_ms;
}

/* Puts the request's slots back, to be divided again. Without a time-out, retries last as long as a
 * failover may. */
static bool
try_later(struct gathering *g, struct ask *a, const char *code, const char *why)
{
    struct fanout_query *q = g->query;
    q->troubled_ms = q->troubled_ms ?: g->now_ms;
    if (g->request->kind == FANOUT_NODES || g->cmd->tx->nlocked > 0 || is_late(g, 0) ||
        (g->request->timeout_ms == 0 &&
            (g->now_ms - q->troubled_ms) / 2 >
                config_number(g->cmd->engine, PARAM_CLUSTER_NODE_TIMEOUT)))
        return give_up(g, a, code, why);
    q->resume_ms = g->now_ms + (q->failures < PAUSE_MAX_MS ? q->failures++ : PAUSE_MAX_MS);
    for (unsigned word = 0; word < WORDS; word++)
        g->round->open.word[word] |= a->slots.word[word];
    atomic_fetch_add(&cluster_shared(g->cmd->engine->control)->fanout.retries, 1);
    g->restarts |= a->arrive;
    remove_ask(g->round, a);
    return true;
}

static bool
begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool
take_error(struct gathering *g, struct ask *a, const char *text)
{
    static const char *const passing[] = {
        "LOADING ", "MASTERDOWN ", "CLUSTERDOWN ", "READONLY ", "BUSY ", "ERR max number", NULL};
    if (begins(text, "TRYAGAIN "))
        return try_later(g, a, "TRYAGAIN", text + strlen("TRYAGAIN "));
    for (const char *const *prefix = passing; *prefix; prefix++)
        if (begins(text, *prefix))
            return try_later(g, a, "CLUSTERDOWN", text);
    if (begins(text, "NOAUTH ") || begins(text, "NOPERM ") || begins(text, "DENIED ") ||
        begins(text, "ERR Protocol error: unauth"))
        return give_up(g, a, "ERR",
            "it refuses this node's login; check masterauth, and that masteruser has +kvstash and "
            "+psync");
    cmd_error(g->cmd, "%s", text);
    return false;
}

/* ---- asking ---- */

/* Also adds requests to the targets of the slots that leave the node. */
static bool
take_part(struct gathering *g, struct ask *a)
{
    struct unpack in = {.at = buf_head(&a->reply), .left = buf_pending(&a->reply)};
    struct cluster_sh *shared = cluster_shared(g->cmd->engine->control);
    atomic_fetch_add(&shared->fanout.parts, 1);
    atomic_fetch_add(&shared->fanout.bytes, in.left);
    a->is_done = true;
    a->part.at = unpack_string(&in, &a->part.left);
    if (a->arrive &&
        unpack_number(&in) <= (uint64_t)(clock_ms() - g->round->began_ms + CLOCK_STEPS_MS))
        return try_later(g, a, "TRYAGAIN", "it is sending keys back to their owner");
    while (in.left > 0) {
        size_t len;
        const uint64_t slot = unpack_number(&in);
        const char *id = unpack_string(&in, &len);
        if (a->arrive || len != CLUSTER_ID || slot >= CLUSTER_SLOTS ||
            !slot_set_has(&a->slots, (unsigned)slot)) {
            unpack_fail(&in);
            break;
        }
        struct ask *target = ask_for(g, id, true);
        if (!target)
            return lack_memory(g->cmd);
        slot_set_add(&target->slots, (unsigned)slot);
        for (const char *key; (key = unpack_string(&in, &len));)
            pack_string(&target->excluded, key, len);
    }
    return !in.failed || give_up(g, a, "ERR", "its reply is not valid");
}

static struct buf
pack_head(const struct ask *a)
{
    struct buf head = {.failed = buf_failed(&a->excluded)};
    struct slot_set slots;
    for (unsigned word = 0; word < WORDS; word++)
        slots.word[word] = htole64(a->slots.word[word]);
    pack_number(&head, FANOUT_VERSION);
    buf_append(&head, &slots, sizeof slots);
    pack_number(&head, a->arrive);
    if (a->excluded.len > 0)
        buf_append(&head, a->excluded.data, a->excluded.len);
    return head;
}

static void
write_request(const struct gathering *g, const struct ask *a)
{
    const struct cmd *c = g->cmd;
    struct resp_out out = {.buf = fanout_link_output(a->link), .version = 2};
    struct buf head = pack_head(a);
    out.buf->failed |= buf_failed(&head);
    resp_out_array(&out, 4 + (size_t)c->argc);
    resp_out_bulk_str(&out, "KVSTASH");
    resp_out_bulk_str(&out, g->request->kind == FANOUT_WRITE ? "WRITEPART" : "PART");
    resp_out_bulk(&out, head.data ?: "", head.len);
    resp_out_bulk(&out, g->round->context.data ?: "", g->round->context.len);
    resp_out_bulk_str(&out, c->row->name);
    for (int i = 1; i < c->argc; i++)
        resp_out_bulk(&out, cmd_arg(c, i), cmd_arg_len(c, i));
    buf_destroy(&head);
}

static bool
take_reply(struct gathering *g, struct ask *a, enum fanout_reply reply)
{
    if (buf_failed(&a->reply))
        return lack_memory(g->cmd);
    if (reply == FANOUT_REPLY_LOST)
        return try_later(g, a, "CLUSTERDOWN", a->reply.data);
    return reply == FANOUT_REPLY_PART ? take_part(g, a) : take_error(g, a, a->reply.data);
}

static bool
ask_other_node(struct gathering *g, struct ask *a)
{
    const struct cluster_node_sh *node = node_of(g, a);
    if (!node || (g->request->kind != FANOUT_NODES && (node->flags & CLUSTER_REPLICA)))
        return try_later(g, a, "TRYAGAIN", "it is not a primary of the cluster");
    if (node->flags & CLUSTER_FAIL)
        return node->has_successor || node->slots == 0
            ? try_later(g, a, "CLUSTERDOWN", "it has failed")
            : give_up(g, a, "CLUSTERDOWN", "it has failed");
    if (!a->link && (a->link = fanout_link_take(g->cmd->engine, node)))
        write_request(g, a);
    const enum fanout_reply reply = a->link
        ? fanout_link_poll(a->link, &g->round->budget, &a->reply)
        : FANOUT_REPLY_NONE;
    if (reply == FANOUT_REPLY_NONE)
        return !is_late(g, GRACE_MS) || give_up(g, a, "CLUSTERDOWN", "the time-out was reached");
    fanout_link_release(a->link);
    a->link = NULL;
    return take_reply(g, a, reply);
}

static bool
ask_this_node(struct gathering *g, struct ask *a)
{
    const struct unpack context = {.at = g->round->context.data, .left = g->round->context.len};
    struct buf head = pack_head(a);
    enum fanout_reply reply = FANOUT_REPLY_NONE;
    if (buf_failed(&head))
        lack_memory(g->cmd);
    else
        reply = fanout_part_run(
            g->cmd, (struct unpack){.at = head.data, .left = head.len}, context, &a->reply);
    buf_destroy(&head);
    return reply != FANOUT_REPLY_NONE && take_reply(g, a, reply);
}

static bool
advance_asks(struct gathering *g, bool own)
{
    for (struct ask *a = g->round->asks, *next; a; a = next) {
        next = a->next;
        if (!a->is_done && own == (strcmp(a->node, cluster_map_myself(g->map)->id) == 0) &&
            !(own ? ask_this_node(g, a) : ask_other_node(g, a)))
            return false;
    }
    return true;
}

static bool
advance_round(struct gathering *g)
{
    if (!begin_round(g) || (g->now_ms >= g->query->resume_ms && !divide_slots(g)))
        return false;
    bool ok;
    do { /* the others work while this node computes its own part */
        g->has_new_asks = false;
        ok = advance_asks(g, false) && advance_asks(g, true);
    } while (ok && g->has_new_asks);
    if (g->restarts)
        clear_round(g->round);
    return ok;
}

static bool
is_complete(const struct round *r)
{
    for (const struct ask *a = r->asks; a; a = a->next)
        if (!a->is_done)
            return false;
    return r->has_begun && slot_set_next(&r->open, -1) < 0;
}

static bool
may_gather(struct cmd *c, const struct fanout_request *request)
{
    const struct cluster_map_sh *m = c->engine->map;
    if (!m) {
        cmd_error(c, "CLUSTERDOWN this node has not received the cluster map yet");
        return false;
    }
    for (unsigned word = 0; c->tx->nlocked > 0 && word < WORDS; word++) {
        if (m->own[word] != UINT64_MAX || request->kind == FANOUT_NODES) {
            cmd_error(c,
                "ERR a transaction or a script cannot wait for other nodes: send this command by "
                "itself");
            return false;
        }
    }
    return true;
}

static bool
fanout_query_gather(struct cmd *c, const struct fanout_request *request, struct fanout_parts *parts)
{
    xassert(request->round < FANOUT_ROUNDS && !fanout_part(c));
    if (!may_gather(c, request))
        return false;
    struct fanout_query *q = query_of(c->session);
    if (!q)
        return lack_memory(c);
    struct round *r = &q->rounds[request->round];
    struct gathering g = {c, c->engine->map, request, q, r, clock_ms(), false, false};
    if (!advance_round(&g))
        return false;
    if (!is_complete(r)) {
        xassert(c->tx->nlocked == 0);
        c->again = true;
        return false;
    }
    buf_clear(&r->parts, SIZE_MAX);
    for (const struct ask *a = r->asks; a; a = a->next)
        buf_append(&r->parts, &a->part, sizeof a->part);
    *parts = (struct fanout_parts){(void *)r->parts.data, r->parts.len / sizeof *parts->all};
    return !buf_failed(&r->parts) || lack_memory(c);
}

static unsigned
own_prefix(const struct engine *e)
{
    return e->map ? prefix_of(cluster_map_myself(e->map)) : 0;
}

static bool
has_slots(const struct engine *e)
{
    return e->map && cluster_map_myself(e->map)->slots > 0;
}

static bool
has_catalog(const struct engine *e)
{
    return e->map && !cluster_map_myself(e->map)->lacks_catalog;
}

const struct fanout cluster_fanout = {.gather = fanout_query_gather,
    .end = fanout_query_end,
    .own_prefix = own_prefix,
    .has_slots = has_slots,
    .covers = fanout_part_covers,
    .has_other_keys = fanout_part_has_other_keys,
    .list_leaving = fanout_part_list_leaving,
    .has_catalog = has_catalog,
    .change = cluster_tasks_change_catalog,
    .await_change = cluster_tasks_await_catalog};
