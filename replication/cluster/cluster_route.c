/* cluster_route.c - routes requests by their slot (the check `slot`); see cluster_route.h.
 *
 * The keys of the request, or of all commands that EXEC will run, must be in one slot. The map then
 * decides. Only in a migrating slot does it matter which keys are here: they are looked up once
 * before the command, and again under its locks (exec/exec_slots.h).
 */
#include "replication/cluster/cluster_route.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/keyslot.h"
#include "replication/cluster/fanout_query.h"
#include "runtime/clients/cmd_client_options.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_address.h"
#include "replication/cluster/cluster_unblock.h"
#include "replication/cluster/in_doubt.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/departure.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/multi.h"
#include "runtime/exec/write_hold.h"
#include "runtime/call/command_keys.h"
#include "runtime/connections/conn_mark.h"
#include "runtime/server/wait_event.h"
#include "lib/topology/key_rules.h"
#include "runtime/server/moving.h"
#include "types/series/series_key.h"

enum verdict {
    HERE,
    MOVED,
    ASK,
    TRY_AGAIN,
    LEAVES,
    CROSS_SLOT,
    DOWN,
    READS_ONLY,
    UNSERVED,
    LATE,
    UNMARKED
};

struct route {
    struct cmd *cmd;
    /* NULL under the command's locks */
    const struct check_request *request;
    uint64_t flags;               /* of its row; of EXEC, also of what it will run */
    bool locked;                  /* the keys' shards are held */
    const struct resp_arg *first; /* the first key or shard channel; NULL: there is none */
    const struct resp_arg *key;   /* the first key; NULL: it names only channels */
    unsigned slot;                /* of `first` */
    bool several, cross;          /* there are other keys; there are other slots */
    bool open;                    /* the slot is migrating or importing */
    unsigned here, gone;          /* keys that are here, and that are not */
    bool departs;                 /* one of them is being sent to another server, */
    bool returned;                /* or has just gone back to the slot's owner */
};

/* ---- the request's keys ---------------------------------------------------------------------- */

/* A shard channel has a slot as a key has, but is never missing. */
typedef void key_fn(struct route *q, const struct resp_arg *name, bool is_channel);

/* False: no private memory. */
static bool
each_key_of(struct route *q, const struct command_row *row, int argc, const struct resp_arg *argv,
    key_fn *fn)
{
    struct command_key few[CMD_KEYS_STACK], *found = few;
    int n = command_keys_routed(row, argc, argv, few, CMD_KEYS_STACK);
    if (n > CMD_KEYS_STACK) {
        found = malloc((size_t)n * sizeof *found);
        if (!found)
            return false;
        command_keys_routed(row, argc, argv, found, n);
    }
    for (int i = 0; i < n; i++)
        fn(q, &argv[found[i].arg], row->flags & CMD_PUBSUB);
    if (found != few)
        free(found);
    return true;
}

static bool
each_key(struct route *q, key_fn *fn)
{
    const struct cmd *c = q->cmd;
    const struct multi *m = c->session->multi;
    if (c->row->in_multi != IN_MULTI_EXEC)
        return each_key_of(q, c->row, c->argc, c->argv, fn);
    for (int i = 0; m && i < m->count; i++)
        if (!each_key_of(q, m->command[i].row, m->command[i].argc, m->command[i].argv, fn))
            return false;
    return true;
}

static void
compare(struct route *q, const struct resp_arg *name, bool is_channel)
{
    if (q->key && name->len == q->key->len && memcmp(name->data, q->key->data, name->len) == 0)
        return;
    const unsigned slot = keyslot_of(name->data, name->len);
    if (!q->first) {
        q->first = name;
        q->slot = slot;
    }
    q->cross |= slot != q->slot;
    if (is_channel)
        return;
    q->several = q->key != NULL;
    q->key = q->key ? q->key : name;
}

static bool
find_key(struct route *q, const struct resp_arg *key, uint64_t position, struct key_ref *ref)
{
    const struct engine *e = q->cmd->engine;
    bool found = keyspace_find(q->cmd, 0, key->data, key->len, false, ref);
    q->departs |= departure_has(e, position);
    q->returned |= !found && departure_has_returned(e, position);
    return found;
}

