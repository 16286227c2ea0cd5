/* tasks_own.h - the private header of tasks*.c: the state of the CLUSTER command that is running.
 *
 *     tasks.c          fetches tasks from the node's server, and answers them
 *     tasks_slots.c    ADDSLOTS, DELSLOTS, FLUSHSLOTS, SETSLOT
 *     tasks_nodes.c    MEET, FORGET, REPLICATE, FAILOVER
 *     tasks_reset.c    RESET, SET-CONFIG-EPOCH, BUMPEPOCH, SAVECONFIG
 *     tasks_moves.c    MIGRATION
 *     tasks_catalog.c  search indexes
 *     tasks_users.c    users, with acl-replicate
 *     planned_stop.c   shutdown and upgrade of the server
 *
 * A task's function runs when the task arrives, and again in each turn while the step is
 * STEP_POLLS. It ends the task with tasks_succeed, tasks_succeed_now or tasks_fail.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_TASKS_OWN_H
#define KVSTASH_SENTINEL_TASKS_OWN_H

#include <ev.h>

#include "sentinel/node/map_edit.h"
#include "sentinel/node/slots/release.h"
#include "sentinel/node/tasks/tasks.h"

#define TEXT_MAX (64 << 10) /* lists of moves are long */

enum step {
    STEP_NONE,  /* there is no task */
    STEP_POLLS, /* the task waits: its function runs again in each turn */
    STEP_RUNS,
    STEP_AWAITS_MAP, /* done; the server must get the new map first */
    STEP_ANSWERS,    /* the answer goes out as soon as there is a connection */
};

struct task {
    ev_timer timer;
    ev_io wake; /* the server signals a new task */
    enum step step;
    char id[32];
    char **words;
    int64_t since_ms;   /* when the task arrived, or the last one ended */
    uint64_t version;   /* of the map that the server must get first */
    bool asks;          /* KVSTASH TASK is in flight */
    bool woken;         /* the server has signalled since that was sent */
    int64_t refused_ms; /* when the server answered it with an error */

    /* ---- the current task: all zeros when it arrives ---- */
    struct progress {
        int64_t handover_ms;    /* since when RESET waits for a failover; 0: it does not */
        int64_t counts_ms;      /* since when stray keys are counted for it; 0: they are not */
        int64_t revision;       /* of the map with the mark of MIGRATING; 0: it is not set yet */
        bool awaits_save;       /* the slot's owner must save first (moves_saved.h) */
        const char *why_kept;   /* FORGET: why the node cannot go yet; NULL: it can */
        struct consent consent; /* of the primary that is to release the slot */
        bool consents;          /* that consent has been requested */
        enum { OFFER_NONE, OFFER_GOES, OFFER_ENDED } offer; /* of a slot without keys (offers.h) */
        bool begun;    /* is_behind has checked for a newer map */
        bool looked;   /* the newest map was read; FORGET: its edit is done */
        bool claims;   /* it has begun a failover, which etcd must accept */
        bool silent;   /* a node that may have the slot's keys is silent (migration_abort.h) */
        bool outdated; /* others have changed the slot since this node asked about it */
    } now;
    const char *how;     /* "done" or "failed" */
    char text[TEXT_MAX]; /* the text of the answer; "": none */
};

/* ---- tasks.c ---- */

/* Ends the task. The answer waits until the new map was sent to the server. */
void tasks_succeed(struct sentinel *s);
/* Ends a task that has not changed the map. */
void tasks_succeed_now(struct sentinel *s);
void tasks_fail(struct sentinel *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Runs the map edit with the task's arguments, and ends the task with its result. */
void tasks_edit_map(struct sentinel *s, map_edit_fn *edit);
map_edit_done tasks_edited;

/* ---- tasks_slots.c ---- */

/* Formats an error text for an edit to return. */
const char *tasks_refuse(struct sentinel *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The shard whose primary has this ID; NULL: there is no such node, or it is a replica. */
const char *tasks_named_group(const struct sentinel *s, const struct stored_map *r, const char *id);
/* Has this primary's server certainly stopped serving? A dead agent alone does not prove that. */
bool tasks_is_gone(const struct sentinel *s, const struct stored_node *primary);
void tasks_add_slots(struct sentinel *s);
void tasks_set_slot(struct sentinel *s);
void tasks_drop_slots(struct sentinel *s);

/* ---- tasks_nodes.c, tasks_reset.c, tasks_moves.c, planned_stop.c ---- */

void tasks_meet(struct sentinel *s);
void tasks_forget(struct sentinel *s);
void tasks_replicate(struct sentinel *s);
void tasks_failover(struct sentinel *s);
/* Is the replica in the shard's record? A new replica can be promoted only when the primary knows
 * of it (lease.h), which takes a moment. An earlier failover would stop the primary in vain. */
bool tasks_primary_knows(const struct member *m);
void tasks_reset(struct sentinel *s);
void tasks_reset_copy(struct sentinel *s);
void tasks_save(struct sentinel *s);
void tasks_set_epoch(struct sentinel *s);
void tasks_bump_epoch(struct sentinel *s);
void tasks_migrate(struct sentinel *s);
void tasks_planned_stop(struct sentinel *s);

/* ---- tasks_catalog.c ---- */

void tasks_catalog(struct sentinel *s);
/* Frees the state of tasks_catalog. It runs when any task ends. */
void tasks_catalog_end(struct sentinel *s);

/* ---- tasks_users.c: likewise ---- */

void tasks_users(struct sentinel *s);
void tasks_users_end(struct sentinel *s);

#endif
