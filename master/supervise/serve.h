/* serve.h - the master while it serves: signals, children, requests of sealed workers, the region's file.
 *
 * Process: master. Locks: none.
 */
#ifndef KVSTASH_MASTER_SERVE_H
#define KVSTASH_MASTER_SERVE_H

#include "master/supervise/children.h"
#include "master/supervise/ending.h"
#include "master/supervise/repair.h"
#include "master/supervise/tick.h"
#include "master/settings/settings.h"
#include "master/start/member_restore.h"
#include "master/upgrade.h"

struct serve {
    struct heritage *heritage;
    struct children *children;
    const struct options *options;
    struct settings *asked;      /* as files and options said last */
    int signals;                 /* signalfd */
    int log_pipe;                /* where children's records come */
    uint64_t generation;         /* of the parameters that were acted on */
    unsigned forks;              /* of children that were acted on */
    int64_t looked_ns;           /* at the region's file */
    int64_t told_ns;             /* the supervisor, that something goes on */
    struct ending ending;
    struct repair repair;
    struct tick tick;
    int end_signal;              /* that asked for the end; 0: none did */
    bool ready, file_gone, reload_waits;
    bool reload_runs;            /* the file was read, and the end of that reload is not yet reported */
    bool converts;               /* it is a temporary server, which only loads and saves (member_backup.h) */
    struct start_load load;
    struct member_restore restore;
    struct upgrade upgrade;
    const char *failed;          /* why the start or a load failed; NULL: it did not. Lies in the region */
};

/* From now on the signals that are looked at wait for serve_run: an end that is asked for during the start is not lost, also for a process 1,
 * which ignores what it does not handle. */
void serve_hold_signals(void);
/* Makes the signals readable; false with errno. */
bool serve_open(struct serve *s, int log_pipe);
/* Until a signal or SHUTDOWN asks for the end, or a load or the start fails (s->failed); says why. */
const char *serve_run(struct serve *s);

#endif
