/* select.h - selects the best replica to promote, as redis-sentinel does.
 *
 * Groups without leases use only this. With leases it only finds a candidate, and elect.h decides.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_SELECT_H
#define KVSTASH_SENTINEL_SELECT_H

#include "sentinel/sentinel.h"

/* NULL: no replica is eligible. */
struct member *select_best(const struct group *g);
/* Does it answer, and does its priority allow a promotion? */
bool select_is_eligible(const struct member *m);

#endif
