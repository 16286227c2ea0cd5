/* test_store.c - a real etcd of two members: what it says when it refuses, and that a member that
 * is alone confirms nothing. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <ev.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sentinel/etcd/store.h"

#define START_S 60
#define ASK_MS 30000
#define ALONE_MS 3000 /* so long a member that is alone is asked in vain */

/* Two for each member: for clients, and for the other member. */
static int ports[4];
static pid_t member[2];
static char dir[] = "/tmp/kvstash-test-XXXXXX";
static struct ev_loop *loop;
static struct store *store;

static struct {
    enum store_result result;
    long status;
    char why[256];
} got;

static bool
is_free(int port)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    a.sin_port = htons((uint16_t)port);
    bool is = bind(fd, (struct sockaddr *)&a, sizeof a) == 0;
    close(fd);
    return is;
}

/* As free_port of tests/lib/harness.py: no client's connection takes it, and no other test while this
 * one keeps the mark. */
static int
free_port(void)
{
    for (;;) {
        struct sockaddr_un a = {.sun_family = AF_UNIX};
        int port = 10000 + (int)(random() % 10000), mark = socket(AF_UNIX, SOCK_STREAM, 0);
        int len = sprintf(a.sun_path + 1, "kvstash-test-%d", port);
        socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
        if (bind(mark, (struct sockaddr *)&a, size) == 0 && is_free(port))
            return port;
        close(mark);
    }
}

static void
take_ports(void)
{
    srandom((unsigned)getpid());
    for (int i = 0; i < 4; i++)
        ports[i] = free_port();
}

static void
start(int i)
{
    char words[7][160];
    const char *const url = "http://127.0.0.1";
    snprintf(words[0], sizeof words[0], "--name=m%d", i);
    snprintf(words[1], sizeof words[1], "--data-dir=%s/%d", dir, i);
    snprintf(words[2], sizeof words[2], "--listen-client-urls=%s:%d", url, ports[2 * i]);
    snprintf(words[3], sizeof words[3], "--advertise-client-urls=%s:%d", url, ports[2 * i]);
    snprintf(words[4], sizeof words[4], "--listen-peer-urls=%s:%d", url, ports[2 * i + 1]);
    snprintf(
        words[5], sizeof words[5], "--initial-advertise-peer-urls=%s:%d", url, ports[2 * i + 1]);
    snprintf(words[6], sizeof words[6], "--initial-cluster=m0=%s:%d,m1=%s:%d", url, ports[1], url,
        ports[3]);
    member[i] = fork();
    cr_assert(member[i] >= 0);
    if (member[i] > 0)
        return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    int log = open("/dev/null", O_WRONLY);
    dup2(log, STDOUT_FILENO);
    dup2(log, STDERR_FILENO);
    execlp(
        "etcd", "etcd", words[0], words[1], words[2], words[3], words[4], words[5], words[6], NULL);
    _exit(127);
}

static void
end(int i)
{
    kill(member[i], SIGKILL);
    waitpid(member[i], NULL, 0);
}

static void
told(void *arg, const struct store_answer *a)
{
    (void)arg;
    got.result = a->result;
    snprintf(got.why, sizeof got.why, "%s", a->why ? a->why : "");
    ev_break(loop, EVBREAK_ALL);
}

static void
called(void *arg, long status, const json_t *answer, const char *why)
{
    (void)arg;
    (void)answer;
    got.status = status;
    snprintf(got.why, sizeof got.why, "%s", why);
    ev_break(loop, EVBREAK_ALL);
}

static enum store_result
write_key(void)
{
    struct store_txn *t = store_begin(store);
    store_put(t, "a", json_pack("{s:i}", "n", 1));
    store_send(t, ASK_MS, told, NULL);
    ev_run(loop, 0);
    return got.result;
}

/* Is the key as it is when nobody has written it? */
static enum store_result
compare(const char *key, long ask_ms)
{
    struct store_txn *t = store_begin(store);
    store_if(t, key, 0);
    store_send(t, ask_ms, told, NULL);
    ev_run(loop, 0);
    return got.result;
}

Test(store, asks_a_majority, .timeout = 3 * START_S)
{
    char url[64], command[64];
    cr_assert(mkdtemp(dir));
    take_ports();
    start(0);
    start(1);
    loop = ev_default_loop(0);
    struct http *http = http_open(loop);
    snprintf(url, sizeof url, "http://127.0.0.1:%d", ports[0]);
    store = store_open(http, url, "/test/", NULL);
    for (int i = 0; i < 10 * START_S && write_key() != STORE_DONE; i++)
        usleep(100000);
    cr_assert_eq(got.result, STORE_DONE, "%s", got.why);
    cr_expect_eq(compare("a", ASK_MS), STORE_REFUSED);
    cr_expect_eq(compare("b", ASK_MS), STORE_DONE);

    store_call(
        store, "/v3/cluster/member/promote", json_pack("{s:s}", "ID", "1"), ASK_MS, called, NULL);
    ev_run(loop, 0);
    cr_expect_neq(got.status, 200);
    cr_expect_str_eq(got.why, "etcdserver: member not found");
    store_call(store, "/v3/nothing", json_object(), ASK_MS, called, NULL);
    ev_run(loop, 0);
    cr_expect_eq(got.status, 404);
    cr_expect(strlen(got.why) > 0);

    end(1); /* what the other one still has may be old */
    cr_expect_eq(compare("b", ALONE_MS), STORE_UNKNOWN);
    cr_expect_eq(compare("a", ALONE_MS), STORE_UNKNOWN);
    end(0);
    store_close(store);
    http_close(http);
    snprintf(command, sizeof command, "rm -r %s", dir);
    cr_expect_eq(system(command), 0);
}
