/* ancestry.h - records the forced elections in the history of a server's data, to detect
 * divergence.
 *
 * Election tokens order data as long as each election knows of the previous one. Two events break
 * that chain: KVSTASH TAKEOVER, and an election in which half the disks are new. Each adds a random
 * tag, which stays with the data. A higher token is newer only if its data have the other data's
 * last tag. Otherwise the two have diverged, and neither tokens nor clocks can order them.
 *
 * An ancestry has up to three tags, the last one in the lowest bits. Data that have missed more
 * events count as diverged. 0: not known, as in files of up to 0.6.0; tokens then decide. They
 * also do if two events get the same tag, which one pair in a million does.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_ANCESTRY_H
#define KVSTASH_TOPOLOGY_ANCESTRY_H

#include <stdbool.h>
#include <stdint.h>

#define ANCESTRY_ROOT 1u /* no such event has happened */
#define ANCESTRY_TAG_BITS 21
#define ANCESTRY_TAGS 3

static inline uint32_t
ancestry_last(uint64_t ancestry)
{
    return (uint32_t)(ancestry % (1u << ANCESTRY_TAG_BITS));
}

/* Is this number from a file or a peer an ancestry? Version 0.7.0 sets a bit above the tags for a
 * backup that no primary has adopted. Such data count as keys from outside the group. */
static inline bool
ancestry_is_valid(uint64_t number)
{
    return number >> ANCESTRY_TAGS * ANCESTRY_TAG_BITS == 0;
}

/* The ancestry after one more election of these kinds. */
uint64_t ancestry_fork(uint64_t ancestry, uint64_t random);
/* Adds the last tag of data that an election has compared with these. The last tag stays. */
uint64_t ancestry_merge(uint64_t ancestry, uint64_t other);
/* Is it `former` with one more event, and without the tag of another side? */
bool ancestry_extends(uint64_t ancestry, uint64_t former);
/* Does it lack the last tag of `other`? False unless both are known. */
bool ancestry_misses(uint64_t ancestry, uint64_t other);

#endif
