/* ancestry.h - which restores and forced elections a server's data descend from.
 *
 * Tokens order data as long as each election hears of the one before it. Three events do not: a
 * restore, KVSTASH TAKEOVER, and an election in which half the disks are new. Each adds a tag,
 * which stays with the data. A higher token is newer only if its data have the other data's last
 * tag. Otherwise the two have diverged, and neither tokens nor clocks can order them.
 *
 * An election's tag is random. A restore takes its tag from the backup's checksum, so a group
 * recognizes a backup that it has had. The restore is pending until a primary leads with its data.
 * So long they have no confirmed writes and are meant to replace all others, so they never diverge.
 *
 * An ancestry has up to three tags, the last one in the lowest bits. Data that have missed more
 * events count as diverged. 0: not known, as with versions up to 0.6.0; tokens then decide. They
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
#define ANCESTRY_PENDING (UINT64_C(1) << 63) /* the last tag is a pending restore's */

static inline uint32_t
ancestry_last(uint64_t ancestry)
{
    return (uint32_t)(ancestry % (1u << ANCESTRY_TAG_BITS));
}

/* Is it known, and not pending? */
static inline bool
ancestry_is_settled(uint64_t ancestry)
{
    return ancestry != 0 && !(ancestry & ANCESTRY_PENDING);
}

/* Is it a pending restore on a disk that knows nothing of the group's earlier data? */
static inline bool
ancestry_is_unrelated(uint64_t ancestry)
{
    return ancestry == (ANCESTRY_PENDING | ancestry_last(ancestry));
}

/* The ancestry after one more election of these kinds. */
uint64_t ancestry_fork(uint64_t ancestry, uint64_t random);
/* The pending ancestry after a restore. If the data descend from that backup already, the operator
 * repeats the restore on purpose, and it gets another tag. */
uint64_t ancestry_restore(uint64_t ancestry, uint64_t checksum);
/* Adds the last tag of data that an election has compared with these. The last tag stays. */
uint64_t ancestry_merge(uint64_t ancestry, uint64_t other);
/* Is it `former` with one more event, and without the tag of another side? */
bool ancestry_extends(uint64_t ancestry, uint64_t former);
/* Does it lack the last tag of `other`? False unless both are settled. */
bool ancestry_misses(uint64_t ancestry, uint64_t other);
/* Is it a pending restore from which `other` descends already? */
bool ancestry_repeats(uint64_t ancestry, uint64_t other);

#endif
