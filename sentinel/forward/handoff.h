/* handoff.h - a forwarder passes its listeners and tunnels to its successor.
 *
 * A member's forwarder listens on the handoff socket: an abstract unix socket (unix(7)) whose name
 * has the device and inode of the data directory. Both ends accept only their own user. The
 * successor connects, and the predecessor sends these packets, each with one descriptor, and exits:
 *
 *     struct handoff_head     the handoff socket itself, so that its name is never free
 *     one byte                a listener; as many as the head says
 *     struct side_packet      a client, and then its connection to the primary; until the end
 *
 * Unsent bytes follow their side_packet in a packet of their own. The two programs may be of
 * different versions: a later one that changes the packets raises HANDOFF_VERSION, and goes on
 * reading these.
 *
 * Process: forwarder, with the data directory as its working directory. Locks: none. Fails: the
 * connections that did not arrive whole are closed, and the successor opens new listeners.
 */
#ifndef KVSTASH_SENTINEL_HANDOFF_H
#define KVSTASH_SENTINEL_HANDOFF_H

#include "sentinel/forward/tunnel.h"

#define HANDOFF_VERSION 1u
#define HANDOFF_LISTENERS 16u /* `bind` has no more addresses */
#define HANDOFF_BIND 1024u

struct handoff_head {
    uint32_t version;
    uint32_t listeners;
    int32_t port;            /* of the listeners; 0: there are none */
    char bind[HANDOFF_BIND]; /* the setting by which they were opened */
    int32_t primary_port;    /* the server to which the tunnels are connected */
    char primary_ip[48];
};

/* The state that outlives a forwarder. */
struct handoff {
    struct handoff_head head;
    int socket; /* the handoff socket; -1: there is none */
    int listener[HANDOFF_LISTENERS];
    struct tunnel_list tunnels; /* detached ones */
};

/* Fills an empty `h` from the predecessor. Without one it only opens the handoff socket. */
void handoff_take(struct handoff *h);
/* Makes the predecessor exit, if there is one. Any process may call it. */
void handoff_dismiss(void);

/* The connection of a successor that waits at the handoff socket; -1: none does. */
int handoff_accept(const struct handoff *h);
/* Sends everything. The caller must then exit without another use of these sockets. */
void handoff_give(struct handoff *h, int successor);

#endif
