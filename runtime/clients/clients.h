/* clients.h - keeps a record of each client in the region, for CLIENT LIST, CLIENT KILL and CLIENT
 * INFO in any worker. The replicator's connections to other servers have records too.
 *
 * A record lies in a span that its worker's slot has claimed (class O: swept when the worker dies,
 * so no dead client lingers). Only the worker writes the record (class S, with a sequence that is
 * odd during a change). Others copy it, and check that sequence and span are unchanged. They write
 * only one word: the kill mark.
 *
 * Process: workers, replicator. Locks: none. Crash: records of a dead worker vanish with its spans.
 */
#ifndef KVSTASH_CLIENTS_CLIENTS_H
#define KVSTASH_CLIENTS_CLIENTS_H

#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* Of a name as others see it; libraries put the name of a queue into it. */
#define CLIENTS_NAME_MAX 256
#define CLIENTS_USER_MAX 120
#define CLIENTS_MORE_MAX 192
#define CLIENTS_LIB_NAME_MAX 101 /* with its NUL; CLIENT SETINFO cuts a longer one */
#define CLIENTS_LIB_VER_MAX 64

struct client_sh {
    _Atomic uint64_t seq;   /* odd while the record changes */
    _Atomic uint64_t id;    /* 0: free */
    _Atomic uint64_t kill;  /* C: id of the client that is to be closed; written by any process */
    _Atomic uint64_t waits; /* the name of its wait (waiting_name); 0: it is not blocked */
    /* since it came to this worker; they grow without the sequence, and a stale read is harmless */
    uint64_t net_in, net_out, commands;
    int64_t created_ms, active_ms; /* wall clock */
    uint32_t db, flags, fd;        /* flags: enum session_flag */
    uint32_t resp;
    int64_t redirect; /* the target of its invalidations; 0: none; -1: it does not track */
    uint32_t listens[SESSION_KINDS]; /* how many channels, shard channels, patterns */
    int32_t multi;                   /* commands collected since MULTI; -1: not in it */
    uint64_t multi_bytes;            /* and the memory that they take */
    uint64_t watched;                /* keys */
    uint64_t in_bytes, in_free, out_bytes, memory; /* buffers, at the worker's last regular check */
    char peer[64], local[64];
    char command[32]; /* last command's full name */
    char user[CLIENTS_USER_MAX];
    char name[CLIENTS_NAME_MAX]; /* NUL-terminated, perhaps cut */
    char more[CLIENTS_MORE_MAX]; /* what parts add to the line */
};

/* A span of records, one of the slot's own spans. */
/* Changes with the record: an upgrade leaves spans for a moment. */
#define CLIENTS_MAGIC 0x434C4932u
struct clients_span_sh {
    struct shm_own_span_sh own;
    uint64_t unused[6];
    struct client_sh client[];
};
#define CLIENTS_PER_SPAN                                                                           \
    ((SHM_SPAN_BYTES - sizeof(struct clients_span_sh)) / sizeof(struct client_sh))

/* Is there a free record? It takes memory from the pool if needed. False: there is none now. */
bool clients_have_room(struct engine *e);
/* Adds free records if few are left and there is memory. Publishes client_records (control.h). */
void clients_reserve(struct engine *e);
/* Gives a new session a record. False: no memory for it; the client cannot be served. */
bool clients_add(struct engine *e, struct session *s);
void clients_remove(struct engine *e, struct session *s);
/* Writes all fields that may have changed. Commands that change name, user or flags call it, and so
 * does the cron. */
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
    struct client_sh *record; /* NULL: the client is between two workers (moving_clients.h) */
    unsigned worker;
};
/* Copies the records of all workers and of the replicator, in order of ids, except those marked to
 * be closed. *n: their number. The caller frees the array; NULL: no private memory. */
struct client_view *clients_all(struct engine *e, size_t *n);
/* The same for one client of a slot. False: it is not there. */
bool clients_one(struct engine *e, unsigned slot, uint64_t id, struct client_view *v);
/* A cursor over all clients; zero at first. */
struct clients_place {
    unsigned slot;
    uint64_t off;   /* 0: before the slot's first span */
    unsigned spans; /* of the slot that were seen */
};
/* Copies the records of the next span, as above; there may be none. Advances *at, which is zero
 * again after the last client. */
struct client_view *clients_some(struct engine *e, struct clients_place *at, size_t *n);
/* Marks a client to be closed and wakes its worker. The mark of a worker or of the replicator also
 * reaches one that has moved since. False if it has gone meanwhile. */
bool clients_kill(struct engine *e, const struct client_view *v);

/* The flag letters of CLIENT LIST. */
#define CLIENTS_FLAGS "SMOPxbtRBcUreTN"
#define CLIENTS_FLAGS_MAX sizeof CLIENTS_FLAGS
void clients_flags(const struct client_sh *c, char flags[CLIENTS_FLAGS_MAX]);
/* Writes a client's line of CLIENT LIST, without the line end. A client between two workers has no
 * events: nobody reads its socket. */
struct buf;
void clients_line(
    const struct engine *e, struct buf *out, const struct client_view *v, int64_t now_ms);
/* The same for a client of this worker, in its current state. */
void clients_describe(struct engine *e, struct session *s, struct buf *out);

#endif
