/* slots_agents.c - runs the real code of the cluster agents in the simulation of slot migration
 * (see slots.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/need.h"
#include "sentinel/node/slots/migration_abort.h"
#include "sentinel/node/slots/drain.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/tasks/tasks.h"
#include "sentinel/node/slots/release.h"
#include "tests/play/etcd.h"
#include "tests/play/slots.h"

#define TURN (100 * MS)
#define LOOK_MS 1000 /* between two polls of etcd */
#define LATE (8000 * MS)
#define HANGS 1 /* the agent hangs after this percentage of polls */
#define HANGS_MS 6000

bool etcd_silent;
static struct etcd *etcd;

static struct agent {
    int number; /* must be first: peer_open reads it through the loop pointer */
    bool runs, hurries;
    unsigned life;
    int64_t looked, gone; /* when it last polled etcd; when it stopped or hung */
    struct sentinel sentinel;
    struct node node;
    struct store store;
    ev_timer *timer;
    unsigned timed; /* how often the timer was set */
} agents[SERVERS];

static struct agent *
agent_of(const struct sentinel *s)
{
    return (struct agent *)(void *)s->loop;
}

bool
agent_runs(int i)
{
    return agents[i].runs;
}

unsigned
agent_life(int i)
{
    return agents[i].life;
}

/* ---- etcd ------------------------------------------------------------------------------------ */

bool
store_works(const struct store *s)
{
    return !etcd_silent && !servers[s->from].cut;
}

bool
store_is_used(const struct store *s)
{
    return agents[s->from].runs && agents[s->from].life == s->life;
}

/* Some transactions are committed after their sender has timed out. */
int64_t
store_delay(const struct store *s)
{
    (void)s;
    return odds(3) ? play_between(0, LATE) : play_between(MS / 2, 6 * MS);
}

void
play_settle(int node)
{
    (void)node;
}

struct store *
etcd_store(const struct sentinel *s)
{
    return &agent_of(s)->store;
}

static void
poll_etcd(struct agent *a)
{
    struct sentinel *s = &a->sentinel;
    struct node *n = s->node;
    struct store_item item = {0};
    char key[sizeof GROUP_KEY + SENTINEL_ID];
    a->looked = play_now;
    a->hurries = false;
    for (int g = 0; g < GROUPS; g++) {
        snprintf(key, sizeof key, GROUP_KEY "%s", node_id(g));
        item.value = etcd_get(etcd, key, &item.revision);
        node_primaries_take(s, node_id(g), &item);
    }
    json_t *map = etcd_get(etcd, NODE_MAP_KEY, &item.revision);
    map_edit_adopt(s, map, item.revision);
    if (n->state == NODE_MEMBER || !stored_map_parse(&n->map, map, item.revision))
        return;
    n->state = NODE_MEMBER;
    n->member_ms = clock_ms();
    own_server_update_map(s);
}

uint64_t
agents_set_primary(int group, int primary_node)
{
    static uint64_t epoch;
    char key[sizeof GROUP_KEY + SENTINEL_ID], ip[INET6_ADDRSTRLEN];
    snprintf(key, sizeof key, GROUP_KEY "%s", node_id(group));
    snprintf(ip, sizeof ip, "10.0.0.%d", primary_node + 1);
    etcd_put(etcd, key,
        needed(json_pack("{s:s,s:i,s:I,s:s}", "host", ip, "port", SERVER_PORT + primary_node,
            "epoch", (json_int_t)++epoch, "by", node_id(primary_node))));
    return epoch;
}

static void
enter(struct stored_map *r, int i)
{
    struct stored_node n = {.port = SERVER_PORT + i, .bus = AGENT_PORT + i};
    snprintf(n.id, sizeof n.id, "%s", node_id(i));
    snprintf(n.group, sizeof n.group, "%s", node_id(group_of(i)));
    snprintf(n.ip, sizeof n.ip, "10.0.0.%d", i + 1);
    stored_map_put(r, &n);
}

void
agents_begin(void)
{
    struct stored_map r = {0};
    etcd_destroy(etcd);
    etcd = etcd_create();
    etcd_silent = false;
    for (int i = 0; i < SERVERS; i++)
        enter(&r, i);
    for (int slot = 0; slot < SLOTS; slot++)
        stored_map_assign(&r, slot, node_id(slot % GROUPS));
    etcd_put(etcd, NODE_MAP_KEY, stored_map_json(&r));
    stored_map_clear(&r);
    for (int g = 0; g < GROUPS; g++)
        agents_set_primary(g, g);
}

/* ---- turns ----------------------------------------------------------------------------------- */

/* Identifies the process that a turn belongs to. */
struct turn {
    struct agent *agent;
    unsigned life, timed;
};

static struct turn *
turn_of(struct agent *a, unsigned timed)
{
    struct turn *t = need(sizeof *t);
    *t = (struct turn){a, a->life, timed};
    return t;
}

