/* lookup.h - resolves host names for workers (MASTER_REQUEST_FIND_HOST).
 *
 * A name server may be slow, and the master must not wait, so a child process asks.
 *
 * Process: master. Locks: none. Fails: the request is answered with EHOSTUNREACH, also if that
 * process dies.
 */
#ifndef KVSTASH_MASTER_LOOKUP_H
#define KVSTASH_MASTER_LOOKUP_H

struct order_sh;

/* Starts or checks the lookup for this slot's order. Call it again until the order is answered. */
void lookup_host(struct order_sh *order, unsigned slot);

#endif
