/* heritage.h - struct heritage: all that a child inherits from the master at fork. It is constant
 * from then on.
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
    /* the last `offloads` worker slots are for long commands (server/offload.h) */
    unsigned offloads;
    unsigned addresses; /* listened on: pairs of address and port */
    /* the first `clear` addresses are without TLS, the others with it */
    unsigned clear;
    struct tls_vault *tls; /* NULL: no TLS */
    int *listener;     /* [slot * addresses + address]: one SO_REUSEPORT socket per worker slot */
    int unix_listener; /* shared by all workers; -1: none */
    int metrics_listener; /* the exporter's socket */
    struct {
        int give, take;      /* two ends */
    } handed[SHM_SLOTS_MAX]; /* connections accepted for a worker (connections/handoff.h) */
    struct {
        int give, take;
    } passage; /* the handoff socket to the replicator (replica/sync_handoff.h) */
    /* An in-memory file for a full sync, if the data directory cannot take one. The replicator
     * fills it, and the persister loads it. It is empty while not in use. */
    int copy_memory;
    /* for each worker slot: an epoll instance with the sockets of blocked clients
     * (watch/hangup.h) */
    int hangups[SHM_SLOTS_MAX];
    int wake[SHM_SLOTS_MAX]; /* an eventfd for each slot: a write makes its owner read `wanted` */
    int master_wake;         /* eventfd: a write makes the master read its orders */
    int doze_timer; /* timerfd on which the master waits: set by the process that ends a doze (doze.h) */
    int log_pipe; /* where a child's log records go */
    /* this child's end of its channel to the master: each byte is an order, and end of file means
     * that the master has died */
    int orders;
    struct report *report; /* what this child reports to the master */
    pid_t master;
    int64_t since_ms;  /* wall clock: no child is older */
    bool titles;       /* set-proc-title */
    char address[160]; /* "*:6380": names the child's server in ps */
};

/* ---- slots: kinds follow each other in the order of their numbers, workers first ------------- */

static inline unsigned
heritage_workers(const struct heritage *h)
{
    return h->count[SHM_PROC_WORKER];
}
/* Is this the slot of an offload worker, which has no clients of its own? */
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
/* Returns how many of the first slots have a log ring: all whose owners change data. */
unsigned heritage_rings(const struct heritage *h);

/* Orders of the master: one byte each. */
#define HERITAGE_ORDER_DRAIN 'd'

#endif
