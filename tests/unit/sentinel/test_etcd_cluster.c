/* test_etcd_cluster.c - when a sentinel gives its etcd cluster up, and what it does with that one's
 * answers.
 *
 * A socket of the test stands for the etcd cluster.
 */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <ev.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/etcd/legacy_ports.h"
#include "sentinel/groups/consensus.h"

#define PORT 26379 /* nobody listens there: it names the etcd cluster's folder */
#define LONG_MS 11000

/* The key /kvstash/engine, with {"members":[{"id":"x","client":"http://127.0.0.1:1"}]}. */
static const char record[] =
    "{\"header\":{\"cluster_id\":\"1\",\"revision\":\"5\"},\"succeeded\":true,\"responses\":[{"
    "\"response_range\":{\"kvs\":[{\"key\":\"L2t2c3Rhc2gvZW5naW5l\",\"mod_revision\":\"5\","
    "\"value\":\"eyJtZW1iZXJzIjpbeyJpZCI6IngiLCJjbGllbnQiOiJodHRwOi8vMTI3LjAuMC4xOjEifV19\"}]}}]}";

static char dir[] = "/tmp/kvstash-test-XXXXXX";
static struct sentinel s = {.settings = {.port = PORT}};
static struct etcd_cluster *e;
static int listener, asker = -1;

/* Returns the port. */
static int
listen_somewhere(void)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    listener = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert(bind(listener, (struct sockaddr *)&a, sizeof a) == 0 && listen(listener, 1) == 0);
    cr_assert(getsockname(listener, (struct sockaddr *)&a, &(socklen_t){sizeof a}) == 0);
    return ntohs(a.sin_port);
}

/* The sentinel has used the etcd cluster before, and has no member of it. */
static void
begin(void)
{
    char path[128];
    cr_assert(mkdtemp(dir));
    snprintf(s.settings.file, sizeof s.settings.file, "%s/sentinel.conf", dir);
    snprintf(path, sizeof path, "%s/kvstash-sentinel-%d", dir, PORT);
    cr_assert(mkdir(path, 0700) == 0);
    snprintf(path, sizeof path, "%s/kvstash-sentinel-%d/engine.json", dir, PORT);
    FILE *f = fopen(path, "we");
    cr_assert(f);
    fprintf(f, "{\"urls\":\"http://127.0.0.1:%d\"}", listen_somewhere());
    fclose(f);
    s.loop = ev_loop_new(0);
    consensus_open(&s);
    e = etcd_of(&s);
    e->is_good = true; /* so nobody asks for its version */
}

static void
end(void)
{
    consensus_close(&s);
    ev_loop_destroy(s.loop);
    close(listener);
    if (asker >= 0)
        close(asker);
    etcd_process_delete_dir(dir);
}

TestSuite(etcd, .init = begin, .fini = end);

static void
answer(struct ev_loop *loop, ev_io *io, int events)
{
    (void)loop;
    (void)io;
    (void)events;
    asker = accept(listener, NULL, NULL);
    dprintf(asker, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s",
        strlen(record), record);
}

/* Until the sentinel's question has ended. */
static void
let_etcd_answer(void)
{
    ev_io io;
    ev_io_init(&io, answer, listener, EV_READ);
    ev_io_start(s.loop, &io);
    ev_unref(s.loop);
    ev_run(s.loop, 0);
    ev_ref(s.loop);
    ev_io_stop(s.loop, &io);
}

Test(etcd, an_answer_of_an_etcd_that_was_given_up_does_not_count)
{
    consensus_turn(&s); /* it asks */
    e->needs_new_id = true;
    consensus_turn(&s);
    cr_assert_null(e->store);
    let_etcd_answer();
    cr_expect_null(e->record);
    cr_expect_not(consensus_is_fresh(&s));
}

/* A copy of this sentinel speaks, from a lower address. */
static void
hear_twin(void)
{
    s.settings.announce_ip = (char[]){"127.0.0.2"};
    advert_duplicate_id(&s, "127.0.0.1", PORT);
    s.settings.announce_ip = NULL;
}

Test(etcd, of_two_twins_that_both_stay_the_one_with_the_higher_address_yields)
{
    hear_twin();
    cr_expect_not(e->needs_new_id);
    e->duplicate_since_ms -= LONG_MS;
    hear_twin();
    cr_expect(e->needs_new_id);
}

/* The first copy has taken a new ID long ago, and the next one is about to. */
Test(etcd, each_copy_gets_its_time_to_yield)
{
    hear_twin();
    e->duplicate_since_ms -= LONG_MS;
    e->duplicate_seen_ms -= LONG_MS;
    hear_twin();
    cr_expect_not(e->needs_new_id);
}

/* Does the sentinel poll etcd's members, when it has learned that one has this peer URL? */
static bool
polls_members(const char *url)
{
    json_t *list = json_pack("[{s:[s]}, {s:[s]}]", "peerURLs", "unix://a:1", "peerURLs", url);
    legacy_ports_try_without(&s);
    legacy_ports_take_members(&s, list);
    legacy_ports_try_without(&s);
    json_decref(list);
    return s.members != NULL;
}

Test(etcd, members_without_ports_are_not_polled)
{
    cr_expect_not(polls_members("unix://b:1"));
    cr_expect(e->reaches, "a member may not have saved yet that it has given up its ports");
}

Test(etcd, all_members_are_polled_while_one_has_ports)
{
    cr_expect(polls_members("https://127.0.0.1:1"));
    cr_expect_not(e->reaches);
}
