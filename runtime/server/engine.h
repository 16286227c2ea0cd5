/* engine.h - what commands of one process share: region, transaction, configuration, shared control page.
 *
 * Made once a process after fork (worker, housekeeper, tests). No locks: one thread.
 */
#ifndef KVSTASH_SERVER_ENGINE_H
#define KVSTASH_SERVER_ENGINE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/hashed.h"
#include "lib/base/log/log_quota.h"
#include "runtime/server/exec_state.h"
#include "shm/shm_mail.h"
#include "shm/tx/shm_tx.h"

struct cluster_map_sh; /* cluster/cluster_map.h */
struct control_sh;     /* server/control.h: the shared page of configuration, clients, statistics */
struct evict;
struct session;
struct shm_entry_sh;
struct string_view;
struct tls_vault;
struct transfers;

/* What the process around the commands does for them; members may be NULL where a process cannot. */
struct engine_hooks {
    void *arg;
    /* Wakes the master to look at what it is asked for in the control page. */
    void (*wake_master)(void *arg);
    /* Wakes the process of another slot to look at what is wanted: bits of enum shm_proc_wanted. */
    void (*wake)(void *arg, unsigned slot, uint32_t wanted);
    /* Delivers what lies in this process's mailbox before the position `end` (shm_mail_end). */
    void (*hear)(void *arg, uint64_t end);
    /* Sends a session something that it did not ask for. */
    void (*push)(void *arg, struct session *s, const char *bytes, size_t len);
    /* Appends the session as CLIENT LIST shows it. */
    void (*describe)(void *arg, struct session *s, struct buf *out);
    /* Gives a session that waited the reply to its last command, and goes on with what it has sent since. */
    void (*resume)(void *arg, struct session *s, const char *bytes, size_t len);
    /* The session's socket goes to another process: keeps its TLS here, and s->fd speaks in the clear from now on. False: it cannot, and
     * the connection is lost. */
    bool (*keep_tls)(void *arg, struct session *s);
    /* May another process run the session's command, so that nobody waits for a long one (exec_offload.h)? NULL: none can. */
    bool (*offload)(void *arg, struct session *s);
    /* In the midst of a long command: reads once what other clients have sent, and has it answered (exec_beside.h). False: the process is
     * to end. */
    bool (*answer_others)(void *arg);
    /* Sends the reply of the command that runs, which begins at out->data + mark and is this value, while its shard's lock is held.
     * The value's place in `out` is not filled yet. Returns how many bytes of the value have left (worker/early.h). */
    size_t (*send_early)(
        void *arg, const struct buf *out, size_t mark, const struct string_view *v);
};

/* admin_log.c's own: what a script has called, until it has committed. */
#define ADMIN_NOTES_MAX 4
#define ADMIN_WORDS_MAX 1024
struct admin_log {
    struct log_quota quota, kills; /* of CLIENT KILL, which may close thousands */
    unsigned noted;
    char words[ADMIN_NOTES_MAX][ADMIN_WORDS_MAX];
};

#define ENGINE_COPIES_MAX 128u /* keys of a command that reads without locks */

struct engine {
    struct shm_region *region;
    struct shm_tx tx;
    unsigned slot;
    struct control_sh *control;
    struct engine_hooks hooks;
    const int *hangups; /* hangup.c's: by worker; NULL: nobody is asked who has left */
    /* where the replicator is given connections (replica/sync_handoff.h); -1: it cannot be */
    int passage;
    const struct tls_vault *tls;       /* certificates for MIGRATE; NULL: there are none */
    const struct transfers *transfers; /* of a worker's sockets, for INFO; else NULL */
    const char *_Atomic *
        doing; /* the name of the command under way, where it outlives the process; NULL: there is none */
    const char *_Atomic doing_own; /* that place, unless the process gives another one */
    uint64_t user_us, system_us;   /* processor time that usage_publish has told */
    struct buf late;               /* late.c's own */
    struct buf called;             /* monitor.c's own */
    struct buf event_channel;      /* events.c's own */
    struct patterns *patterns;     /* patterns.c's and subscriptions.c's own */
    struct subscriptions *subscriptions;
    struct cached *cached;         /* cached.c's own; NULL: no client ever tracked */
    struct tracking *tracking;     /* tracking.c's own; NULL: no client ever tracked */
    struct hashed sessions;        /* clients.c's: by id */
    struct hashed users;           /* acl_users.c's: those that sessions are logged in as */
    struct shm_mail_router router; /* publish.c's: who gets what is posted */
    struct script_engine *scripts; /* script_engine.c's; NULL: none ran yet */
    struct functions *functions;   /* function_engine.c's; NULL: none was asked for yet */
    struct search_catalog *search; /* search_catalog.c's; NULL: it has met no index yet */
    struct admin_log admin;
    struct ack_wait *ack_waits; /* cmd_wait.c's: clients that wait for followers; NULL: none */
    uint64_t acks_seen, synced_seen, role_seen; /* cmd_wait.c's */
    struct evict *evict;                        /* evict.c's; NULL: it has not made room yet */
    bool cluster;                               /* key slots from CRC16 and hash tags */
    const struct cluster_map_sh *map;           /* cluster.c's: this turn's; NULL: none */
    bool broadcasts;        /* cluster.h's: what its clients publish goes to other nodes, too */
    struct exec_state exec; /* exec/exec.c's and keyspace.c's own; zero at the start */
    /* exec_copy.c's: room for lock-free copies, 32 KiB, of which the largest entry takes 8; where the copy for
     * each key begins, NULL: the key is not there */
    uint64_t read_block[4096];
    struct shm_entry_sh *copies[ENGINE_COPIES_MAX];
};

/* Binds an engine to a slot that this process has taken. False if private memory is short. */
bool engine_open(struct engine *e, struct shm_region *r, unsigned slot);
void engine_close(struct engine *e);
/* Adds what exec and keyspace counted since the last call to the slot's shared numbers. Once a loop turn. */
void engine_publish(struct engine *e);

#endif
