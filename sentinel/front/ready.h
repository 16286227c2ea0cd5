/* ready.h - may the next sentinel end, as in a rolling update?
 *
 * It may when the engine answers here, and this sentinel has done its part: its member votes, or
 * the engine has no place for one. After its start it also waits until etcd has all the members
 * that it can get. A sentinel that a server has started tells that server once, whose
 * /ready waits for it. A later loss of the engine takes no server out of service.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_READY_H
#define KVSTASH_SENTINEL_READY_H

#include "sentinel/sentinel.h"

/* Why it is not ready, valid until the next call; NULL: it is. A server that is away is no reason:
 * outlook.h tells of that. */
const char *ready_why_not(const struct sentinel *s);
/* Each turn. */
void ready_turn(struct sentinel *s);

#endif
