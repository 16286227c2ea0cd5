/* test_cluster_text.c - maps of a cluster: read from text, written again, and what follows from them. */
#include <criterion/criterion.h>
#include <string.h>

#include "replication/cluster/cluster_text.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define C "cccccccccccccccccccccccccccccccccccccccc"
#define D "dddddddddddddddddddddddddddddddddddddddd"
#define REST " - 0 0 1 connected"

static struct cluster_map_sh map; /* too large for the stack */

static void
read_text(const char *text)
{
    char error[CLUSTER_ERROR_MAX] = "";
    cr_assert(cluster_text_read(&map, text, strlen(text), error), "%s", error);
}

static const char whole[] = C
    " ::1:7002@17002,,tls-port=7102 slave " A " 3 4 9 connected\n" A
    " 10.0.0.1:7000@17000,one.example,shard-id=" D
    " myself,master - 0 0 5 connected 0 2-5 9 [4->-" B "] [7-<-" B "]\n"
    "\n" B " 10.0.0.2:7001@17001 master,fail? - 1 2 6 disconnected 6-8 10-16383\r\n"
    "vars currentEpoch 12 lastVoteEpoch 0\n";

static void
check_whole(void)
{
    cr_assert(map.nodes == 3 && map.myself == 1 && map.epoch == 12 && map.masters == 2);
    cr_assert(map.assigned == CLUSTER_SLOTS - 1 && map.pfail == 3 + 16374 && map.fail == 0);
    cr_assert_str_eq(map.node[0].ip, "::1");
    cr_assert(map.node[0].port == 7002 && map.node[0].tls_port == 7102 && map.node[0].master == 1);
    cr_assert_str_eq(map.node[1].host, "one.example");
    cr_assert_str_eq(map.node[1].shard, D);
    cr_assert(map.node[1].slots == 6 && map.node[1].replica == 0 && map.node[1].replicas == 1);
    cr_assert(map.owner[1] == CLUSTER_NOBODY && map.owner[7] == 2 && map.other[7] == 2);
    cr_assert_eq(map.own[0], 1u << 0 | 1u << 2 | 1u << 3 | 1u << 5 | 1u << 9, "4 moves");
    cr_assert_eq(cluster_map_find(&map, "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB", 40), 2);
}

/* What is written makes the same map again. */
Test(cluster_text, there_and_back)
{
    struct buf text;
    read_text(whole);
    check_whole();
    buf_init(&text);
    cluster_text_write(&map, &text);
    buf_append(&text, "", 1);
    read_text(buf_head(&text));
    check_whole();
    buf_destroy(&text);
}

Test(cluster_text, a_replica_has_the_marks_of_its_primary)
{
    static const char replica[] = A " 1.2.3.4:1@2,migrating,tls-port=0,migrating=4:" C
                                    " myself,slave " B " 0 0 1 connected\n";
    struct buf text;
    buf_init(&text);
    buf_printf(&text, "%s" B " :1@2 master" REST " 0-9\n" C " :1@2 master" REST "%c", replica, 0);
    read_text(buf_head(&text));
    cr_assert(map.other[4] == 2 && map.other[0] == CLUSTER_NOBODY);
    buf_clear(&text, SIZE_MAX);
    cluster_text_write(&map, &text);
    cr_assert(memcmp(buf_head(&text), replica, strlen(replica)) == 0);
    buf_destroy(&text);
}

Test(cluster_text, a_line_for_clients)
{
    struct buf text;
    read_text(whole);
    buf_init(&text);
    cluster_text_node(&map, 1, "192.0.2.1", 1, "one.example", &text);
    buf_append(&text, "", 1);
    cr_assert_str_eq(buf_head(&text),
        A " 192.0.2.1:1@17000,one.example myself,master - 0 0 5 connected 0 2-5 9 [4->-" B
          "] [7-<-" B "]");
    buf_destroy(&text);
}

Test(cluster_text, mistakes)
{
    static const struct {
        const char *text, *error;
    } cases[] = {
        {"", "line 0: no node is 'myself'"},
        {A "\n", "line 1: the address is missing"},
        {A " 1.2.3.4\n", "line 1: an address must have the form ip:port@bus-port: '1.2.3.4'"},
        {A " 1.2.3.4:99999@1 master", "line 1: a port must be a number up to 65535: '99999'"},
        {A " 1.2.3.4:1@2 myself,boss - 0 0 1 connected", "line 1: unknown flag: 'boss'"},
        {A " 1.2.3.4:1@2 myself,master,slave - 0 0 1 connected",
            "line 1: the node is flagged both master and slave"},
        {A " 1.2.3.4:1@2 myself,master - 0 0 -1 connected",
            "line 1: the epoch must be a non-negative integer, not '-1'"},
        {A " 1.2.3.4:1@2 myself,master - 0 0 1 there", "line 1: invalid link state: 'there'"},
        {A " 1.2.3.4:1@2 myself,slave " B " 0 0 1 connected",
            "line 1: there is no node with this id: '" B "'"},
        {A " 1.2.3.4:1@2 myself,slave " A " 0 0 1 connected",
            "line 1: the node is a replica of itself"},
        {A " 1.2.3.4:1@2 myself,master" REST "\n" A " 1.2.3.4:1@2 master" REST,
            "line 2: duplicate node: '" A "'"},
        {A " 1.2.3.4:1@2 myself,master" REST "\n" B " 1.2.3.4:1@2 myself,master" REST,
            "line 2: a second node is 'myself'"},
        {A " 1.2.3.4:1@2 myself - 0 0 1 connected 5-4", "line 1: invalid slot range from 5 to 4"},
        {A " 1.2.3.4:1@2 myself - 0 0 1 connected 5 4-6", "line 1: the slot 5 has two owners"},
        {A " 1.2.3.4:1@2 myself - 0 0 1 connected [5->-" A "]",
            "line 1: a slot must migrate from its owner to a different node: '[5->-" A "]'"},
        {A " 1.2.3.4:1@2 myself - 0 0 1 connected [5",
            "line 1: a migrating slot must have the form "
            "[slot->-id] or [slot-<-id]: '[5'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char error[CLUSTER_ERROR_MAX] = "";
        cr_assert_not(
            cluster_text_read(&map, cases[i].text, strlen(cases[i].text), error), "%zu", i);
        cr_assert_str_eq(error, cases[i].error);
    }
}

Test(cluster_text, too_many_nodes)
{
    struct buf text;
    char error[CLUSTER_ERROR_MAX];
    buf_init(&text);
    for (unsigned i = 0; i <= CLUSTER_NODES_MAX; i++) {
        if (i == CLUSTER_NODES_MAX)
            cr_assert(
                cluster_text_read(&map, buf_head(&text), buf_pending(&text), error), "%s", error);
        buf_printf(&text, "%040x 10.0.0.1:7000@17000 %s - 0 0 1 connected %u\n", i,
            i ? "master" : "myself,master", i);
    }
    cr_assert_not(cluster_text_read(&map, buf_head(&text), buf_pending(&text), error));
    cr_assert_str_eq(error, "line 1001: there are more than 1000 nodes");
    buf_destroy(&text);
}
