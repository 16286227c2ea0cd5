/* test_stored_map.c - a cluster's nodes and slots, as JSON and as Redis's nodes.conf. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/stored_map.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

static void
add(struct stored_map *r, const char *id, const char *group)
{
    struct stored_node n = {.ip = "10.0.0.1", .port = 7000, .bus = 17000};
    memcpy(n.id, id, sizeof n.id);
    memcpy(n.group, group, sizeof n.group);
    stored_map_put(r, &n);
}

/* A has the slots 0 to 9, and 7 is on its way to B. */
static struct stored_map
example(void)
{
    struct stored_map r = {0};
    add(&r, A, A);
    add(&r, B, B);
    for (int slot = 0; slot < 10; slot++)
        stored_map_assign(&r, slot, A);
    stored_map_mark(&r, 7, A, B, false);
    stored_map_mark(&r, 7, B, A, true);
    return r;
}

Test(roster, json_keeps_all)
{
    struct stored_map r = example(), copy = {0};
    stored_map_forget(&r, B);
    json_t *value = stored_map_json(&r);
    cr_assert(stored_map_parse(&copy, value, 5));
    cr_assert(copy.revision == 5 && stored_map_is_same(&r, &copy));
    cr_assert_str_eq(stored_map_owner(&copy, 9), A);
    cr_assert_null(stored_map_owner(&copy, 10));
    cr_assert_str_eq(stored_map_find_mark(&copy, 7, B)->other, A);
    json_decref(value);
    stored_map_clear(&r);
    stored_map_clear(&copy);
}

Test(roster, a_bad_one_changes_nothing)
{
    static const char *const bad[] = {"{}", "{\"nodes\": {\"x\": {}}}",
        "{\"nodes\": {}, \"slots\": {\"" A "\": \"16384\"}}",
        "{\"nodes\": {}, \"slots\": {\"" A "\": \"5-1\"}}",
        "{\"nodes\": {}, \"marks\": {\"-1 " A "\": {\"other\": \"" B "\"}}}",
        "{\"nodes\": {}, \"leftovers\": {\"" A "\": \"16384\"}}"};
    struct stored_map r = example(), before = example();
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        json_t *value = json_loads(bad[i], 0, NULL);
        cr_assert_not_null(value);
        cr_assert_not(stored_map_parse(&r, value, 1), "%s", bad[i]);
        json_decref(value);
    }
    cr_assert(stored_map_is_same(&r, &before));
    stored_map_clear(&r);
    stored_map_clear(&before);
}

Test(roster, slots_stay_until_the_last_node_of_a_group_goes)
{
    struct stored_map r = example();
    add(&r, B, A);
    stored_map_remove(&r, A);
    cr_assert(stored_map_count_slots(&r, A) == 10 && stored_map_shard_size(&r, A) == 1);
    stored_map_remove(&r, B);
    cr_assert(stored_map_count_slots(&r, A) == 0 && r.marked == 0);
    stored_map_clear(&r);
}

Test(roster, an_owner_ends_the_move)
{
    struct stored_map r = example();
    struct buf b;
    buf_init(&b);
    stored_map_assign(&r, 7, B);
    cr_assert(r.marked == 0);
    stored_map_write_slots(&r, A, &b);
    cr_assert(b.len == strlen(" 0-6 8-9") && memcmp(b.data, " 0-6 8-9", b.len) == 0);
    buf_destroy(&b);
    stored_map_clear(&r);
}

Test(roster, leftovers_last_until_the_group_has_the_slot)
{
    struct stored_map r = example(), copy = {0};
    cr_assert_null(stored_map_leftovers(&r, B));
    for (unsigned slot = 3; slot < 6; slot++)
        stored_map_add_leftover(&r, B, slot);
    json_t *value = stored_map_json(&r);
    cr_assert(stored_map_parse(&copy, value, 1) && stored_map_is_same(&r, &copy));
    stored_map_assign(&copy, 3, B);
    stored_map_assign(&copy, 4, A);
    stored_map_drop_leftover(&copy, B, 5);
    const struct slot_set *left = stored_map_leftovers(&copy, B);
    cr_assert(slot_set_count(left) == 1 && slot_set_has(left, 4));
    stored_map_remove(&copy, B);
    cr_assert_null(stored_map_leftovers(&copy, B));
    json_decref(value);
    stored_map_clear(&r);
    stored_map_clear(&copy);
}

