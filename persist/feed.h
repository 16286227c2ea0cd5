/* feed.h - the log becomes the stream for followers (replica/replica.h).
 *
 * The feed reads the rings beside the append-only file, with a reader of its own, so neither waits
 * for the other; a ring's room goes back to its writer when both have read it. What it reads
 * becomes commands at the end of the stream in groups: a millisecond apart while there is much,
 * and at once if replies wait for them. PING and REPLCONF GETACK are the stream's own.
 *
 * Process: persister, main thread. Locks: none; all shards' once, when the first follower comes.
 * Crash: a successor goes on behind the last group that was shown.
 */
#ifndef KVSTASH_PERSIST_FEED_H
#define KVSTASH_PERSIST_FEED_H

#include "lib/topology/votes_state.h"
#include "persist/persister.h"

struct feed;

/* NULL: no private memory. */
struct feed *feed_open(struct persister *p);
void feed_close(struct feed *f);
/* True: there is more, or soon will be: again in a millisecond. */
bool feed_turn(struct feed *f);
/* The first ticket whose record it still needs; UINT64_MAX: none, it is off. */
uint64_t feed_needs(const struct feed *f);
/* Has the stream all that was committed so far, or does nobody follow it? */
bool feed_is_through(const struct feed *f);
/* The process is about to wait: writers wake it from now on. False: something came in between. */
bool feed_sleep(struct feed *f);
/* A cut is tried next. Whether `applied` counts is looked at first: the replicator writes that
 * before it says so. */
void feed_before_cut(struct feed *f);
/* A snapshot was cut at this ticket; applied: what struct upstream_sh had there. */
void feed_cut(struct feed *f, uint64_t ticket, const uint64_t applied[2]);
/* Which stream goes on behind that snapshot, and where; its id is "" if there is none. NULL: not
 * known yet, soon. */
const struct loading_stream *feed_place(const struct feed *f);

/* ---- a member of quorum-members states in its files how far they reach; token 0: it does not ---- */

/* Of that snapshot, once feed_place knows its place. */
const struct token_position *feed_cut_position(const struct feed *f);
/* The newest known position that the records before this ticket reach. It is exact if no later
 * record exists. May add these records to the stream. */
struct token_position feed_position(struct feed *f, uint64_t next);

#endif