/* A key of the same slot is in the same shard, whose lock is held. */
static void
count_link(struct route *q, struct series_text name)
{
    const struct engine *e = q->cmd->engine;
    const struct resp_arg key = {.data = name.bytes, .len = name.len};
    struct key_ref ref;
    if (!name.bytes || keyslot_of(name.bytes, name.len) != q->slot)
        return;
    uint64_t position = shm_table_position(e->region, name.bytes, name.len, true);
    q->several = true;
    q->gone += !departure_is_here(e, position, find_key(q, &key, position, &ref));
}

/* The other ends of a series' rules count as keys of the request. A command that missed one would
 * take it for deleted, and end the rule. */
static void
count_links(struct route *q, struct series_key *key)
{
    if (!(q->flags & (CMD_FOLLOWS_LINKS | CMD_MAY_REPLICATE)) || !series_key_attach(q->cmd, key))
        return;
    struct series_meta meta = series_meta(&key->series);
    count_link(q, meta.source);
    for (struct series_rule rule; series_next_rule(&meta.rules, &rule);)
        count_link(q, rule.destination);
}

static bool
is_here(struct route *q, const struct resp_arg *name, uint64_t position)
{
    struct series_key key;
    bool found = find_key(q, name, position, &key.ref);
    if (found)
        count_links(q, &key);
    return departure_is_here(q->cmd->engine, position, found);
}

/* A key whose shard is busy counts as being here: the command looks again when it has the lock. */
static void
look_up(struct route *q, const struct resp_arg *key, bool is_channel)
{
    if (is_channel)
        return;
    struct cmd *c = q->cmd;
    struct shm_region *r = c->engine->region;
    uint64_t position = shm_table_position(r, key->data, key->len, true);
    bool here = true;
    if (q->locked) {
        here = is_here(q, key, position);
    } else if (cmd_enter_read(c, shm_region_shard(r, position))) {
        here = c->tx->want != SHM_WANT_NOTHING || is_here(q, key, position);
        cmd_leave_read(c);
    }
    if (!q->locked)
        c->tx->want = SHM_WANT_NOTHING;
    *(here ? &q->here : &q->gone) += 1;
}

/* ---- the decision ---------------------------------------------------------------------------- */

static bool
is_about_channels(const struct route *q)
{
    return !q->key;
}

/* For a script this looks its text up, so the owner of a slot does not ask. */
static bool
writes(const struct route *q)
{
    return q->request ? write_hold_is_write(q->request) : q->flags & CMD_WRITE;
}

/* Decides while the cluster is down. HERE: routing continues. */
static enum verdict
route_while_down(const struct route *q)
{
    const struct engine *e = q->cmd->engine;
    if (is_about_channels(q))
        return config_yes(e, PARAM_CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN) ? HERE : DOWN;
    if (!config_yes(e, PARAM_CLUSTER_ALLOW_READS_WHEN_DOWN))
        return DOWN;
    return writes(q) ? READS_ONLY : HERE;
}

/* Decides for a migrating or importing slot. own: this node owns it, or serves the request as the
 * owner's replica. HERE: the request is served as usual. */
static enum verdict
route_open_slot(struct route *q, bool own)
{
    const struct cmd *c = q->cmd;
    bool asking = (c->session->flags & SESSION_ASKING) || (q->flags & CMD_ASKING);
    if (c->row->tell_keys == command_keys_migrate)
        return HERE;
    q->open = true;
    if (!each_key(q, look_up))
        return TRY_AGAIN;
    static const enum verdict verdicts[] = {
        [KEY_HERE] = HERE, [KEY_THERE] = ASK, [KEY_OWNED] = MOVED, [KEY_LATER] = TRY_AGAIN};
    return verdicts[key_place(&(struct key_request_facts){.own = own,
        .asking = asking,
        .restores = q->flags & CMD_ASKING,
        .several = q->several,
        .departs = q->departs,
        .returned = q->returned,
        .here = q->here,
        .gone = q->gone})];
}

/* Must a request for a slot in handover fail? Requests wait, but only for a limited time. A running
 * script that only now names such a key cannot wait. */