/* What a redis-server of a cluster has left. */
Test(nodes_conf, a_redis_servers_file_gives_id_and_slots)
{
    static const char text[] = B
        " 10.0.0.2:7001@17001 master - 0 1797883116147 2 connected 5461-16383\n" A
        " 10.0.0.1:7000@17000 myself,master - 0 0 3 connected 0-5459 5460 [93->-" B "]\n"
        "vars currentEpoch 3 lastVoteEpoch 0\n";
    char path[] = "/tmp/kvstash-nodes-XXXXXX", why[256] = "";
    static struct sentinel s;
    static struct node n;
    int fd = mkstemp(path);
    cr_assert(write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    close(fd);
    s.node = &n;
    cr_assert(nodes_conf_read(&s, path, why, sizeof why), "%s", why);
    cr_assert_str_eq(s.id, A);
    cr_assert_str_eq(n.self.ip, "10.0.0.1");
    cr_assert(n.epoch == 3 && stored_map_count_slots(&n.map, A) == 5461);
    unlink(path);
    stored_map_clear(&n.map);
}

static char places[256];

static void
note_place(struct sentinel *s, const char *host, int port)
{
    size_t n = strlen(places);
    (void)s;
    snprintf(places + n, sizeof places - n, "<%s %d>", host, port);
}

/* Lines of Redis 7.0, of 7.2 with and without a name, of a node without an address, and a cut one. */
Test(nodes_conf, the_file_tells_where_other_nodes_were)
{
    static const char *const addresses[] = {"10.0.0.2:7001@17001", "10.0.0.3:7002@17002,db3",
        "::2:7003@17003,,tls-port=0", "10.0.0.4:7004@17004,db4,tls-port=0", ":0@0"};
    char path[] = "/tmp/kvstash-nodes-XXXXXX";
    static struct node n;
    static struct sentinel s = {.node = &n};
    int fd = mkstemp(path);
    dprintf(fd, A " 10.0.0.1:7000@17000,db1 myself,master - 0 0 3 connected 0-5459\r\n");
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
        dprintf(fd, B " %s master - 0 0 2 connected\r\n", addresses[i]);
    dprintf(fd, "vars currentEpoch 3 lastVoteEpoch 0\n" B " 10.0.0.9:70");
    close(fd);
    n.map_file = path;
    nodes_conf_each_other(&s, note_place);
    unlink(path);
    nodes_conf_each_other(&s, note_place); /* a missing file names nobody */
    cr_assert_str_eq(places,
        "<10.0.0.2 17001>< 17001><10.0.0.3 17002><db3 17002><::2 17003>< 17003>"
        "<10.0.0.4 17004><db4 17004>< 0>< 0>");
}

/* Else it would pass for the other one in the list of replicas that may lead. */
Test(roster, a_node_loses_its_previous_address_to_another_one_of_its_group)
{
    static struct stored_map r, copy;
    struct stored_node moved = {.id = A, .group = A, .ip = "::2", .former_ip = "::1", .port = 7};
    struct stored_node next = {.id = B, .group = B, .ip = "::1", .former_ip = "::3", .port = 7};
    stored_map_put(&r, &moved);
    stored_map_put(&r, &next);
    stored_map_claim_address(&r, &next);
    json_t *value = stored_map_json(&r);
    cr_assert(stored_map_parse(&copy, value, 1));
    cr_assert_str_eq(stored_map_find(&copy, A)->former_ip, "::1", "another group's node has it");
    stored_map_move(&copy, B, A);
    cr_assert_str_eq(stored_map_find(&copy, A)->former_ip, "");
    cr_assert_str_eq(stored_map_find(&copy, B)->former_ip, "");
    json_decref(value);
    stored_map_clear(&r);
    stored_map_clear(&copy);
}
