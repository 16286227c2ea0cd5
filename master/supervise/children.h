/* children.h - the master's children: kept in number, reaped, ordered to end.
 *
 * All are born alike: a child looks for a slot without a living owner, finishes what the dead owner left, and becomes
 * what the slot is for (shm/tbl_processes.h). One more than there are slots is kept: it finds nothing, and sleeps on the
 * life locks of all as the standby that takes the next dead one's place. So recovery, succession and start are one path,
 * and the master, who follows no offset in the region, only counts, reaps and forks.
 *
 * Process: master. Locks: none. Crash: children end with the master (PR_SET_PDEATHSIG, end of file on their channel).
 */
#ifndef KVSTASH_MASTER_CHILDREN_H
#define KVSTASH_MASTER_CHILDREN_H

#include "master/supervise/deaths.h"
#include "master/supervise/watchdog.h"
#include "runtime/config/config.h"
#include "runtime/server/heritage.h"

#define CHILDREN_MAX (SHM_SLOTS_MAX + 8)
/* A new region has so many slots beside its workers', whose number is known by that in regions of released versions: it never changes. */
#define CHILDREN_OTHERS 14u
/* Of these so many are in use at every time; the others load files, which a region that is found needs no more. */
#define CHILDREN_LASTING 6u
#define CHILDREN_FORK_REMEDY "check the limits on processes (pids.max, TasksMax, ulimit -u), open files and memory"

struct child {
    pid_t pid;             /* 0: no child here */
    int orders;            /* the master's end of its channel */
    int taken;             /* the child's end, while it is in a table of descriptors that both share; -1: it is not */
    int64_t killed_ns;     /* when the master killed it; 0: it did not */
};

struct children {
    struct heritage *heritage;
    unsigned wanted;       /* children to keep, without those that were killed and hang on: slots to fill and one standby */
    unsigned vacant;       /* slots of these that are to stay without an owner (vacant.h) */
    struct child child[CHILDREN_MAX];
    struct report *report; /* [CHILDREN_MAX], each shared with its child */
    struct deaths dead;    /* that are not logged yet */
    int64_t not_before_ns; /* no fork before this time */
    int64_t backoff_ns;    /* the next delay, after a death of one that never served */
    int64_t window_ns;     /* beginning of the second in which deaths are counted */
    unsigned deaths;       /* in that second */
    unsigned forks;        /* children started so far */
    int fork_errno;        /* why the last one could not be started; 0: it could */
    int64_t orphan_ms;     /* patience with standbys that take no slot: on a machine that is busy with others they may just have had no turn */
    unsigned filtered;     /* deaths in a row by a filter of system calls */
    pid_t tool;            /* a program that the master runs beside them (member_restore.h); 0: it has ended, */
    int tool_status;       /* with this exit status; -1: by a signal */
    unsigned unserved;     /* deaths of those that never served, and were not killed by this one */
    unsigned step;         /* enum quiesce_step: what the workers are asked for (master/barrier.h), */
    int64_t step_ms;       /* and since when */
    bool holds_start;      /* they are new, and wait for each other */
    struct watchdog watch;
};

/* How many there are of each kind by these parameters. Loaders get their slots later (start_load_slots). */
void children_count(struct heritage *h, const struct config_sh *c);
/* False: no memory. */
bool children_init(struct children *c, struct heritage *h);
/* Forks what is missing, as far as the back-off allows. */
void children_keep(struct children *c);
/* Why there is no use in starting further ones; NULL: there is. */
const char *children_hopeless(const struct children *c);
/* Deals with every child that ended. */
void children_reap(struct children *c);
/* Kills a child that made no progress for timeout_ms while it stood in the way of others, and standbys that take nothing
 * over. Several times a second. */
void children_watch(struct children *c, int64_t timeout_ms);
/* Kills who is still in a batch that began before the epoch, as a script without end is: what it has not answered is undone by its successor. */
void children_kill_behind(struct children *c, uint64_t epoch);
/* Kills those that have nothing to finish if the data are worthless. The agent has: other servers depend on its etcd, which hands
 * its leadership over when it ends in order. children_end follows. */
void children_kill_but_agent(struct children *c);
/* Kills all, and waits for them. It logs those that had crashed if it may; otherwise a signal's handler can call it. */
void children_stop(struct children *c, bool may_log);
/* Orders all to finish, waits at most timeout_ms, kills who is left. With appendonly, a dead persister still gets a successor. */
void children_end(struct children *c, unsigned timeout_ms);

#endif
