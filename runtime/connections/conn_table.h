/* conn_table.h - what is known of each client's connection, in memory that outlives its worker.
 *
 * The sockets outlive it too (descriptors.h). So whoever takes a dead worker's slot finds here which
 * connections were its own, how far each had come, and what its session was (worker/takeover.h).
 *
 * There is one record for each number that a descriptor can have: no two connections share one, so
 * none is allocated, and a socket is handed to another worker by telling its number. A connection
 * is two streams of bytes, and a position counts the bytes of one from its beginning, in 32 bits
 * that wrap:
 *
 *     requests   ........ done ........ read from the socket      between them: in the piece `in`
 *     replies    ........ sent ........ made                      between them: in the piece `out`
 *
 * The kernel knows what was read and sent. The worker stores `done` and `made` together, in one
 * word, after requests have run; and the commit of a writing command notes them in the journal
 * (struct shm_note_sh), so that its effect and its being done are one step. Pieces of memory lie
 * behind the records, and are lent to connections that have something unfinished.
 *
 * Over TLS 1.3 these positions count the text, and the socket has records: for them the table has the
 * keys of both directions, and more positions (struct conn_tls_sh). Only workers have this part mapped.
 *
 * A worker's own descriptors (its epoll instance, its connections to other servers) are in the
 * table as well: nobody would close them otherwise.
 *
 * The memory is a file without a name. It holds no pointers, and its head tells its form: so it can
 * be handed to another program together with the sockets.
 *
 * Process: the master makes it, all that share descriptors use it. The replicator looks on, and
 * marks clients that are to be closed (replicator/role.h). Locks: none. The owner word of a
 * record changes by compare-and-swap where two may want it; all else is the owner's. Crash: each
 * state is one that a successor understands. Fails: without the table, or for a process that has
 * left it, calls do what they do for ordinary descriptors.
 */
#ifndef KVSTASH_SERVER_CONN_TABLE_H
#define KVSTASH_SERVER_CONN_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "lib/base/tls/tls_records.h"
#include "runtime/connections/conn_mark.h"
#include "shm/shm_layout.h"

#define CONN_TABLE_MAGIC 0x4E4E4F43u
/* Of everything below, and of messages in mailboxes (mail.h); another one is not understood. */
#define CONN_TABLE_VERSION 1u

enum conn_state {
    CONN_FREE,    /* no client's, or nobody has said so yet */
    CONN_OWN,     /* a worker's own descriptor */
    CONN_NEW,     /* accepted; nothing was read */
    CONN_PASSED,  /* the same, on its way to another worker (handed.h) */
    CONN_OPEN,    /* served */
    CONN_CLOSING, /* its worker closes it, or has just done so */
    CONN_MOVED,   /* at rest, on its way from one worker to another (worker/moves.h) */
};

/* The owner word: state : 8 | it came to a port for TLS : 1 | the worker's slot : 8 | of one on its way,
 * the slot that it goes to : 8. */
#define CONN_TLS (1u << 8)
static inline enum conn_state
conn_owner_state(uint32_t owner)
{
    return owner & 0xFF;
}
static inline unsigned
conn_owner_slot(uint32_t owner)
{
    return owner >> 9 & 0xFF;
}
static inline unsigned
conn_owner_to(uint32_t owner)
{
    return owner >> 17 & 0xFF;
}

/* Of one connection. S of its worker, but for `owner`. */
struct conn_sh {
    _Atomic uint64_t place;   /* made : 32 | done : 32 */
    _Atomic uint64_t in, out; /* piece + 1 : 32 | position of its first byte : 32; 0: the bytes lie
                                   in private memory; `out` may also say CONN_SPILLED */
    _Atomic uint64_t counted; /* of a unix socket, whose bytes the kernel does not count:
                                   sent : 32 | read : 32; CONN_MOVES: a transfer is under way */
    _Atomic uint32_t owner;   /* C */
    _Atomic uint32_t session; /* which of its two sessions counts */
    _Atomic uint32_t once;    /* where a request ends that must not be run again, whatever became of
                                   it; 0: none is under way */
    _Atomic uint32_t died_at; /* `done` when a worker was last killed in its requests, */
    _Atomic uint32_t deaths;  /* and how many were, there */
    _Atomic uint32_t killed;  /* C: last bits of the id of a client to be closed (CLIENT KILL) */
    _Atomic uint64_t heard; /* letter : 32 | made : 32: where its replies ended before it was given
                                   what this letter of its worker's mailbox says (conn_letter) */
};
_Static_assert(sizeof(struct conn_sh) == 64, "a cache line");
#define CONN_MOVES UINT64_MAX

/* Tells the letter at this place in a mailbox (shm_mail_front) from the one before it; never 0. Places
 * are multiples of 8, and no letter takes less than 16 bytes. */
static inline uint32_t
conn_letter(uint64_t place)
{
    return (uint32_t)(place / 8) | 1;
}

/* A session, as it was when requests had run up to `place`. Each connection has two: one is written
 * while the other counts. */
