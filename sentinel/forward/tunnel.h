/* tunnel.h - one client of leader-port, and its connection to the primary.
 *
 * The bytes pass unchanged, TLS too. A tunnel reads from one socket only while the other one has
 * taken everything, so it holds at most one read for each direction, and no buffer while it is
 * idle. A client that has closed its sending half still gets its replies.
 *
 * Requests are late if they had to wait for a primary, or for a connection to it. Their client may
 * have given up, and written newer values over another connection. TCP does not tell such a client
 * from one that has only closed its sending half, so both get an error, and the primary nothing
 * more.
 *
 * A tunnel is attached to one thread's loop, or detached. Only a detached one may be changed from
 * outside, or go to another thread or process.
 *
 * Process: forwarder. Locks: none. Fails: the tunnel closes itself.
 */
#ifndef KVSTASH_SENTINEL_TUNNEL_H
#define KVSTASH_SENTINEL_TUNNEL_H

#include <ev.h>
#include <stdint.h>
#include <sys/queue.h>

#include "lib/base/buf.h"

#define TUNNEL_READ_BYTES 65536u

struct tunnel_side {
    int fd;            /* owned; -1: the tunnel still waits for a primary */
    struct buf unsent; /* for this socket; at most TUNNEL_READ_BYTES */
    ev_io io;
};

struct tunnel {
    LIST_ENTRY(tunnel) link;
    struct tunnel_side client, primary;
    bool client_ended;   /* the tunnel reads no more requests */
    bool is_connecting;  /* the connection to the primary has taken no byte yet */
    bool is_late;        /* its first requests are late, and the primary has not replied yet */
    int64_t deadline_ms; /* it closes at this time (clock_ms); 0: never */
    ev_timer timer;
    struct ev_loop *loop;    /* NULL: it is detached */
    _Atomic unsigned *count; /* of the attached tunnels of its thread; closing lowers it */
};
LIST_HEAD(tunnel_list, tunnel);

/* Adds a detached tunnel to the list. It owns both sockets, which must not block. */
struct tunnel *tunnel_open(struct tunnel_list *list, int client, int primary);
/* Gives a detached tunnel that waits its socket to the primary, which may still be connecting. */
void tunnel_connect(struct tunnel *t, int primary);
/* Closes its sockets, takes it off its list, and frees it. */
void tunnel_close(struct tunnel *t);
/* Takes it off its list, and adds it to another one. */
void tunnel_move(struct tunnel *t, struct tunnel_list *to);

void tunnel_attach(struct tunnel *t, struct ev_loop *loop);
void tunnel_detach(struct tunnel *t);

#endif
