/* tunnel_pool.h - the threads that serve tunnels, each with a loop of its own.
 *
 * The threads share nothing while they forward. To change tunnels, the main thread stops the pool,
 * and starts it again: that happens only when the primary or a setting changes.
 *
 * Process: forwarder; its main thread calls these functions. Locks: one for each thread, around the
 * tunnels that it has yet to attach. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_TUNNEL_POOL_H
#define KVSTASH_SENTINEL_TUNNEL_POOL_H

#include "sentinel/forward/tunnel.h"

struct tunnel_pool {
    struct tunnel_thread *thread;
    unsigned threads; /* 0: the pool is stopped */
};

/* Starts this many threads, or as many as the system allows. False: it allows none. */
bool tunnel_pool_start(struct tunnel_pool *p, unsigned threads);
/* Stops the threads, and adds their tunnels to the list, detached. */
void tunnel_pool_stop(struct tunnel_pool *p, struct tunnel_list *to);
/* Gives a detached tunnel to the thread that has the fewest. */
void tunnel_pool_add(struct tunnel_pool *p, struct tunnel *t);
/* How many tunnels are open. */
unsigned tunnel_pool_count(const struct tunnel_pool *p);

#endif
