/* shm_check_slots.h - the part of the region check that looks at what belongs to process slots.
 *
 * Owners change it beside the shards' locks: what may be wrong for a moment is a fault only if it stays for two seconds.
 */
#ifndef KVSTASH_SHM_CHECK_SLOTS_H
#define KVSTASH_SHM_CHECK_SLOTS_H

#include "shm/shm_check.h"

/* Journals, log rings and mailboxes: what holds at any moment, of owners that were just killed too. Recovery makes all of them
 * good, so who wants to know looks before it. False: result has a fault. */
bool shm_check_slots(const struct shm_region *r, struct shm_check_result *result);
/* Spans that are claimed or hold mail: does their slot use them? What a dead owner had must have been swept,
 * unless the server is online. */
void shm_check_slots_spans(const struct shm_region *r, bool online, struct shm_check_result *result);

#endif
