/* watch.h - looks after data servers: connections, PING, INFO, and what follows from the answers.
 *
 * Periods and rules are redis-sentinel's, but for two. A leader is alive only if it answers PONG:
 * one that loads its files, or that leads no more, serves nobody, while a follower could. And after
 * this process was stopped for a while, all servers get the full time to answer again, instead of a
 * pause of 30 s ("tilt").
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
/* "REPLICAOF ..." as redis-sentinel orders it: the configuration is rewritten, and clients are
 * closed, so that they ask whom to talk to. leader: NULL: the server is to lead. */
void watch_send_replicaof(struct member *m, const struct endpoint *primary);
/* The hello message goes out again in the next turn. */
void watch_hello(struct group *g);

#endif
