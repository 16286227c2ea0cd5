/* groups_world.c - sets up the simulation of test_groups, starts and stops its sentinels, and
 * checks for two primaries at each tick (see groups.h).
 */
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/front/channels.h"
#include "sentinel/front/config_save.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/in_sync_keeper.h"
#include "sentinel/groups/keepalive.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/scripts.h"
#include "sentinel/groups/unwatch.h"
#include "sentinel/groups/watch.h"
#include "sentinel/tls.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"
#include "lib/topology/rule.h"

#define TURN (100 * MS)
#define URGENT (20 * MS)
#define GREET (3000 * MS)
#define UNSEEN (5000 * MS)
#define TICK (10 * MS)
#define TURNS_AT_ONCE 3
#define GROUP "mymaster"

struct sentinel sentinels[SENTINELS];
bool sentinel_runs[SENTINELS];
unsigned world_split_brain;
enum rule rule_left_out;
unsigned sentinel_process[SENTINELS];

/* ---- sentinels ------------------------------------------------------------------------------- */

/* Runs one turn of the loop, as sentinel_main.c does. */
static void
turn(struct sentinel *s)
{
    s->hurries = false;
    watch_turn(s);
    keepalive_turn(s);
    consensus_turn(s);
    stored_group_turn(s);
    owner_turn(s);
    lease_turn(s);
    in_sync_keeper_turn(s);
    unwatch_turn(s);
    failover_turn(s);
    if (shard_nodes)
        agent_turn(s);
}

void
play_settle(int i)
{
    struct sentinel *s = &sentinels[i];
    for (int k = 0; k < TURNS_AT_ONCE && (s->hurries || failover_is_urgent(s)); k++)
        turn(s);
}

/* Identifies the sentinel and the process that a timer belongs to. */
struct timer {
    int sentinel;
    unsigned process;
};

static void
on_time(void *arg)
{
    struct timer *t = arg;
    struct sentinel *s = &sentinels[t->sentinel];
    if (t->process != sentinel_process[t->sentinel]) {
        free(t);
        return;
    }
    play_actor = t->sentinel;
    turn(s);
    play_at(play_now + (failover_is_urgent(s) ? URGENT : TURN), on_time, t);
}

/* The state of a group that is saved in sentinel.conf. */
struct kept_group {
    char id[SENTINEL_ID + 1];
    struct endpoint primary, replica[SERVERS];
    unsigned replicas;
    uint64_t epoch, group_epoch;
};
static struct kept_group file[SENTINELS];

static void
write_file(int i)
{
    const struct group *g = sentinels[i].groups;
    struct kept_group *f = &file[i];
    *f = (struct kept_group){
        .primary = g->primary->at, .epoch = sentinels[i].epoch, .group_epoch = g->epoch};
    memcpy(f->id, sentinels[i].id, sizeof f->id);
    for (const struct member *m = g->replicas; m && f->replicas < SERVERS; m = m->next)
        f->replica[f->replicas++] = m->at;
}

void
sentinel_end(int i)
{
    struct sentinel *s = &sentinels[i];
    play_actor = i;
    if (shard_nodes)
        agent_close(s);
    else
        write_file(i);
    sentinel_process[i]++;
    sentinel_runs[i] = false;
    while (s->groups)
        group_remove(s->groups);
    while (s->others)
        other_remove(s, s->others);
    consensus_close(s);
}

static void
read_file(struct sentinel *s, const struct kept_group *f)
{
    const char *wrong;
    memcpy(s->id, f->id, sizeof s->id);
    s->epoch = f->epoch;
    struct group *g = group_add(s, GROUP, f->primary.host, f->primary.port, 2, &wrong);
    g->epoch = f->group_epoch;
    g->overrides = OVERRIDE_FILE;
    for (unsigned i = 0; i < f->replicas; i++)
        member_add(g, f->replica[i].host, f->replica[i].port, &wrong);
}

void
sentinel_start(int i, bool new)
{
    struct sentinel *s = &sentinels[i];
    struct timer *t = calloc(1, sizeof *t);
    const char *wrong;
    play_actor = i;
    *s = (struct sentinel){.loop = (void *)s}; /* groups_net.c finds a connection's owner by this */
    s->settings.port = SENTINEL_PORT;
    s->settings.etcd_member_ms = MEMBER_TIMEOUT_MS;
    s->periods = (struct periods){.info = 10000,
        .ping = 1000,
        .ask = 1000,
        .publish = 2000,
        .down_after = DOWN_AFTER_MS,
        .failover_timeout = 20000,
        .tilt_trigger = 2000,
        .tilt = 30000,
        .reconf_timeout = 10000,
        .reconnect = 15000};
    s->started_ms = clock_ms();
    sentinel_make_id(s->run_id);
    s->settings.resolve = s->settings.announce_names = servers_named;
    if (new)
        etcd_lose_member(i);
    if (shard_nodes) {
        agent_open(s, new);
    } else if (new) {
        sentinel_make_id(s->id);
        if (!group_add(s, GROUP, servers_named ? "p0" : "10.0.0.1", SERVER_PORT, 2, &wrong))
            abort();
    } else {
        read_file(s, &file[i]);
    }
    s->running = sentinel_runs[i] = true;
    consensus_open(s);
    *t = (struct timer){i, sentinel_process[i]};
    play_at(play_now + play_between(0, TURN), on_time, t);
}

