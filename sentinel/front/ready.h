/* ready.h - decides whether this sentinel is ready, so that a rolling update may stop the next one.
 *
 * It is ready when etcd answers, and its member votes or etcd needs no member from it. After its
 * start it also waits until etcd has all the members that it can get. A sentinel that a server has
 * started notifies that server once, and the server's /ready waits for that. A later loss of etcd
 * takes no server out of service.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_READY_H
#define KVSTASH_SENTINEL_READY_H

#include "sentinel/sentinel.h"

/* Why it is not ready, valid until the next call; NULL: it is. An unreachable server is no reason:
 * failover_check.h reports that. */
const char *ready_why_not(const struct sentinel *s);
/* Call it on each turn of the loop. */
void ready_turn(struct sentinel *s);

#endif
