/* outlook.h - if the leader failed now, could another server take its place? If not, who is missing, and what
 * helps.
 *
 * SENTINEL CKQUORUM, INFO, the page, metrics and the log say it with the same words.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_CHECK_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_CHECK_H

#include "sentinel/sentinel.h"

#define FAILOVER_CHECK_TEXT 512

/* Is there a server that could lead next? A group that has one server alone is content with that. text: why not;
 * "": there is. Whether enough sentinels live is another question (cmd_can_change). */
bool failover_check_passes(const struct group *g, char text[FAILOVER_CHECK_TEXT]);
/* Would the servers elect the next primary without any sentinel's help? */
bool failover_check_servers_elect(const struct group *g);
/* Each turn: the log tells when the answer or its reason has changed, and stays so. */
void failover_check_turn(struct sentinel *s);

#endif
