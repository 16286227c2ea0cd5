/* test_tls_relay.c - two relays that face each other over TLS: all bytes arrive in both directions,
 * whoever stops reading stops the other side's writing, and ends are passed on behind the last byte. */
#include <criterion/criterion.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "replication/replica/tls_relay.h"

#define MUCH (8u << 20)

static struct ev_loop *loop;
static struct tls_relay *relay[2];
static int end[2]; /* the owners' */
static unsigned over;

static void
on_over(void *arg, struct tls_relay *t)
{
    (void)arg;
    (void)t;
    over++;
}

/* Without certificates. */
static SSL *
session(const SSL_METHOD *side)
{
    SSL_CTX *ctx = SSL_CTX_new(side);
    cr_assert(SSL_CTX_set_max_proto_version(ctx, TLS1_2_VERSION) == 1);
    cr_assert(SSL_CTX_set_cipher_list(ctx, "AECDH-AES128-SHA:@SECLEVEL=0") == 1);
    SSL_CTX_set_read_ahead(ctx, 1);
    SSL *ssl = SSL_new(ctx);
    SSL_CTX_free(ctx);
    return ssl;
}

static void
open_both(void)
{
    int wire[2];
    loop = ev_loop_new(EVFLAG_AUTO);
    signal(SIGPIPE, SIG_IGN); /* as the server does */
    cr_assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, wire) == 0);
    for (unsigned i = 0; i < 2; i++) {
        SSL *ssl = session(i ? TLS_client_method() : TLS_server_method());
        if (i)
            SSL_set_connect_state(ssl);
        else
            SSL_set_accept_state(ssl);
        relay[i] = tls_relay_open(loop, ssl, NULL, wire[i], &end[i], on_over, NULL);
        cr_assert(relay[i]);
    }
}

static void
turn(void)
{
    for (unsigned i = 0; i < 10; i++)
        ev_run(loop, EVRUN_NOWAIT);
}

/* Writes what is taken of the bytes from `at` on, whose values follow from their places. */
static size_t
write_some(int fd, size_t at, size_t to)
{
    unsigned char piece[10007];
    size_t n = to - at < sizeof piece ? to - at : sizeof piece;
    for (size_t i = 0; i < n; i++)
        piece[i] = (unsigned char)((at + i) % 251);
    ssize_t did = send(fd, piece, n, MSG_NOSIGNAL);
    cr_assert(did >= 0 || errno == EAGAIN);
    return did > 0 ? (size_t)did : 0;
}

/* Reads, and looks whether it is what was written. */
static size_t
read_some(int fd, size_t at)
{
    unsigned char piece[65536];
    ssize_t did = recv(fd, piece, sizeof piece, 0);
    cr_assert(did >= 0 || errno == EAGAIN);
    for (ssize_t i = 0; i < did; i++)
        cr_assert_eq(piece[i], (at + (size_t)i) % 251, "byte %zu", at + (size_t)i);
    return did > 0 ? (size_t)did : 0;
}

/* Until nothing moves any more. Returns how much one side takes that nobody reads. */
static size_t
fill(int fd)
{
    size_t at = 0, before;
    do {
        before = at;
        for (unsigned i = 0; i < 20; i++) {
            at += write_some(fd, at, MUCH);
            turn();
        }
    } while (at > before);
    return at;
}

Test(tls_relay, carries_both_ways)
{
    size_t written[2] = {0}, read[2] = {0};
    open_both();
    while (read[0] < MUCH || read[1] < MUCH) {
        for (unsigned i = 0; i < 2; i++) {
            written[i] += write_some(end[i], written[i], MUCH);
            read[i] += read_some(end[i], read[i]);
        }
        turn();
    }
    cr_assert(read[0] == MUCH && read[1] == MUCH && over == 0);
    cr_assert_str_empty(tls_relay_fault(relay[0]));
}

Test(tls_relay, waits_for_readers)
{
    open_both();
    size_t there = fill(end[0]), here = fill(end[1]);
    cr_assert(there < MUCH && here < MUCH, "%zu and %zu bytes were taken", there, here);
    for (unsigned i = 0; i < 2; i++)
        for (size_t at = 0, all = i ? there : here; at < all; turn())
            at += read_some(end[i], at);
}

Test(tls_relay, ends_behind_the_last_byte)
{
    char byte;
    open_both();
    size_t all = fill(end[0]), at = 0;
    cr_assert(all > 0);
    close(end[0]);
    for (turn(); at < all; turn())
        at += read_some(end[1], at);
    turn();
    cr_assert(recv(end[1], &byte, 1, 0) == 0, "the end does not arrive");
    cr_assert(over == 1);
    close(end[1]);
    turn();
    cr_assert(over == 2);
    tls_relay_close(relay[0]);
    tls_relay_close(relay[1]);
}

Test(tls_relay, tells_faults)
{
    char byte;
    int wire[2], clear;
    loop = ev_loop_new(EVFLAG_AUTO);
    cr_assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, wire) == 0);
    SSL *ssl = session(TLS_client_method());
    SSL_set_connect_state(ssl);
    struct tls_relay *t = tls_relay_open(loop, ssl, NULL, wire[0], &clear, NULL, NULL);
    cr_assert(t && write(clear, "secret", 6) == 6 && write(wire[1], "-ERR what?\r\n", 12) == 12);
    turn();
    cr_assert(recv(clear, &byte, 1, 0) == 0);
    cr_assert(strstr(tls_relay_fault(t), "no TLS response"), "%s", tls_relay_fault(t));
    char said[65536];
    ssize_t n = recv(wire[1], said, sizeof said, 0);
    cr_assert(n > 0 && !memmem(said, (size_t)n, "secret", 6));
    close(clear);
    tls_relay_close(t);
}
