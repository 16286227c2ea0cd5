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

#endif
