/* cmd_cluster_change.c - CLUSTER ADDSLOTS, SETSLOT, MEET and the other subcommands that change the
 * cluster.
 *
 * This file checks their arguments against the map, with redis-server's error texts. The agent does
 * the rest (cluster_tasks.h). A command runs again while it waits for the agent, and the map may
 * have changed by then. So each first checks whether it has already submitted its task.
 *
 * Process: workers. Locks: none.
 */
#include <ctype.h>
#include <string.h>

#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "runtime/clients/clients.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_tasks.h"
#include "replication/cluster/cmd_cluster.h"
#include "runtime/config/config.h"
#include "runtime/exec/departure.h"
#include "runtime/exec/multi.h"
#include "replication/replica/replica.h"
#include "runtime/server/moving.h"
#include "runtime/server/usage.h"

#define PORT_MAX 65535
#define BUS_PORT_OFFSET 10000 /* by default an agent listens on the client port plus this */
#define FORMING_MS 60000

/* Returns the map. NULL: the command has already submitted its task, waits, or was refused. */
static const struct cluster_map_sh *
begin(struct cmd *c)
{
    return cluster_tasks_wait(c) ? NULL : cmd_cluster_map(c);
}

static bool
has_keys(const struct engine *e)
{
    struct usage_database d;
    usage_database(e, 0, 0, &d);
    return d.keys > 0;
}

/* ---- slots ----------------------------------------------------------------------------------- */

/* Adds the slots to the set. They must be unassigned, or with `owned` assigned. False: an error was
 * replied. */
static bool
add_slots(struct cmd *c, const struct cluster_map_sh *m, uint64_t *set, bool owned, unsigned from,
    unsigned to)
{
    for (unsigned slot = from; slot <= to; slot++) {
        const char *wrong = (m->owner[slot] != CLUSTER_NOBODY) != owned
            ? owned ? "already unassigned" : "already busy"
            : NULL;
        if (wrong)
            cmd_error(c, "ERR Slot %u is %s", slot, wrong);
        else if (set[slot / 64] >> (slot % 64) & 1)
            cmd_error(c, "ERR Slot %u specified multiple times", slot);
        if (wrong || (set[slot / 64] >> (slot % 64) & 1))
            return false;
        set[slot / 64] |= 1ull << (slot % 64);
    }
    return true;
}

/* The slot in an ADDSLOTS or DELSLOTS that names only one; CLUSTER_SLOTS: it names others. */
static unsigned
single_slot(const struct cmd *c)
{
    int64_t n;
    bool single = c->argc == 3 && decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &n) && n >= 0 &&
        n < CLUSTER_SLOTS;
    return single ? (unsigned)n : CLUSTER_SLOTS;
}

/* Does this command's transaction have a DELSLOTS before it, or an ADDSLOTS after it, for just this
 * slot? `run` selects which. */
static bool
is_changed_again(const struct cmd *c, unsigned slot, command_fn *run)
{
    const struct multi *m = c->session->multi;
    bool before = run == cmd_cluster_delslots;
    int from = m && !before ? m->finished : 0, to = !m ? 0 : before ? m->finished : m->count;
    for (int i = from; i < to; i++) {
        const struct multi_command *q = &m->command[i];
        int64_t n;
        if (q->row->run == run && q->argc == 3 &&
            decimal_read(q->argv[2].data, q->argv[2].len, &n) && n == slot)
            return true;
    }
    return false;
}

/* If a slot has keys on several nodes, `redis-cli --cluster fix` sends DELSLOTS and ADDSLOTS in one
 * transaction to the node with the most, whichever node owns it. The agent then asks the owner to
 * release the slot. */
static bool
claims_slot(struct cmd *c, const struct cluster_map_sh *m)
{
    unsigned slot = single_slot(c);
    if (slot == CLUSTER_SLOTS || m->owner[slot] == CLUSTER_NOBODY ||
        !is_changed_again(c, slot, cmd_cluster_delslots))
        return false;
    cluster_tasks_ask(c, NULL, "SETSLOT %u NODE %s", slot, cluster_map_myself(m)->id);
    return true;
}

