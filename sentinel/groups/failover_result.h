/* failover_result.h - reports the result of a manual failover: running, done, or why it failed.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_RESULT_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_RESULT_H

#include "sentinel/sentinel.h"

enum failover_result {
    FAILOVER_RESULT_RUNNING, /* the failover is in progress */
    FAILOVER_RESULT_DONE,    /* another server is the primary */
    FAILOVER_RESULT_FAILED,  /* the old primary stays */
};

/* epoch: the failover's. `text` gets what it waits for, or why it failed, as a sentence without a
 * full stop. */
enum failover_result failover_result_of(
    const struct group *g, uint64_t epoch, char text[FAILOVER_RESULT_TEXT]);
/* The failover is aborted, and the primary stays. Saves the reason for failover_result_of. */
void failover_result_aborted(struct group *g);
/* The failover continues, but may now elect the old primary. Saves the reason for that case. */
void failover_result_may_reelect(struct group *g);
/* The failover has elected the old primary. */
void failover_result_reelected(struct group *g);

#endif
