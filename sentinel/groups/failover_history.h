/* past.h - which changes of leaders there were: when, why, from whom to whom, and how long nobody led.
 *
 *     PREFIX past/NAME/EPOCH     written by the sentinel that made the change; all read it
 *
 * So each sentinel tells the same story, also after it was started anew. Nothing is decided by it: a
 * change that could not be written is missing there, and its times are of the wall clock.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_HISTORY_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_HISTORY_H

#include <jansson.h>

#include "sentinel/sentinel.h"

#define FAILOVER_HISTORY_KEY "past/"

/* As metrics and the engine call it. */
const char *cause_name(enum cause cause);
/* For people: "the leader did not answer". */
const char *cause_sentence(enum cause cause);

/* This sentinel begins to change the leader. */
void failover_history_begin(struct group *g);
/* The leader lives, and takes no writes from now on. */
void failover_history_pause(struct group *g);
/* Nobody else leads, though the engine let this sentinel act. */
void failover_history_fail(struct group *g);
void failover_history_finish(struct group *g, const struct endpoint *primary);
/* Another sentinel's word, or an older one of its own: the key behind PAST_KEY. */
void failover_history_take(struct sentinel *s, const char *key, const json_t *value);

#endif
