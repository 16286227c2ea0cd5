/* lend.h - lends the links to the replicas to the workers while the replicator sleeps
 * (replica/loans.h).
 *
 * It lends all online links or none, and only while workers feed the stream. It keeps them while
 * one has TLS, lags, or belongs to a tool, and while this process waits for an acknowledgement
 * itself, as in a handover. It also keeps them if maxclients needs nearly all descriptors.
 *
 * Process: replicator. Locks: STREAM, for a moment. Crash: the successor ends the connections,
 * and the replicas reconnect.
 */
#ifndef KVSTASH_REPLICATOR_LEND_H
#define KVSTASH_REPLICATOR_LEND_H

#include <ev.h>
#include <stdbool.h>
#include <stdint.h>

struct replicator;

struct lend {
    unsigned lent;        /* how many links the workers have */
    bool has_message;     /* with the sockets (loans.h) */
    bool is_outdated;     /* that message lacks a link, or has one that has ended */
    bool is_returned;     /* a worker has returned the last loan early */
    uint64_t descriptors; /* the limit of open files */
    bool had_room;        /* within that, at the last turn */
    uint64_t pushes;      /* loans_sh's, */
    int64_t pushed_ns;    /* and when this process last found that changed */
    ev_timer term;        /* ends a loan */
};

/* Ends the loan and the connections of a dead replicator. Call it before any other use of the links' entries. */
void lend_open(struct replicator *r);
/* The last thing before the process waits. */
void lend_links(struct replicator *r);
/* The first thing after the wait. It may disconnect replicas. */
void lend_take_back(struct replicator *r);

#endif
