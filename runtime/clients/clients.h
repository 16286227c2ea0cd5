/* clients.h - every worker's clients as all workers see them: CLIENT LIST, CLIENT KILL, CLIENT INFO. So are the replicator's
 * connections to other servers.
 *
 * A client has a record in a span that its worker's slot has claimed (class O: swept when the worker dies, so no dead
 * client lingers). The worker alone writes the record (class S, with a sequence: odd while it changes); others copy it
 * and look whether sequence and span stayed what they were. One word is written by others: the kill mark.
 *
 * Process: workers, replicator. Locks: none. Crash: records of a dead worker vanish with its spans.
 */
#ifndef KVSTASH_CLIENTS_CLIENTS_H
#define KVSTASH_CLIENTS_CLIENTS_H

#include "runtime/call/session.h"
#include "runtime/server/engine.h"

#define CLIENTS_NAME_MAX                                                                           \
    256 /* of a name as others see it; libraries put the name of a queue into it */
#define CLIENTS_USER_MAX 120
#define CLIENTS_MORE_MAX 192
#define CLIENTS_LIB_NAME_MAX 101 /* with its end; CLIENT SETINFO cuts a longer one */
#define CLIENTS_LIB_VER_MAX 64

struct client_sh {
    _Atomic uint64_t seq;  /* odd while the record changes */
    _Atomic uint64_t id;   /* 0: free */
    _Atomic uint64_t kill; /* C: id of the client that is to be closed; written by any process */
    _Atomic uint64_t
        waits; /* what it waits for, by its worker's name (waiting_name); 0: it does not wait */
    /* since it came to this worker; they grow without the sequence, and a stale read is harmless */
    uint64_t net_in, net_out, commands;
    int64_t created_ms, active_ms; /* wall clock */
    uint32_t db, flags, fd;        /* flags: enum session_flag */
    uint32_t resp;
    int64_t redirect;                /* who hears for it; 0: nobody, -1: it does not track */
    uint32_t listens[SESSION_KINDS]; /* how many channels, shard channels, patterns */
    int32_t multi;                   /* commands collected since MULTI; -1: not in it */
    uint64_t multi_bytes;            /* and the memory that they take */
    uint64_t watched;                /* keys */
    uint64_t in_bytes, in_free, out_bytes,
        memory; /* buffers, as of the last look of the worker's cron */
    char peer[64], local[64];
    char command[32]; /* last command's full name */
    char user[CLIENTS_USER_MAX];
    char name[CLIENTS_NAME_MAX]; /* NUL-terminated, perhaps cut */
    char more[CLIENTS_MORE_MAX]; /* what parts add to the line */
};

/* A span of records, one of the slot's own spans. */
#define CLIENTS_MAGIC                                                                              \
    0x434C4932u /* changes with the record: an upgrade leaves spans for a moment */
struct clients_span_sh {
    struct shm_own_span_sh own;
    uint64_t unused[6];
    struct client_sh client[];
};
#define CLIENTS_PER_SPAN                                                                           \
    ((SHM_SPAN_BYTES - sizeof(struct clients_span_sh)) / sizeof(struct client_sh))

/* Is there a record for one client more? It takes memory from the pool if need be. False: there is none now. */
bool clients_have_room(struct engine *e);
/* Adds free records if few are left and there is memory. Publishes client_records (control.h). */
void clients_reserve(struct engine *e);
/* Gives a new session a record. False: no memory for it; the client cannot be served. */
bool clients_add(struct engine *e, struct session *s);
void clients_remove(struct engine *e, struct session *s);
/* Writes all that may have changed: after commands that change name, user, flags; by the cron. */
void clients_update(struct engine *e, struct session *s);
/* Writes its database and its transaction: after a request that may have changed the session. */
void clients_update_state(struct session *s);
/* Writes what its buffers hold. */
void clients_update_buffers(struct session *s);
/* Has somebody marked this session's client to be closed? */
static inline bool
clients_killed(const struct session *s)
{
    return __builtin_expect(
        atomic_load_explicit(&s->record->kill, memory_order_relaxed) == s->id, 0);
}

/* This worker's session with an id; NULL: it has none. */
struct session *clients_find(const struct engine *e, uint64_t id);

/* A copy of a record and where it stands. */
struct client_view {
    struct client_sh copy;
    struct client_sh *record; /* NULL: it is between two workers (moving.h) */
    unsigned worker;
};
/* Copies of all clients of all workers, and of the replicator, that are not marked to be closed, in order of ids; *n how many. Owned
 * by the caller (free); NULL: no private memory. */
struct client_view *clients_all(struct engine *e, size_t *n);
/* The same of one client of a slot. False: it is not there. */
bool clients_one(struct engine *e, unsigned slot, uint64_t id, struct client_view *v);
/* Where a walk over all clients is; zeroed: at the beginning. */
struct clients_place {
    unsigned slot;
    uint64_t off;   /* 0: before the slot's first span */
    unsigned spans; /* of the slot that were seen */
};
/* Copies of the next clients, those of one span, as above; there may be none. The place goes on, and behind the last
 * client it is zero again. */
struct client_view *clients_some(struct engine *e, struct clients_place *at, size_t *n);
/* Marks a client to be closed and wakes its worker. The mark of a worker or of the replicator also
 * reaches one that has moved since. False if it has gone meanwhile. */
bool clients_kill(struct engine *e, const struct client_view *v);

/* Letters for what is special about a client, as CLIENT LIST shows them. */
#define CLIENTS_FLAGS "SMOPxbtRBcUreTN"
#define CLIENTS_FLAGS_MAX sizeof CLIENTS_FLAGS
void clients_flags(const struct client_sh *c, char flags[CLIENTS_FLAGS_MAX]);
/* A client as CLIENT LIST shows it, without the line's end. One between two workers has no events:
 * nobody reads its socket. */
struct buf;
void clients_line(
    const struct engine *e, struct buf *out, const struct client_view *v, int64_t now_ms);
/* The same of this worker's client, as it is now. */
void clients_describe(struct engine *e, struct session *s, struct buf *out);

#endif
