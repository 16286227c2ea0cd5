/* aof_parts.h - what the append-only file's modules share: aof.c (phases), aof_write.c (groups on their way), aof_rewrite.c
 * (new bases), aof_retention_task.c (flushes and replaced logs), aof_unloaded.c (logs that were not loaded), aof_default.c (pauses of
 * the default log). Nobody else includes it. */
#ifndef KVSTASH_PERSIST_AOF_PARTS_H
#define KVSTASH_PERSIST_AOF_PARTS_H

#include <stdatomic.h>

#include "persist/aof.h"
#include "persist/aof_dir.h"
#include "persist/log_merge.h"
#include "persist/persister.h"
#include "persist/snapshot.h"
#include "runtime/server/default_log.h"

enum aof_phase {
    AOF_OFF,         /* the log is off */
    AOF_PREPARING,   /* a task makes the increment ready */
    AOF_NEEDS_BASE,  /* the log is on, nobody reads it: the next is a snapshot's cut */
    AOF_RUNNING,     /* groups are written */
    AOF_SWITCHING,   /* a task begins the next increment; groups wait */
    AOF_WRITE_FAILED,
    AOF_SYNC_FAILED, /* the file is given up */
    AOF_RENEWING,    /* what is held is written into another */
    AOF_CLOSING,     /* a task syncs and closes */
};

enum aof_group_state { AOF_GROUP_FLYING, AOF_GROUP_FAILED, AOF_GROUP_WRITTEN, AOF_GROUP_RELEASED };

/* Something for the file thread that is not a group: one at a time. */
struct aof_task {
    struct file_job job;                       /* first */
    struct aof *aof;
    int (*work)(struct aof *a);                /* on the thread; 0 or an errno with a->dir.why */
    void (*then)(struct aof *a, int error);
    uint64_t written;                          /* bytes of the tail when it began */
    bool runs;                                 /* until `then` is called */
    bool waits;                                /* for the directory to be synced (aof.c) */
};

/* The job that measures the logs which were moved aside. */
struct aof_unloaded {
    struct file_job job; /* first */
    const struct persister *p;
    bool runs;
    uint64_t bytes;  /* the job's result */
    int64_t next_ns; /* when to measure again */
};

/* What only the log of `appendonly auto` needs. Times are monotonic. */
struct aof_default {
    enum default_log_pause reported; /* the pause that the server's log has named last, if it lasts */
    unsigned failures;               /* pauses in a row */
    int64_t began_ns, not_before_ns; /* when its first base stood; when it may begin again */
    uint64_t awaited_ticket;         /* all records below this one were in the rings at awaited_ns */
    int64_t awaited_ns;
    uint64_t judged_changes;         /* of the last save that aof_default_is_outdated has looked at, */
    int64_t outdated_ns;             /* and since when that calls for a new base; 0: it does not */
    uint64_t saves;                  /* how many had begun at that function's last call, */
    int64_t saved_ns;                /* and when it last saw a new one */
    _Atomic bool is_chosen;          /* aof_is_default, for the threads */
    _Atomic uint64_t written_back;   /* offset in the tail's file: aof_default_sync goes on there */
    uint64_t base_write_ns;          /* the time of all write commands when the last base ended */
    bool has_looked_for_room;        /* only the writer thread uses it */
    _Atomic uint64_t room_bytes;     /* that the disk must have free; the writer thread looks. 0: any */
};

