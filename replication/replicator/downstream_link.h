/* downstream_link.h - the replicator's state of one link to a replica. Only downstream.c and lend.c
 * use it.
 */
#ifndef KVSTASH_REPLICATOR_DOWNSTREAM_LINK_H
#define KVSTASH_REPLICATOR_DOWNSTREAM_LINK_H

#include "lib/resp/resp_parse.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/lag.h"
#include "runtime/call/session.h"
#include "runtime/config/config.h"

struct downstream {
    struct replicator *r;
    struct downstream *next;
    struct downstream_sh *sh;
    int fd;
    ev_io io;
    struct sync_handoff asked;
    struct session session; /* for CLIENT LIST */
    struct buf in,
        out; /* out: a piece of the stream, or a line, that the socket did not take yet */
    struct resp_parser parser;
    uint64_t copy; /* number of its snapshot; 0: none, or it cannot use the running one */
    bool late;     /* the snapshot is done, but its file has not arrived */
    bool syncs;    /* it has asked for a full sync */
    uint64_t at;   /* the next byte of the stream to send */
    int file;      /* -1: none */
    off_t file_at, file_end;
    int64_t sent_ns; /* when it was last sent a keepalive, or a part of its snapshot */
    struct lag lag;  /* while it is online */
    struct desired_members desired; /* its quorum-members; "": not reported */
    uint64_t too_old;               /* the last snapshot that it must not share; 0: none */
    bool declines;                  /* its priority is 0 */
    unsigned reaches;               /* members, as it has reported for a handover: bits */
    int64_t reported_ms;            /* when it did */
    char rules[PARAM_TEXT_MAX];     /* its change-stream */
    uint64_t rules_seen; /* generation of the parameters at the last comparison, plus 1 */
    bool rules_differ;   /* the warning has been logged */
    bool gone;           /* disconnected; sweep frees it after the current loop */
    /* ---- for lend.c ---- */
    uint32_t received; /* bytes of input; it wraps */
    enum { LINK_COUNTS_UNKNOWN, LINK_COUNTS_KNOWN, LINK_COUNTS_NONE } counts;
    uint32_t read_base, sent_base; /* the kernel's counts, less `received` and `at` */
    struct link_loan_sh *loan;     /* NULL: it is not lent */
    bool is_shared;                /* workers may have copies of its socket */
    bool was_lent;                 /* during the last wait */
};

/* Does it get the stream? */
bool downstream_is_online(const struct downstream *f);
/* Disconnects the replica, and keeps the backlog for its return. */
void downstream_drop_and_reserve(struct downstream *f, const char *why);
/* Sets the events of libev for which the loop watches the socket. */
void downstream_wait_for(struct downstream *f, int events);
/* Handles the whole requests in f->in. It may disconnect the replica. */
void downstream_parse(struct downstream *f);
/* Does for this link what follows from an acknowledgement that link_acks_take has recorded. */
void downstream_note_ack(struct downstream *f);

#endif
