/* failover_check.h - checks whether a failover would be possible now. If not, it names the missing
 * servers and the remedy.
 *
 * SENTINEL CKQUORUM, INFO, the status page, metrics and the log all use this check and its text.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_CHECK_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_CHECK_H

#include "sentinel/sentinel.h"

#define FAILOVER_CHECK_TEXT 512

/* Could a server replace the primary? A group of one healthy server also passes. `text` gets the
 * reason if not, else "". cmd_can_fail_over checks whether enough sentinels are alive. */
bool failover_check_passes(const struct group *g, char text[FAILOVER_CHECK_TEXT]);
/* Would the servers elect the next primary without any sentinel's help? */
bool failover_check_servers_elect(const struct group *g);
/* Each turn: logs a new result or reason once it has lasted some seconds. */
void failover_check_turn(struct sentinel *s);

#endif