struct aof {
    struct persister *p;
    struct file_thread *writer, *syncer;
    struct log_merge merge;
    enum aof_phase phase;
    struct aof_task task;
    struct aof_unloaded aside;
    struct aof_default by_default;
    _Atomic bool has_moved_log;     /* the writer thread has kept a log since they were measured */
    struct aof_dir dir;             /* the task's while one runs */
    struct aof_tail tail;           /* offset and last: what is written */
    struct aof_tail fresh;          /* of a task: the increment to be */
    struct persist_place_sh place;  /* of a task: where a predecessor was */
    uint64_t trusted;               /* of a task: the last ticket that it need not write again; UINT64_MAX with appendfsync no */
    bool published;                 /* the manifest names the tail */
    int64_t retry_ns;               /* when what failed is tried again */
    uint64_t size;                  /* a task's: bytes of the published files */
    uint64_t others;                /* bytes of the published files but the tail */
    int64_t prune_ns;               /* the next look at the replaced logs */
    uint64_t close_changes;         /* control_changes() that the file holds when it is closed */
    bool lost;                      /* the file has lost its name, or a part: only a new base helps */
    int64_t fileless_ns;            /* since then replies may wait for a new base; 0: they do not */
    bool closing;                   /* the log is off: what is left is written, then no more */
    _Atomic bool pausing;           /* with closing: nothing is written any more, and the rings are not needed */
    bool ends;                      /* it is closed because the server ends, not because it was switched off */
    bool finished;                  /* at the server's end: it was */
    /* groups that are not on the disk, oldest first */
    struct log_group *first, *last;
    unsigned flying;                /* write jobs */
    size_t held_bytes;
    uint64_t end;                   /* where the next group is written */
    int failed;                     /* errno of the first write that failed, while others fly */
    bool unsynced_write;            /* it was the sync */
    atomic_bool broken;             /* writes that are queued do nothing */
    int64_t looked_ns;              /* last look at the rings */
    int64_t put_off_ns;             /* when no-appendfsync-on-rewrite last kept the log from syncing */
    int64_t held_up_ns;             /* since then records wait in the rings for a task that makes their file ready; 0: none do */
    /* syncs */
    struct file_job sync_job;
    struct aof_tail sync_tail;      /* what it covers */
    bool sync_counts;               /* it has synced, and not only looked whether the files are there */
    int64_t checked_ns;             /* last look at all files */
    uint64_t marked;                /* durable ticket that the last mark told */
    uint64_t marked_end;            /* where it ends */
    bool syncing;
    int64_t synced_ns;              /* begin of the last */
    uint64_t durable, durable_end;  /* ticket, and offset in the tail's file */
    uint64_t let_go;                /* last ticket of groups that were freed before they were synced */
    int64_t let_go_since_ns;        /* when the oldest of them came; 0: none */
    bool late;                      /* writers are parked for the disk */
    /* a rewriting */
    bool base_may_begin;            /* a task has made the directory ready for it */
    bool base_runs;                 /* from the begin of its snapshot until it is named, or has failed */
    bool base_cut, base_switched;   /* its cut was made; groups go to the increment behind it */
    bool base_yields;               /* the default log has begun it unasked */
    bool base_dropped;              /* it is not wanted any more */
    bool base_ready;                /* its file stands, and waits to be named */
    bool base_left;                 /* it has failed after its file was complete, and that file is yet to be deleted */
    bool made_way;                  /* the one before it did, for a save */
    uint64_t base_changes;          /* control_changes() that it holds */
    uint64_t base_ticket;           /* of the cut */
    int64_t base_cut_s;             /* wall clock of the cut */
    uint64_t base_asked;            /* which of those asked for it is */
    int64_t base_first;             /* the first increment behind it */
    int64_t base_again_ns;          /* not before */
    int64_t base_begun_s;           /* wall clock */
};

#define AOF_RETRY_NS 200000000LL

enum aof_fsync { AOF_FSYNC_EVERYSEC = 0, AOF_FSYNC_ALWAYS = 1, AOF_FSYNC_NO = 2 }; /* as appendfsync's words stand in its row */
static inline enum aof_fsync
aof_policy(const struct aof *a)
{
    return (enum aof_fsync)config_fsync(&a->p->engine.control->config.live);
}

/* ---- aof.c ---- */
int aof_work_open(struct aof *a);
/* On the thread: 0 if a start would find the tail; else ENODATA, with dir.spoiled. */
int aof_work_check(struct aof *a);
/* On the thread: syncs the tail, and then checks it. After a failure dir.spoiled is set. */
int aof_work_sync(struct aof *a, const char *what);
/* On the thread: an increment with this first ticket, named, is in a->fresh. */
int aof_work_increment(struct aof *a, uint64_t first_ticket);
/* There is no file that goes on: who takes over begins with a base. The file thread may run meanwhile. */
void aof_publish_nothing(const struct aof *a);
void aof_begin_task(struct aof *a, enum aof_phase phase, int (*work)(struct aof *a), void (*then)(struct aof *a, int error));
/* The place in the region is where the tail ends. */
void aof_publish_place(struct aof *a);
/* The file cannot be written: tells, and says when to try again. */
void aof_fail(struct aof *a, enum aof_phase phase, int error, const char *why);
/* Nothing may be added to the tail any more, because a sync has failed, or, with ENODATA, because it is lost. No group flies. */
void aof_give_up_tail(struct aof *a, int error, const char *why);
/* Stores persist_sh.aof_state, unless the log has paused. */
void aof_set_state(struct aof *a, enum persist_aof_state state);
/* The file can be written again. */
void aof_recovered(struct aof *a);
/* Groups go to this increment from now on. */
void aof_use_tail(struct aof *a, const struct aof_tail *tail);
/* A head for an increment that begins with this ticket. */
struct aof_head aof_new_head(const struct aof *a, uint64_t first_ticket);
/* On the thread: looks how large the published files are; then, on the main thread: tells it. */
void aof_measure(struct aof *a);
void aof_tell_size(struct aof *a);
/* Nothing that is held is needed any more. */
void aof_forget_groups(struct aof *a);