/* The DELSLOTS of such a transaction: no other node may see the slot without an owner in
 * between. */
static bool
keeps_slot(struct cmd *c, const struct cluster_map_sh *m)
{
    unsigned slot = single_slot(c);
    if (slot == CLUSTER_SLOTS || m->owner[slot] != m->myself ||
        !is_changed_again(c, slot, cmd_cluster_addslots))
        return false;
    resp_out_ok(c->out);
    return true;
}

static void
change_slots(struct cmd *c, bool owned)
{
    const struct cluster_map_sh *m = begin(c);
    uint64_t set[CLUSTER_SLOTS / 64] = {0};
    unsigned slot;
    if (!m || (owned ? keeps_slot(c, m) : claims_slot(c, m)))
        return;
    for (int i = 2; i < c->argc; i++) /* parse all slots before checking any owner */
        if (!cmd_cluster_slot(c, i, &slot))
            return;
    for (int i = 2; i < c->argc; i++)
        if (!cmd_cluster_slot(c, i, &slot) || !add_slots(c, m, set, owned, slot, slot))
            return;
    cluster_tasks_ask(c, set, owned ? "DELSLOTS" : "ADDSLOTS");
}

static void
change_ranges(struct cmd *c, bool owned)
{
    const struct cluster_map_sh *m = begin(c);
    uint64_t set[CLUSTER_SLOTS / 64] = {0};
    unsigned from, to;
    if (!m)
        return;
    if (c->argc % 2 == 1) {
        cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
        return;
    }
    for (int i = 2; i < c->argc; i += 2) {
        if (!cmd_cluster_slot(c, i, &from) || !cmd_cluster_slot(c, i + 1, &to))
            return;
        if (from > to) {
            cmd_error(c, "ERR start slot number %u is greater than end slot number %u", from, to);
            return;
        }
        if (!add_slots(c, m, set, owned, from, to))
            return;
    }
    cluster_tasks_ask(c, set, owned ? "DELSLOTS" : "ADDSLOTS");
}

void
cmd_cluster_addslots(struct cmd *c)
{
    change_slots(c, false);
}

void
cmd_cluster_delslots(struct cmd *c)
{
    change_slots(c, true);
}

void
cmd_cluster_addslotsrange(struct cmd *c)
{
    change_ranges(c, false);
}

void
cmd_cluster_delslotsrange(struct cmd *c)
{
    change_ranges(c, true);
}

