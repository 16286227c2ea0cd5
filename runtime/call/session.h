/* session.h - what a command may see and change of the connection that sent it.
 *
 * Owned by the worker that serves the connection, private memory, one thread. What other processes may see of a client
 * (CLIENT LIST) is copied into the shared client table by clients/clients.c.
 */
#ifndef KVSTASH_SERVER_SESSION_H
#define KVSTASH_SERVER_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/hashed.h"
#include "runtime/call/publish_share.h"
#include "runtime/call/request.h"
#include "shm/shm_mail.h"

struct acl_user;
struct client_sh;
struct migration;
struct multi;
struct observing;
struct waiting;

/* A client's state in runtime/memory. */
struct session_room {
    bool waits;             /* its request waits for room, and runs again */
    uint32_t slow_period;   /* while writes are slowed down: the period of its last write, */
    uint64_t slow_stored;   /* and tx.grown before its first write in that period */
    uint64_t owed_bytes;    /* that the waiting request has yet to free */
    int64_t since_ms;       /* wall clock when that request first lacked room */
    uint64_t request_bytes; /* its share of control_slot_sh.large_requests */
    struct evict_survey {   /* see evict_survey.h; starts as zeros */
        uint64_t tree, cursor, bytes;
    } survey;
    /* Of a slot move's copy (SESSION_FILLS): the bytes by which it may exceed the limit, and the
     * survey that allows more. */
    uint64_t copy_excess;
    struct evict_survey copy_survey;
};

enum session_flag {
    SESSION_AUTHENTICATED = 1 << 0,
    SESSION_CLOSE_AFTER_REPLY = 1 << 1, /* QUIT, protocol errors, CLIENT KILL of oneself */
    SESSION_CLOSE_NOW = 1 << 2,
    SESSION_MONITOR = 1 << 3,
    SESSION_NO_EVICT = 1 << 4,
    SESSION_NO_TOUCH = 1 << 5,
    SESSION_REPLY_OFF = 1 << 6,
    SESSION_REPLY_SKIP_NEXT = 1 << 7, /* CLIENT REPLY SKIP: the next command's reply is dropped */
    SESSION_REPLY_SKIP = 1 << 8,
    SESSION_READONLY = 1 << 9,
    SESSION_UNIX = 1 << 10,  /* came over the unix socket */
    SESSION_LOCAL = 1 << 11, /* peer is loopback or the unix socket */
    SESSION_PUSHED =
        1 << 12, /* what the command wrote is no reply: CLIENT REPLY does not concern it */
    SESSION_TRACKING = 1 << 13, /* CLIENT TRACKING, and its options */
    SESSION_BCAST = 1 << 14,
    SESSION_OPTIN = 1 << 15,
    SESSION_OPTOUT = 1 << 16,
    SESSION_NOLOOP = 1 << 17,
    SESSION_CACHING = 1 << 18, /* CLIENT CACHING: for the next command */
    SESSION_REDIRECT_BROKEN = 1 << 19,
    SESSION_HEARS = 1 << 20,     /* some client has ever redirected to it */
    SESSION_WAITS = 1 << 21,     /* for data: its last command has no reply yet (waiting.h) */
    SESSION_FOLLOWER = 1 << 22,  /* the replicator's: a server that follows this one */
    SESSION_LEADER = 1 << 23,    /* the replicator's: the server that this one follows */
    SESSION_TLS = 1 << 24,       /* came over TLS */
    SESSION_ASKING = 1 << 25,    /* the next request may be for a slot that is on its way here */
    SESSION_OPEN_SLOT = 1 << 26, /* the request under way is for a slot that moves (exec_slots.h) */
    SESSION_FILLS = 1 << 27,  /* it writes into slots that are on their way here (KVSTASH FILL) */
    SESSION_HANDS = 1 << 28,  /* it has slots handed over, and has not said what became of them */
    SESSION_DEBUGS = 1 << 29, /* it has asked for the debugger of scripts: its EVAL is a trial */
    SESSION_NOTED =
        1 << 30, /* its next request is looked at closely: there is something in `next` */
};
/* Flags that no enum can hold. The saved session (conn_table.h) and CLIENT LIST have only the first
 * 32 flags: one beyond them that must outlive its worker needs a conn_session_mark too. */
#define SESSION_ROLLS_BACK (UINT64_C(1) << 31) /* an error undoes its scripts and transactions */

/* Why SESSION_CLOSE_NOW was set, for the log. */
enum session_end {
    SESSION_END_MISSES, /* memory was short for what it was to be told */
    SESSION_END_HTTP,   /* a browser speaks */
    SESSION_END_USER,   /* its user is gone, or may no longer do what the client does */
    SESSION_END_BEHIND, /* it reads MONITOR's lines too slowly */
    SESSION_END_TOLD,   /* the log has it already */
};

#define SESSION_NAME_MAX 1024

