/* tasks_own.h - what the files tasks*.c share: the one order of a client that is being done.
 *
 *     tasks.c          fetches orders from the own server, and answers them
 *     tasks_slots.c    which group has which slots
 *     tasks_nodes.c    which nodes there are, and who replicates whom
 *     tasks_reset.c    the node leaves, and what concerns it alone
 *     tasks_moves.c    CLUSTER MIGRATION
 *     tasks_catalog.c  search indexes
 *     tasks_users.c    users, with acl-replicate
 *     away.c           the server ends, or gets another program
 *
 * A function for an order runs when the order comes, and again in each turn while the step is
 * STEP_ASKS. It ends with tasks_succeed, tasks_succeed_now or tasks_fail.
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
    STEP_NONE, /* there is no task */
    STEP_POLLS, /* something is to happen first: its function runs again in each turn */
    STEP_RUNS,
    STEP_AWAITS_MAP,   /* done, as soon as the own server knows */
    STEP_ANSWERS, /* as soon as there is a connection */
};

struct task {
    ev_timer timer;
    ev_io wake; /* the server has one */
    enum step step;
    char id[32];
    char **words;
    int64_t since_ms;   /* when it came; or the last one */
    uint64_t version;   /* of the map that the server is to know */
    bool asks;          /* for a task, */
    bool woken;         /* and may have got another one since */
    int64_t refused_ms; /* when the server said that it has none to give */

    /* ---- the one under way: nothing of it is set when it comes ---- */
    struct progress {
        int64_t handover_ms;       /* since when a replica is to lead; 0: it is not */
        int64_t counts_ms;      /* since when stray keys are counted for it; 0: they are not */
        bool awaits_save;       /* of the slot's owner (moves_saved.h) */
        struct consent consent; /* of the master that is to release the slot; */
        bool consents;          /* it is asked for that */
        enum { OFFER_NONE, OFFER_GOES, OFFER_ENDED } offer; /* of a slot without keys (offers.h) */
        bool begun;    /* with the newest roster of which this node had heard */
        bool looked;   /* the newest roster was read for it */
        bool claims;   /* a change of the master was begun, of which the engine is to know */
        bool silent;   /* whoever may have keys of a slot that is to stay (closing.h) */
        bool outdated; /* others have changed the slot since this node asked about it */
    } now;
    const char *how;     /* "done" or "failed", */
    char text[TEXT_MAX]; /* and what is said of it; "": nothing */
};

/* ---- tasks.c ---- */

/* It is through; the answer waits for the server's new map. */
void tasks_succeed(struct sentinel *s);
/* It is through, and has changed nothing in the map. */
void tasks_succeed_now(struct sentinel *s);
void tasks_fail(struct sentinel *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Has the edit change the roster, with the order's words; then the order is done. */
void tasks_edit_map(struct sentinel *s, map_edit_fn *edit);
map_edit_done tasks_edited;

/* ---- tasks_slots.c ---- */

/* An error of an edit that names what is wrong. */
const char *tasks_refuse(struct sentinel *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The group that this node leads; NULL: there is no such node, or it does not lead. */
const char *tasks_named_group(const struct sentinel *s, const struct stored_map *r, const char *id);
/* Does its server serve nobody any more? Its agent alone may have died. */
bool tasks_is_gone(const struct sentinel *s, const struct stored_node *primary);
void tasks_add_slots(struct sentinel *s);
void tasks_set_slot(struct sentinel *s);
void tasks_drop_slots(struct sentinel *s);

/* ---- tasks_nodes.c, tasks_reset.c, tasks_moves.c, away.c ---- */

void tasks_meet(struct sentinel *s);
void tasks_forget(struct sentinel *s);
void tasks_replicate(struct sentinel *s);
void tasks_failover(struct sentinel *s);
/* A new replica leads only when the master has been told of it (lease.h), which takes a moment.
 * Without that an order would stop the master in vain. */
bool tasks_primary_knows(const struct member *m);
void tasks_reset(struct sentinel *s);
void tasks_save(struct sentinel *s);
void tasks_set_epoch(struct sentinel *s);
void tasks_bump_epoch(struct sentinel *s);
void tasks_migrate(struct sentinel *s);
void tasks_planned_stop(struct sentinel *s);

/* ---- tasks_catalog.c ---- */

void tasks_catalog(struct sentinel *s);
/* Frees what that keeps, when any task ends. */
void tasks_catalog_end(struct sentinel *s);

/* ---- tasks_users.c: likewise ---- */

void tasks_users(struct sentinel *s);
void tasks_users_end(struct sentinel *s);

#endif
