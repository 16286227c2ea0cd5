/* lookup.h - names of hosts for workers (ERRAND_FIND_HOST).
 *
 * A name server may take its time, for which the master does not wait: a process of its own asks.
 *
 * Process: master. Locks: none. Fails: the errand is answered with EHOSTUNREACH, also if that
 * process dies.
 */
#ifndef KVSTASH_MASTER_LOOKUP_H
#define KVSTASH_MASTER_LOOKUP_H

struct order_sh;

/* Has the slot's errand done, which this order is; to be called again until it is answered. */
void lookup_host(struct order_sh *order, unsigned slot);

#endif
