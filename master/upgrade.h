/* upgrade.h - SIGUSR2: the program that now lies at the server's path takes over.
 *
 * First it runs beside the server, with --rehearse: it looks at the configuration, at the region's
 * format and at the addresses to listen on, and says whether it could serve. A refusal, a crash or
 * a hang is logged, and the server goes on. Then the workers stop (barrier.h), and the master
 * kills its children and becomes the new program (handover.h).
 *
 * If the path still has the same program, that reads its configuration anew: so parameters change
 * that count only from a start on. In the same way CONFIG SET gets places for more workers (resize.h).
 *
 * Process: master. Locks: none. Fails: logged.
 */
#ifndef KVSTASH_MASTER_UPGRADE_H
#define KVSTASH_MASTER_UPGRADE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "master/supervise/away.h"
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
    UPGRADE_WAITS, /* for MIGRATE and SAVE, and for the cluster (away.h) */
    UPGRADE_REHEARSED
};

struct upgrade {
    struct heritage *heritage;
    struct children *children;
    const struct options *options;
    const struct settings *begun; /* see carried.h */
    int lock;                     /* of the data directory; -1: it has none */
    int log_pipe;                 /* where children's records come */
    enum upgrade_step step;
    unsigned workers; /* that serve, without those for which there is no place yet */
    unsigned places;  /* for which it is asked; 0: by SIGUSR2 */
    unsigned refused; /* as many there cannot be; 0: nothing was refused */
    struct away away;
    unsigned rehearsal_s; /* its time limit */
    int64_t paused_ns;    /* since when the workers read no requests */
    pid_t rehearsal;
    int from; /* what it says comes here */
    int64_t until_ns;
    size_t said;
    char text[UPGRADE_SAID_MAX];
};

/* Asks for it; nothing happens if it is under way. */
void upgrade_ask(struct upgrade *u);
/* Once a round of the master's loop, while the server is ready and does not end. */
void upgrade_look(struct upgrade *u);
/* In all other rounds: workers that have begun to stop serve again. */
void upgrade_suspend(struct upgrade *u);

#endif
