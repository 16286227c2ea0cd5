/* connect.h - this server's connection to another one: its leader, a member of its group, a node of its
 * cluster, or a sentinel. Over TLS nothing else differs (tls_client.h).
 *
 * The owner's function is called when the socket is ready. The first time it can be written to: then the
 * connection is up, or will never be (connect_is_up).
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
    struct tls_relay *tls;  /* between fd and the other server; NULL: fd is that one's */
    ev_io io;
    struct buf in, out;
    char why[CONNECT_WHY]; /* the reason of what has failed last */
};

typedef void connect_event(struct ev_loop *loop, ev_io *io, int events);

/* data: the io's. */
void connect_open(struct connection *c, struct replicator *r, connect_event *event, void *data);
void connect_close(struct connection *c);

enum connect_begun {
    CONNECT_BEGINS,
    CONNECT_LATER, /* its name is being looked up: call again */
    CONNECT_FAILS,
};
enum connect_begun connect_begin(struct connection *c);
bool connect_is_up(struct connection *c);
/* Speaks TLS from now on. False: nothing may be said, as it would go in the clear. */
bool connect_secure(struct connection *c);
/* The events that are waited for from now on; 0: none. */
void connect_wait(struct connection *c, int events);
/* Adds so much at most to `in`. As recv does it; without memory that is the error. */
ssize_t connect_receive(struct connection *c, size_t most);
/* The next whole line of `in`, without its end; NULL: there is none yet. Valid until more is received. */
char *connect_line(struct connection *c);
/* What was not sent or read is dropped. */
void connect_end(struct connection *c);

#endif
