/* exec_state.h - the private state that exec.c and keyspace.c keep between the commands of one
 * process.
 *
 * It is a part of struct engine and starts as zeros. One thread uses it.
 */
#ifndef KVSTASH_SERVER_EXEC_STATE_H
#define KVSTASH_SERVER_EXEC_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/rand.h"
#include "runtime/call/request.h"
#include "runtime/config/database_limit.h"
#include "runtime/config/database_ttl.h"
#include "runtime/server/control.h"
#include "shm/index/shm_ahead.h"
#include "shm/index/shm_clock.h"

#define EXEC_BATCH_MAX 64                      /* requests looked up ahead */
#define EXEC_SHARD_WORDS (SHM_SHARDS_MAX / 64) /* of a set of shards */
#define EXEC_CLOCKS 5 /* the server's, and one for each way to keep clocks */

struct shm_apart;
struct change_events;
struct cmd_key;
struct command_row;
struct exec_cluster;
struct resp_arg;
struct session;
struct observing;
struct ready_key;
struct undelivered;

/* A request looked up ahead (exec_ahead_add). */
struct exec_ahead {
    const struct resp_arg *argv;
    const struct command_row *row; /* NULL: not looked up */
    bool alike;                    /* the next request has the same row, and the row is cheap */
    uint8_t member; /* the argument that names a member of the key's value; 0: none is looked for */
    /* of the first key, if the row has one in a fixed place; else position is 0 */
    struct shm_ahead key;
};
_Static_assert(sizeof(struct exec_ahead) == 64, "one cache line: a batch has many");

/* Two words of the region that change atomically with a command's next commit. */
struct commit_note {
    uint64_t *words;
    uint64_t value[2];
    /* checks the replies before the commit; false: the command is undone, and does not run again */
    bool (*may)(void *arg);
    void *arg;
    bool stored; /* there was a commit; the second word was then the client's database */
};

/* The state of exec/ttl_rule.c. */
struct exec_ttl {
    struct buf list;      /* keys that a transaction has written */
    uint64_t transaction; /* the journal's number for that transaction */
    size_t applied;       /* bytes of the list whose keys have their expiries */
    size_t last;          /* where the newest note begins, unless a rollback has dropped it */
    bool is_applying;
    uint64_t seen; /* the generation of the parameters that `rules` has, plus 1 */
    struct database_ttls rules;
};