static bool
is_leaving(const struct route *q, const struct cluster_map_sh *m)
{
    return cluster_map_in_handover(m, q->slot) && (q->locked || cluster_map_handover_is_late(m));
}

/* The owner has sent the client here with ASK, but this primary is not importing the slot yet, or
 * no longer. MOVED would send the client back and forth until its library gives up. */
static bool
is_early(const struct session *s, const struct cluster_map_sh *m)
{
    return (s->flags & SESSION_ASKING) && cluster_map_myself(m)->master == CLUSTER_NOBODY;
}

/* MIGRATE may send stray keys away: for sentinel/node/slots/restore.h, and `redis-cli --cluster
 * fix`. */
static bool
sends_strays(const struct route *q, const struct cluster_map_sh *m)
{
    const struct cmd *c = q->cmd;
    return c->row->tell_keys == command_keys_migrate && cluster_is_foreign(m, q->slot) &&
        (c->session->migration || cluster_count_strays(c->engine) > 0);
}

static enum verdict
route_request(struct route *q)
{
    const struct engine *e = q->cmd->engine;
    const struct session *s = q->cmd->session;
    const struct cluster_map_sh *m = e->map;
    if (!each_key(q, compare))
        return TRY_AGAIN;
    if (!q->first)
        return HERE;
    if ((s->flags & SESSION_FILLS) && s->id != e->exec.fills && !moving_admits(e->control, s->id))
        return LATE;
    if (!m || m->owner[q->slot] == CLUSTER_NOBODY)
        return UNSERVED;
    if (q->cross)
        return CROSS_SLOT;
    enum verdict down = cluster_is_down(e) ? route_while_down(q) : HERE;
    if (down != HERE)
        return down;
    bool own = m->owner[q->slot] == m->myself;
    if (own && is_leaving(q, m))
        return LEAVES;
    const bool channels = is_about_channels(q);
    const bool is_cursor = !channels && (q->cmd->row->flags & CMD_NOT_KEYS); /* CLUSTERSCAN */
    const bool follows = cluster_map_myself(m)->master == m->owner[q->slot];
    const bool reads_here = follows && ((s->flags & SESSION_READONLY) || channels) && !writes(q);
    if (m->other[q->slot] != CLUSTER_NOBODY && !is_cursor && (!follows || reads_here)) {
        enum verdict open = route_open_slot(q, own || reads_here);
        if (open != MOVED)
            return open;
    }
    if (own || reads_here || sends_strays(q, m))
        return HERE;
    if (cluster_has_failed(e, q->slot))
        return DOWN;
    return is_early(s, m) ? UNMARKED : MOVED;
}

static void
reply_redirect(const struct route *q, const char *word, unsigned node)
{
    const struct cmd *c = q->cmd;
    const struct cluster_node_sh *n = &c->engine->map->node[node];
    char own[CLUSTER_HOST_MAX];
    resp_out_errorf(c->out, "%s %u %s:%u", word, q->slot,
        cluster_address_endpoint(c->engine, n, c->session, own),
        cluster_address_port(n, c->session));
}

static void
reply_verdict(const struct route *q, enum verdict v)
{
    static const char *const texts[] = {
        [TRY_AGAIN] = "TRYAGAIN Multiple keys request during rehashing of slot",
        [LEAVES] = "TRYAGAIN The slot is being migrated to another node",
        [CROSS_SLOT] = "CROSSSLOT Keys in request don't hash to the same slot",
        [DOWN] = "CLUSTERDOWN The cluster is down",
        [READS_ONLY] = "CLUSTERDOWN The cluster is down and only accepts read commands",
        [UNSERVED] = "CLUSTERDOWN Hash slot not served",
        [UNMARKED] = "TRYAGAIN The slot is not being migrated to this node",
        [LATE] = "ERR Another client is copying slots to this node",
    };
    const struct cluster_map_sh *m = q->cmd->engine->map;
    if (v == MOVED)
        reply_redirect(q, "MOVED", m->owner[q->slot]);
    else if (v == ASK)
        reply_redirect(q, "ASK", m->other[q->slot]);
    else
        resp_out_error(q->cmd->out, texts[v]);
}

