/* conn_table.h - keeps a record of each client connection in memory that outlives its worker.
 *
 * The sockets outlive it too (descriptors.h). So a dead worker's successor finds here which
 * connections the worker had, how far each had got, and what its session was (worker/takeover.h).
 *
 * There is one record for each possible descriptor number. No two connections share a number, so
 * records need no allocation, and a worker hands a socket over by sending its number. A connection
 * is two streams of bytes. A position counts the bytes of one stream from its beginning, in 32 bits
 * that wrap:
 *
 *     requests   ........ done ........ read from the socket      between them: in the buffer `in`
 *     replies    ........ sent ........ made                      between them: in the buffer `out`
 *
 * The kernel knows what was read and sent. After requests have run, the worker stores `done` and
 * `made` together in one word. The commit of a write notes them in the journal (struct
 * shm_note_sh), so the write takes effect and counts as done in one step. Shared buffers follow the
 * records in the file, and are lent to connections that have something unfinished.
 *
 * With TLS 1.3 these positions count plain text, while the socket carries TLS records. For those
 * the table has the keys of both directions, and more positions (struct conn_tls_sh). Only workers
 * map this part.
 *
 * The table also lists a worker's own descriptors (its epoll instance, its connections to other
 * servers), because nobody would close them otherwise.
 *
 * The memory is an unnamed file. It holds no pointers, and its head describes its layout, so the
 * master can hand it to another program together with the sockets.
 *
 * Process: the master creates it, and all that share descriptors use it. The replicator reads it,
 * and marks clients to be closed (replicator/role.h). Locks: none. A record's owner word changes by
 * compare-and-swap where two processes may want it; only the owner writes the rest. Crash: a
 * successor understands each state. Fails: without the table, or in a process that has left it, the
 * calls treat descriptors as ordinary ones.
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
/* The version covers everything below, and messages in mailboxes (mail.h). A program rejects other
 * versions. */
#define CONN_TABLE_VERSION 1u

enum conn_state {
    CONN_FREE,    /* not a client's, or not recorded yet */
    CONN_OWN,     /* a worker's own descriptor */
    CONN_NEW,     /* accepted; nothing was read */
    CONN_PASSED,  /* the same, on its way to another worker (handoff.h) */
    CONN_OPEN,    /* served */
    CONN_CLOSING, /* its worker closes it, or has just done so */
    CONN_MOVED,   /* at rest, on its way from one worker to another (worker/moves.h) */
};

/* The owner word: state : 8 | it came to a port for TLS : 1 | the worker's slot : 8 | the
 * receiver's slot, during a move : 8. */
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

/* The record of one connection. Class S: only its worker writes it, except for fields marked C. */
struct conn_sh {
    _Atomic uint64_t place; /* made : 32 | done : 32 */
    /* Buffer number + 1 : 32 | position of its first byte : 32. 0: the bytes lie in private memory.
     * `out` may also say CONN_SPILLED. */
    _Atomic uint64_t in, out;
    _Atomic uint64_t counted; /* of a unix socket, whose bytes the kernel does not count:
                                   sent : 32 | read : 32; CONN_MOVES: a transfer is under way */
    _Atomic uint32_t owner;   /* C */
    _Atomic uint32_t session; /* which of its two sessions is current */
    /* The end of a request that must not run again, whatever its outcome; 0: none is running. */
    _Atomic uint32_t once;
    _Atomic uint32_t died_at; /* `done` when a worker was last killed in its requests, */
    _Atomic uint32_t deaths;  /* and how many were killed there */
    _Atomic uint32_t killed;  /* C: last bits of the id of a client to be closed (CLIENT KILL) */
    /* message : 32 | made : 32. Its replies ended there before it got this message of its worker's
     * mailbox (conn_message_id). */
    _Atomic uint64_t heard;
};
_Static_assert(sizeof(struct conn_sh) == 64, "a cache line");
#define CONN_MOVES UINT64_MAX

/* Distinguishes the message at this place in a mailbox (shm_mail_front) from the one before; never
 * 0. Places are multiples of 8, and a message takes at least 16 bytes. */
static inline uint32_t
conn_message_id(uint64_t place)
{
    return (uint32_t)(place / 8) | 1;
}

/* A session, as it was when requests had run up to `place`. Each connection has two: one is written
 * while the other is current. */
