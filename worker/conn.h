/* conn.h - one client's connection: bytes in and bytes out; turn.h runs what lies between.
 *
 * A connection whose socket can be read is handed to turn.h, which has those of several read at once (transfer.h), then runs what
 * came; the replies leave in the same way, and what a socket does not take waits for it to be writable.
 *
 * Process: worker. Locks: none held between calls. Crash: the worker's successor goes on with the connection (takeover.h).
 */
#ifndef KVSTASH_WORKER_CONN_H
#define KVSTASH_WORKER_CONN_H

#include "lib/base/buf.h"
#include "lib/resp/resp_parse.h"
#include "replication/replica/quorum.h"
#include "runtime/call/session.h"
#include "worker/wait_clock.h"
#include "worker/worker.h"

#define CONN_UNREAD_BEFORE_LOGIN (64u << 10)

struct tls_conn;
struct turn_parked;

struct conn {
    struct session session;
    struct conn_sh *record;     /* what a successor knows of it (progress.h); NULL: nothing, and it ends with its worker */
    uint32_t came, went, done;  /* positions: read; sent; the end of the last request that has run (connections/conn_table.h) */
    struct buf words;           /* progress.c's: what the record cannot hold, */
    uint64_t wait;              /* what it waits for, or has waited for last (waiting_name), */
    size_t whole;               /* how many bytes these were when all was written anew, */
    int queued;                 /* and how many of the commands since MULTI are there; -1: it is not in it */
    uint64_t heard;             /* the last letter that it was given something of (worker->giving) */
    struct worker *worker;
    struct conn *next, *prev;
    struct sweep_entry swept;
    unsigned flushes;           /* since the last regular look */
    ev_io io;
    int events;                 /* what io waits for now */
    bool closing;               /* nothing further is read; closed once its replies are out */
    struct buf in, out;         /* with memory that is lent: `in` while there is input, a large `out` while there are replies (rooms.h) */
    uint64_t spilled;           /* progress.c's: what the record says of the copy of `out`; 0: there is none, */
    uint32_t spill_start;       /* and the position from which on that copy takes memory */
    size_t early;               /* bytes at the front of `out` that have left already (early_reply.h) */
    size_t large;               /* bytes of its last request that was larger than a read; 0: none was */
    size_t burst;               /* bytes that came one after the other, until all of them had run */
    struct tls_conn *tls;       /* tls.c's; NULL: it talks in the clear */
    struct resp_parser parser;
    struct turn_parked *parked; /* requests parsed and not yet run; NULL: none. turn.c's, like the next three */
    struct conn *next_parked;
    bool resumed;               /* it is in worker->resumed */
    ev_timer wait_time;         /* waits.c's, like the next five: how long its client waits for data, */
    int64_t wait_left_ms;       /* and what is left of that when the timer has run out, */
    bool wait_limited;          /* if not for ever */
    bool wait_looks;            /* the timer is for a look at its keys */
    bool wait_led;              /* this server led when that began */
    bool unheard;               /* meanwhile it has sent something, or its end, which is not looked at yet */
    struct conn_list *list;     /* the list it is on: worker->ready, answered; NULL: none */
    struct conn *list_next, *list_prev;
    unsigned turns;             /* batches run since it became ready, with the one to come */
    int64_t offload_since;      /* its next command waits since then to run elsewhere (offload.h); 0: none does */
    int64_t counted_ns;         /* the tick in which it last counted as active (balance.tick_ns), */
    uint64_t busy_ns;           /* and the time of its commands since then */
    bool offload_never;         /* its next command runs here, however long it takes */
    bool does_not_read;         /* a command has waited in vain for its replies to leave, and none has left since */
    struct conn *next_monitor;  /* monitors.c's */
    bool monitors;              /* it is in the worker's list of monitors */
    ev_tstamp held_at;          /* since when they do */
    bool held;                  /* its replies wait for the disk, or for followers; hold.c's, like the next five */
    struct wait_clock held_wait;
    struct quorum_goal goal;    /* of those that wait for followers */
    uint64_t held_led;          /* exec.led when their commands ran */
    struct conn *held_next, *held_prev;
    ev_tstamp soft_since;       /* its replies are over the soft limit since then; 0: they are not */
    size_t login_limit;         /* the most unsent bytes until it logs in (conn_note_login); 0: no limit */
    ev_tstamp opened;           /* worker_now of its beginning */
    ev_tstamp active;           /* worker_now of its last bytes in or out */
};

/* Takes over an accepted socket (non-blocking, close-on-exec), whose client will speak TLS or not. False if memory is short or the peer gone: it
 * stays the caller's. */
bool conn_open(struct worker *w, int fd, uint32_t session_flags, bool tls, bool has_priority);
/* The same for a connection that a dead worker served, as the client with that id, connected since then (wall clock). Its socket is not read yet.
 * NULL: as above. */
struct conn *conn_resume(struct worker *w, int fd, uint32_t session_flags, uint64_t id, int64_t created_ms);
/* Beside a script (busy_script.h) the client is cut off, and the rest follows when that has ended. */
void conn_close(struct conn *c);
/* Its own request runs, beside which others are answered: nothing is read or sent till it has ended. */
void conn_rest(struct conn *c);
/* Takes what its last worker had read from the socket, and not opened (tls.h). False: the connection was closed. */
bool conn_open_input(struct conn *c);
/* It is at rest, and another worker goes on with it: this process forgets it. Returns the socket, which stays open. */
int conn_leave(struct conn *c);
/* Writes what the socket takes, and waits for what comes next. False: the connection was closed. */
bool conn_flush(struct conn *c);
/* The same for at most TRANSFERS_MAX connections together. Returns how many are still open: the list's first ones. */
unsigned conn_flush_all(struct worker *w, struct conn **all, unsigned n);
/* Reads each of at most TRANSFERS_MAX connections once. Returns how many are still open in this worker: the list's first ones. */
unsigned conn_read_all(struct worker *w, struct conn **all, unsigned n);
/* Is the rest of its input, an unfinished request, larger than a client may have it? */
bool conn_is_too_long(const struct conn *c);
/* Behind requests that were run and released: without further input the connection needs no memory for it. */
void conn_settle(struct conn *c);
/* The regular look: gives idle memory back, closes what was idle too long. False if it was closed. */
bool conn_cron(struct conn *c, ev_tstamp now, ev_tstamp timeout);
/* Will another look find nothing new, unless something is sent or read? */
bool conn_rests(const struct conn *c, ev_tstamp now);
/* Bytes of replies that the socket has not taken. */
size_t conn_unsent(const struct conn *c);
/* Call it before you parse the client's next requests. Without a login the client may leave only
 * CONN_UNREAD_BEFORE_LOGIN bytes of replies unread, besides those that it asked for before RESET.
 * This is the guard against CVE-2025-21605. */
static inline void
conn_note_login(struct conn *c, bool is_missing)
{
    if (!is_missing)
        c->login_limit = 0;
    else if (c->login_limit == 0)
        c->login_limit = conn_unsent(c) + CONN_UNREAD_BEFORE_LOGIN;
}
/* Bytes that came and belong to no argument that is whole. */
size_t conn_unparsed(const struct conn *c);
/* Bytes of private memory that the connection holds. */
size_t conn_bytes(const struct conn *c);

#endif
