/* test_formation.c - simulates how clusters form, replace nodes and move their etcd members, with
 * the rules of lib/topology/formation.h and placement.h. Nodes act in a random order.
 *
 * There is never a second cluster. No node that is alive or has a shard's last keys is replaced. An
 * orchestrator that waits for ready nodes can replace all disks in turn, and etcd keeps its
 * majority. Afterwards the etcd members are on the best nodes.
 *
 *     PLAY_SEED=7 PLAY_SEEDS=1000 tests/play/test_formation    1000 clusters, from seed 7 on
 *     PLAY_RULE=ALL_ANSWER tests/play/test_formation           without that rule of tbl_rules.h
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/xassert.h"
#include "lib/topology/formation.h"
#include "lib/topology/node_list.h"
#include "lib/topology/placement.h"
#include "lib/topology/rule.h"

#define SEEDS "200"
#define NODES_MAX 12u
#define SILENT_TICKS 3
#define LEASE_TICKS 12
#define HEAL_TICKS 400
#define EXPECT(condition, what) cr_assert(condition, "with seed %u: " what, seed)

enum rule rule_left_out;
static unsigned seed, chance;
static const char *const machines[] = {"a", "b", "c", "d"};

static unsigned
below(unsigned limit)
{
    xassert(limit > 0);
    return (unsigned)rand_r(&chance) % limit;
}

static void
play_seeds(void (*play)(void))
{
    const char *rule = getenv("PLAY_RULE") ?: "";
    unsigned first = (unsigned)atoi(getenv("PLAY_SEED") ?: "1");
    unsigned seeds = (unsigned)atoi(getenv("PLAY_SEEDS") ?: SEEDS);
#define RULE_ROW(name, play, text)                                                                 \
    rule_left_out = strcmp(rule, #name) ? rule_left_out : RULE_##name;
#include "lib/topology/tbl_rules.h"
#undef RULE_ROW
    for (seed = first; seed < first + seeds; seed++) {
        chance = seed;
        play();
    }
}

/* ---- bootstrap ------------------------------------------------------------------------------- */

struct founder {
    unsigned cluster; /* 0: none */
    bool has_keys;
};

static void
seek(struct founder nodes[], unsigned count, unsigned self, unsigned silent_percent)
{
    static unsigned clusters;
    enum listed_state states[NODES_MAX];
    for (unsigned i = 0; i < count; i++)
        states[i] = i != self && below(100) < silent_percent ? LISTED_SILENT
            : nodes[i].cluster                               ? LISTED_IN_CLUSTER
            : nodes[i].has_keys                              ? LISTED_HAS_KEYS
                                                             : LISTED_EMPTY;
    struct formation_step step = formation_next(states, count, self);
    if (step.action == FORMATION_WAIT)
        return;
    EXPECT(!nodes[self].has_keys, "a node joins with its keys, and may lose them");
    nodes[self].cluster = step.action == FORMATION_FOUND ? ++clusters : nodes[step.node].cluster;
}

/* Two nodes act at the same moment: each sees the other as it was before. */
static void
seek_together(struct founder nodes[], unsigned count, unsigned silent_percent)
{
    struct founder before[NODES_MAX], view[NODES_MAX];
    memcpy(before, nodes, sizeof before);
    for (int turn = 0; turn < 2; turn++) {
        unsigned self = below(count);
        memcpy(view, before, sizeof view);
        if (!nodes[self].cluster)
            seek(view, count, self, silent_percent);
        nodes[self].cluster = nodes[self].cluster ?: view[self].cluster;
    }
    for (unsigned i = 0; i < count; i++)
        for (unsigned k = 0; k < i; k++)
            EXPECT(!nodes[i].cluster || !nodes[k].cluster || nodes[i].cluster == nodes[k].cluster,
                "there are two clusters");
}

static void
play_founding(void)
{
    struct founder nodes[NODES_MAX] = {0};
    unsigned count = 1 + below(6), silent_percent = below(60);
    for (int tick = 0; tick < 100; tick++) {
        if (below(10) == 0) /* a new disk, or one with a standalone server's keys */
            nodes[below(count)] = (struct founder){.has_keys = below(4) == 0};
        seek_together(nodes, count, silent_percent);
    }
    for (unsigned i = 0; i < count; i++)
        nodes[i].has_keys = false;
    for (int tick = 0; tick < HEAL_TICKS; tick++)
        seek_together(nodes, count, 0);
    for (unsigned i = 0; i < count; i++)
        EXPECT(nodes[i].cluster, "a node stays outside");
}