#define CONN_TEXT_MAX 440u
enum conn_session_mark {
    CONN_IN_MULTI = 1 << 0,  /* the text ends with MULTI and the commands kept since */
    CONN_ABORTED = 1 << 1,   /* EXEC will refuse them */
    CONN_WATCHES = 1 << 2,   /* keys */
    CONN_WAITS = 1 << 3,     /* for data: the text ends with the command, which has no reply yet */
    CONN_WILL_WAIT = 1 << 4, /* the client began `wait`; the worker has not saved its request */
    CONN_HAS_START = 1 << 5, /* with CONN_WAITS: `start_ns` is set */
    CONN_PRIORITY = 1 << 6,  /* session.has_priority */
};
/* While a connection moves, the bits of its marks from this one on have the number of its last
 * command (stats_id) + 1. They are 0 otherwise. */
#define CONN_COMMAND_SHIFT 16
struct conn_session_sh {
    uint64_t place;
    uint64_t id;        /* the client's */
    int64_t created_ms; /* wall clock */
    uint64_t user;      /* the user's number; 0: he never looked */
    uint32_t ends;      /* 1: nobody else can go on with it */
    uint32_t db, resp, flags, quorum;
    uint32_t bytes; /* of text: names of user and client, each with its end, then requests that
                            make anew what else the session has */
    uint32_t piece; /* + 1: the text lies there; 0: here */
    uint32_t marks; /* enum conn_session_mark */
    uint64_t wait;  /* what the client waits for, or has waited for last (waiting_name) */
    union {
        char text[CONN_TEXT_MAX];
        struct {
            char short_text[CONN_TEXT_MAX - sizeof(int64_t)];
            int64_t start_ns; /* when the client began to wait (clock_ns) */
        };
    };
};
_Static_assert(sizeof(struct conn_session_sh) == 512, "eight to a page");

/* One direction of a connection over TLS 1.3, up to the last record that was opened, or sealed. */
struct conn_tls_way_sh {
    struct tls_keys keys;
    uint32_t text;  /* its end, as the positions above count, */
    uint32_t bytes; /* and the record's, in the bytes of the socket */
};

/* Each direction has two: one is written while the other counts. It counts before a record leaves, so
 * no two texts leave under one number of a key. Read, and not opened yet, are the bytes from in's on;
 * sealed, and not sent yet, those before out's. */
struct conn_tls_sh {
    _Atomic uint32_t suite;   /* 0: nobody else can go on with the connection */
    _Atomic uint32_t in, out; /* which of the two counts */
    uint32_t read, sent;      /* what the kernel has counted; a successor's */
    _Atomic uint64_t came;    /* where those bytes lie, as struct conn_sh says it of `in`, */
    _Atomic uint64_t sealed;  /* and of `out` */
    struct conn_tls_way_sh way_in[2], way_out[2];
};

enum conn_stray { CONN_STRAY_NONE, CONN_STRAY_CLEAR, CONN_STRAY_TLS };

/* Of one worker's slot; the last one is the master's. */
struct conn_slot_sh {
    _Alignas(
        64) _Atomic uint32_t accepts; /* odd: a connection may have come that has no record yet */
    _Atomic uint32_t running;         /* descriptor + 1 whose requests run; 0: none */
    _Atomic uint32_t crashed;         /* 1: the owner died of a fault of its own */
    _Atomic uint32_t crashes;         /* such deaths since */
    _Atomic int64_t crashes_ms;       /* then; monotonic */
    _Atomic uint32_t kind;            /* of the port from which it accepts: enum conn_stray */
    _Atomic uint32_t strays; /* the same of a dead owner's connection that nobody has found yet */
    _Atomic uint32_t tries;  /* successors that died before they served */
    _Atomic uint32_t crash_asked; /* C: builds with crash points: the next owner dies at so many */
    _Atomic uint64_t early;    /* made : 32 | done : 32, once the reply has left as a whole that is
                                       sent from the region (worker/early.h), */
    _Atomic uint32_t early_of; /* and its descriptor + 1; 0: none is */
};
_Static_assert(sizeof(struct conn_slot_sh) == 64, "the previous release reads it, too");
#define CONN_MASTER SHM_SLOTS_MAX
/* In a journal's note, where others have a descriptor + 1: what lies at this place of the mailbox was put
 * back (worker/inbox.h). */
#define CONN_NOTES_BACK UINT32_MAX

struct conn_table_sh {
    uint32_t magic, version;
    uint32_t conns;   /* records: one for each number that a descriptor can have */
    uint32_t workers; /* as many have pieces */
    uint32_t pieces, piece_bytes;
    _Atomic uint32_t highest; /* no number above it was ever in the table; raised only */
    _Atomic uint32_t
        deaths_ms; /* C: builds with crash points: each new worker dies after so much work */
    struct conn_slot_sh slot[SHM_SLOTS_MAX + 1];
};

/* Address space: memory is taken for what is touched. */
#define CONN_PIECE_BYTES (2u << 20)
#define CONN_PIECES 2048u

/* In the place of a piece's number: the replies lie in private memory, and have a copy that is
 * complete up to the word's position (worker/progress.h). */
