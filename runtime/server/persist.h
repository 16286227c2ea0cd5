/* persist.h - what commands ask of the persister, and what everybody sees of it: words of the control page.
 *
 * Saves, rewritings and reloads are orders (order.h). What the persister tells are words that it alone stores (class S); its
 * successor goes on from them, for they outlive it like all of the region.
 */
#ifndef KVSTASH_SERVER_PERSIST_H
#define KVSTASH_SERVER_PERSIST_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/kept.h"
#include "shm/shm_layout.h"

/* Of the append-only file. */
enum persist_aof_state {
    PERSIST_AOF_OFF,
    PERSIST_AOF_STARTING, /* the log is on, and the file waits for its base */
    PERSIST_AOF_ON,
};

/* How the append-only file begins in a region where it has no place yet. */
enum persist_start {
    PERSIST_START_BASE = 0, /* with a base: the region may hold anything */
    PERSIST_START_EMPTY,    /* the region was empty when its log was switched on, before anybody was there: with nothing */
    PERSIST_START_FILES,    /* the region then held what the files of the append-only file hold: with their next increment */
};

/* Where the append-only file ends: whole groups up to `offset` of increment number `increment` hold every record up to `ticket`.
 * Increment 0: there is no file. */
struct persist_place_sh {
    uint64_t increment, offset, ticket;
};

/* Why commands that change something may not run now: bits of refuse_writes. */
enum persist_refuse {
    PERSIST_REFUSE_RDB = 1 << 0,    /* the last BGSAVE failed, and no save was good since: refused, if so configured */
    PERSIST_REFUSE_ENDING = 1 << 1, /* the last save before the server's end is made: they wait */
    PERSIST_REFUSE_FINAL = 1 << 2,  /* with ENDING: running writes have finished, so no client may commit a change any more */
    PERSIST_REFUSE_NO_LOG = 1 << 3, /* it has started with appendonly, and has no file yet: with appendfsync always they wait */
};

/* Which snapshots of the region's lineage its server may have left in the directory. A start asks this where persist_seen_sh has no
 * answer. */
struct persist_known_sh {
    _Atomic uint64_t name;   /* checksum of the dbfilename that the rest is about; 0: nothing is known */
    _Atomic uint64_t ticket; /* of the snapshot that the server found at its start, or saved last */
    _Atomic uint64_t floor;  /* no later save has a lower ticket */
};

/* The files that the server has seen in its directory (persist/dbfile_seen.h). The master fills this in at a start, and from then on only the
 * persister writes it, except for wrote_ms. Files are given by the fingerprints of their content, 0 for none; times are of the wall clock.
 * The layout lasts through upgrades. */
struct persist_seen_sh {
    _Alignas(64) _Atomic int64_t wrote_ms; /* the last change of the data; every process stores it before it replies */
    _Atomic int64_t looked_ms;             /* the last look at the snapshot file */
    _Atomic int64_t swapped_ms;            /* since then another directory has the data directory's path; 0: none has */
    _Atomic uint64_t own;                  /* the snapshot that the server saved last under `name`, or else found at its start */
    _Atomic uint64_t outdated;             /* the last other one that was there during a write or a start */
    _Atomic uint64_t arrived;              /* one that has come since the last write */
    _Atomic uint64_t inode;                /* of the file that had the name at looked_ms; 0: none had it */
    _Atomic uint64_t log;                  /* the append-only file at the start */
    _Atomic uint64_t saving;               /* 1: a save may have replaced the file, and `own` is not updated yet */
    char name[256];                        /* dbfilename at the start; "": a version before 0.9.0 had the region last */
};

/* Saves: snapshots in the file dbfilename. */
struct persist_save_sh {
    _Alignas(64) _Atomic uint32_t scheduled;  /* C: 1: BGSAVE SCHEDULE waits for the end of what runs */
    _Atomic uint32_t last_failed;             /* S: 1: the last BGSAVE failed */
    _Atomic int32_t last_errno;               /* S: why, while last_failed is 1; 0: only the log tells */
    _Alignas(64) _Atomic int64_t last_s;      /* S: wall clock of the last good save; at first the server's start */
    _Atomic int64_t last_took_s;              /* S: of the last BGSAVE; -1: there was none */
    _Atomic int64_t since_ms;                 /* S: wall clock of the beginning of the save that runs; 0: none runs */
    _Atomic uint64_t changes;                 /* S: control_changes() at the cut of the last good save */
    _Atomic uint64_t saves;                   /* C: begun since CONFIG RESETSTAT */
    _Atomic uint32_t beside_other;            /* the master's: 1: it began with nothing, beside a snapshot that was passed over: as long as
                                                 nothing changes, the end leaves that as it is */
    struct kept_file file;                    /* S, at first the master's: what a save may replace, because the data come from it
                                                 or it has another name too. One that dies here has a file kept for nothing */
    struct persist_known_sh known;            /* S, at first the master's */
};

