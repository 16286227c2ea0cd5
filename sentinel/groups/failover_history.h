/* failover_history.h - the history of a group's failovers: time, cause, old and new primary, and
 * downtime.
 *
 *     PREFIX past/NAME/EPOCH     a key in etcd. The sentinel that ran the failover writes it;
 *                                all read it
 *
 * So all sentinels show the same history, also after a restart. No decision depends on it: it lacks
 * a failover whose write failed, and it uses the wall clock.
 *
 * Process: sentinel. Fails: never.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_HISTORY_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_HISTORY_H

#include <jansson.h>

#include "sentinel/sentinel.h"

#define FAILOVER_HISTORY_KEY "past/"

/* The name in metrics and in etcd. */
const char *cause_name(enum cause cause);
/* For people: "the primary did not answer". */
const char *cause_sentence(enum cause cause);

/* This sentinel starts a failover. */
void failover_history_begin(struct group *g);
/* The downtime starts now: this sentinel pauses writes on a live primary. */
void failover_history_pause(struct group *g);
/* Counts a failover that this sentinel had claimed in etcd, and then aborted. */
void failover_history_fail(struct group *g);
void failover_history_finish(struct group *g, const struct endpoint *primary);
/* Adds an entry read from etcd. key: the part after FAILOVER_HISTORY_KEY. */
void failover_history_take(struct sentinel *s, const char *key, const json_t *value);

#endif
