/* test_tunnel.c - a tunnel sends no late request for a client that has closed, and serves all others.
 * The sockets are real ones on 127.0.0.1. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "sentinel/forward/tunnel.h"

#define LARGE (1u << 20) /* more than the tunnel and its socket take while it waits */
#define PATIENCE_MS 60000

static struct ev_loop *loop;
static struct tunnel_list tunnels;
static _Atomic unsigned count = 1;
static struct tunnel *tunnel;
static int client, primary_port, primary = -1;
static char request[LARGE];

static int
listen_anywhere(int backlog)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    cr_assert(bind(fd, (struct sockaddr *)&at, sizeof at) == 0 && listen(fd, backlog) == 0);
    return fd;
}

static int
connect_to(int listener)
{
    struct sockaddr_in at;
    socklen_t size = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    cr_assert(getsockname(listener, (struct sockaddr *)&at, &size) == 0);
    cr_assert(connect(fd, (struct sockaddr *)&at, size) == 0 || errno == EINPROGRESS);
    return fd;
}

/* Runs the tunnel until the condition holds. */
#define RUN_UNTIL(condition)                                                                       \
    for (int64_t end_ms = clock_ms() + PATIENCE_MS; !(condition); poll(NULL, 0, 1)) {              \
        cr_assert(clock_ms() < end_ms, "never: " #condition);                                      \
        ev_run(loop, EVRUN_NOWAIT);                                                                \
    }

static int
accept_from(int listener)
{
    int fd;
    RUN_UNTIL((fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0);
    return fd;
}

static void
begin(void)
{
    loop = ev_loop_new(EVFLAG_NOENV);
    int port = listen_anywhere(1);
    primary_port = listen_anywhere(0);
    client = connect_to(port);
    tunnel = tunnel_open(&tunnels, accept_from(port), -1);
    tunnel->count = &count;
    tunnel_attach(tunnel, loop);
    close(port);
}

static void
end(void)
{
    if (count > 0)
        tunnel_close(tunnel);
    ev_loop_destroy(loop);
}

TestSuite(tunnel, .init = begin, .fini = end);

static void
name_primary(void)
{
    tunnel_detach(tunnel);
    tunnel_connect(tunnel, connect_to(primary_port));
    tunnel_attach(tunnel, loop);
}

/* Returns how much the client's socket has taken. */
static size_t
send_request(size_t size)
{
    setsockopt(client, SOL_SOCKET, SO_SNDBUF, &(int){LARGE}, sizeof(int));
    ssize_t n = send(client, request, size, 0);
    cr_assert(n > 0);
    return (size_t)n;
}

static size_t
send_early(size_t size)
{
    size_t n = send_request(size);
    RUN_UNTIL(buf_pending(&tunnel->primary.unsent) > 0);
    return n;
}

static void
close_sending_half(void)
{
    shutdown(client, SHUT_WR);
    cr_assert(poll(&(struct pollfd){tunnel->client.fd, POLLRDHUP, 0}, 1, PATIENCE_MS) == 1);
}

/* Returns how many bytes the primary gets, up to `most`. */
static size_t
receive(size_t most)
{
    size_t got = 0;
    ssize_t n = 1;
    primary = accept_from(primary_port);
    for (; got < most && n > 0; got += n > 0 ? (size_t)n : 0)
        RUN_UNTIL((n = recv(primary, request, sizeof request, 0)) >= 0 || errno != EAGAIN);
    return got;
}

static void
expect_reply(const char *begins)
{
    char reply[256] = "";
    RUN_UNTIL(recv(client, reply, sizeof reply - 1, 0) >= 0);
    cr_assert(strncmp(reply, begins, strlen(begins)) == 0, "the reply is '%s'", reply);
}

static void
expect_served(size_t size)
{
    cr_assert_eq(receive(size), size);
    cr_assert_eq(send(primary, "+OK\r\n", 5, 0), 5);
    expect_reply("+OK\r\n");
}

Test(tunnel, a_client_that_waits_is_served)
{
    size_t size = send_early(LARGE);
    name_primary();
    expect_served(size);
}

Test(tunnel, after_its_first_reply_it_may_close_its_sending_half)
{
    send_early(10);
    name_primary();
    expect_served(10);
    send_request(10);
    close_sending_half();
    RUN_UNTIL(recv(primary, request, sizeof request, 0) == 10);
}

Test(tunnel, with_a_primary_a_client_may_close_its_sending_half_at_once)
{
    name_primary();
    send_request(10);
    close_sending_half();
    expect_served(10);
}

Test(tunnel, a_client_that_closes_while_it_waits_gets_an_error)
{
    send_early(10);
    close_sending_half();
    name_primary();
    cr_assert_eq(receive(10), 0);
    expect_reply("-MASTERDOWN ");
}

Test(tunnel, a_large_request_of_a_closed_client_does_not_arrive_whole)
{
    size_t size = send_early(LARGE);
    close(client);
    name_primary();
    cr_assert_lt(receive(size), size);
}

/* The primary's full queue drops the first attempt to connect, as a broken network would. */
Test(tunnel, a_slow_connection_sends_nothing_for_a_closed_client)
{
    int other = connect_to(primary_port);
    cr_assert(poll(&(struct pollfd){primary_port, POLLIN, 0}, 1, PATIENCE_MS) == 1);
    name_primary();
    send_early(10);
    close_sending_half();
    close(accept_from(primary_port));
    cr_assert_eq(receive(10), 0);
    close(other);
}
