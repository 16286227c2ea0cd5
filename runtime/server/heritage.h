/* heritage.h - all that a child inherits from the master over fork; constant from then on.
 *
 * The master fills it before it forks; descriptors are the master's, so they outlive each child.
 */
#ifndef KVSTASH_SERVER_HERITAGE_H
#define KVSTASH_SERVER_HERITAGE_H

#include <sys/types.h>

#include "shm/shm_region.h"

#define HERITAGE_ADDRESSES_MAX 16
#define HERITAGE_LISTENERS_MAX (2 * HERITAGE_ADDRESSES_MAX) /* a port for each kind */

struct report;
struct tls_vault;

struct heritage {
    struct shm_region *region;
    unsigned count[SHM_PROC_KINDS]; /* how many processes there are of each kind */
    /* the last so many places of workers are for long commands (server/offload.h) */
    unsigned offloads;
    unsigned addresses; /* listened on: pairs of address and port */
    /* the first so many of them are for clients that talk in the clear, the others for TLS */
    unsigned clear;
    struct tls_vault *tls; /* NULL: no TLS */
    int *listener;     /* [slot * addresses + address]: one SO_REUSEPORT socket per worker slot */
    int unix_listener; /* shared by all workers; -1: none */
    int metrics_listener; /* the exporter's socket */
    struct {
        int give, take; /* two ends */
    } handed
        [SHM_SLOTS_MAX]; /* of each worker slot: connections that others accepted for it (connections/handed.h) */
    struct {
        int give, take;
    } passage; /* what the replicator is given (replica/sync_handoff.h) */
    /* a file in memory for the full copy from a primary, if the data directory takes none; the
     * replicator fills it and the persister loads it. Empty: it is not in use */
    int copy_memory;
    int hangups
        [SHM_SLOTS_MAX]; /* of each worker slot: an epoll instance with the sockets of clients that wait (watch/hangup.h) */
    int wake
        [SHM_SLOTS_MAX]; /* eventfd of each slot: written by who wants its owner to look at `wanted` */
    int master_wake; /* eventfd: written by who wants the master to look at what it is asked for */
    int doze_timer; /* timerfd on which the master waits: set by the process that ends a doze (doze.h) */
    int log_pipe; /* where a child's log records go */
    int orders;   /* this child's end of its channel to the master: bytes are orders, end of file is
                                  the master's death */
    struct report *report; /* what this child tells the master of itself */
    pid_t master;
    int64_t since_ms;  /* wall clock: no child is older */
    bool titles;       /* set-proc-title */
    char address[160]; /* "*:6380": whose child it is, for ps */
};

/* ---- whose slot is which: kinds follow each other in the order of their numbers, workers first
 * ---- */

static inline unsigned
heritage_workers(const struct heritage *h)
{
    return h->count[SHM_PROC_WORKER];
}
/* Has this place no clients of its own, but runs others' long commands? */
static inline bool
heritage_is_offload(const struct heritage *h, unsigned slot)
{
    return slot < heritage_workers(h) && slot >= heritage_workers(h) - h->offloads;
}
/* The first slot of a kind. */
unsigned heritage_first(const struct heritage *h, enum shm_proc_kind kind);
enum shm_proc_kind heritage_kind(const struct heritage *h, unsigned slot);
/* How many slots there are to fill. */
unsigned heritage_slots(const struct heritage *h);
/* So many of the first slots have a ring of the log: all whose owners change data. */
unsigned heritage_rings(const struct heritage *h);

/* Orders of the master: one byte each. */
#define HERITAGE_ORDER_DRAIN 'd'

#endif
