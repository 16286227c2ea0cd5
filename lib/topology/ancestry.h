/* ancestry.h - which restores and forced elections a server's data descend from.
 *
 * Tokens order data as long as each election hears of the one before it. Three events do not: a
 * restore, KVSTASH TAKEOVER, and an election in which half the disks are new. Each draws a
 * random tag, which stays with the data. A higher token is newer only if its data have the other
 * data's last tag. Otherwise the two have diverged, and neither tokens nor clocks can order them.
 *
 * An ancestry has up to three tags, the last one in the lowest bits. Data that have missed more
 * events count as diverged. 0: not known, as with versions up to 0.6.0; tokens then decide. They
 * also do if two events draw the same tag, which one pair in two million does.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_ANCESTRY_H
#define KVSTASH_TOPOLOGY_ANCESTRY_H

#include <stdbool.h>
#include <stdint.h>

#define ANCESTRY_ROOT 1u /* no such event has happened */
#define ANCESTRY_TAG_BITS 21

static inline uint32_t
ancestry_last(uint64_t ancestry)
{
    return (uint32_t)(ancestry % (1u << ANCESTRY_TAG_BITS));
}

/* The ancestry after one more event. */
uint64_t ancestry_fork(uint64_t ancestry, uint64_t random);
/* Adds the last tag of data that an election has compared with these. The last tag stays. */
uint64_t ancestry_merge(uint64_t ancestry, uint64_t other);
/* Does it lack the last tag of `other`? False if either is not known. */
bool ancestry_misses(uint64_t ancestry, uint64_t other);

#endif