#define CONN_SPILLED 0xFFFEu
#define CONN_SPILL_BYTES (1ull << 32) /* address space: one byte for each position */

/* Bytes of a connection on its way from one worker to another (worker/transit.h). */
enum conn_transit { CONN_TRANSIT_INPUT, CONN_TRANSIT_RECORDS, CONN_TRANSIT_WORDS, CONN_TRANSITS };

/* Another worker must not run the request again: whatever became of it, the connection then ends. */
static inline void
conn_mark_once(void)
{
    const struct conn_mark *m = &conn_mark;
    if (m->out)
        atomic_store_explicit(&m->conn->once, m->done | (m->done == 0), memory_order_release);
}

/* The later one of two places. Positions wrap, so an old place may look like one to come; but none lies
 * behind what was read. */
static inline uint64_t
conn_newest(uint64_t a, uint64_t b, uint32_t read)
{
    uint32_t done = (uint32_t)a, ahead = (uint32_t)b - done;
    if (ahead == 0)
        return (int32_t)((b >> 32) - (a >> 32)) > 0 ? b : a;
    return ahead <= read - done ? b : a;
}

/* ---- the master ---- */

/* False: no memory for it. */
bool conn_table_make(unsigned conns, unsigned workers);
/* The file that it lies in, for the program that takes the master's place; -1: there is none. */
int conn_table_file(void);
/* The table that such a file holds is this program's from now on. False: it has another form, or there
 * is no memory. */
bool conn_table_attach(int file);
/* How many clients are blocked, by their saved sessions. */
unsigned conn_table_blocked(void);
/* Does it have the form that this program knows? */
bool conn_table_fits(int file);

/* ---- everybody ---- */

/* This process has a worker's slot, and what is in the table of it. */
void conn_table_take(unsigned slot);
/* This process shares no descriptors with others any more, so the table says nothing of its own.
 * looks_on: it keeps records and sessions, for conn_table_look, _of, _session and _highest alone. */
void conn_table_leave(bool looks_on);
/* Another program takes the master's place: it gets these bytes with the table, once. False: it does
 * not, or there are none. */
bool conn_table_note(const void *bytes, size_t n);
bool conn_table_noted(void *bytes, size_t n);
/* NULL: there is no table. */
struct conn_table_sh *conn_table(void);
/* NULL: there is none for this number. */
struct conn_sh *conn_table_at(int fd);
/* The same, also in a process that looks on: fd is a number of the workers' descriptors. */
struct conn_sh *conn_table_look(int fd);
/* The same for a number that has a record, such as one up to conn_table_highest. Never NULL. */
struct conn_sh *conn_table_of(int fd);
struct conn_session_sh *conn_table_session(int fd, unsigned which);
/* NULL: there is none, or this process has no worker's slot. */
struct conn_tls_sh *conn_table_tls(int fd);
/* Nobody can go on with the connection any more: its keys are wiped. */
void conn_table_wipe(int fd);
/* The memory of a slot's pieces, mapped; NULL: errno. */
char *conn_table_pieces(unsigned slot);
/* Where in the table's file such bytes of a connection lie: CONN_PIECE_BYTES, without memory at first. */
off_t conn_table_transit(int fd, enum conn_transit part);
/* The same for the copy of its replies: CONN_SPILL_BYTES. */
off_t conn_table_spill(int fd);
/* The same for a transit of more than CONN_PIECE_BYTES: CONN_SPILL_BYTES. */
off_t conn_table_large_transit(int fd, enum conn_transit part);
int conn_table_highest(void);

/* accept4(2), non-blocking and close-on-exec: the connection has a record from the beginning. */
int conn_table_accept(int listener, struct sockaddr_storage *peer, socklen_t *len, bool tls);
/* The worker has begun to serve it. */
void conn_table_open(int fd);
/* The worker has read nothing of this TLS connection: a successor takes it as a new one. */
void conn_table_reset_tls(int fd);
/* A descriptor that the worker has made for itself; -1: nothing. */
void conn_table_own(int fd);
/* It was closed already. */
void conn_table_disown(int fd);
/* close(2) for all of them. */
void conn_table_close(int fd);

/* A new connection goes to the worker of another slot, or stays after all (false: it has gone). */
void conn_table_pass(int fd, unsigned slot);
bool conn_table_keep(int fd);
/* This process is the one that takes it, and the port was for TLS or not. False: another was faster. */
bool conn_table_receive(int fd, bool *tls);

/* The same for one that was served: it keeps its record, by which another worker goes on with it. */
void conn_table_move(int fd, unsigned slot);
bool conn_table_join(int fd);
/* Does this process serve it? */
bool conn_table_serves(int fd);

/* It is nobody's, and this worker's from now on. False: it is somebody's. */
bool conn_table_claim(int fd, bool tls);

/* Is it a connection that somebody has made to one of the server's addresses? */
bool conn_table_is_client(int fd);
/* Has some worker made it for itself? */
bool conn_table_is_workers(int fd);

#endif