/* ---- invariants ------------------------------------------------------------------------------ */

/* A server that has lost its disk does not count: it knows no group, and acts as configured until a
 * sentinel sees it. */
static bool
is_group_primary(int i)
{
    return server_answers(i) && (servers[i].disk.managed || servers[i].content != DATA_NONE);
}

int
world_primary(void)
{
    for (int i = 0; i < SERVERS; i++)
        if (is_group_primary(i))
            return i;
    return -1;
}

int64_t
world_wait_primary(int64_t ms)
{
    int64_t began = play_now;
    while (world_primary() < 0 && play_now - began < ms * MS)
        play_run_ms(TICK / MS);
    return world_primary() < 0 ? -1 : (play_now - began) / MS;
}

/* A server that has no primary, or that no sentinel polls, announces its group to the sentinels
 * that it knows (replicator/greet.c). */
static void
greet(int i)
{
    const struct server *x = &servers[i];
    char text[STORED_GROUP_TEXT], name[IDENTITY_MAX + 1], own[96], *words[STORED_GROUP_GREET_WORDS],
        *rest = NULL;
    int n = 0;
    bool alone = x->role != PRIMARY && !x->linked;
    if (!server_runs(i) || (!alone && play_now - x->looked < UNSEEN))
        return;
    snprintf(text, sizeof text, "%s", x->disk.memory.members);
    snprintf(name, sizeof name, "%s", x->disk.memory.known_as);
    snprintf(own, sizeof own, "%s/%d/%s", server_ip(i), server_own_port(i), x->run_id);
    words[n++] = own;
    if (name[0])
        words[n++] = name;
    for (char *w = strtok_r(text, " ", &rest); w && n < STORED_GROUP_GREET_WORDS;
         w = strtok_r(NULL, " ", &rest))
        words[n++] = w;
    for (int s = 0; s < SENTINELS; s++) {
        char address[32];
        snprintf(address, sizeof address, "10.0.1.%d:%d", s + 1, SENTINEL_PORT);
        if (!sentinel_runs[s] || !play_reaches(SERVER(i), s) ||
            !strstr(x->disk.memory.sentinels, address))
            continue;
        play_actor = s;
        stored_group_on_greeting(&sentinels[s], words, n);
    }
}

static void
greet_all(void *arg)
{
    for (int i = 0; i < SERVERS; i++)
        greet(i);
    play_at(play_now + GREET, greet_all, arg);
}

static void
tick(void *arg)
{
    unsigned n = 0;
    servers_tick();
    for (int i = 0; i < SERVERS; i++)
        n += is_group_primary(i);
    world_split_brain += n > 1;
    play_at(play_now + TICK, tick, arg);
}

/* Parses the value of PLAY_RULE. */
static enum rule
rule_of(const char *name)
{
    static const char *const names[RULE_COUNT] = {
#define RULE_ROW(name, play, text) [RULE_##name] = #name,
#include "lib/topology/tbl_rules.h"
#undef RULE_ROW
    };
    int i = name ? RULE_COUNT - 1 : 0;
    while (i > 0 && strcmp(names[i], name) != 0)
        i--;
    return (enum rule)i;
}

void
world_begin(uint64_t seed)
{
    rule_left_out = rule_of(getenv("PLAY_RULE"));
    for (int i = 0; i < SENTINELS; i++)
        if (sentinel_runs[i])
            sentinel_end(i);
    memset(servers, 0, sizeof servers);
    writes = (struct writes){0};
    play_seed(seed);
    network_begin();
    etcd_clusters_begin();
    dns_update();
    for (int i = 0; i < SERVERS; i++) {
        if (servers_late & 1u << i) {
            servers[i].dead = true;
            continue;
        }
        server_start(i, KEPT_NOTHING);
        servers[i].content = i == 0 ? DATA_FIRST : DATA_NONE;
    }
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinel_start(i, true);
    play_at(play_now, tick, NULL);
    play_at(play_now, greet_all, NULL);
}

/* ---- stubs for other functions that the sentinel calls --------------------------------------- */

bool
config_save_file(struct sentinel *s)
{
    (void)s; /* sentinel_end saves the file */
    return true;
}

SSL_CTX *
tls_client(const struct sentinel *s)
{
    (void)s;
    return NULL;
}

void
channels_publish(struct sentinel *s, const char *channel, const char *text)
{
    (void)s;
    (void)channel;
    (void)text;
}

void
scripts_add(struct sentinel *s, const char *const argv[])
{
    (void)s;
    (void)argv;
}

int
RAND_bytes(unsigned char *bytes, int n)
{
    for (int i = 0; i < n; i++)
        bytes[i] = (unsigned char)(play_random() >> 20);
    return 1;
}
