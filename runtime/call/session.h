/* session.h - struct session: the state of a client's connection that commands may read and change.
 *
 * It lies in the private memory of the worker that serves the connection, and one thread uses it.
 * clients/clients.c copies what other processes may see (CLIENT LIST) into the shared client table.
 */
#ifndef KVSTASH_SERVER_SESSION_H
#define KVSTASH_SERVER_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/hash_table.h"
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
    uint32_t slow_period;   /* while writes are slowed down: the period of its last write */
    uint64_t slow_stored;   /* tx.grown before its first write in that period */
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
        1 << 12, /* the command wrote a push message, so CLIENT REPLY does not drop it */
    SESSION_TRACKING = 1 << 13, /* CLIENT TRACKING, and its options */
    SESSION_BCAST = 1 << 14,
    SESSION_OPTIN = 1 << 15,
    SESSION_OPTOUT = 1 << 16,
    SESSION_NOLOOP = 1 << 17,
    SESSION_CACHING = 1 << 18, /* CLIENT CACHING: for the next command */
    SESSION_REDIRECT_BROKEN = 1 << 19,
    SESSION_HEARS = 1 << 20,     /* some client has ever redirected to it */
    SESSION_WAITS = 1 << 21,     /* blocked: its last command has no reply yet (waiting.h) */
    SESSION_REPLICA = 1 << 22,   /* in the replicator: a replica of this server */
    SESSION_PRIMARY = 1 << 23,   /* in the replicator: this server's primary */
    SESSION_TLS = 1 << 24,       /* came over TLS */
    SESSION_ASKING = 1 << 25,    /* the next request may be for a slot that is moving here */
    SESSION_OPEN_SLOT = 1 << 26, /* the running request is for a slot that moves (exec_slots.h) */
    SESSION_FILLS = 1 << 27,     /* it writes into slots that are moving here (KVSTASH FILL) */
    SESSION_HANDS = 1 << 28, /* it has begun a handover of slots, and has not reported the result */
    SESSION_DEBUGS = 1 << 29, /* it has started the script debugger, so its EVAL is a dry run */
    SESSION_NOTED = 1 << 30,  /* its next request is logged or traced: see `next` */
};
/* Flags that no enum can hold. The saved session (conn_table.h) and CLIENT LIST have only the first
 * 32 flags: one beyond them that must outlive its worker needs a conn_session_mark too. */
#define SESSION_ROLLS_BACK (UINT64_C(1) << 31) /* an error undoes its scripts and transactions */

/* Why SESSION_CLOSE_NOW was set, for the log. */
enum session_end {
    SESSION_END_MISSES, /* memory was short for a message to it */
    SESSION_END_HTTP,   /* it has sent an HTTP request */
    SESSION_END_USER,   /* its user is gone, or may no longer do what the client does */
    SESSION_END_BEHIND, /* it reads MONITOR's lines too slowly */
    SESSION_END_LOGGED, /* the reason is in the log already */
};

#define SESSION_NAME_MAX 1024

/* A session's subscriptions of one kind (enum channels_kind in channels.h), oldest first. */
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
    /* its user as of the last check (acl_users.h); NULL: the default user, not checked yet */
    struct acl_user *user;
    /* 1 + the count of user changes at which its user had all rights; 0: the user had not */
    uint64_t unlimited;
    struct multi *multi;      /* the commands queued since MULTI (multi.h); NULL: not in MULTI */
    struct observing *watch;  /* keys that it watches (watch.h); NULL: none */
    struct waiting *waiting;  /* its blocked command (waiting.h); NULL: none */
    uint64_t spent_ns;        /* the time of that command before it blocked (blocked_stats.h) */
    struct request_next next; /* the trace of its next request (request.h) */
    uint64_t read_at, parse_from, parse_to; /* its last input, in ticks (trace.h); 0: not noted */
    /* the traced request whose reply waits for the disk; a span of 0: none does */
    struct traceparent persists;
    uint64_t persists_since; /* ticks */
    uint64_t monitor_at;     /* MONITOR: its position in the ring of commands */
    /* the log sequence number that must be on disk before the pending replies are sent; 0: none */
    uint64_t durable;
    /* the one that write-quorum servers must have before that; 0: none */
    uint64_t confirmed;
    unsigned quorum;        /* CLIENT WRITE-QUORUM, which replaces that setting; 0: not set */
    unsigned quorum_before; /* the highest quorum that it had chosen for a pending reply */
    bool needs_setting;     /* it had chosen none for one of them, so write-quorum applies */
    uint8_t popped;         /* enum cmd_popped: what its only pending reply has popped */
    unsigned popped_db;
    bool wrote; /* some pending replies are to writing commands */
    /* for WAIT, while there are replicas: the log sequence number of the last change that its
     * commands have made or seen */
    uint64_t written;
    struct publish_share published; /* of the messages that wait for a cluster's other nodes */
    struct session_room room;
    /* for a command that found the region full and runs again (memory/room_command.h) */
    int64_t short_ns;      /* since when; 0: there is none */
    uint64_t short_used;   /* bytes in use when it first asked the housekeeper, plus 1; or 0 */
    unsigned short_rounds; /* times that it ran again at once */
    /* the order that its parked command waits for (order_awaits), or a number of the command's own;
     * 0: no command waits */
    uint64_t awaits;
    int64_t awaits_reply; /* the reply of that command when the wait is over */
    /* 1 if a part keeps state for the parked command or the next one, so its request_end is called;
     * else 0. It is a whole word, because exec_run tests it together with three others */
    uint64_t returns;
    struct long_ticket *ticket;  /* its request's place in long/long_queue.h; NULL: it has none */
    struct migration *migration; /* MIGRATE's, while it is under way (cmd_migrate.c); NULL: none */
    int64_t created_ms, last_ms; /* wall clock */
    /* full name of its last command ("client|list"); NULL: none, or unknown */
    const char *last_command;
    char peer[64], local[64]; /* "addr:port" or path:0 */
    int fd;
    bool has_priority;            /* it may use a reserved place (worker/admission.h) */
    char *parts;                  /* the parts' bytes for it (part_session); NULL: none yet */
    void *client;                 /* the worker's own structure */
    struct hash_table_node by_id; /* clients_find */
    struct listening listens[SESSION_KINDS];
    /* the client that gets its invalidations (CLIENT TRACKING REDIRECT); 0: none */
    uint64_t redirect;
    struct shm_mail_address redirect_to; /* that one's worker */
    uint32_t prefixes;                   /* number of its prefixes (CLIENT TRACKING with BCAST) */
    struct client_sh *record;            /* what other processes see of it; see clients/clients.h */
    /* its buffers, as the regular work last measured them */
    uint64_t in_bytes, in_free, out_bytes, memory;
};

/* Makes the next replies wait until enough servers have this log sequence number. With 0, this
 * server knows of no write there yet; the replies still wait until it is confirmed as the
 * primary. */
static inline void
session_await_quorum(struct session *s, uint64_t ticket)
{
    s->needs_setting = s->quorum == 0 || (s->confirmed != 0 && s->needs_setting);
    if (ticket >= s->confirmed)
        s->confirmed = ticket > 0 ? ticket : 1;
}

/* Is the session subscribed to anything? In RESP2 it may then send few other commands. */
static inline bool
session_listens(const struct session *s)
{
    return (s->listens[0].count | s->listens[1].count | s->listens[2].count) != 0;
}

#endif
