/* elect.h - who is to lead a group with leases: asks its servers, and has topology/election.h decide.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_ELECT_H
#define KVSTASH_SENTINEL_ELECT_H

#include "sentinel/sentinel.h"

/* In a change of leaders: has all hold, each turn, until it is safe that one leads. Returns that one;
 * NULL: not yet. */
struct member *elect_choose(struct group *g);
/* Is the group so new that no follower can tell yet whether it lacks something? And has this one had its leader
 * since it was started, so that it did not lose its data? Then it may lead all the same. */
bool elect_is_new(const struct member *m);
/* Did it lead last? It may have another address since, which the record does not know. */
bool elect_led_last(const struct member *m);

#endif