struct exec_state {
    struct exec_ahead ahead[EXEC_BATCH_MAX];
    unsigned ahead_next, ahead_count;
    bool ahead_members;   /* some of them look for members */
    uint8_t members_rest; /* batches that skip members, because the last one met no large value */
    /* the batch's last request for data that passed all checks (exec_may_run), or NULL; the next
     * one like it is not checked */
    const struct command_row *passed;
    const struct session *passed_session;
    int passed_argc;
    /* how long a command waits for a lock before it is parked; see exec_tx_enter */
    uint32_t patience_us;
    int64_t script_time_us; /* what TIME has answered the running script; 0: it has not asked */
    /* a slow script runs in this process, which answers other clients meanwhile
     * (exec_during_script.h) */
    bool busy;
    bool in_script;   /* the running command is called by a script or a function */
    bool slow_script; /* the log has reported the slow script */
    /* the running command needs more_shards besides its keys' (exec_tx_need_shard) */
    bool needs_more;
    bool log_always;      /* persist.c's: replies wait for the disk (appendfsync always) */
    bool notes_tickets;   /* replies wait for the disk, or a client may send WAIT */
    bool quorum;          /* replies wait for replicas (replica/quorum.h) */
    unsigned redirected;  /* clients that a replica redirects to its primary (CLIENT CAPA) */
    unsigned own_quorums; /* sessions that have chosen a write quorum of their own */
    /* worker/hold.c's: the number of the role change that made this server primary, if it was one
     * when the last turn ended; else 0 */
    uint64_t led;
    bool writes_wait; /* for a late disk (everysec) or replica, or the last save before the end */
    bool follows;     /* this server is a replica (shm_mode.h) */
    bool map_follows; /* the cluster map says so; it learns that a moment later */
    bool map_reads;   /* likewise, and the data are not from files that may be old */
    bool stale;       /* a replica that has no link, and may not serve its data */
    bool applies;     /* commands come from a primary, so nothing expires by itself */
    bool gated;       /* the gate is closed: loading_answer decides what commands get */
    uint32_t events;  /* the enabled classes of keyspace events (events.h); 0: none */
    uint32_t events_always; /* bits of `events` that no parameter decides: EVENTS_FOLLOWED */
    const char *missed;     /* the last key that a lookup did not find, */
    size_t missed_len;      /* while keymiss events are enabled */
    unsigned missed_db;
    /* exec_slots.h's, in a cluster; else NULL */
    const uint64_t *own_slots;
    /* cluster/handover.h's: whether clients wait for slots that go to another node; the client that
     * copies slots to this node */
    bool hands_over;
    uint64_t fills;
    const struct exec_cluster *cluster;
    const struct command_row *asked_row;
    bool saves_fail;    /* snapshots fail, so writes are refused if the parameters say so */
    uint32_t log_errno; /* writing commands are refused: the append-only file cannot be written */
    struct commit_note *note; /* the replicator's; NULL: none */
    uint64_t more_shards[EXEC_SHARD_WORDS];
    /* Access clocks: what is stored when a key is used. The first is that of
     * maxmemory-policy; the others serve databases with a policy of their own. */
    struct shm_clock clock[EXEC_CLOCKS];
    uint64_t commands;       /* run and not yet added to the statistics */
    uint64_t hits, misses;   /* keyspace_hits, keyspace_misses not yet added to the statistics */
    uint64_t expired;        /* expired_keys likewise */
    uint64_t expired_fields; /* expired_subkeys likewise */
    uint64_t evicted;        /* evicted_keys likewise */
    uint64_t freed_lazily;   /* lazyfreed_objects likewise */
    uint64_t config_seen;    /* the generation of the parameters that evict_refresh has read */
    /* the running command found the region full, and eviction has made room: it runs again at once
     * */
    bool has_room;
    /* the running command found the memory in use above maxmemory, and nothing to evict */
    bool no_room;
    bool
        database_waits; /* from the check `database` to `memory`: the request waits for room there */
    struct lrfu *lrfu;  /* private to memory/lrfu.c */
    uint64_t command_ns; /* time of commands, not yet added to the statistics */
    uint64_t changes;    /* changes for rdb_changes_since_last_save, likewise */
    uint64_t blocks;     /* transactions of several commands that were begun (exec_block.h) */
    uint64_t observers;  /* ids given to observers of keys (shm_observe.h) */
    struct observing *unobserved; /* observing.c's: keys whose observers are yet to be removed */
    struct undelivered
        *undelivered; /* undelivered.c's: popped elements to put back, the last one first */
    /* waiting.c's */
    struct session **waiters; /* by cell; NULL: none ever waited */
    unsigned next_cell;       /* where the search for a free cell starts */
    /* long_read.c's */
    const _Atomic uint64_t *long_readers; /* a bit for each slot whose process runs a long read */
    /* stored.c's: the value that the running command builds; NULL: none */
    struct shm_apart *stores;
    bool reads_long;         /* this process's long commands release their locks between steps */
    bool long_reads;         /* the running command does so */
    unsigned long_steps;     /* small steps until it next reads the clock */
    int64_t long_since_ns;   /* when it last took the locks */
    int64_t long_without_ns; /* how long it had waited for them */
    /* keys that the running command has changed, and on which clients are blocked */
    struct ready_key *ready;
    unsigned ready_count, ready_room;
    struct cmd_key *inner_keys; /* like keys, for commands that run inside another one */
    unsigned inner_keys_cap;
    struct cmd_key *keys; /* room for commands with many keys; owned, kept */
    unsigned keys_cap;
    struct rand random; /* for RANDOMKEY, HRANDFIELD and the like */
    /* account.c's: the running group of calls, and what it reads once a batch */
    uint64_t ticks;  /* tick count when the last group ended; 0: the next command takes it */
    int64_t wall_ms; /* the wall clock as the group's commands read it (cmd_now); 0: none has yet */
    uint64_t ns_per_tick;
    const struct command_row *group_row;
    unsigned group_calls;
    const struct command_row *cheap_asked;
    bool cheap;
    bool alone, always_alone; /* the running command is a group of one; every command is */
    bool histogram, latency;  /* latency-tracking, latency-monitor-threshold */
    uint8_t measures;         /* enum control_measure: the features that get each command's cost */
    uint64_t slow_ns;         /* slowlog-log-slower-than; UINT64_MAX: no slow log */
    uint64_t large_request, large_reply; /* commandlog-request-larger-than and -reply-: bytes */
    uint64_t waits;                      /* tx.waits at the last stamp */
    uint64_t restarts;                   /* runs of commands that were repeated for more shards */
    uint64_t rollbacks;                  /* of scripts and transactions, for an error */
    uint64_t errors;                     /* error replies not yet added to the statistics */
    struct request_state request;        /* request.h's */
    struct database_limits limits;       /* database-limit, as db_usage_limits has read it */
    uint64_t limits_seen;                /* the generation of the parameters at that time, plus 1 */
    uint64_t clocks_seen;                /* limits_seen when clocks_of was filled */
    /* by database, and for function libraries: its index in `clock`; owned */
    uint8_t *clocks_of;
    struct exec_ttl ttl;
    struct change_events *change_events; /* exec/change_events.h; owned */
    uint64_t dropped_entries; /* change_stream_dropped_entries not yet added to the statistics */
    /* enum wait_event: why the running request must run again. The worker takes and clears it. */
    unsigned wait;
};

/* The access clock for the keys of a database. */
static inline struct shm_clock *
exec_clock(struct exec_state *x, unsigned db)
{
    return &x->clock[x->clocks_of[db]];
}

#endif
