/* feed.h - the persister starts and stops the replication stream, and feeds it
 * (replica/stream_feed.h).
 *
 * It appends records in groups: a millisecond apart under load, and at once if replies wait for
 * them. It adds the PINGs, finds the offsets of snapshots, releases the rings and trims the stream.
 * Between its turns it lends the feed to the workers (replica/loans.h).
 *
 * Process: persister, main thread. Locks: STREAM, for a moment; those of all shards once, when the
 * first replica connects. Crash: a successor continues after the last published group.
 */
#ifndef KVSTASH_PERSIST_FEED_H
#define KVSTASH_PERSIST_FEED_H

#include "lib/topology/votes_state.h"
#include "persist/persister.h"

struct feed;

/* NULL: no private memory. */
struct feed *feed_open(struct persister *p);
void feed_close(struct feed *f);
/* True: more records are there or are likely, so call it again in a millisecond. */
bool feed_turn(struct feed *f);
/* The first ticket whose record the feed still needs; UINT64_MAX: the feed is off. */
uint64_t feed_needs(const struct feed *f);
/* Does the stream have all commits so far, or is no replica connected? */
bool feed_is_caught_up(const struct feed *f);
/* The process is about to sleep: writers wake it from now on. False: a commit came in between. */
bool feed_sleep(struct feed *f);
/* Call it before each attempt at a snapshot point. It reads first whether `applied` is valid,
 * because the replicator writes that field before it marks it as valid. */
void feed_before_cut(struct feed *f);
/* A snapshot point was taken at this ticket. `applied` is that of struct upstream_sh at that
 * moment. */
void feed_cut(struct feed *f, uint64_t ticket, const uint64_t applied[2]);
/* The stream's ID and offset at that snapshot point; the ID is "" if there is no stream. NULL: the
 * feed has not reached the point yet. */
const struct loading_stream *feed_place(const struct feed *f);

/* ---- the position that a member of quorum-members stores in its files; token 0: none --------- */

/* The position of that snapshot, once feed_place has returned its offset. */
const struct token_position *feed_cut_position(const struct feed *f);
/* The newest known position that the records before this ticket reach. It is exact if no later
 * record exists. May add these records to the stream. */
struct token_position feed_position(struct feed *f, uint64_t next);

#endif