/* Runs one turn of the loop, as node_process.c does. */
static void
take_turn(void *arg)
{
    struct turn *t = arg;
    struct agent *a = t->agent;
    struct sentinel *s = &a->sentinel;
    if (!a->runs || a->life != t->life) {
        free(t);
        return;
    }
    if (play_defers(a->number, take_turn, t))
        return;
    play_actor = a->number;
    bool looks = store_works(&a->store) && (a->hurries || play_now - a->looked > LOOK_MS * MS);
    if (looks)
        poll_etcd(a);
    map_edit_turn(s);
    own_server_turn(s);
    migration_abort_turn(s);
    release_turn(s);
    peer_links_turn(s);
    if (looks && odds(HANGS)) /* its server may have got one of two maps */
        agent_hang(a->number, play_between(100, HANGS_MS));
    play_at(play_now + TURN, take_turn, t);
}

static void
fire(void *arg)
{
    struct turn *t = arg;
    struct agent *a = t->agent;
    if (play_defers(a->number, fire, t))
        return;
    play_actor = a->number;
    if (a->runs && a->life == t->life && a->timed == t->timed)
        a->timer->cb(a->sentinel.loop, a->timer, EV_TIMER);
    free(t);
}

void
ev_timer_again(struct ev_loop *loop, ev_timer *timer)
{
    struct agent *a = (struct agent *)(void *)loop;
    a->timer = timer;
    play_at(play_now + (int64_t)(timer->repeat * 1e9), fire, turn_of(a, ++a->timed));
}

void
ev_timer_start(struct ev_loop *loop, ev_timer *timer)
{
    ev_timer_again(loop, timer);
}

/* ---- processes ------------------------------------------------------------------------------- */

void
agent_start(int i)
{
    struct agent *a = &agents[i];
    struct sentinel *s = &a->sentinel;
    struct node *n = &a->node;
    *a = (struct agent){.number = i, .runs = true, .life = a->life + 1};
    a->store = (struct store){.etcd = etcd, .from = i, .life = a->life};
    play_actor = i;
    s->loop = (void *)a;
    s->node = n;
    snprintf(s->id, sizeof s->id, "%s", node_id(i));
    n->state = NODE_JOINS;
    n->timeout_ms = 15000;
    n->server.port = SERVER_PORT + i;
    own_server_open(s);
    migration_abort_open(s);
    drain_open(s);
    tasks_open(s);
    play_at(play_now + play_between(0, TURN), take_turn, turn_of(a, 0));
}

void
agent_end(int i)
{
    struct agent *a = &agents[i];
    struct sentinel *s = &a->sentinel;
    if (!a->runs)
        return;
    a->runs = false;
    a->gone = play_now;
    play_hang(i, 0);
    play_actor = i;
    tasks_close(s);
    peer_links_close(s);
    imports_close(s);
    drain_close(s);
    migration_abort_close(s);
    own_server_close(s);
    stored_map_clear(&a->node.map);
}

void
agent_hang(int i, int64_t ms)
{
    agents[i].gone = play_now;
    play_hang(i, play_now + ms * MS);
}

void
agent_run_command(int i, struct question *q)
{
    struct client c = {.sentinel = &agents[i].sentinel, .out = q->out};
    play_actor = i;
    if (strcmp(q->argv[0], "PING") == 0)
        resp_out_ok(&c.out);
    else
        cmd_node(&c, &(struct request){.argc = q->argc, .argv = q->argv});
    question_answer(q);
}

bool
agent_releases(int i, int slot, int group, bool offers)
{
    const char *why;
    play_actor = i;
    if (play_hangs(i))
        return false;
    struct sentinel *s = &agents[i].sentinel;
    const char *to = node_id(group);
    return (offers ? release_empty(s, slot, to) : release_slot(s, slot, to, &why)) == REQUEST_DONE;
}

int64_t
agents_fencing_counter(void)
{
    int64_t revision;
    return json_integer_value(json_object_get(etcd_get(etcd, NODE_MAP_KEY, &revision), "strikes"));
}

/* ---- failure detection (sentinel/groups/consensus.h) ----------------------------------------- */

int64_t
consensus_away_ms(const struct sentinel *s, const char *id)
{
    const struct agent *other = &agents[node_of(id)];
    (void)s;
    return other->runs && !play_hangs(other->number) ? 0 : (play_now - other->gone) / MS;
}

enum verdict
down_verdict(const struct sentinel *s, const struct stored_node *n)
{
    int64_t away_ms = consensus_away_ms(s, n->id), member_ms = clock_ms() - s->node->member_ms;
    if (s->node->state != NODE_MEMBER)
        return VERDICT_UP;
    return verdict_decide(&(struct verdict_facts){.timeout_ms = s->node->timeout_ms,
        .period_ms = LOOK_MS,
        .silent_ms = away_ms < member_ms ? away_ms : member_ms,
        .listened_ms = member_ms});
}

int64_t
consensus_period_ms(const struct sentinel *s)
{
    (void)s;
    return LOOK_MS;
}

uint64_t
consensus_etcd_id(const struct sentinel *s)
{
    return s->id[0] != '\0';
}

bool
consensus_is_fresh(const struct sentinel *s)
{
    return store_works(&agent_of(s)->store);
}

void
consensus_sync_now(struct sentinel *s)
{
    agent_of(s)->hurries = true;
}
