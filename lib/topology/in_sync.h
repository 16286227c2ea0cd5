/* in_sync.h - write-quorum, unless it is 1: which nodes have every acknowledged write.
 *
 * etcd stores a list of node IDs with the record of each shard or group. The primary replies only
 * when all other listed nodes have the write: they are "awaited". Some are also marked "synced",
 * and the primary always is.
 *
 * Invariant: a synced node has every acknowledged write for as long as it reports complete data.
 * eligibility.h promotes only such a node. Timeouts decide how long clients wait, and nothing else.
 *
 * Process: any. Locks, clocks, sockets and files: none. Times are milliseconds.
 * Source: Kafka's in-sync replicas. README.md has the transitions and the reason for each rule.
 */
#ifndef KVSTASH_TOPOLOGY_IN_SYNC_H
#define KVSTASH_TOPOLOGY_IN_SYNC_H

#include <stdbool.h>
#include <stdint.h>

#define IN_SYNC_ID 40u    /* hexadecimal digits of a node ID */
#define IN_SYNC_NODES 10u /* a primary, and the nine replicas that may be promoted */
#define IN_SYNC_TEXT (IN_SYNC_NODES * (IN_SYNC_ID + 1))

#define IN_SYNC_SILENT_MS 600     /* a replica leaves the list if it is silent for so long, */
#define IN_SYNC_DROP_MS 2000      /* or if it lags so much, */
#define IN_SYNC_ADMIT_MS 1000     /* and enters it again when it lags less than this */
#define IN_SYNC_BUSY_MS 5000      /* it may lag so much if a large or long command holds it up */
#define IN_SYNC_IDLE_MS 3000      /* a primary is idle after so long without a request for data */
#define IN_SYNC_STOPPED_MS 120000 /* it then keeps a last replica that has shut down for so long */

/* ---- the list ---- */

/* A region keeps this through upgrades, so its layout is fixed. */
struct in_sync_list {
    uint32_t count; /* 0: the option is not in force */
    struct in_sync_node {
        char id[IN_SYNC_ID + 1];
        bool synced;
    } nodes[IN_SYNC_NODES];
};

/* A node in a later state is in the earlier ones too. */
enum in_sync_state { IN_SYNC_UNLISTED, IN_SYNC_AWAITED, IN_SYNC_SYNCED };

enum in_sync_state in_sync_state_of(const struct in_sync_list *list, const char *id);
unsigned in_sync_count(const struct in_sync_list *list, enum in_sync_state least);
bool in_sync_is_same(const struct in_sync_list *a, const struct in_sync_list *b);
bool in_sync_is_id(const char *text);

/* Writes the IDs of the nodes in this state or a later one, with blanks between. Returns text. */
const char *in_sync_write(
    const struct in_sync_list *list, enum in_sync_state least, char text[IN_SYNC_TEXT]);
/* Reads two such texts. False, with an empty list: a word is no ID, there are too many, a synced
 * node is not awaited, or none of the awaited ones is synced. */
bool in_sync_read(struct in_sync_list *list, const char *awaited, const char *synced);

/* ---- in the primary's server ---- */

/* The record that a list comes from: its token, and its revision in etcd. */
struct in_sync_version {
    uint64_t token, revision;
};
/* A server ignores a list unless it is newer than the one that it has. */
bool in_sync_is_newer(struct in_sync_version a, struct in_sync_version b);

/* What a replica announces with REPLCONF kvstash-node. */
enum in_sync_leave { IN_SYNC_STAYS, IN_SYNC_DECLINES, IN_SYNC_SHUTS_DOWN };

/* The offset that this node has acknowledged; 0: it has no link. */
typedef uint64_t in_sync_acked_fn(const void *arg, const char *id);
/* Up to which offset may the node `own` reply? UINT64_MAX: it awaits nobody. */
uint64_t in_sync_confirmed(
    const struct in_sync_list *list, const char *own, in_sync_acked_fn *acked, const void *arg);

/* ---- in the sentinel that keeps the list ---- */

struct in_sync_replica {
    char id[IN_SYNC_ID + 1];
    bool promotable; /* etcd lists it among the replicas that may be promoted */
    bool leaves;     /* it is shutting down, or does not take over by itself */
    bool shuts_down; /* it is shutting down, or was when it last had a link */
    bool is_lost;    /* the caller has no connection to it */
    /* ---- as the primary reports them ---- */
    uint64_t acked;    /* as from in_sync_acked_fn */
    bool is_busy;      /* it receives or runs a large or long command */
    int64_t silent_ms; /* since its last input */
    int64_t delay_ms;  /* the usual time from a write to its acknowledgement */
    /* ---- in_sync_observe keeps these; zero at first ---- */
    uint64_t goal; /* where the stream ended lag_ms ago */
    int64_t lag_ms;
    bool was_busy;       /* on the way to the goal */
    int64_t unlinked_ms; /* 1 + the time since the first report without a link; 0: it has one */
    bool keeps_up;       /* it has just reached its previous goal within IN_SYNC_ADMIT_MS */
};

/* The primary has reported r->acked and its stream's end, elapsed_ms after its previous report. */
void in_sync_observe(struct in_sync_replica *r, uint64_t end, int64_t elapsed_ms);

struct in_sync_primary {
    const char *id;
    bool is_strict;   /* it has write-quorum in-sync, which lists distant replicas too */
    bool is_idle;     /* see IN_SYNC_IDLE_MS; no reply waits */
    bool has_list;    /* it has received the current version of the list */
    uint64_t barrier; /* writes from before its list end at this offset or earlier; 0: not known */
    const struct in_sync_replica *replicas; /* borrowed; a node that is not here leaves the list */
    unsigned count;
};

/* The list that etcd should have after `now`. The caller writes it only if etcd still has `now`,
 * and passes it to the primary only after that. */
struct in_sync_list in_sync_next(const struct in_sync_list *now, const struct in_sync_primary *p);

/* ---- in the agent that finishes a failover ---- */

/* The first list of a new primary. It is empty if `id` is none. */
struct in_sync_list in_sync_begin(const char *id);
/* This node has promised the new primary's token. It stays listed if it was synced in `before`. */
void in_sync_carry(struct in_sync_list *next, const struct in_sync_list *before, const char *id);

#endif
