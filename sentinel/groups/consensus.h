/* agree.h - what the sentinels of a group tell each other through the engine, and agree on.
 *
 *     PREFIX sentinel/ID    a sentinel's address, the groups that it watches, and those whose leader
 *                           it holds for down, with their servers that it reaches; written again and again,
 *                           which shows that it lives
 *     PREFIX group/NAME     who leads, and which sentinel made it so or is about to change it; the
 *                           ID of a group whose servers vote (identity.h); the leader's receipts
 *                           (receipts.h)
 *
 * A group's record is only written if it is still as it was read (a compare of revisions). So of
 * several sentinels that want to change a leader one wins, and one that was away for long cannot
 * finish what others have begun anew. Values are JSON.
 *
 * Process: sentinel. Fails: while the engine does not answer, this sentinel changes nothing.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_CONSENSUS_H
#define KVSTASH_SENTINEL_GROUPS_CONSENSUS_H

#include "sentinel/sentinel.h"

/* How the engine's keys begin that hold a group's decision, and its lease; its name follows. */
#define GROUP_KEY "group/"
#define RENEWAL_KEY "beat/"

void consensus_open(struct sentinel *s);
void consensus_close(struct sentinel *s);
/* Each turn. */
void consensus_turn(struct sentinel *s);
/* Writes and reads at once, not when it is due. */
void consensus_sync_now(struct sentinel *s);
/* The engine is another one now: what this one knew of its revisions is void. */
void consensus_restart(struct sentinel *s);

/* From one look at what all others have written to the next. */
int64_t consensus_period_ms(const struct sentinel *s);
/* For how long the engine has given no answer, as far as this sentinel has waited for one. */
int64_t consensus_silent_ms(const struct sentinel *s);
/* This sentinel knows all that others wrote before this time. */
int64_t consensus_read_ms(const struct sentinel *s);
/* For how long the engine had answered without a break by then. */
int64_t consensus_listened_ms(const struct sentinel *s);
/* It could not answer before: its silence counts from now on. */
void consensus_reset_silence(struct sentinel *s);
/* The engine's own number; of two engines no revisions can be compared. 0: not known yet. */
uint64_t consensus_etcd_id(const struct sentinel *s);
/* Has the engine answered lately? */
bool consensus_is_fresh(const struct sentinel *s);
/* Does the other sentinel live, as far as the engine knows? */
bool consensus_is_alive(const struct sentinel *s, const struct other_sentinel *o);
/* Does one that lives use this address, perhaps this one? */
bool consensus_is_alive_at(const struct sentinel *s, const struct endpoint *at);
/* For how long no sign of the sentinel has come, as far as this one can tell. */
int64_t consensus_away_ms(const struct sentinel *s, const char *id);
/* How many sentinels hold the group's leader for down, this one too. In a cluster: 1 if this one
 * does and the cluster's verdict agrees, else 0. */
unsigned consensus_count_down(const struct group *g);
/* Of the living sentinels of a group one looks after what is not urgent. */
bool consensus_is_coordinator(const struct group *g);

/* Is it known that no other sentinel watches the group? */
bool consensus_is_alone(const struct group *g);
/* A sentinel that is gone is no more in the engine. */
void consensus_forget(struct sentinel *s, const char *id);

/* Writes the group's record, if it is as this sentinel knows it: epoch, leader, changing and what
 * concerns leases. change_recorded tells what the engine has then; without an answer it is to be
 * asked again. */
void consensus_write_record(struct group *g, const struct record *next);

#endif
