/* control.h - the control page: the shared memory that holds the server's identity, its parameters
 * and each slot's statistics.
 *
 * The page lies at region->shared and starts as zeros. The master fills in the identity before it
 * forks. The other fields are of class S unless they say otherwise; "S (master)" means that only
 * the master writes the field.
 */
#ifndef KVSTASH_SERVER_CONTROL_H
#define KVSTASH_SERVER_CONTROL_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/config/config.h"
#include "runtime/config/tls_change.h"
#include "runtime/server/control_carryover.h"
#include "runtime/server/loading.h"
#include "runtime/server/part.h"
#include "runtime/server/persist.h"
#include "shm/shm_layout.h"

#define CONTROL_RUN_ID 40
#define CONTROL_REDIS "7.4.7" /* the default of redis-version */
#define CONTROL_REDIS_MAX 16  /* bytes, with the NUL */
#define CONTROL_PATH_MAX 4096

/* How the server is to shut down (ORDER_SHUTDOWN). The first four flags are those of
 * shutdown-on-sigterm and -sigint. */
enum control_end {
    CONTROL_END_SAVE = 1 << 0,   /* even without save points */
    CONTROL_END_NOSAVE = 1 << 1, /* even with save points */
    CONTROL_END_NOW = 1 << 2,
    CONTROL_END_FORCE = 1 << 3, /* even if the save fails */
    CONTROL_END_ABORT = 1 << 4, /* SHUTDOWN ABORT: cancel the shutdown */
};

/* Why a cluster node is about to be unavailable (ORDER_AWAY). */
enum control_away {
    CONTROL_AWAY_UPGRADE,  /* another program takes over: its clients wait for a moment */
    CONTROL_AWAY_END,      /* it shuts down; if it is a primary, a replica is to take over first */
    CONTROL_AWAY_FOLLOWED, /* the same, and it has replicas now */
};

/* The features that need the time and the bytes of each command (exec/account.c). */
enum control_measure {
    CONTROL_MEASURE_SLOTS = 1 << 0, /* a cluster's node, if cluster-slot-stats-enabled says so */
    CONTROL_MEASURE_KEYS = 1 << 1,  /* HOTKEYS (observe/key_costs.h) */
};

/* The limit for which a key is evicted. */
enum evict_reason {
    EVICT_FOR_MAXMEMORY,
    EVICT_FOR_FRAGMENTATION, /* maxmemory, which the data alone have not reached */
    EVICT_FOR_DATABASE,
    EVICT_FOR_REGION,
    EVICT_REASONS
};

/* The statistics of one process slot. Its owner writes them with relaxed stores, and readers add up
 * all slots. A successor resets the gauges. */
