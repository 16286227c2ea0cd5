/* select.h - which follower is the best one, as redis-sentinel chooses it.
 *
 * Groups without leases go by this alone. With leases it tells only whether there is anybody (elect.h decides).
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_SELECT_H
#define KVSTASH_SENTINEL_SELECT_H

#include "sentinel/sentinel.h"

/* NULL: none may lead. */
struct member *select_best(const struct group *g);
/* Does it answer, and may it lead? */
bool select_is_eligible(const struct member *m);

#endif