Test(formation, nodes_found_one_cluster)
{
    play_seeds(play_founding);
}

/* ---- assigning nodes to shards --------------------------------------------------------------- */

static void
play_assignment(void)
{
    const char *domains[NODES_MAX];
    unsigned count = 1 + below(NODES_MAX), replicas = below(4), master_of[NODES_MAX], masters = 0;
    for (unsigned i = 0; i < count; i++)
        domains[i] = machines[below(4)];
    unsigned shards = formation_assign(domains, count, replicas, master_of);
    for (unsigned i = 0; i < count; i++) {
        unsigned in_shard = 0, in_domain = 0, in_both = 0;
        for (unsigned k = 0; k < count; k++) {
            in_shard += master_of[k] == master_of[i];
            in_domain += domains[k] == domains[i];
            in_both += master_of[k] == master_of[i] && domains[k] == domains[i];
        }
        masters += master_of[i] == i;
        EXPECT(master_of[master_of[i]] == master_of[i], "a replica follows a replica");
        EXPECT(in_shard > replicas || in_shard == count, "a master lacks replicas");
        EXPECT(in_both <= (in_domain + shards - 1) / shards, "a shard crowds on one machine");
    }
    EXPECT(masters == shards && shards == (count / (1 + replicas) ?: 1), "shards are missing");
}

Test(formation, the_deal_spreads_each_shard)
{
    play_seeds(play_assignment);
}

/* Nodes join as primaries, and get their first lease and token some time later. Sentinels never
 * make a server without a token the primary of one that has a token (BLANK), and a new replica has
 * no data with which it could be promoted. */
static void
play_first_leases(void)
{
    struct joiner_facts nodes[NODES_MAX] = {0};
    const char *domains[NODES_MAX];
    unsigned count = 2 + below(NODES_MAX - 1), joined = 0, master_of[NODES_MAX];
    for (int tick = 0; joined < count; tick++) {
        EXPECT(tick < 10 * HEAL_TICKS, "the slots are never dealt out");
        struct joiner_facts *node = &nodes[below(count)];
        node->has_lease = node->lives;
        node->lives = node->is_alone = true;
        joined = 0;
        for (unsigned i = 0; i < count; i++)
            joined += formation_has_joined(&nodes[i]);
    }
    for (unsigned i = 0; i < count; i++)
        domains[i] = machines[below(4)];
    formation_assign(domains, count, 1 + below(2), master_of);
    for (unsigned i = 0; i < count; i++)
        EXPECT(nodes[master_of[i]].has_lease || !nodes[i].has_lease, "nobody can lead a shard");
}

Test(formation, the_deal_waits_for_the_first_leases)
{
    play_seeds(play_first_leases);
}

Test(formation, a_new_node_goes_to_the_shard_that_needs_it_most)
{
    const struct formation_shard shards[] = {{2, false}, {1, true}, {1, false}, {3, false}};
    cr_assert_eq(formation_shard_for(shards, 4, 2), 2);
    cr_assert_eq(formation_shard_for(shards, 2, 1), 1);
    cr_assert_eq(formation_shard_for(shards, 1, 1), -1);
    cr_assert_eq(formation_shard_for(shards, 4, 0), -1);
}

/* ---- nodes that are replaced ----------------------------------------------------------------- */

/* One name of the node list: the node that has it in the cluster map, and perhaps a successor. */
static struct pod {
    const char *domain;
    unsigned shard;
    bool is_master, has_keys;
    int down_from, down_until; /* ticks in which the node of the cluster map is down */
    bool has_successor;        /* a new node answers under the name; the old one never returns */
    enum { NO_MEMBER, OWN_MEMBER, SUCCESSORS_MEMBER } member;
} pods[NODES_MAX];
static unsigned pod_count;
static int now, lease_until[NODES_MAX]; /* of each shard */
#define EACH_POD(p) for (struct pod *p = pods; p < pods + pod_count; p++)

static bool
runs(const struct pod *p)
{
    return now < p->down_from || (now >= p->down_until && !p->has_successor);
}

static bool
is_silent(const struct pod *p)
{
    return !runs(p) && now - p->down_from >= SILENT_TICKS;
}

static struct pod *
master_of(const struct pod *p)
{
    struct pod *master = pods;
    while (master->shard != p->shard || !master->is_master)
        master++;
    return master;
}

static unsigned
count_members(void)
{
    unsigned members = 0;
    EACH_POD(p) members += p->member != NO_MEMBER;
    return members;
}

