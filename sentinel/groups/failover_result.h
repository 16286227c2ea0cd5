/* outcome.h - what became of a change of leaders that somebody ordered: done, or why not.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_RESULT_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_RESULT_H

#include "sentinel/sentinel.h"

enum failover_result {
    FAILOVER_RESULT_RUNNING,   /* the change goes on */
    FAILOVER_RESULT_DONE,   /* another server leads */
    FAILOVER_RESULT_FAILED, /* the old leader stays */
};

/* epoch: the change's. text: for what it waits, or why it failed, as a sentence without its end. */
enum failover_result failover_result_of(const struct group *g, uint64_t epoch, char text[FAILOVER_RESULT_TEXT]);
/* The group's change cannot be finished, and its leader stays: keeps the reason for outcome_of. */
void failover_result_aborted(struct group *g);
/* The change goes on, but the old leader may be chosen now: keeps the reason in case it is. */
void failover_result_may_reelect(struct group *g);
/* The old leader was chosen. */
void failover_result_reelected(struct group *g);

#endif
