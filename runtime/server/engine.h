/* engine.h - struct engine, the command context: what all commands of one process share, such as
 * the region, the transaction and the control page.
 *
 * Each process (worker, housekeeper, tests) opens one after fork. It needs no locks, because one
 * thread uses it.
 */
#ifndef KVSTASH_SERVER_ENGINE_H
#define KVSTASH_SERVER_ENGINE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/hash_table.h"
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

/* Callbacks from commands into their process. A member is NULL if the process does not offer it. */
struct engine_hooks {
    void *arg;
    /* Wakes the master, which then reads its orders in the control page. */
    void (*wake_master)(void *arg);
    /* Wakes the process of another slot, and sets these bits of enum shm_proc_wanted for it. */
    void (*wake)(void *arg, unsigned slot, uint32_t wanted);
    /* Delivers the messages in this process's mailbox before the position `end` (shm_mail_end). */
    void (*hear)(void *arg, uint64_t end);
    /* Sends a session a push message. */
    void (*push)(void *arg, struct session *s, const char *bytes, size_t len);
    /* Appends the session as CLIENT LIST shows it. */
    void (*describe)(void *arg, struct session *s, struct buf *out);
    /* Gives a blocked session the reply to its last command, and runs the requests that it has sent
     * since. */
    void (*resume)(void *arg, struct session *s, const char *bytes, size_t len);
    /* Prepares the session's socket for a handoff to another process: TLS stays in this process,
     * and s->fd carries plain text from now on. False: that failed, and the connection is lost. */
    bool (*keep_tls)(void *arg, struct session *s);
    /* Asks whether another process may run the session's long command, so that other clients need
     * not wait (exec_offload.h). */
    bool (*offload)(void *arg, struct session *s);
    /* During a long command: reads once what other clients have sent, and answers it
     * (exec_during_script.h). False: the process must stop. */
    bool (*answer_others)(void *arg);
    /* Sends the running command's reply straight from the value v, while the shard's lock is held.
     * The reply begins at out->data + mark. The value's place in `out` is not filled yet. Returns
     * how many bytes of the value it has sent (worker/early_reply.h). */
    size_t (*send_early)(
        void *arg, const struct buf *out, size_t mark, const struct string_view *v);
};

/* Private to admin_log.c: the commands that a script has called, until it commits. */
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
    /* hangup.c's epoll instances, by worker; NULL: nobody checks for closed connections */
    const int *hangups;
    /* the handoff socket, which passes connections to the replicator (replica/sync_handoff.h); -1:
     * none */
    int passage;
    const struct tls_vault *tls;       /* certificates for MIGRATE; NULL: there are none */
    const struct transfers *transfers; /* of a worker's sockets, for INFO; else NULL */
    /* points to the running command's name (NULL: none), in memory that outlives the process */
    const char *_Atomic *doing;
    const char *_Atomic doing_own; /* the default target of `doing` */
    uint64_t user_us, system_us;   /* processor time that usage_publish has published */
    struct buf after_read;         /* private to after_read.c */
    struct buf called;             /* private to monitor.c */
    struct buf event_channel;      /* private to events.c */
    struct patterns *patterns;     /* private to patterns.c and subscriptions.c */
    struct subscriptions *subscriptions;
    struct cached *cached;         /* private to cached.c; NULL: no client ever tracked */
    struct tracking *tracking;     /* private to tracking.c; NULL: no client ever tracked */
    struct hash_table sessions;    /* clients.c's: by id */
    struct hash_table users;       /* acl_users.c's: those that sessions are logged in as */
    struct shm_mail_router router; /* publish.c's: routes messages to processes */
    struct script_engine *scripts; /* script_engine.c's; NULL: none ran yet */
    struct functions *functions;   /* function_engine.c's; NULL: none was asked for yet */
    struct search_catalog *search; /* search_catalog.c's; NULL: it has met no index yet */
    struct admin_log admin;
    struct ack_wait *ack_waits; /* cmd_wait.c's: clients that wait for replicas; NULL: none */
    uint64_t acks_seen, synced_seen, role_seen; /* cmd_wait.c's */
    bool has_asked_replicas;                    /* for an acknowledgement, in this turn */
    struct evict *evict;                        /* evict.c's; NULL: it has not made room yet */
    bool cluster;                               /* key slots from CRC16 and hash tags */
    const struct cluster_map_sh *map;           /* cluster.c's: this turn's; NULL: none */
    bool broadcasts;        /* cluster.h's: published messages also go to the other nodes */
    struct exec_state exec; /* private to exec/exec.c and keyspace.c; zero at the start */
    /* For exec_copy.c: 32 KiB for lock-free copies, of which the largest entry takes 8 KiB; and the
     * start of each key's copy, or NULL if the key does not exist. */
    uint64_t read_block[4096];
    struct shm_entry_sh *copies[ENGINE_COPIES_MAX];
};

/* Binds an engine to a slot that this process has taken. False if private memory is short. */
bool engine_open(struct engine *e, struct shm_region *r, unsigned slot);
void engine_close(struct engine *e);
/* Adds what exec and keyspace counted since the last call to the slot's shared numbers. Once a loop turn. */
void engine_publish(struct engine *e);

#endif