/* The snapshot that runs, for whatever purpose. */
struct persist_snapshot_sh {
    _Alignas(64) _Atomic uint64_t keys_total; /* S: at the cut; 0: no snapshot runs */
    _Atomic uint64_t keys;                    /* S: of these, written */
    _Atomic uint64_t bytes;                   /* S: rendered */
};

/* Requests to save received data, by their numbers (received.h). The layout lasts through upgrades. */
struct persist_received_sh {
    _Atomic uint64_t asked;   /* C: the last request */
    _Atomic uint64_t saved;   /* S: the last one whose data are on the disk */
    _Atomic uint64_t tried;   /* S: the last one for which an attempt has ended */
    _Atomic uint64_t copy;    /* S: that of the last full sync */
    _Atomic uint64_t changes; /* S: the unsaved changes that stand for keys of full syncs */
};

/* Snapshots of data that a full sync has replaced (persist/replaced.h). */
struct persist_replaced_sh {
    _Atomic uint64_t files, bytes; /* S: in the data directory */
    _Atomic uint64_t failures;     /* S: full syncs that went on without one */
    _Atomic uint64_t wants_room;   /* C: 1: a full sync has found the disk full */
};

/* The manifest that the persister's file thread last read or wrote. The master reads this when the persister has exited. */
struct persist_manifest_sh {
    _Atomic bool is_known; /* S: false before the first look, and while the thread replaces the manifest */
    struct kept_file file; /* S: all 0: the directory had none */
    uint64_t fingerprint;  /* S: of its content (persist/dbfile_seen.h) */
};

/* The log of `appendonly auto` (default_log.h). The master fills this in at each start. */
struct persist_default_log_sh {
    _Atomic uint32_t pause;      /* C: enum default_log_pause; the persister clears it when a new base stands */
    _Atomic uint32_t hurry;      /* C: 1: long records wait in the rings; the persister clears it */
    _Atomic uint32_t is_on_disk; /* S: 1: the directory's log was written with `auto`, so the server may delete it */
    _Atomic uint32_t takes_room; /* S: 1: a save has found the disk full, and waits until that log is deleted */
    _Atomic uint64_t pauses;     /* S: pauses that were reported */
    _Atomic uint64_t stops;      /* S: times that the log has given up its records and its base, for whatever reason */
    struct persist_manifest_sh manifest; /* of any kind of log */
};

/* Values of persist_sh.rewrite_runs. */
enum persist_rewrite {
    PERSIST_REWRITE_NONE,
    PERSIST_REWRITE_RUNS,
    PERSIST_REWRITE_YIELDS, /* the default log has begun it unasked, so no command is refused for it */
};

#define PERSIST_TROUBLE_MAX 512u

struct persist_sh {
    _Alignas(64) _Atomic uint32_t refuse_writes; /* C: enum persist_refuse */
    _Atomic int64_t throttled_until_ns;          /* S of the replicator: writes wait for a replica; monotonic; 0: they do not */
    struct persist_save_sh save;
    struct persist_seen_sh seen;
    struct persist_snapshot_sh snapshot;
    /* ---- the log ---- */
    _Alignas(64) _Atomic uint64_t durable; /* S: every record up to this ticket is on the disk. A stale read is an earlier truth */
    _Atomic uint64_t synced;               /* S: the first ticket that the file which a start would load may not have on the disk,
                                              whatever appendfsync says; 0: there is no such file yet */
    _Atomic int64_t unsynced_since_ns;     /* S: monotonic; the oldest record that is not on the disk came then; 0: all are there, or
                                              nobody asks for it */
    _Atomic uint32_t aof_errno;            /* S: why the append-only file cannot be written now; 0: it can */
    _Atomic uint32_t aof_state;            /* S: enum persist_aof_state */
    _Atomic uint64_t crash_asked;          /* C: builds with crash points: die at so many points from now (DEBUG CRASH-POINT) */
    /* 1: the worker or replicator of this slot wants a wake-up when the disk has more; else 0. That process stores it, and then
     * reads `durable` or `synced` again; the persister stores those, and then reads this. */
    _Alignas(64) _Atomic uint64_t wanted[SHM_SLOTS_MAX];
    /* ---- the append-only file ---- */
    _Alignas(64) struct persist_place_sh place[2]; /* S: written in turns; place_now tells which one is whole */
    _Atomic uint64_t place_now;            /* S: raised after place[place_now % 2] was filled */
    _Atomic uint32_t other_log;            /* C: 1: the directory's log has something that was not loaded: it moves aside before one is begun */
    _Atomic uint32_t start;                /* enum persist_start: by the master, before anybody is there, with the log on */
    uint64_t start_ticket;                 /* likewise: the next ticket then */
    _Atomic uint64_t aof_current_size, aof_base_size; /* S: bytes of base and increments now; after the last rewriting */
    _Atomic uint64_t aof_buffered;         /* S: bytes that the persister keeps: not written, or not synced */
    _Atomic uint64_t aof_delayed_fsync;    /* S: how often writers were parked because the disk was late */
    _Atomic uint64_t aof_records;          /* S: written since the region exists */
    /* ---- rewritings ---- */
    _Atomic uint32_t rewrite_runs;         /* S: enum persist_rewrite */
    _Atomic uint32_t rewrite_failed;       /* S: the last one failed */
    _Atomic uint64_t rewrites, rewrite_failures; /* S: done; failed in a row */
    _Atomic int64_t rewrite_begun_s, rewrite_took_s; /* S: wall clock of the one that runs; of the last one, -1: none */
    /* ---- persisters that end before they serve ---- */
    _Atomic int64_t trouble_since_ns;      /* S: monotonic; when the first of them did; 0: the last one served, or none was there yet */
    char trouble[PERSIST_TROUBLE_MAX];     /* S: why the last of them did; a text whenever it is read */
    _Atomic uint64_t log_changes;          /* S: while the log is off: control_changes() when it held everything */
    _Atomic uint64_t log_ticket;           /* S, at first the master's: while the log is off: its last ticket, if the data contain all of it; else 0 */
    _Atomic uint64_t aof_kept_size;        /* S: bytes of the logs that were moved aside (persist/aof_unloaded.c) */
    _Atomic uint64_t filed_ticket;         /* S: the last one that the file shows; the place also counts records for replicas alone. 0: not known */
    _Atomic uint32_t sync_is_open;         /* S: 1: a sync for a rewrite, a takeover or the end has begun, and has not succeeded yet */
    struct persist_received_sh received;
    struct persist_replaced_sh replaced;
    struct persist_default_log_sh default_log;
};