#define CONN_TEXT_MAX 440u
enum conn_session_mark {
    CONN_IN_MULTI = 1 << 0,  /* the text ends with MULTI and the queued commands */
    CONN_ABORTED = 1 << 1,   /* EXEC will refuse them */
    CONN_WATCHES = 1 << 2,   /* keys */
    CONN_WAITS = 1 << 3,     /* blocked: the text ends with the unanswered command */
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
    uint64_t user;      /* the ACL user's number; 0: not looked up yet */
    uint32_t ends;      /* 1: no other worker can continue it */
    uint32_t db, resp, flags, quorum;
    /* The length of the text: the names of user and client, each with a NUL, then requests that
     * restore the rest of the session. */
    uint32_t bytes;
    uint32_t text_buffer; /* the text's shared buffer + 1; 0: the text lies here */
    uint32_t marks;       /* enum conn_session_mark */
    uint64_t wait;        /* what the client waits for, or has waited for last (waiting_name) */
    union {
        char text[CONN_TEXT_MAX];
        struct {
            char short_text[CONN_TEXT_MAX - sizeof(int64_t)];
            int64_t start_ns; /* when the client began to wait (clock_ns) */
        };
    };
};
_Static_assert(sizeof(struct conn_session_sh) == 512, "eight to a page");

/* One direction of a connection over TLS 1.3, up to the last record that was decrypted or
 * encrypted. */
struct conn_tls_way_sh {
    struct tls_keys keys;
    uint32_t text;  /* its end, as the positions above count, */
    uint32_t bytes; /* and the record's, in the bytes of the socket */
};

/* Each direction has two states: one is written while the other is current. A state becomes current
 * before its record is sent, so no two texts are sent under one sequence number of a key. The bytes
 * from the position of `in` on are read and not decrypted; unsent encrypted bytes end at the
 * position of `out`. */
struct conn_tls_sh {
    _Atomic uint32_t suite;   /* 0: no other worker can continue the connection */
    _Atomic uint32_t in, out; /* which of the two is current */
    uint32_t read, sent;      /* the kernel's counts, for a successor */
    _Atomic uint64_t came;    /* where those bytes lie, like conn_sh.in, */
    _Atomic uint64_t sealed;  /* and like conn_sh.out */
    struct conn_tls_way_sh way_in[2], way_out[2];
};

enum conn_orphan { CONN_ORPHAN_NONE, CONN_ORPHAN_CLEAR, CONN_ORPHAN_TLS };

/* The state of one worker slot; the last one is the master's. */
struct conn_slot_sh {
    _Alignas(
        64) _Atomic uint32_t accepts; /* odd: a connection may have come that has no record yet */
    _Atomic uint32_t running;         /* descriptor + 1 whose requests run; 0: none */
    _Atomic uint32_t crashed;         /* 1: the owner died of a fault of its own */
    _Atomic uint32_t crashes;         /* such deaths since */
    _Atomic int64_t crashes_ms;       /* then; monotonic */
    _Atomic uint32_t kind;            /* of the port from which it accepts: enum conn_orphan */
    _Atomic uint32_t orphan_kind;     /* the same for an orphaned socket that is not found yet */
    _Atomic uint32_t tries;           /* successors that died before they served */
    _Atomic uint32_t crash_asked;     /* C: with crash points, the next owner dies after so many */
    /* made : 32 | done : 32, as they will be once the early reply is sent completely
     * (worker/early_reply.h). */
    _Atomic uint64_t early;
    _Atomic uint32_t early_of; /* that reply's descriptor + 1; 0: there is none */
};
_Static_assert(sizeof(struct conn_slot_sh) == 64, "the previous release reads it, too");
#define CONN_MASTER SHM_SLOTS_MAX
/* Stands in a journal's note in place of a descriptor + 1: the data at this place of the mailbox
 * were put back (worker/inbox.h). */
#define CONN_NOTES_BACK UINT32_MAX

struct conn_table_sh {
    uint32_t magic, version;
    uint32_t conns;   /* records: one for each number that a descriptor can have */
    uint32_t workers; /* so many have shared buffers */
    uint32_t buffers, buffer_bytes;
    _Atomic uint32_t highest; /* no number above it was ever in the table; raised only */
    _Atomic uint32_t
        deaths_ms; /* C: builds with crash points: each new worker dies after so much work */
    struct conn_slot_sh slot[SHM_SLOTS_MAX + 1];
};

/* This is address space: only touched pages take memory. */
#define CONN_BUFFER_BYTES (2u << 20)
#define CONN_BUFFERS 2048u

/* In place of a shared buffer's number: the replies lie in private memory, and have a copy that is
 * complete up to the word's position (worker/progress.h). */
#define CONN_SPILLED 0xFFFEu
#define CONN_SPILL_BYTES (1ull << 32) /* address space: one byte for each position */

