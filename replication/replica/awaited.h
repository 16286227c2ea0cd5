/* awaited.h - a server's copy of the list of replicas that a primary waits for (quorum.h).
 *
 * topology/in_sync.h has the rules. Sentinels pass the list on from etcd with KVSTASH IN-SYNC, always
 * before a lease. A primary uses its list until it gets a newer one, whatever its own setting is:
 * so switching the option off takes effect only after etcd has recorded that. A replica needs the
 * list only to report on it.
 *
 * Process: workers write; all read. Locks: writers take CONFIG. Crash: two copies are written
 * alternately, and one that was being written does not count.
 */
#ifndef KVSTASH_REPLICA_AWAITED_H
#define KVSTASH_REPLICA_AWAITED_H

#include "lib/base/buf.h"
#include "lib/topology/in_sync.h"
#include "runtime/server/engine.h"

struct awaited_copy {
    struct in_sync_version version;
    struct in_sync_list list;
};

struct awaited_sh {
    /* ---- these outlive an upgrade, so their layout is fixed ---- */
    _Atomic uint64_t now; /* copies[now % 2] counts; 0: the server has never got a list */
    struct awaited_copy copies[2];
    char node[IN_SYNC_ID + 1]; /* its ID in the cluster map, or else in kvstash.token; or "" */
    /* ---- these do not ---- */
    /* Equal to `now` if an agent has sent that copy since the start. Then the next two count. */
    _Atomic uint64_t received;
    uint64_t ticket;  /* replies up to this log sequence number may have used an older list */
    uint64_t barrier; /* an offset after that transaction; 0: not known yet */
    /* For awaited_is_idle. awaited_describe clears the flag, and keeps the other two. */
    _Atomic uint32_t is_used;
    _Atomic uint64_t changes;
    _Atomic int64_t used_ms;
};

struct awaited_copy awaited_read(const struct engine *e);
/* The length of the list; 0: no list is in force. */
unsigned awaited_count(const struct engine *e);
/* Has an agent sent the list since the server's start? An older one may be outdated. */
bool awaited_is_received(const struct engine *e);

/* Replaces the list, unless the server has a newer one. */
void awaited_take(struct engine *e, const struct awaited_copy *next);
/* The server has left its shard. */
void awaited_forget(struct engine *e);

/* Up to which offset have all awaited replicas acknowledged? UINT64_MAX: there are none.
 * 0 also if the list is from before this primary's term. */
uint64_t awaited_confirmed(const struct engine *e);
/* A reply depends on the list. */
void awaited_note_use(const struct engine *e);
/* Is this a cluster's node without changes and such replies for IN_SYNC_IDLE_MS? */
bool awaited_is_idle(const struct engine *e);
/* Is this a primary whose list has no synced replica? */
bool awaited_has_one_copy(const struct control_sh *c);
/* Is a replica linked that has not declined to be listed? */
bool awaited_has_candidate(const struct control_sh *c);
/* Appends the lines of KVSTASH STATE that sentinel/groups/in_sync_keeper.h decides by. */
void awaited_describe(struct engine *e, bool is_wanted, struct buf *text);

#endif
