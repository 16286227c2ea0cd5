/* stream_feed.h - adds the records of the log rings to the replication stream, as commands.
 *
 * The feed reads the rings with a reader of its own, so it and the append-only file never wait for
 * each other. The persister owns it (persist/feed.h), and lends it to the workers (loans.h).
 *
 * Process: the one that has the feed. Locks: none of its own. Crash: bytes count when they are
 * published; struct stream_feed_sh is then unusable until stream_feed_begin.
 */
#ifndef KVSTASH_REPLICA_STREAM_FEED_H
#define KVSTASH_REPLICA_STREAM_FEED_H

#include "replication/replica/replica.h"
#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"
#include "shm/log/shm_ring.h"

#define STREAM_FEED_GETACK "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n"

/* Where the last user of the feed has stopped. */
struct stream_feed_sh {
    int64_t db;     /* that the stream has selected; LOG_RENDER_NO_DB: the next command selects */
    uint64_t asked; /* the value of replica_sh.asks that the last or the next GETACK answers */
    /* the next GETACK follows when the stream has all records before this ticket; 0: none is due */
    uint64_t ask_at;
    uint64_t getack_end; /* the offset after the last GETACK that replies needed */
    struct shm_ring_reader reader;
};

/* A process's access to the feed. */
struct stream_feed {
    struct engine *engine;
    struct replica_sh *replica;
    struct stream_feed_sh *sh;
    struct shm_stream stream;
    struct buf text, room; /* for a group's commands, and for a record that lies in pieces */
    /* The owner waits for memory, and takes records of any length. Others stop there. */
    bool is_owner;
    bool has_published; /* since the caller has cleared this */
    int64_t warned_ns;
};

void stream_feed_open(struct stream_feed *f, struct engine *e, bool is_owner);
/* Frees the private buffers. The feed stays usable. */
void stream_feed_rest(struct stream_feed *f);
/* The owner continues the stream with the record of this ticket. keep: as for shm_ring_open. */
void stream_feed_begin(struct stream_feed *f, uint64_t ticket, uint64_t keep);
/* Call it whenever this process has got the feed from another one. */
void stream_feed_resume(struct stream_feed *f);

/* Call it before the groups: the next GETACK will answer all requests so far (quorum_ask). */
void stream_feed_take_asks(struct stream_feed *f);
/* Publishes one group: about 256 KiB of the records before the ticket `until`. False: some of
 * these are left. */
bool stream_feed_group(struct stream_feed *f, uint64_t until);
/* Call it after the groups: tells workers the offsets of their tickets (tickets.h). */
void stream_feed_note_tickets(struct stream_feed *f);
/* Does a FAILOVER wait for a replica to reach the end? Then only writes may extend the stream. */
bool stream_feed_must_be_still(const struct stream_feed *f);
/* Publishes one of the stream's own commands. False: there was no memory. */
bool stream_feed_command(struct stream_feed *f, const char *command);
/* Publishes a GETACK if somebody waits for one. False: one is still due, so feed again soon. */
bool stream_feed_getack(struct stream_feed *f);

/* Wakes the replicator if it sleeps and has replicas. Call it after the stream has grown. */
void stream_feed_wake_replicator(const struct heritage *h);

#endif