bool
cluster_route_slot(const struct check_request *r, unsigned *slot)
{
    struct cmd c = cmd_of(r->engine, r->session, r->row, r->argc, r->argv, r->out);
    struct route q = {.cmd = &c, .flags = r->flags};
    bool found = each_key(&q, compare) && q.first;
    *slot = q.slot;
    return found;
}

/* ---- a role that is newer than the map ------------------------------------------------------- */

/* This server is now the primary, but its map is older: does that give the slot to its former
 * primary, or to itself from an earlier term? A client that it redirected would be sent back again
 * and again. */
static bool
is_successor(const struct check_request *q)
{
    const struct cluster_map_sh *m = q->engine->map;
    unsigned slot;
    unsigned master = cluster_map_myself(m)->master;
    return cluster_route_slot(q, &slot) && m->owner[slot] != CLUSTER_NOBODY &&
        m->owner[slot] == (master == CLUSTER_NOBODY ? m->myself : master);
}

/* Must the request wait until role and map agree? The map of a server that was just demoted still
 * gives it its slots. Cluster clients do not expect -READONLY, so writes wait for the new map,
 * which redirects them to the new primary. Reads wait too, because that primary may have newer
 * data. Reads of READONLY clients wait only if this replica's data come from files, or if it has
 * none yet. */
bool
role_holds(const struct check_request *q)
{
    const struct engine *e = q->engine;
    unsigned slot;
    if (!cluster_role_is_new(e))
        return false;
    if (!e->exec.follows)
        return e->exec.map_follows && is_successor(q);
    if (e->exec.map_follows)
        return !e->exec.map_reads && (q->flags & CMD_READONLY) &&
            config_yes(e, PARAM_REPLICA_SERVE_STALE_DATA);
    if (write_hold_may_write(q) || (e->exec.stale && !(q->row->flags & CMD_STALE)))
        return true;
    return !(q->session->flags & SESSION_READONLY) && !(q->row->flags & CMD_PUBSUB) &&
        cluster_route_slot(q, &slot);
}

/* ---- before the command ---------------------------------------------------------------------- */

bool
check_slot(const struct check_request *r)
{
    struct cmd c = cmd_of(r->engine, r->session, r->row, r->argc, r->argv, r->out);
    struct route q = {.cmd = &c, .request = r, .flags = r->flags};
    enum verdict v = route_request(&q);
    if ((v == MOVED || v == DOWN) && !r->engine->exec.follows && role_holds(r))
        return false; /* the request waits */
    if (v == ASK)     /* a promoted replica that still had the key would serve its old value */
        exec_note_ticket(&c);
    if (v != HERE)
        reply_verdict(&q, v);
    else if (q.open && !multi_queues(r->session, r->row))
        r->session->flags |= SESSION_OPEN_SLOT;
    return v != HERE;
}

/* ---- under the command's locks --------------------------------------------------------------- */

/* With IN_DOUBT_WAITS the command runs again. RESTORE-ASKING changes no key that the owner has
 * (key_is_outdated). */
static enum in_doubt_write
judge_write(const struct route *q)
{
    const struct cmd *c = q->cmd;
    if (!q->open || !(q->flags & (CMD_WRITE | CMD_MAY_REPLICATE)) || (c->row->flags & CMD_ASKING))
        return IN_DOUBT_RUNS;
    const enum in_doubt_write write = in_doubt_judge(c->engine, q->slot, q->departs);
    if (write == IN_DOUBT_WAITS) {
        c->tx->want = SHM_WANT_LOCK;
        c->engine->exec.wait = WAIT_SLOT_MOVE;
    }
    return write;
}

static bool
has_keys(struct cmd *c)
{
    struct route q = {.cmd = c, .flags = multi_flags(c->session, c->row), .locked = true};
    enum verdict v = route_request(&q);
    const enum in_doubt_write write = v == HERE ? judge_write(&q) : IN_DOUBT_RUNS;
    if (write == IN_DOUBT_WAITS)
        return false;
    if (write == IN_DOUBT_FAILS)
        v = LEAVES;
    if (v == HERE)
        return true;
    reply_verdict(&q, v);
    c->failed = true;
    return false;
}