/* Bytes of a connection on its way from one worker to another (worker/transit.h). */
enum conn_transit { CONN_TRANSIT_INPUT, CONN_TRANSIT_RECORDS, CONN_TRANSIT_WORDS, CONN_TRANSITS };

/* A successor must not run the request again. It closes the connection instead, whatever the
 * outcome was. */
static inline void
conn_mark_once(void)
{
    const struct conn_mark *m = &conn_mark;
    if (m->out)
        atomic_store_explicit(&m->conn->once, m->done | (m->done == 0), memory_order_release);
}

/* Returns the later of two places. Positions wrap, so an old place may look like a future one; but
 * no real place lies beyond what was read. */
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
/* The table's file, for the program that replaces the master; -1: there is none. */
int conn_table_file(void);
/* Adopts the table in such a file. False: it has another layout, or there is no memory. */
bool conn_table_attach(int file);
/* How many clients are blocked, by their saved sessions. */
unsigned conn_table_blocked(void);
/* Does this program know the table's layout? */
bool conn_table_fits(int file);

/* ---- everybody ---- */

/* This process becomes the owner of a worker slot's part of the table. */
void conn_table_take(unsigned slot);
/* This process no longer shares descriptors, so the table does not describe its own. looks_on: it
 * keeps the records and sessions mapped, only for conn_table_look, _of, _session and _highest. */
void conn_table_leave(bool looks_on);
/* Leaves bytes in the table for the program that replaces the master, which reads them once. False:
 * there is no table, or they cannot be written or read. */
bool conn_table_note(const void *bytes, size_t n);
bool conn_table_noted(void *bytes, size_t n);
/* NULL: there is no table. */
struct conn_table_sh *conn_table(void);
/* NULL: there is none for this number. */
struct conn_sh *conn_table_at(int fd);
/* The same, also in a process that has left the table: fd is one of the workers' descriptors. */
struct conn_sh *conn_table_look(int fd);
/* The same for a number that has a record, such as one up to conn_table_highest. Never NULL. */
struct conn_sh *conn_table_of(int fd);
struct conn_session_sh *conn_table_session(int fd, unsigned which);
/* NULL: there is none, or this process has no worker's slot. */
struct conn_tls_sh *conn_table_tls(int fd);
/* Wipes the connection's TLS keys, so that no other worker can continue it. */
void conn_table_wipe(int fd);
/* Maps the memory of a slot's shared buffers; NULL: errno. */
char *conn_table_buffers(unsigned slot);
/* Where in the table's file such bytes of a connection lie: CONN_BUFFER_BYTES, without memory at
 * first. */
off_t conn_table_transit(int fd, enum conn_transit part);
/* The same for the copy of its replies: CONN_SPILL_BYTES. */
off_t conn_table_spill(int fd);
/* The same for a transit of more than CONN_BUFFER_BYTES: CONN_SPILL_BYTES. */
off_t conn_table_large_transit(int fd, enum conn_transit part);
int conn_table_highest(void);

/* accept4(2), non-blocking and close-on-exec: the connection has a record from the beginning. */
int conn_table_accept(int listener, struct sockaddr_storage *peer, socklen_t *len, bool tls);
/* The worker has begun to serve it. */
void conn_table_open(int fd);
/* The worker has read nothing of this TLS connection: a successor takes it as a new one. */
void conn_table_reset_tls(int fd);
/* Records a descriptor that the worker has opened for itself; -1 is ignored. */
void conn_table_own(int fd);
/* Forgets such a descriptor, which is closed already. */
void conn_table_disown(int fd);
/* close(2) for any descriptor. */
void conn_table_close(int fd);

/* Marks a new connection as passed to another slot, or takes it back (false: another process has
 * it). */
void conn_table_pass(int fd, unsigned slot);
bool conn_table_keep(int fd);
/* Claims a passed connection; *tls: it came to a TLS port. False: another process was faster. */
bool conn_table_receive(int fd, bool *tls);

/* The same for a served connection. It keeps its record, from which the receiver continues. */
void conn_table_move(int fd, unsigned slot);
bool conn_table_join(int fd);
/* Does this process serve it? */
bool conn_table_serves(int fd);

/* Claims a descriptor without an owner for this worker. False: it has an owner. */
bool conn_table_claim(int fd, bool tls);

/* Marks a socket as a replica's link, in all its copies. No process then takes one for a client's,
 * or shuts it down after a worker's death. It refuses sendfile from then on. False: errno. */
bool conn_table_mark_link(int fd);
/* Is it an incoming connection to one of the server's addresses, and not marked as a link? */
bool conn_table_is_client(int fd);
/* Has some worker opened it for itself? */
bool conn_table_is_workers(int fd);

#endif