static bool
etcd_answers(void)
{
    unsigned running = 0, lost = 0;
    EACH_POD(p)
    {
        running += p->member == SUCCESSORS_MEMBER || (p->member == OWN_MEMBER && runs(p));
        lost += p->member == OWN_MEMBER && p->has_successor && !runs(p);
    }
    EXPECT(2 * lost < count_members(), "the engine has lost its majority for good");
    return 2 * running > count_members();
}

static void
try_replacement(struct pod *p)
{
    struct pod *master = master_of(p);
    bool keys_are_left = false;
    struct predecessor_facts old = {.is_silent = is_silent(p),
        .etcd_is_weak = p->member == OWN_MEMBER,
        .has_other_primary = master != p && !is_silent(master),
        .all_replaced = true,
        .may_have_lease = now < lease_until[p->shard]};
    EACH_POD(q)
    {
        old.all_replaced &= q->shard != p->shard || q->has_successor || (runs(q) && !q->has_keys);
        keys_are_left |= q->shard == p->shard && q->has_keys && !q->has_successor;
    }
    enum succession step = formation_replace(&old);
    if (step == SUCCESSION_WAIT_FOR_ETCD)
        p->member = SUCCESSORS_MEMBER;
    if (step != SUCCESSION_REPLICATE && step != SUCCESSION_TAKE_SLOTS)
        return;
    EXPECT(!runs(p), "a node that lives is forgotten");
    EXPECT(p->member != OWN_MEMBER, "a node is ready while the engine misses its member");
    if (step == SUCCESSION_TAKE_SLOTS) {
        EXPECT(!keys_are_left, "a shard begins empty, though a node has its keys");
        EXPECT(!old.may_have_lease, "two masters answer");
        master->is_master = false;
    }
    p->is_master = p->has_keys = step == SUCCESSION_TAKE_SLOTS;
    p->has_successor = false;
    p->down_from = p->down_until = 0;
    p->member = p->member == NO_MEMBER ? NO_MEMBER : OWN_MEMBER;
}

static struct placement_step
next_move(void)
{
    struct placement_node nodes[NODES_MAX];
    EACH_POD(p)
    nodes[p - pods] = (struct placement_node){.domain = p->domain,
        .is_member = p->member != NO_MEMBER,
        .is_master = p->is_master,
        .is_up = !is_silent(p)};
    return placement_next(nodes, pod_count);
}

static void
act(struct pod *p)
{
    struct pod *master = master_of(p);
    struct placement_step move = next_move();
    if (p->is_master)
        lease_until[p->shard] = now + LEASE_TICKS;
    p->has_keys |= runs(master);
    if (p->has_keys && now >= lease_until[p->shard] && is_silent(master)) {
        master->is_master = false;
        p->is_master = true;
    }
    if (count_members() < PLACEMENT_MEMBERS && p->member == NO_MEMBER)
        p->member = OWN_MEMBER;
    else if (move.action != PLACEMENT_STAY && &pods[move.node] == p)
        p->member = move.action == PLACEMENT_JOIN ? OWN_MEMBER : NO_MEMBER;
}

static void
tick(void)
{
    now++;
    for (unsigned turn = 0; turn < pod_count / 2 && etcd_answers(); turn++) {
        struct pod *p = &pods[below(pod_count)];
        if (runs(p))
            act(p);
        if (p->has_successor)
            try_replacement(p);
    }
}

static void
await_ready(void)
{
    bool ready = false;
    for (int since = now; !ready; tick()) {
        EXPECT(now - since < HEAL_TICKS, "a node never becomes ready");
        ready = true;
        EACH_POD(p) ready &= runs(p) && !p->has_successor && p->has_keys;
    }
}

/* The old node may go on for a while: its machine was only cut off from the orchestrator. */
static void
replace(struct pod *p)
{
    p->has_successor = true;
    p->down_from = now + (below(4) ? 0 : (int)below(10));
}

/* Replaces one node. The other nodes of its shard that run no etcd member may be down or replaced
 * at the same time. */
static void
inject_fault(void)
{
    struct pod *first = &pods[below(pod_count)];
    unsigned kind = below(3);
    replace(first);
    EACH_POD(p)
    {
        if (p == first || p->shard != first->shard || p->member != NO_MEMBER)
            continue;
        if (kind == 1 && first->member == NO_MEMBER && next_move().action == PLACEMENT_STAY) {
            p->has_successor = true;
            p->down_from = now;
        } else if (kind == 2) {
            p->down_from = now;
            p->down_until = now + (int)below(60);
        }
    }
}