struct control_slot_sh {
    /* the gauges begin here, and the totals at `connections` */
    _Alignas(64) _Atomic uint64_t clients;
    _Atomic uint64_t waiting, waiting_timed; /* blocked clients; those with a timeout */
    _Atomic uint64_t monitors;               /* clients in MONITOR */
    _Atomic uint64_t ops_a_second, in_a_second,
        out_a_second;                       /* commands and bytes, over the last 1.6 s */
    _Atomic uint64_t input_max, output_max; /* largest buffers of a client in the last seconds */
    _Atomic uint64_t private_resident;      /* bytes */
    _Atomic uint64_t tracking_clients, tracked_keys, tracked_items,
        tracked_prefixes;                    /* tracking.h */
    _Atomic uint64_t large_requests;         /* bytes of buffers; see EVICT_LARGE_REQUEST */
    _Atomic uint64_t defrag_running;         /* percent of a core that activedefrag takes now */
    _Atomic uint64_t listening;              /* subscribed clients */
    _Atomic uint64_t watching, watched_keys; /* clients with WATCH; the sum of their keys */
    _Atomic uint64_t turns_a_second,
        turn_ns_a_second; /* of the worker's loop, over the last 1.6 s */
    _Atomic uint64_t script_vm,
        function_vm; /* bytes of the Lua that runs scripts, and of that which runs functions */
    _Atomic uint64_t client_records;               /* used and free ones (clients_reserve) */
    _Atomic uint32_t load_percent, active_clients; /* in the last 100 ms (worker/spread.h) */
    _Atomic uint64_t connections;                  /* total */
    _Atomic uint64_t commands;
    _Atomic uint64_t hits, misses, expired, evicted;
    _Atomic uint64_t evicted_for[EVICT_REASONS];
    _Atomic uint64_t swept, swept_fields; /* expired, and found by the sweep */
    _Atomic uint64_t changes;             /* of data, as rdb_changes_since_last_save counts them */
    _Atomic uint64_t refused;             /* connections, beyond maxclients */
    _Atomic uint64_t evicted_clients;     /* closed for their memory */
    _Atomic uint64_t errors;              /* error replies */
    _Atomic uint64_t reads, writes, bytes_in, bytes_out; /* of sockets */
    _Atomic uint64_t repl_in, repl_out;        /* the bytes from a primary, and to replicas */
    _Atomic uint64_t output_limits;            /* clients closed for their output buffer */
    _Atomic uint64_t user_us, system_us;       /* processor time */
    _Atomic uint64_t lock_waits, lock_wait_ns; /* for locks that other processes held */
    _Atomic uint64_t command_restarts;         /* runs that were repeated for more shards */
    _Atomic uint64_t rollbacks;                /* of scripts and transactions, for an error */
    _Atomic uint64_t refused_calls;            /* system calls (base/seal.h) */
    _Atomic uint64_t defrag_hits;              /* entries that activedefrag has moved */
    _Atomic uint64_t expire_ns;       /* time that the sweep spent looking for expired keys */
    _Atomic uint64_t freed_lazily;    /* values, as lazyfreed_objects counts them (cmd.h) */
    _Atomic uint64_t expired_fields;  /* of hashes */
    _Atomic uint64_t turns, turn_ns;  /* turns of the worker's loop that had work, and their time */
    _Atomic uint64_t command_ns;      /* the part of that time spent in commands */
    _Atomic uint64_t dropped_entries; /* that change-stream could not add */
};

/* The memory budget (memory/reserve.h). Bytes; a stale read is harmless. */
struct control_budget_sh {
    /* S (master): of the machine or the control group; 0: unknown, as in tools */
    _Atomic uint64_t limit;
    _Atomic bool counts_region;   /* S (master): false for most reserved huge pages */
    _Atomic uint64_t inherited;   /* S (master): its heap, which children share */
    _Atomic int64_t spare;        /* C: what the last measurement has left of the limit */
    _Atomic uint64_t connections; /* C: of the connection table, with its shared buffers */
    _Atomic uint64_t rings;       /* S (housekeeper): of the log rings */
    _Atomic uint64_t page_tables[SHM_SLOTS_MAX]; /* S: of each slot's private_resident */
};

