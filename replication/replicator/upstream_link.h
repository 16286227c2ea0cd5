/* upstream_link.h - the state of the link to the primary, for the files that implement upstream.h.
 *
 * Any function here may end the link. The caller then finds link.fd below 0.
 *
 * Process: replicator.
 */
#ifndef KVSTASH_REPLICATOR_UPSTREAM_LINK_H
#define KVSTASH_REPLICATOR_UPSTREAM_LINK_H

#include "replication/replicator/applier.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/sync_file.h"
#include "replication/replicator/upstream.h"
#include "replication/replicator/lost_writes.h"
#include "replication/replicator/spool.h"
#include "replication/replicator/oom_resync.h"
#include "replication/replicator/fsync_offset.h"
#include "replication/replicator/primary_check.h"

#define UPSTREAM_RETRY_NS 100000000LL /* a primary restarts a dead replicator within this time */

enum line { LINE_PING, LINE_AUTH, LINE_CONF, LINE_VERSION, LINE_INFO, LINE_PSYNC, LINE_COPY };

struct upstream {
    struct replicator *r;
    struct upstream_sh *sh;
    struct connection link;
    ev_timer again; /* resumes input that has not run yet */
    struct resp_parser parser;
    struct applier applier;
    enum line line;     /* the answer that is expected next */
    bool logs_in;       /* the handshake includes AUTH */
    bool lacks_version; /* the primary is a kv-stash that has not stated its version */
    unsigned confs;     /* answers to REPLCONF that are still to come */
    unsigned own_confs; /* the last this many are kv-stash's own, with kvstash-server first */
    bool copies;        /* this server is a candidate, and copies a member's data (candidate.h) */
    struct primary_check check; /* the handshake replies of a primary that has a token */
    uint64_t told;              /* up to here the replica may have acknowledged before an fsync */
    uint64_t copies_token, copies_end;    /* with `copies`: the member's data when it voted */
    uint64_t at;                          /* stream offset after the bytes consumed from link.in */
    int64_t tried_ns, acked_ns, pause_ns; /* pause: before the next try */
    int64_t damage_looked_ns;             /* the last check for damage in the region */
    int64_t copy_pause_ns;                /* before the last full sync for a divergence */
    struct fsync_offset synced;           /* how much of the stream is on this server's disk */
    bool owes_ack;                        /* a GETACK gets its answer after the rest of link.in */
    char why[UPSTREAM_FAULT];             /* why the link last broke; "": it has worked since */
    struct spool spool;                   /* the stream between link.in and the socket */
    struct sync_file file;
    struct upstream_copy copy; /* the IDs and offset of the snapshot in `file` */
    bool loads;                /* the persister is loading that snapshot */
    int64_t told_priority;     /* last sent over this link (send_desired); -1: none yet */
    uint64_t rules_seen;       /* generation of the parameters at the last send_rules, plus 1 */
    int told_leaves; /* the last word of the last REPLCONF kvstash-node; -1: none was sent */
    bool told_rules; /* change-stream rules have been sent over this link */
    enum lost_writes_snapshot keeps; /* whether to save the data that the full sync replaces */
    struct history_list history;     /* that the primary has stated */
    bool changed_group;              /* the data may be from another group than the primary's */
    struct oom_resync oom;           /* the stream has found no memory */
    /* ---- upstream_ahead.c ---- */
    uint64_t told_received;   /* the last REPLCONF kvstash-received */
    bool has_read_ahead;      /* so link.in may have grown, and has not been freed since */
    int64_t told_busy_ns;     /* the last REPLCONF kvstash-busy */
    uint64_t batch_input_end; /* the offset at which link.in ends, while a batch runs */
    struct buf after_batch;   /* received since that batch began */
    struct slow_command {     /* the last one that has waited, or reported progress */
        uint64_t at;          /* its offset */
        int64_t due_ns;       /* of its next look at the link; 0: there is no such command */
        bool was_received;    /* the replica had acknowledged it before its first try */
    } slow;
};

/* ---- upstream_ahead.c ---- */

/* The stream stops for now with input left. */
void upstream_ahead_read(struct upstream *l);
/* Commands of link.in run between these two calls, and l->at is the offset of the running one. The
 * second call adds to link.in what has arrived meanwhile. */
void upstream_ahead_begin_batch(struct upstream *l);
void upstream_ahead_end_batch(struct upstream *l);
/* All whole commands of link.in have run. */
void upstream_ahead_catch_up(struct upstream *l);
/* The input that has not run is lost. */
void upstream_ahead_drop(struct upstream *l);

/* ---- upstream.c ---- */

void upstream_set_state(struct upstream *l, enum upstream_state state);
/* Ends a link that may work at any time. The next try comes within a second. */
__attribute__((format(printf, 2, 3))) void upstream_fail(
    struct upstream *l, const char *format, ...);
/* Ends a link that will probably fail in the same way again. The pause grows up to a minute. */
__attribute__((format(printf, 2, 3))) void upstream_back_off(
    struct upstream *l, const char *format, ...);
/* Sends as much of link.out as the socket takes. */
void upstream_flush(struct upstream *l);
/* Returns in a millisecond to input that has not run yet. */
void upstream_resume_soon(struct upstream *l);
/* Adds the next piece of the open spool to link.in, and returns to it in the next turn. */
void upstream_read_spool(struct upstream *l);

/* ---- upstream_handshake.c ---- */

/* Appends the first requests to link.out. */
void upstream_handshake_begin(struct upstream *l);
/* Handles one reply, without its line end. */
void upstream_handshake_take(struct upstream *l, const char *line);

/* ---- upstream_sync.c ---- */

/* The snapshot follows. length: as the primary announces it, after the '$'. */
void upstream_sync_begin(struct upstream *l, const char *length);
/* Moves link.in into the file, and orders the load once the file is complete. */
void upstream_sync_take(struct upstream *l);

/* ---- upstream_stream.c ---- */

/* Starts to apply the stream at the offset that the data have. */
void upstream_stream_begin(struct upstream *l);
/* Runs a bounded number of the commands in link.in. */
void upstream_stream_run(struct upstream *l);
/* Sends REPLCONF ACK. */
void upstream_stream_acknowledge(struct upstream *l);
/* True: the disk has more of the stream than at the last call. */
bool upstream_stream_check_fsync(struct upstream *l);
/* Ends the link and asks for a full sync, if the region is damaged. */
void upstream_stream_check_damage(struct upstream *l);

#endif