/* ---- aof_unloaded.c ---- */
/* On the thread: renames the directory's log if the data may lack some of it. 0, or an errno with a->dir.why. */
int aof_unloaded_move(struct aof *a);
/* Keeps aof_kept_size up to date. */
void aof_unloaded_turn(struct aof *a);

/* ---- aof_default.c ---- */
/* Is appendonly `auto`? */
bool aof_is_default(const struct aof *a);
/* Completes a writer's pause, begins one, or deletes a log that is no longer needed. After the threads' results, before all else. */
void aof_default_turn(struct aof *a);
/* Has the log paused, perhaps only this moment? Then records that were just read must not reach the file. */
bool aof_default_is_cut_off(const struct aof *a);
/* Pauses the log for this errno. False: it is not the default log, so the caller deals with the failure. */
bool aof_default_fail(struct aof *a, int error, const char *why);
/* May a log that is wanted begin now? Always, unless it is the default log and needs a base. */
bool aof_default_may_begin(struct aof *a);
/* A manifest names the log now. */
void aof_default_has_begun(struct aof *a);
/* Does a save or a full sync wait for a snapshot? */
bool aof_default_has_rival(const struct aof *a);
/* Is a new base worth its cost, now that a snapshot has part of the log's writes? */
bool aof_default_is_outdated(struct aof *a);
/* A new base stands. */
void aof_default_end_base(struct aof *a);
/* Before a job that calls aof_default_lacks_room on the thread: the disk is to have room for so many snapshots. */
void aof_default_plan_room(struct aof *a, unsigned snapshots);
bool aof_default_lacks_room(const struct aof *a, int dir);
/* On a thread: syncs the tail's file, with any kind of log. Returns 0 or an errno; ECANCELED: a pause has ended the wait. */
int aof_default_sync(struct aof *a, int fd);
/* On the thread, while a first base keeps saves from beginning: notes in the directory that the new log continues its snapshot. */
void aof_default_note_base(struct aof *a);

/* ---- aof_write.c ---- */
/* Is there something to be taken from the rings, and may it be? */
bool aof_wants_groups(const struct aof *a);
/* True: a record is under way. */
bool aof_take_groups(struct aof *a);
/* The same groups again, into the tail (or `fresh`). */
void aof_write_again(struct aof *a, struct aof_tail *tail);
void aof_release_groups(struct aof *a);
/* The increment in `fresh` comes to nothing: what was written to it is to be written again. */
void aof_give_up_fresh(struct aof *a);
void aof_look_at_syncs(struct aof *a);
/* A sync of the tail has failed, or its check. Groups may fly. */
void aof_sync_failed(struct aof *a, int error);
/* Wakes the processes that wait for the disk. frees_replies: also workers that hold replies for it. */
void aof_wake_workers(struct aof *a, bool frees_replies);
/* Everything up to here is on the disk; `end`: where that is in the tail's file. */
void aof_set_durable(struct aof *a, uint64_t ticket, uint64_t end);

/* ---- aof_rewrite.c ---- */
/* A rewriting that a predecessor had begun is over. */
void aof_rewrite_open(struct aof *a);
/* Begins, goes on with, or ends a rewriting, as far as that is possible now. */
void aof_rewrite_turn(struct aof *a);
void aof_rewrite_abort(struct aof *a);
/* Are writes refused for want of a base that cannot succeed, because the region is damaged? */
bool aof_awaits_repair(const struct aof *a);
/* no-appendfsync-on-rewrite, and a snapshot runs. */
bool aof_sync_is_put_off(const struct aof *a);

/* ---- aof_retention_task.c ---- */
/* What the parameters and the disk's last answer say now. */
struct aof_retention_rules aof_retention_task_rules(const struct aof *a);
/* Logs for each flush in the group that was just taken how to go back. */
void aof_retention_task_log_flushes(const struct aof *a, const struct log_group *g);
/* While there are replaced logs, a task looks once a second whether some must go. */
void aof_retention_task_turn(struct aof *a);

#endif
