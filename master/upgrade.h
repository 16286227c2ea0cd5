/* upgrade.h - upgrades the server in place: at SIGUSR2, the program that now lies at the server's
 * path takes over.
 *
 * First that program runs as a child, with --rehearse: it checks the configuration, the region's
 * format and the addresses to listen on, and reports whether it could serve. If it refuses, crashes
 * or hangs, the master logs that and keeps serving. Otherwise the workers stop (barrier.h), and the
 * master kills its children and becomes the new program (handover.h).
 *
 * If the path still has the same program, that reads its configuration again, which applies
 * parameters that need a restart. In the same way CONFIG SET gets slots for more workers
 * (resize.h).
 *
 * Process: master. Locks: none. Fails: logged.
 */
#ifndef KVSTASH_MASTER_UPGRADE_H
#define KVSTASH_MASTER_UPGRADE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "master/supervise/planned_outage.h"
#include "master/supervise/children.h"
#include "master/settings/options.h"
#include "master/settings/settings.h"

#define UPGRADE_SAID_MAX 4096
/* The last line of a rehearsal that went well. */
#define UPGRADE_GOOD "this program can take over"

enum upgrade_step {
    UPGRADE_NOT,
    UPGRADE_ASKED,
    UPGRADE_REHEARSES,
    UPGRADE_WAITS, /* for MIGRATE and SAVE, and for the cluster (planned_outage.h) */
    UPGRADE_REHEARSED
};

struct upgrade {
    struct heritage *heritage;
    struct children *children;
    const struct options *options;
    const struct settings *begun; /* see carried.h */
    int lock;                     /* of the data directory; -1: it has none */
    int log_pipe;                 /* the children's log records arrive here */
    enum upgrade_step step;
    unsigned workers; /* that serve, without those that have no slot yet */
    unsigned places;  /* the worker slots that CONFIG SET needs; 0: SIGUSR2 asked */
    unsigned refused; /* a number of slots that was refused; 0: none */
    struct planned_outage away;
    unsigned rehearsal_s; /* its time limit */
    int64_t paused_ns;    /* since when the workers read no requests */
    pid_t rehearsal;
    int from; /* the pipe with its output */
    int64_t until_ns;
    size_t said;
    char text[UPGRADE_SAID_MAX];
};

/* Requests an upgrade, unless one is under way. */
void upgrade_ask(struct upgrade *u);
/* Call it in each round of the master's loop, while the server is ready and is not shutting
 * down. */
void upgrade_turn(struct upgrade *u);
/* Call it in all other rounds: workers that have begun to stop serve again. */
void upgrade_suspend(struct upgrade *u);

#endif