/* Checks that no other three nodes would be better etcd members. */
static void
expect_best_members(void)
{
    unsigned best = 0, own = 0;
    for (unsigned set = 0; set < 1u << pod_count; set++) {
        unsigned domains = 0, masters = 0, members = 0;
        if (__builtin_popcount(set) != PLACEMENT_MEMBERS)
            continue;
        EACH_POD(p)
        {
            if (!(set >> (p - pods) & 1))
                continue;
            domains |= 1u << (p->domain[0] - 'a');
            masters += p->is_master;
            members += p->member != NO_MEMBER;
        }
        unsigned score = 10 * (unsigned)__builtin_popcount(domains) + masters;
        best = score > best ? score : best;
        own = members == PLACEMENT_MEMBERS ? score : own;
    }
    EXPECT(count_members() == PLACEMENT_MEMBERS, "the engine has not three members");
    EXPECT(own == best, "the engine's members could be in better places");
}

static void
play_replacements(void)
{
    const char *domains[NODES_MAX];
    unsigned replicas = below(3), masters[NODES_MAX], machine_count = 1 + below(4);
    pod_count = (3 + below(2)) * (1 + replicas);
    now = 0;
    for (unsigned i = 0; i < pod_count; i++)
        domains[i] = machines[below(machine_count)];
    formation_assign(domains, pod_count, replicas, masters);
    for (unsigned i = 0; i < pod_count; i++) {
        pods[i] = (struct pod){.domain = domains[i],
            .shard = masters[i],
            .is_master = masters[i] == i,
            .has_keys = true,
            .member = i < PLACEMENT_MEMBERS ? OWN_MEMBER : NO_MEMBER};
        lease_until[i] = LEASE_TICKS;
    }
    for (int round = 0; round < 12; round++) {
        inject_fault();
        await_ready();
    }
    for (int rest = 0; rest < HEAL_TICKS; rest++)
        tick();
    expect_best_members();
}

Test(formation, all_disks_are_replaced_in_turn)
{
    play_seeds(play_replacements);
}

/* A random node has created the etcd cluster. If the others join in order of merit, only the first
 * member may have to move. */
static void
play_first_members(void)
{
    struct placement_node nodes[NODES_MAX];
    unsigned count = 3 + below(NODES_MAX - 2), founder = below(count), moves = 0;
    for (unsigned i = 0; i < count; i++)
        nodes[i] = (struct placement_node){.domain = machines[below(4)],
            .is_member = i == founder,
            .is_master = below(2),
            .is_up = true};
    for (unsigned members = 1; members < PLACEMENT_MEMBERS; members++) {
        unsigned best = count;
        for (unsigned i = 0; i < count; i++)
            if (!nodes[i].is_member &&
                (best == count ||
                    placement_merit(nodes, count, i) > placement_merit(nodes, count, best)))
                best = i;
        nodes[best].is_member = true;
    }
    for (struct placement_step s; (s = placement_next(nodes, count)).action != PLACEMENT_STAY;) {
        nodes[s.node].is_member = s.action == PLACEMENT_JOIN;
        moves += s.action == PLACEMENT_JOIN;
    }
    EXPECT(moves <= 1, "members have joined at the wrong nodes");
}

Test(formation, the_best_nodes_join_first)
{
    play_seeds(play_first_members);
}

/* ---- parsing the node list ------------------------------------------------------------------- */

Test(node_list, reads_names_ports_and_ranges)
{
    struct node_list list;
    cr_assert_null(node_list_read(&list, " kv-{9..10}.svc  [::1]:6379 10.0.0.1:60000 h:1@{7..8}"));
    const struct listed_node wanted[] = {
        {"kv-9.svc", 0}, {"kv-10.svc", 0}, {"::1", 16379}, {"10.0.0.1", 50000}, {"h", 7}, {"h", 8}};
    cr_assert_eq(list.count, 6);
    for (unsigned i = 0; i < list.count; i++) {
        cr_assert_str_eq(list.nodes[i].host, wanted[i].host);
        cr_assert_eq(list.nodes[i].bus, wanted[i].bus);
    }
    free(list.nodes);
}

Test(node_list, refuses_what_is_no_list)
{
    static const char *const wrong[] = {"a,b", "a:", "a:0", "a:65536", "a:1@", ":1", "::1", "[a]:1",
        "[::1", "a A", "a a:1", "a:1 a:2@10001", "a{", "a{1..}", "a{2..1}", "a{01..3}", "a{1..2",
        "a{1..2}{1..2}", "a{0..1000}", "a{0..99999999999}"};
    struct node_list list;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        cr_assert_not_null(node_list_read(&list, wrong[i]), "%s", wrong[i]);
        cr_assert_eq(list.count, 0);
    }
}
