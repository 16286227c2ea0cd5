/* worker.h - what a worker's modules share: loop, engine, its connections. One thread; no locks. */
#ifndef KVSTASH_WORKER_WORKER_H
#define KVSTASH_WORKER_WORKER_H

#include <ev.h>
#include <stdbool.h>

#include "lib/base/clock.h"
#include "lib/base/log/log_quota.h"
#include "lib/base/transfer.h"
#include "runtime/observe/hot_keys.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"
#include "worker/balance.h"
#include "worker/batch_delay.h"
#include "worker/rates.h"
#include "worker/rooms.h"
#include "worker/orphan_sockets.h"
#include "worker/sweep_queue.h"

struct batch;
struct conn;
struct conn_slot_sh;
struct tls;

/* Why clients are disconnected or not let in (disconnect.h). */
enum disconnect_kind {
    DISCONNECT_OUTPUT,
    DISCONNECT_QUERY,
    DISCONNECT_MEMORY,
    DISCONNECT_SHORT,
    DISCONNECT_MISSED,
    DISCONNECT_PROTOCOL,
    DISCONNECT_HTTP,
    DISCONNECT_IDLE,
    DISCONNECT_USER,
    DISCONNECT_TLS,
    DISCONNECT_TOO_MANY,
    DISCONNECT_PROTECTED,
    DISCONNECT_KINDS,
};

struct conn_list {
    struct conn *first, *last;
};

struct worker {
    const struct heritage *heritage;
    struct ev_loop *loop;
    struct engine engine;
    uint64_t streamed;          /* head of its ring of the log when it last had the stream fed */
    uint64_t announced;         /* the next ticket when it last had the log read for held replies */
    struct conn *conns;        /* all connections, newest first */
    struct conn *monitors;     /* those that show commands (monitors.h) */
    struct conn *parked, **parked_end; /* those whose next command waits, for memory or a lock or the end of a pause, oldest first */
    struct conn *retry_next;   /* of them, the one that is tried after the one that is tried now */
    struct conn *resumed;      /* those whose requests behind a command that waited are to be run (turn.h) */
    int64_t patient_ns;        /* from this time on one of them may wait for locks again */
    struct conn_list readable; /* those whose sockets are to be read (turn.h) */
    struct transfers transfers;
    struct tls *tls;           /* tls.c's; NULL: there is no port for it */
    unsigned relays;           /* followers over TLS (relays.h) */
    struct conn_list ready;    /* those with input to run, in the order of its arrival (turn.h) */
    unsigned read_conns;       /* sockets read since requests were last run, */
    size_t read_bytes;         /* and what came from them */
    struct conn_list answered; /* those whose replies are to leave at the end of this turn */
    struct batch *batch;       /* the requests that are run now; NULL: none */
    struct conn *running;      /* the last one whose requests were run */
    struct conn *script;       /* busy_script.c's: the one whose script runs for long; NULL: none */
    struct conn_list cut_off;  /* those that are closed when the script that runs has ended (busy_script.h) */
    struct buf letter;         /* the message that was taken from the mailbox last (inbox.h), */
    uint64_t giving;           /* and its place + 1, while clients are given what it says; 0: none is */
    uint64_t settled;          /* what was taken for clients that waited for data, and lies before this place, is dealt with */
    bool inherits;             /* the mailbox is its predecessor's */
    size_t pushed;             /* bytes that clients got unasked and that were not sent yet */
    struct conn_list held;     /* those whose replies wait for the disk (hold.h) */
    struct sweep sweep;
    ev_tstamp now, now_wall;   /* worker_now, and the loop's time when it was read */
    ev_tstamp accept_told;     /* last message about a failed accept; 0: none */
    struct log_quota disconnects[DISCONNECT_KINDS]; /* lines about each kind in the log */
    struct rates rates;
    struct balance balance;
    struct batch_delay collect;
    uint64_t turn_from;        /* in ticks (base/ticks.h): since when the loop has something to do */
    struct hot_keys hot_keys;
    struct rooms rooms;        /* memory for requests and replies that no connection has */
    struct shared_buffers pieces;      /* theirs, where it outlives the worker */
    struct conn_slot_sh *shared; /* what a successor knows of this worker (connections/conn_table.h); NULL: nothing */
    struct buf words;          /* progress.c's */
    struct orphan_sockets strays;      /* takeover.c's */
    bool gives;                /* connections to workers that have fewer; moves.c's, like the next one */
    unsigned moves_again;      /* `crons` before which there is no use in trying */
    unsigned rested;           /* crons in a row with nobody to serve, for a worker beyond the number */
    unsigned crons;            /* regular looks so far */
    bool dozed;                /* at the last one (server/doze.h) */
    uint64_t input_max, output_max; /* largest buffers that the sweep has seen in this round */
    uint64_t private_bytes;    /* of all connections; memory.c's, like the next six */
    uint64_t memory_seen;      /* what all workers' connections had at the last look since the regular one; 0: there was none */
    uint64_t memory_config;    /* generation of the parameters then */
    uint64_t memory_due;       /* its traffic in bytes at which it measures the server's memory again */
    uint64_t memory_traffic;   /* its traffic at the last regular look */
    bool memory_is_short;      /* connections keep no buffer for later */
    bool memory_grew;          /* some connection has more than before this turn */
    bool offloads;             /* it runs others' long commands; offload.c's, like the next four */
    bool offload_came;         /* it was given one since it was free last */
    bool offload_busy;         /* commands of its clients have yet to run */
    unsigned offload_idle;     /* crons in a row without any client, */
    unsigned offload_vain;     /* and those in which it was taken and had nothing to run */
    unsigned offload_waits;    /* connections that wait to be given away */
    bool draining;
    unsigned quiesce;          /* enum quiesce_step: how far it is to stop for an upgrade (quiesce.h), */
    int64_t quiesce_ms;        /* and since when */
    ev_io listener[HERITAGE_LISTENERS_MAX], unix_listener, handed, orders, wake;
    ev_timer cron, retry, accept_again;
    ev_idle more;              /* runs while input is left over: the loop must not sleep */
    ev_prepare before_wait;
    ev_check after_wait;
};

/* Seconds of the monotonic clock, read once in a turn of the loop. ev_now is the wall clock, whose
 * steps would count as time that has passed. */
static inline ev_tstamp
worker_now(struct worker *w)
{
    if (w->now_wall != ev_now(w->loop)) {
        w->now_wall = ev_now(w->loop);
        w->now = (ev_tstamp)clock_ns() / 1e9;
    }
    return w->now;
}

#endif
