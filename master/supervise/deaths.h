/* deaths.h - logs the death of a child: its role, its last command, its successor, and its number
 * of clients.
 *
 *   process 71 was killed by signal 9 (SIGKILL): worker 0, which ran get; process 75 serves in its
 *   place; 12 clients lost their connections
 *
 * The line waits for the successor, a second at most. A crash is logged at once with its stack, if
 * crash-log-enabled allows (lib/base/panic/panic_log.h).
 *
 * Process: master. Locks: none. Crash: the master's own is logged in the same way, and the children
 * exit with it.
 */
#ifndef KVSTASH_MASTER_DEATHS_H
#define KVSTASH_MASTER_DEATHS_H

#include <signal.h>
#include <stdbool.h>

#include "runtime/server/heritage.h"
#include "runtime/server/report.h"

#define DEATHS_DOING 64
#define DEATHS_WAITING 64 /* further deaths are logged without waiting */

struct death {
    pid_t pid;
    int slot;           /* -1: a standby */
    int signal, status; /* signal 0: it exited with this status */
    uint64_t clients;
    char doing[DEATHS_DOING]; /* "": nothing */
    int64_t killed_ns;        /* when the master killed it; 0: it did not */
    int64_t reaped_ns;
};

struct deaths {
    const struct heritage *heritage;
    unsigned n;
    struct death waiting[DEATHS_WAITING]; /* for a successor */
};

/* Describes a child's role and current command, from its report: "worker 0, which ran get". */
#define DEATHS_WHO 160
void deaths_describe_child(const struct heritage *h, const struct report *r, char text[DEATHS_WHO]);

void deaths_init(struct deaths *d, const struct heritage *h);
/* A child's forks write into its report. If one of them has crashed, logs that and clears it. */
void deaths_of_helper(const struct deaths *d, struct report *r, pid_t child);
/* Records a child that was reaped; info: waitid's result. */
void deaths_add(struct deaths *d, const siginfo_t *info, const struct report *r, int64_t killed_ns);
/* Logs the deaths that need wait no longer; with `all`, every one. Call it in each round of the
 * loop. */
void deaths_log(struct deaths *d, bool all);
/* From here on the master's own crash is logged, too. */
void deaths_watch_master(const struct heritage *h);

#endif
