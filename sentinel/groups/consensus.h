/* consensus.h - exchanges heartbeats and group records with the other sentinels through etcd.
 *
 *     PREFIX sentinel/ID    the heartbeat: the sentinel's address, the groups that it watches,
 *                           those whose primary it considers down, their replicas that it
 *                           reaches, and a stamp (keepalive.h)
 *     PREFIX group/NAME     the group's record: the primary, the epoch, whether a failover runs,
 *                           and the sentinel that wrote it last; the replicas that may be
 *                           promoted; the in-sync lists; the ID of a group whose servers vote
 *                           (identity.h); checksums of used --restore-from arguments (receipts.h)
 *
 * Once in each period a transaction reads all changed keys, which go to their modules. It also
 * writes the heartbeat, unless that is unchanged, all is well, and a keepalive can repeat it. This
 * module decides from the heartbeats which sentinels are alive, and counts their down reports.
 *
 * A sentinel writes a group's record only if its revision has not changed since it read it. So if
 * several sentinels start a failover, one wins, and a sentinel that was away for long cannot finish
 * a failover that others have restarted. Values are JSON.
 *
 * Process: sentinel. Fails: while etcd does not answer, this sentinel changes nothing.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_CONSENSUS_H
#define KVSTASH_SENTINEL_GROUPS_CONSENSUS_H

#include "sentinel/sentinel.h"

/* Prefixes of the etcd keys for a group's record and its last lease renewal. The group's name comes
 * after them. */
#define GROUP_KEY "group/"
#define RENEWAL_KEY "beat/"

/* The epoch in a group's record. A negative one counts as 0, so that sentinels overwrite it: as an
 * unsigned number it would leave no higher one for the next failover. */
static inline uint64_t
consensus_epoch_in(const json_t *record)
{
    const json_int_t epoch = json_integer_value(json_object_get(record, "epoch"));
    return epoch > 0 ? (uint64_t)epoch : 0;
}

void consensus_open(struct sentinel *s);
void consensus_close(struct sentinel *s);
/* Each turn. */
void consensus_turn(struct sentinel *s);
/* Sends the next heartbeat, and reads changes, without waiting for the period. */
void consensus_sync_now(struct sentinel *s);
/* Forgets all known revisions, because etcd was replaced or restored. */
void consensus_restart(struct sentinel *s);

/* Returns the stamp of this sentinel's heartbeat in etcd, once after each regular transaction that
 * etcd has answered; else NULL. */
const char *consensus_take_stamp(struct sentinel *s);
/* Do all others count this sentinel's keepalives? While they do not, it writes its heartbeat. */
void consensus_set_heard(struct sentinel *s, bool is_heard);

/* The normal interval at which this sentinel reads the others' writes. */
int64_t consensus_period_ms(const struct sentinel *s);
/* How long etcd has not answered. Only the time in which this sentinel was waiting counts. */
int64_t consensus_silent_ms(const struct sentinel *s);
/* This sentinel knows all that others wrote before this time. */
int64_t consensus_read_ms(const struct sentinel *s);
/* How long etcd had been answering without a break at that time. */
int64_t consensus_listened_ms(const struct sentinel *s);
/* Restarts the count of consensus_silent_ms, because no answer could arrive until now. */
void consensus_reset_silence(struct sentinel *s);
/* etcd's cluster ID; 0: not known yet. Revisions of different etcd clusters are not comparable. */
uint64_t consensus_etcd_id(const struct sentinel *s);
/* Has etcd answered recently? */
bool consensus_is_fresh(const struct sentinel *s);
/* Is the other sentinel alive, according to its heartbeats? */
bool consensus_is_alive(const struct sentinel *s, const struct other_sentinel *o);
/* Does this sentinel, or another live one, have this address? */
bool consensus_is_alive_at(const struct sentinel *s, const struct endpoint *at);
/* How long this sentinel has seen no heartbeat of that one. */
int64_t consensus_away_ms(const struct sentinel *s, const char *id);
/* How many sentinels, including this one, consider the group's primary down. In a cluster: 1 if
 * this one does and the cluster's verdict agrees, else 0. */
unsigned consensus_count_down(const struct group *g);
/* Is this sentinel the group's coordinator? That one has the lowest ID of the live sentinels that
 * watch the group. It does the work that is not urgent. */
bool consensus_is_coordinator(const struct group *g);

/* Is it known that no other sentinel watches the group? */
bool consensus_is_alone(const struct group *g);
/* Deletes the heartbeat key of a sentinel that is gone. */
void consensus_forget(struct sentinel *s, const char *id);

/* Writes the group's record, unless it has changed since this sentinel read it. failover_on_record
 * then handles the record that etcd has. If etcd does not answer, the caller must try again. */
void consensus_write_record(struct group *g, const struct record *next);

#endif
