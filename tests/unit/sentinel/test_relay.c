/* test_relay.c - a relay spends no TLS handshake on a client that has given up. A socket on
 * 127.0.0.1 stands for the other sentinel. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "sentinel/etcd/relay.h"

#define OTHER_ID "other"
#define TLS_HANDSHAKE 22 /* the first byte of such a record */

static struct relay_self self = {.id = "own"};
static struct relays *relays;
static int client, other;

static int
listen_as_other_sentinel(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct endpoint place;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert(bind(fd, (struct sockaddr *)&at, sizeof at) == 0 && listen(fd, 1) == 0);
    cr_assert(getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof at}) == 0);
    cr_assert(endpoint_set(&place, "127.0.0.1", ntohs(at.sin_port), false) == ENDPOINT_OK);
    relays_set_addresses(relays, OTHER_ID, &place, 1);
    return fd;
}

static int
connect_to_relay(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    socklen_t size = sizeof at;
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    /* the kernel chooses a name */
    cr_assert(bind(listener, (struct sockaddr *)&at, sizeof at.sun_family) == 0);
    cr_assert(listen(listener, 1) == 0);
    cr_assert(getsockname(listener, (struct sockaddr *)&at, &size) == 0);
    relays_listen(relays, listener, OTHER_ID, RELAY_CLIENT);
    cr_assert(connect(fd, (struct sockaddr *)&at, size) == 0);
    return fd;
}

/* Afterwards the client has sent a request, and the relay waits for the other sentinel's answer. */
static void
begin(void)
{
    char command[256] = "";
    self.etcd_tls = SSL_CTX_new(TLS_method());
    relays = relays_open(&self);
    int listener = listen_as_other_sentinel();
    client = connect_to_relay();
    cr_assert(write(client, "GET", 3) == 3);
    other = accept(listener, NULL, NULL);
    close(listener);
    for (size_t n = 0; !strstr(command, "TLS\r\n"); n++)
        cr_assert(n + 1 < sizeof command && read(other, command + n, 1) == 1);
}

static void
end(void)
{
    relays_close(relays);
    SSL_CTX_free(self.etcd_tls);
}

TestSuite(relay, .init = begin, .fini = end);

/* Returns the first byte that the relay then sends; -1: it closes the connection. */
static int
answer_relay(void)
{
    unsigned char byte;
    cr_assert(write(other, "+OK\r\n", 5) == 5);
    return read(other, &byte, 1) == 1 ? byte : -1;
}

Test(relay, a_client_that_waits_gets_a_handshake)
{
    cr_expect_eq(answer_relay(), TLS_HANDSHAKE);
}

Test(relay, a_client_that_has_given_up_gets_none)
{
    char why[WIRE_WHY];
    close(client);
    cr_expect_eq(answer_relay(), -1);
    cr_expect_eq(relays_failed(relays, OTHER_ID, why), 0, "the other sentinel has answered");
}