/* The place that is whole. Exact for the persister; others may read one that is being overwritten, which is good enough to show. */
static inline struct persist_place_sh
persist_place(const struct persist_sh *p)
{
    return p->place[atomic_load_explicit(&p->place_now, memory_order_acquire) % 2];
}

struct cmd;
struct config_sh;
struct engine;
struct shm_error;
struct shm_region;

/* The log on for so many slots, and how the append-only file begins; by who made or filled the region, before anybody else is
 * there. False: there is no memory for a log that `appendonly yes` requires. */
bool persist_start_log(struct shm_region *r, const struct config_sh *settings, unsigned slots, enum persist_start kind, struct shm_error *e);
/* So many servers must have a write before anybody may see the reply: write-quorum, or the majority of a group that votes. */
unsigned persist_quorum(const struct engine *e);
/* persist_sh.synced; 0 as soon as the file lacks a change that it will never get. */
uint64_t persist_synced(const struct engine *e);
/* Does repl-backpressure hold writes back now? */
bool persist_is_throttled(const struct engine *e);
/* What commands have to mind, looked up once a batch: e->exec.log_always, writes_wait, log_errno, gated, saves_fail. Who comes to
 * a gate that was closed after this look waits there, or is turned back, by the transaction. */
void persist_look(struct engine *e);
/* The enum wait_event for which persist_look has set writes_wait. */
unsigned persist_wait_event(const struct engine *e);
/* The ticket that must be durable before anybody may see the command's reply; 0: none. */
uint64_t persist_ticket(const struct cmd *c);
/* Behind its commit the command has waited for something else. If others had to have what it did, and
 * this server has followed another one since, they may never get it: the client is closed, and told
 * nothing. led: exec_state's at the commit; 0: nobody had to. */
void persist_waited(struct cmd *c, uint64_t led);
/* Wakes the persister, if it sleeps and a record is what it waits for. */
void persist_wake(struct engine *e);
/* Wakes it to look at what is asked of it, or at parameters that changed. */
void persist_ask(struct engine *e);

/* The rewriting of the append-only file, as everybody sees it. */
struct persist_rewriting {
    bool runs, scheduled;  /* a file that is to begin is under way until its base stands */
    int64_t last_took_s;   /* -1: there was none */
    int64_t takes_s;       /* so far; -1: none runs */
};
struct persist_rewriting persist_rewriting(const struct engine *e);

/* error: as last_errno. */
static inline void
persist_save_fail(struct persist_save_sh *s, int error)
{
    atomic_store(&s->last_errno, error);
    atomic_store(&s->last_failed, 1);
}

/* A server starts: no save runs, nothing has gone wrong. The count of changes stays. */
static inline void
persist_save_reset(struct persist_sh *p, int64_t now_s)
{
    struct persist_save_sh *s = &p->save;
    atomic_store(&p->refuse_writes, 0);
    atomic_store(&s->scheduled, 0);
    atomic_store(&s->last_failed, 0);
    atomic_store(&s->last_s, now_s);
    atomic_store(&s->last_took_s, -1);
    atomic_store(&s->since_ms, 0);
    atomic_store(&s->saves, 0);
    atomic_store(&p->snapshot.keys_total, 0);
    atomic_store(&p->trouble_since_ns, 0);
}

#endif
