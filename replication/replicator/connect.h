/* connect.h - a non-blocking outgoing connection to the primary, a member of the group, a cluster
 * node or a sentinel. The owner uses it in the same way with TLS (tls_client.h).
 *
 * The event loop calls the owner's callback when the socket is ready. The first event is EV_WRITE:
 * the attempt to connect has then succeeded or failed (connect_is_up).
 *
 * Process: replicator. Locks: none. Fails: returned, with a reason.
 */
#ifndef KVSTASH_REPLICATOR_CONNECT_H
#define KVSTASH_REPLICATOR_CONNECT_H

#include <ev.h>
#include <sys/types.h>

#include "lib/base/buf.h"
#include "replication/replica/replica.h"

struct replicator;
struct tls_relay;

#define CONNECT_WHY 256

struct connection {
    struct replicator *r;
    struct replica_role to; /* the owner sets it */
    int fd;                 /* -1: none */
    struct tls_relay *tls;  /* between fd and the peer; NULL: fd is the TCP socket */
    ev_io io;
    struct buf in, out;
    char why[CONNECT_WHY]; /* the reason for the last failure */
};

typedef void connect_event(struct ev_loop *loop, ev_io *io, int events);

/* The callback finds `data` in io->data. */
void connect_open(struct connection *c, struct replicator *r, connect_event *event, void *data);
void connect_close(struct connection *c);

enum connect_begun {
    CONNECT_BEGINS,
    CONNECT_LATER, /* its name is being looked up: call again */
    CONNECT_FAILS,
};
enum connect_begun connect_begin(struct connection *c);
bool connect_is_up(struct connection *c);
/* Starts TLS. False: the caller must send nothing, because it would not be encrypted. */
bool connect_secure(struct connection *c);
/* Sets the events to wait for; 0: none. */
void connect_wait(struct connection *c, int events);
/* Appends up to `most` bytes to `in`. Returns what recv does, or -1 with ENOMEM. */
ssize_t connect_receive(struct connection *c, size_t most);
/* The same into another buffer, while `in` must not move. */
ssize_t connect_receive_into(struct connection *c, struct buf *to, size_t most);
/* The next whole line of `in`, without its end; NULL: there is none yet. Valid until more is
 * received. */
char *connect_line(struct connection *c);
/* Disconnects, and drops buffered input and output. */
void connect_end(struct connection *c);

#endif