void
cmd_cluster_flushslots(struct cmd *c)
{
    if (!begin(c))
        return;
    if (has_keys(c->engine))
        cmd_error(c, "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
    else
        cluster_tasks_ask(c, NULL, "FLUSHSLOTS");
}

/* ---- SETSLOT --------------------------------------------------------------------------------- */

/* The primary in argument 4; NULL: an error was replied. */
static const struct cluster_node_sh *
read_primary(struct cmd *c, const struct cluster_map_sh *m, const char *unknown)
{
    unsigned node = cluster_map_find(m, cmd_arg(c, 4), cmd_arg_len(c, 4));
    if (node == CLUSTER_NOBODY)
        cmd_error(c, "ERR %s %.*s", unknown, (int)cmd_arg_len(c, 4), cmd_arg(c, 4));
    else if (m->node[node].flags & CLUSTER_REPLICA)
        cmd_error(c, "ERR Target node is not a master");
    else
        return &m->node[node];
    return NULL;
}

static uint64_t
client_and_slot(const struct cmd *c, unsigned slot)
{
    return c->session->id * CLUSTER_SLOTS + slot;
}

/* IMPORTING shows clients the keys that lie here, and they may have been deleted at the slot's
 * owner since. `redis-cli --cluster fix` wants that, and sends SETSLOT NODE first; a reshard does
 * not. */
static bool
may_revive_keys(const struct cmd *c, const struct cluster_map_sh *m, unsigned slot)
{
    return cluster_is_foreign(m, slot) &&
        atomic_load(&cluster_shared(c->engine->control)->named_owner) != client_and_slot(c, slot);
}

/* Returns a suffix that informs the agent of the slot's local keys. An empty slot needs no
 * key-by-key migration. If an importing node already has keys, the owner must redirect clients to
 * it. */
static const char *
keys_hint(const struct cmd *c, const struct cluster_map_sh *m, unsigned slot, bool goes)
{
    bool some = departure_slot_keys(c->engine, slot) > 0;
    bool rests = m->other[slot] == CLUSTER_NOBODY && !cluster_map_in_handover(m, slot);
    if (!goes && some)
        return may_revive_keys(c, m, slot) ? " KEYS FOREIGN" : " KEYS";
    return goes && !some && rests ? " EMPTY" : "";
}

static void
mark_slot(struct cmd *c, const struct cluster_map_sh *m, unsigned slot, bool goes)
{
    bool own = m->owner[slot] == m->myself;
    if (moving_is_on(c->engine->control)) { /* MIGRATE would fail, and leave the slot open */
        cmd_error(c, MOVING_TEXT);
        return;
    }
    if (goes && !own) {
        cmd_error(c, "ERR I'm not the owner of hash slot %u", slot);
        return;
    }
    if (!goes && own) {
        cmd_error(c, "ERR I'm already the owner of hash slot %u", slot);
        return;
    }
    const struct cluster_node_sh *n = read_primary(c, m, "I don't know about node");
    if (n)
        cluster_tasks_ask(c, NULL, "SETSLOT %u %s %s%s", slot, goes ? "MIGRATING" : "IMPORTING",
            n->id, keys_hint(c, m, slot, goes));
}

/* Does the node already own the slot, with no migration open? Resharding tools send SETSLOT NODE to
 * all primaries, and most of them know the new owner already. */
static bool
is_given(const struct cluster_map_sh *m, unsigned slot, const struct cluster_node_sh *to)
{
    unsigned owner = m->owner[slot];
    return owner != CLUSTER_NOBODY && &m->node[owner] == to && m->other[slot] == CLUSTER_NOBODY;
}

static void
give_slot(struct cmd *c, const struct cluster_map_sh *m, unsigned slot)
{
    const struct cluster_node_sh *n = read_primary(c, m, "Unknown node");
    if (!n)
        return;
    const bool keeps_keys = n != cluster_map_myself(m) && departure_slot_keys(c->engine, slot) > 0;
    if (keeps_keys)
        atomic_store(&cluster_shared(c->engine->control)->named_owner, client_and_slot(c, slot));
    if (m->owner[slot] == m->myself && keeps_keys)
        cmd_error(c,
            "ERR Can't assign hashslot %u to a different node while I still hold keys for this "
            "hash slot.",
            slot);
    else if (is_given(m, slot, n))
        resp_out_ok(c->out);
    else
        cluster_tasks_ask(c, NULL, "SETSLOT %u NODE %s", slot, n->id);
}

void
cmd_cluster_setslot(struct cmd *c)
{
    const struct cluster_map_sh *m = begin(c);
    unsigned slot;
    if (!m)
        return;
    if (cluster_map_myself(m)->flags & CLUSTER_REPLICA) {
        cmd_error(c, "ERR Please use SETSLOT only with masters.");
        return;
    }
    if (!cmd_cluster_slot(c, 2, &slot))
        return;
    if (c->argc == 5 && (cmd_arg_is(c, 3, "migrating") || cmd_arg_is(c, 3, "importing")))
        mark_slot(c, m, slot, cmd_arg_is(c, 3, "migrating"));
    else if (c->argc == 5 && cmd_arg_is(c, 3, "node"))
        give_slot(c, m, slot);
    else if (c->argc == 4 && cmd_arg_is(c, 3, "stable"))
        cluster_tasks_ask(c, NULL, "SETSLOT %u STABLE", slot);
    else
        cmd_error(c, "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/* False: an error was replied. */
static bool
read_port(struct cmd *c, int arg, const char *which, int64_t *port)
{
    if (decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), port))
        return true;
    cmd_error(c, "ERR Invalid TCP %s port specified: %.*s", which, (int)cmd_arg_len(c, arg),
        cmd_arg(c, arg));
    return false;
}

static bool
is_address(const struct cmd *c, int arg, char ip[CLUSTER_IP_MAX])
{
    size_t n = cmd_arg_len(c, arg);
    if (n >= CLUSTER_IP_MAX)
        return false;
    memcpy(ip, cmd_arg(c, arg), n);
    ip[n] = '\0';
    return address_is_ip(ip);
}

static bool
is_port(int64_t port)
{
    return port > 0 && port <= PORT_MAX;
}

/* It needs no map: a node that does not find its cluster has none, and this command helps it. */
void
cmd_cluster_meet(struct cmd *c)
{
    char ip[CLUSTER_IP_MAX];
    int64_t port, bus;
    if (cluster_tasks_wait(c) || !cluster_is_on(c))
        return;
    if (c->argc > 5) {
        cmd_error_subcommand(c);
        return;
    }
    if (!read_port(c, 3, "base", &port) || (c->argc == 5 && !read_port(c, 4, "bus", &bus)))
        return;
    if (c->argc < 5)
        bus = port + BUS_PORT_OFFSET;
    if (is_address(c, 2, ip) && is_port(port) && is_port(bus))
        cluster_tasks_ask(c, NULL, "MEET %s %ld %ld", ip, (long)port, (long)bus);
    else
        cmd_error(c, "ERR Invalid node address specified: %.*s:%.*s", (int)cmd_arg_len(c, 2),
            cmd_arg(c, 2), (int)cmd_arg_len(c, 3), cmd_arg(c, 3));
}

static void
unknown_node(struct cmd *c)
{
    cmd_error(c, "ERR Unknown node %.*s", (int)cmd_arg_len(c, 2), cmd_arg(c, 2));
}

static bool
is_id(const struct cmd *c, int arg)
{
    size_t digits = 0;
    while (digits < cmd_arg_len(c, arg) && isxdigit((unsigned char)cmd_arg(c, arg)[digits]))
        digits++;
    return digits == cmd_arg_len(c, arg) && digits == CLUSTER_ID;
}

/* Tools send FORGET to every node, but here the first one removes the node from all maps. So the
 * agent decides about an ID that the map no longer has. */
void
cmd_cluster_forget(struct cmd *c)
{
    const struct cluster_map_sh *m = begin(c);
    if (!m)
        return;
    unsigned node = cluster_map_find(m, cmd_arg(c, 2), cmd_arg_len(c, 2));
    if (node == m->myself)
        cmd_error(c, "ERR I tried hard but I can't forget myself...");
    else if (node != CLUSTER_NOBODY && cluster_map_myself(m)->master == node)
        cmd_error(c, "ERR Can't forget my master!");
    else if (is_id(c, 2))
        cluster_tasks_ask(c, NULL, "FORGET %.*s", (int)CLUSTER_ID, cmd_arg(c, 2));
    else
        unknown_node(c);
}

void
cmd_cluster_replicate(struct cmd *c)
{
    const struct cluster_map_sh *m = begin(c);
    if (!m)
        return;
    const struct cluster_node_sh *own = cluster_map_myself(m);
    unsigned node = cluster_map_find(m, cmd_arg(c, 2), cmd_arg_len(c, 2));
    if (node == CLUSTER_NOBODY)
        unknown_node(c);
    else if (node == m->myself)
        cmd_error(c, "ERR Can't replicate myself");
    else if (m->node[node].flags & CLUSTER_REPLICA)
        cmd_error(c, "ERR I can only replicate a master, not a replica.");
    else if (!(own->flags & CLUSTER_REPLICA) && (own->slots > 0 || has_keys(c->engine)))
        cmd_error(c, "ERR To set a master the node must be empty and without assigned slots.");
    else
        cluster_tasks_ask(c, NULL, "REPLICATE %s", m->node[node].id);
}

void
cmd_cluster_failover(struct cmd *c)
{
    const struct cluster_map_sh *m = begin(c);
    bool takeover = c->argc == 3 && cmd_arg_is(c, 2, "takeover");
    bool force = takeover || (c->argc == 3 && cmd_arg_is(c, 2, "force"));
    if (!m)
        return;
    const struct cluster_node_sh *own = cluster_map_myself(m);
    if (c->argc > 3)
        cmd_error_subcommand(c);
    else if (c->argc == 3 && !force)
        cmd_error_syntax(c);
    else if (!(own->flags & CLUSTER_REPLICA) && force && c->engine->exec.follows)
        cluster_tasks_ask(c, NULL, "FAILOVER FORCE"); /* this primary waits for a silent node */
    else if (!(own->flags & CLUSTER_REPLICA))
        cmd_error(c, "ERR You should send CLUSTER FAILOVER to a replica");
    else if (own->master == CLUSTER_NOBODY)
        cmd_error(c, "ERR I'm a replica but my master is unknown to me");
    else if (!force && (m->node[own->master].flags & CLUSTER_FAIL))
        cmd_error(c, "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
    else
        cluster_tasks_ask(c, NULL, "FAILOVER%s", takeover ? " TAKEOVER" : force ? " FORCE" : "");
}

/* ---- this node's configuration --------------------------------------------------------------- */

void
cmd_cluster_reset(struct cmd *c)
{
    const struct cluster_map_sh *m = begin(c);
    bool hard = c->argc == 3 && cmd_arg_is(c, 2, "hard");
    /* A primary with replicas steps down first, and closes all clients but this one.
     * replicator/role.c recognizes it by the last command in its record, also in a transaction. */
    c->session->last_command = c->row->name;
    clients_update(c->engine, c->session);
    if (!m)
        return;
    bool keys = !(cluster_map_myself(m)->flags & CLUSTER_REPLICA) && has_keys(c->engine);
    /* Only the agent knows whether such a primary is a replica that the others have forgotten. */
    bool may_be_forgotten = m->nodes == 1 && m->assigned == 0;
    if (c->argc > 3)
        cmd_error_subcommand(c);
    else if (c->argc == 3 && !hard && !cmd_arg_is(c, 2, "soft"))
        cmd_error_syntax(c);
    else if (keys && !may_be_forgotten)
        cmd_error(c, "ERR CLUSTER RESET can't be called with master nodes containing keys");
    else
        cluster_tasks_ask(c, NULL, "%s %s", keys ? "RESET-COPY" : "RESET", hard ? "HARD" : "SOFT");
}

/* redis-cli --cluster create sends this to each node. Its connections are then idle while one waits
 * for CLUSTER MEET, which starts etcd and takes seconds, and it never opens them again. */
static void
begin_forming(struct cmd *c, int64_t epoch)
{
    if (config_number(c->engine, PARAM_TIMEOUT) > 0) /* one that is set later applies at once */
        atomic_store(&cluster_shared(c->engine->control)->forms_until_ms, clock_ms() + FORMING_MS);
    cluster_tasks_ask(c, NULL, "SETEPOCH %ld", (long)epoch);
}

void
cmd_cluster_setepoch(struct cmd *c)
{
    const struct cluster_map_sh *m = begin(c);
    int64_t epoch;
    if (!m || !cmd_arg_int(c, 2, &epoch))
        return;
    if (epoch < 0)
        cmd_error(c, "ERR Invalid config epoch specified: %ld", (long)epoch);
    else if (m->nodes > 1)
        cmd_error(c,
            "ERR The user can assign a config epoch only when the node does not know any other "
            "node.");
    else if (cluster_map_myself(m)->epoch != 0)
        cmd_error(c, "ERR Node config epoch is already non-zero");
    else
        begin_forming(c, epoch);
}

void
cmd_cluster_bumpepoch(struct cmd *c)
{
    if (begin(c))
        cluster_tasks_ask(c, NULL, "BUMPEPOCH");
}

void
cmd_cluster_saveconfig(struct cmd *c)
{
    if (begin(c))
        cluster_tasks_ask(c, NULL, "SAVECONFIG");
}