/* What a session listens to, of one kind (enum channels_kind in channels.h), in the order in which it began to. */
struct subscription;
struct listening {
    struct subscription *first, *last;
    uint32_t count;
};
#define SESSION_KINDS 3

struct session {
    uint64_t id; /* unique over all workers, ascending */
    unsigned db;
    int resp;       /* 2 or 3 */
    uint64_t flags; /* enum session_flag; clear one with ~(uint64_t)FLAG */
    enum session_end end;
    char *name; /* CLIENT SETNAME; owned, NULL = none */
    /* as he was when it looked last (acl_users.h); NULL: the default user, it has not looked */
    struct acl_user *user;
    /* 1 + the number of changes of users with which he could do everything; 0: he could not */
    uint64_t unlimited;
    struct multi *multi;      /* what was collected since MULTI (multi.h); NULL: not in MULTI */
    struct observing *watch;  /* keys that it watches (watch.h); NULL: none */
    struct waiting *waiting;  /* for data (waiting.h); NULL: it does not wait */
    uint64_t spent_ns;        /* by the command that waits, before it did (waited.h) */
    struct request_next next; /* what its next request belongs to (request.h) */
    uint64_t read_at, parse_from, parse_to; /* its last input, in ticks (trace.h); 0: not noted */
    /* the traced request whose reply waits for the disk; a span of 0: none does */
    struct traceparent persists;
    uint64_t persists_since; /* ticks */
    uint64_t monitor_at;     /* MONITOR: place in the ring of shown commands */
    /* ticket that must be on the disk before the replies made so far may leave; 0: none */
    uint64_t durable;
    /* ticket that write-quorum servers must have before they may leave; 0: none */
    uint64_t confirmed;
    unsigned quorum;        /* as many as that instead: CLIENT WRITE-QUORUM; 0: it has not chosen */
    unsigned quorum_before; /* the most that it had chosen for replies that have not left yet */
    bool needs_setting;     /* it had chosen nothing for one of them, so write-quorum applies */
    uint8_t popped; /* enum cmd_popped: what the only reply that waits for servers has taken */
    unsigned popped_db;
    bool wrote; /* some of these are of writing commands */
    /* ticket of the last change that its commands have made or seen, while there are followers:
     * WAIT */
    uint64_t written;
    struct publish_share published; /* of the messages that wait for a cluster's other nodes */
    struct session_room room;
    /* of a command that found the region full and runs again (memory/room_command.h) */
    int64_t short_ns;      /* since when; 0: there is none */
    uint64_t short_used;   /* bytes in use when it first asked the housekeeper, plus 1; or 0 */
    unsigned short_rounds; /* times that it ran again at once */
    /* the order whose answer the command that is run again waits for (order_awaits), or a number of
     * its own; 0: no command waits */
    uint64_t awaits;
    int64_t awaits_reply; /* what it then answers */
    /* a part keeps something for the command that is run again, or for the next one: its request_end is
     * called. 0 or 1; a whole word, because exec_run tests it together with three others */
    uint64_t returns;
    struct long_ticket *ticket;  /* its request's place in long/long_queue.h; NULL: it has none */
    struct migration *migration; /* MIGRATE's, while it is under way (cmd_migrate.c); NULL: none */
    int64_t created_ms, last_ms; /* wall clock */
    /* full name of the row last asked for ("client|list"); NULL: none, or unknown */
    const char *last_command;
    char peer[64], local[64]; /* "addr:port" or path:0 */
    int fd;
    bool has_priority;        /* it may use a reserved place (worker/admission.h) */
    char *parts;              /* what parts keep for it (part_session); NULL: nothing yet */
    void *client;             /* the worker's own structure */
    struct hashed_node by_id; /* clients_find */
    struct listening listens[SESSION_KINDS];
    uint64_t redirect; /* the client that hears for it (CLIENT TRACKING REDIRECT); 0: none */
    struct shm_mail_address redirect_to; /* that one's worker */
    uint32_t prefixes;                   /* of keys that it hears of (CLIENT TRACKING with BCAST) */
    struct client_sh *record;            /* what other processes see of it; see clients/clients.h */
    /* buffers, as of the last regular look */
    uint64_t in_bytes, in_free, out_bytes, memory;
};

/* The next replies wait until enough servers have this ticket. With 0, nobody has written there
 * yet, as far as this server knows; they still wait until it is confirmed as the primary. */
static inline void
session_await_quorum(struct session *s, uint64_t ticket)
{
    s->needs_setting = s->quorum == 0 || (s->confirmed != 0 && s->needs_setting);
    if (ticket >= s->confirmed)
        s->confirmed = ticket > 0 ? ticket : 1;
}

/* Does it listen to anything? In RESP2 it can say little else then. */
static inline bool
session_listens(const struct session *s)
{
    return (s->listens[0].count | s->listens[1].count | s->listens[2].count) != 0;
}

#endif
