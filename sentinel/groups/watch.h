/* watch.h - monitors data servers: it connects, sends PING and INFO, discovers replicas, and marks
 * servers as down.
 *
 * Periods and rules are redis-sentinel's, with two exceptions. A primary is alive only if it
 * answers PONG: one that loads its files or has stepped down serves nobody, while a replica could.
 * And after this process has stalled, all servers get their full timeout again, instead of a pause
 * of 30 s ("tilt").
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_WATCH_H
#define KVSTASH_SENTINEL_WATCH_H

#include "sentinel/sentinel.h"

/* Each turn, for all groups. */
void watch_turn(struct sentinel *s);
/* Asks for INFO now, unless an answer is still to come. */
void watch_request_info(struct member *m);
/* Tries the built-in login (sentinel/login.h) if the connection lacks it: the server may have been
 * upgraded, or have got the same password. Each denial does so too, but that is too late for a
 * command that is sent only once. */
void watch_retry_login(struct member *m);
/* Sends REPLICAOF as redis-sentinel does: the server also rewrites its configuration, and
 * disconnects its clients so that they look the primary up again. primary NULL: REPLICAOF NO
 * ONE. */
void watch_send_replicaof(struct member *m, const struct endpoint *primary);
/* The hello message goes out again in the next turn. */
void watch_hello(struct group *g);

#endif
