/* forwarder.h - the process that serves leader-port.
 *
 * Its main thread accepts clients and connects them to the primary; other threads pass the bytes on
 * (tunnel_pool.h). When the primary changes, it closes all connections, and the clients connect
 * again. While there is no primary, new connections wait for some seconds: a replica would refuse
 * their writes. Open ones stay, because the same server may go on after a pause.
 *
 * The forwarder of a group's member outlives its sentinel, which every upgrade of the server kills.
 * It serves on until the next sentinel's forwarder takes everything over (handoff.h). So the
 * clients stay connected, and the new program serves them. It exits if the server does, or if no
 * successor comes: without a sentinel it would not learn of a new primary.
 *
 * Process: forwarder. Locks: none. Crash: its connections close, and its sentinel exits. Fails: it
 * sends the reason to its sentinel, and exits.
 */
#ifndef KVSTASH_SENTINEL_FORWARDER_H
#define KVSTASH_SENTINEL_FORWARDER_H

#include <sys/resource.h>

#include "sentinel/forward/handoff.h"
#include "sentinel/sentinel.h"

#define FORWARDER_WHY 512
/* Begins the text "+CLIENT OWN LOST": the two addresses of a new tunnel, and how many such texts
 * the channel had no room for before it. */
#define FORWARDER_TUNNEL '+'

/* The sentinel sends one packet with all of these whenever one changes. */
struct forwarder_settings {
    struct endpoint primary; /* port 0: there is none now */
    char bind[HANDOFF_BIND];
    char source[ENDPOINT_HOST]; /* bind-source-addr; "": any */
    struct rlimit files;        /* RLIMIT_NOFILE, which has room for max_clients */
    unsigned threads, max_clients;
    bool is_protected; /* only clients of this machine may connect */
    bool audits;       /* report each new tunnel */
    bool stops;        /* pass on the replies that are under way, and exit */
};

/* Runs in a fork of the sentinel. Over the packet socket `channel` it gets later settings, and
 * sends texts with their final 0: an empty one when it listens, FORWARDER_TUNNEL, or the reason why
 * it exits. master: the process id of the sentinel's server; 0: the forwarder ends with its sentinel. */
_Noreturn void forwarder_main(
    struct sentinel *s, const struct forwarder_settings *first, int channel, pid_t master);

#endif