static const char *
refuses_call(struct cmd *c, int *slot)
{
    struct route q = {.cmd = c, .flags = c->row->flags, .locked = true};
    enum verdict v = route_request(&q);
    if (v == READS_ONLY)
        return "Script attempted to execute a write command while the cluster is down and readonly";
    if (v == DOWN)
        return "Script attempted to execute a command while the cluster is down";
    if (v != HERE)
        return "Script attempted to access a non local key in a cluster node";
    /* The script may not have declared the key. After a MIGRATE of its own it cannot run again. */
    if (!c->tx->final && judge_write(&q) != IN_DOUBT_RUNS)
        return "Script attempted to write to a slot whose migration was interrupted";
    if (!slot || !q.first || *slot == (int)q.slot)
        return NULL;
    if (*slot != -1)
        return "Script attempted to access keys that do not hash to the same slot";
    *slot = (int)q.slot;
    return NULL;
}

/* NULL: there is no map. Outside a worker the map may be replaced during the read, so a key may
 * count as foreign a little early or late. */
static const struct cluster_map_sh *
newest_map(const struct engine *e)
{
    const struct cluster_sh *s = cluster_shared(e->control);
    uint64_t now = atomic_load(&s->now);
    return now ? &s->map[now % 2] : NULL;
}

static bool
is_elsewhere(const struct engine *e, uint64_t position)
{
    const struct cluster_map_sh *m = newest_map(e);
    return m && cluster_is_foreign(m, shm_table_keyslot(position));
}

static bool
is_of_other_shard(const struct engine *e, uint64_t position)
{
    const struct cluster_map_sh *m = newest_map(e);
    const unsigned slot = shm_table_keyslot(position);
    return m && m->owner[slot] != m->myself && m->owner[slot] != CLUSTER_NOBODY &&
        m->owner[slot] != cluster_map_myself(m)->master && m->other[slot] == CLUSTER_NOBODY;
}

static bool
is_split(const struct engine *e, uint64_t position)
{
    const struct cluster_map_sh *m = newest_map(e);
    return m && m->other[shm_table_keyslot(position)] != CLUSTER_NOBODY;
}

static uint64_t
count_elsewhere(const struct engine *e)
{
    const struct cluster_map_sh *m = newest_map(e);
    return m ? cluster_count_foreign(e, m, NULL) : 0;
}

static uint64_t
count_elsewhere_in(const struct engine *e, unsigned shard)
{
    const struct cluster_map_sh *m = newest_map(e);
    return m ? cluster_count_foreign_in(e, m, shard) : 0;
}

const struct exec_cluster cluster_exec_hooks = {.has_keys = has_keys,
    .refuses_call = refuses_call,
    .is_elsewhere = is_elsewhere,
    .is_of_other_shard = is_of_other_shard,
    .is_split = is_split,
    .redirect = cluster_unblock_redirect,
    .count_elsewhere = count_elsewhere,
    .count_elsewhere_in = count_elsewhere_in,
    .note_in_doubt = in_doubt_note_key,
    .fanout = &cluster_fanout};

/* ---- ASKING, READONLY, READWRITE ------------------------------------------------------------- */

void
cmd_asking(struct cmd *c)
{
    if (!cluster_is_on(c))
        return;
    c->session->flags |= SESSION_ASKING;
    c->session->returns = true;
    resp_out_ok(c->out);
}

void
cluster_request_end(struct engine *e, struct session *s)
{
    (void)e;
    if (!(s->flags & SESSION_ASKING))
        return;
    s->returns = s->multi || (s->last_command && strcmp(s->last_command, "asking") == 0);
    if (s->returns)
        return;
    s->flags &= ~(uint64_t)SESSION_ASKING;
    conn_mark.changed = true; /* another worker may take the client over again */
}

void
cmd_readonly(struct cmd *c)
{
    if (!cmd_client_options_is_redirected(c->session) && !cluster_is_on(c))
        return;
    c->session->flags |= SESSION_READONLY;
    resp_out_ok(c->out);
}

void
cmd_readwrite(struct cmd *c)
{
    if (!cmd_client_options_is_redirected(c->session) && !cluster_is_on(c))
        return;
    c->session->flags &= ~(uint64_t)SESSION_READONLY;
    resp_out_ok(c->out);
}
