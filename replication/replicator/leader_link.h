/* leader_link.h - the state of the link to the primary, for the files that implement leader.h.
 *
 * Any function here may end the link. The caller then finds link.fd below 0.
 *
 * Process: replicator.
 */
#ifndef KVSTASH_REPLICATOR_LEADER_LINK_H
#define KVSTASH_REPLICATOR_LEADER_LINK_H

#include "replication/replicator/applier.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/copy_file.h"
#include "replication/replicator/leader.h"
#include "replication/replicator/lost.h"
#include "replication/replicator/spool.h"
#include "replication/replicator/starved.h"
#include "replication/replicator/synced.h"
#include "replication/replicator/terms.h"

#define LEADER_AGAIN_NS 100000000LL /* a leader's replicator that died has a successor by then */

enum line { LINE_PING, LINE_AUTH, LINE_CONF, LINE_INFO, LINE_PSYNC, LINE_COPY };

struct leader {
    struct replicator *r;
    struct leader_sh *sh;
    struct connection link;
    ev_timer again; /* a command is to be run again */
    struct resp_parser parser;
    struct applier applier;
    enum line line;     /* the answer that is expected next */
    bool logs_in;       /* it was sent AUTH */
    unsigned confs;     /* answers to REPLCONF that are still to come */
    unsigned own_confs; /* the last so many are kv-stash's own, with kvstash-server first */
    bool copies;        /* this server is a candidate, and copies a member's data (candidate.h) */
    struct terms terms; /* of a leader that has a token */
    uint64_t told;      /* up to here it may have acknowledged what the disk did not have yet */
    uint64_t copies_token, copies_end;    /* then: what that member had when it was asked */
    uint64_t at;                          /* offset behind what was taken from `in` */
    int64_t tried_ns, acked_ns, pause_ns; /* pause: before the next try */
    int64_t damage_looked_ns;             /* the last look whether the region is damaged */
    int64_t copy_pause_ns;                /* before the last full copy for a divergence */
    struct synced synced;                 /* what this server's disk has of the stream */
    char why[LEADER_FAULT];               /* the link broke last; "": it has worked since */
    struct spool spool;                   /* the stream between link.in and the socket */
    struct copy_file file;
    struct leader_copy copy; /* what it has, */
    bool loads;              /* and it is being loaded */
    int64_t told_priority;   /* over this link (tell_wish); -1: none yet */
    uint64_t rules_seen;     /* generation of the parameters at the last tell_rules, plus 1 */
    int told_leaves;      /* the last word of the last REPLCONF kvstash-node; -1: none was sent */
    bool told_rules;      /* the leader has heard of rules of change-stream over this link */
    enum lost_need keeps; /* a snapshot of the data that it replaces */
    struct history_list history; /* that the primary has stated */
    bool changed_group;          /* the data may be from another group than the leader's */
    struct starved starved;      /* the stream has found no memory */
};

/* ---- leader.c ---- */

void leader_set_state(struct leader *l, enum leader_state state);
/* Ends a link that may work at any time. The next try comes within a second. */
__attribute__((format(printf, 2, 3))) void leader_fail(struct leader *l, const char *format, ...);
/* Ends a link that will probably fail in the same way again. The pause grows up to a minute. */
__attribute__((format(printf, 2, 3))) void leader_refuse(struct leader *l, const char *format, ...);
/* Sends as much of link.out as the socket takes. */
void leader_flush(struct leader *l);
/* Returns in a millisecond to input that has not run yet. */
void leader_come_again(struct leader *l);
/* Adds the next piece of the open spool to link.in, and returns to it in the next turn. */
void leader_read_spool(struct leader *l);

/* ---- leader_handshake.c ---- */

/* Appends the first requests to link.out. */
void leader_handshake_begin(struct leader *l);
/* Handles one reply, without its line end. */
void leader_handshake_take(struct leader *l, const char *line);

/* ---- leader_sync.c ---- */

/* The snapshot follows. length: as the primary announces it, after the '$'. */
void leader_sync_begin(struct leader *l, const char *length);
/* Moves link.in into the file, and orders the load once the file is complete. */
void leader_sync_take(struct leader *l);

/* ---- leader_stream.c ---- */

/* The input continues at the offset that the data have. */
void leader_stream_begin(struct leader *l);
/* Runs a bounded number of the commands in link.in. */
void leader_stream_run(struct leader *l);
/* Sends REPLCONF ACK. */
void leader_stream_acknowledge(struct leader *l);
/* True: the disk has more of the stream than at the last call. */
bool leader_stream_look_at_disk(struct leader *l);
/* Ends the link and asks for a full sync, if the region is damaged. */
void leader_stream_look_at_damage(struct leader *l);

#endif