struct control_sh {
    struct control_carryover_sh carryover;
    char run_id[CONTROL_RUN_ID + 1];
    char redis_version[CONTROL_REDIS_MAX]; /* the text of the parameter */
    uint32_t redis_number;                 /* the same as a number: redis_version.h */
    int64_t started_ms;
    uint32_t port, workers;
    uint32_t first_slot[SHM_PROC_KINDS]; /* of each kind of process */
    char config_file[CONTROL_PATH_MAX];  /* absolute; "": none */
    char program[CONTROL_PATH_MAX];
    uint32_t descriptors;      /* that a process may need besides its clients' sockets */
    _Atomic uint32_t measures; /* C: enum control_measure; one word, because each batch tests it */
    uint64_t ns_per_tick;      /* base/ticks.h */
    uint64_t private_limit;    /* bytes that all clients' buffers may take on this machine */
    _Alignas(64) _Atomic uint64_t next_client; /* C: ids ascend over all workers */
    _Atomic uint32_t region_file_gone; /* S (master): somebody has unlinked the region's file */
    _Atomic int64_t pause_until_ms;    /* C: CLIENT PAUSE, wall clock; 0: none */
    _Atomic uint32_t pause_all;        /* C: not only writes */
    /* S (master): its shutdown waits for replicas until this monotonic time at most; 0: it does not
     * wait */
    _Atomic int64_t followed_until_ms;
    /* C: 1: clients have given keys an expiry while this server was a replica */
    _Atomic uint32_t expires_own;
    _Atomic uint32_t active_expire_off; /* C: DEBUG SET-ACTIVE-EXPIRE 0 */
    _Atomic uint32_t sums_off;          /* C: DEBUG SET-SKIP-CHECKSUM-VALIDATION 1 */
    _Atomic uint64_t memory_peak;       /* C: raised only */
    /* S (the stream's writer): memory of the replication stream, which maxmemory does not count */
    _Atomic uint64_t stream_bytes;
    /* C: bytes of search indexes that merges will free, which maxmemory does not count */
    _Atomic uint64_t search_garbage_bytes;
    /* C: likewise, the bytes of cursors (search/store/search_cursors.h) */
    _Atomic uint64_t search_cursor_bytes;
    _Atomic uint64_t master_user_us, master_system_us;
    /* C: members of the group that elects its primary (replica/votes.h); 0: no such group */
    _Atomic uint32_t members;
    /* S (replicator): 1: the server is neither that group's primary nor a replica of it */
    _Atomic uint32_t alone;
    /* S (replicator): 1: kvstash-sentinel chooses the primary (replica/managed.h) */
    _Atomic uint32_t managed;
    uint64_t pattern_changes; /* T, under CHANNELS: counts changes of the subscribed patterns */
    /* C: counts SCRIPT FLUSH; workers then drop their compiled scripts */
    _Atomic uint64_t scripts_flushed;
    _Atomic uint64_t functions_changed; /* C: changes of libraries; see function_store.h */
    _Atomic uint32_t
        scripts_call_all; /* C: DEBUG SET-DISABLE-DENY-SCRIPTS: scripts may call every command */
    _Atomic uint64_t stats_generation; /* C: raised by each reset of commands' statistics */
    /* C: number of workers that the load needs (worker/spread.h); 0 counts as 1 */
    _Atomic uint32_t spread_width;
    /* C: latest wall clock that any command has used (cmd_read_clock); raised only */
    _Alignas(64) _Atomic int64_t command_clock_ms;
    struct control_slot_sh slot[SHM_SLOTS_MAX];
    struct control_slot_sh
        before; /* under CONFIG: the totals at the last CONFIG RESETSTAT, which readers subtract */
    struct persist_sh persist;
    struct loading_sh loading;
    struct config_page_sh config;
    struct tls_change_sh tls;
    struct {
        uint64_t unused[2];    /* keeps `time` where an upgrade from 0.5.0 puts it */
        _Atomic uint64_t time; /* C: see memory/lrfu.c */
    } lrfu;
    /* S (master): the extents that the region may have (master/supervise/resize.h); 0: as many as
     * at its creation */
    _Atomic uint64_t region_extents;
    /* S (master): the extents before the memory limit was lowered; 0: it was not */
    uint64_t region_former_extents;
    struct control_budget_sh budget;
    /* worker/admission.h. Not in control_slot_sh, whose size is a power of two for each batch. */
    struct {
        _Atomic uint64_t clients[SHM_SLOTS_MAX]; /* S: gauges, of each slot's clients */
        _Atomic uint64_t refused;                /* C: since the last CONFIG RESETSTAT */
    } priority;
};

/* Only the gauge's owner may call this. */
static inline void
control_gauge_add(_Atomic uint64_t *gauge, int64_t by)
{
    uint64_t now = atomic_load_explicit(gauge, memory_order_relaxed);
    atomic_store_explicit(gauge, now + (uint64_t)by, memory_order_relaxed);
}

/* A database's counters. Workers and the housekeeper add to them; a stale read is harmless. They stand at the page's end, the last
 * database first, so that their place does not depend on the number of workers. */
struct control_database_sh {
    _Atomic uint64_t evicted, refused;
};

/* The size of the page: the struct, then the pieces of all parts (part.h), then the databases'
 * counters. */
static inline size_t
control_bytes(unsigned workers, unsigned databases)
{
    return part_places.workers + workers * part_places.worker +
        databases * sizeof(struct control_database_sh);
}
/* Adds up the member of control_slot_sh at this offset over all slots. A total counts from the last
 * CONFIG RESETSTAT. */
uint64_t control_sum(const struct control_sh *c, size_t member);
#define CONTROL_SUM(control, member)                                                               \
    control_sum((control), offsetof(struct control_slot_sh, member))
/* Returns the changes of data since the region was created; CONFIG RESETSTAT does not reset
 * them. */
uint64_t control_changes(const struct control_sh *c);
/* Resets a slot's gauges, because its new owner has no clients yet. */
void control_clear_gauges(struct control_sh *c, unsigned slot);
/* Makes all totals count from 0 again. No process may write another one's counters, so this stores
 * their present values for readers to subtract. Needs CONFIG. */
void control_reset_totals(struct control_sh *c);

#endif
