/* program.h - a program that runs beside the server: it is started again if it ends, and what it logs
 * stands in the server's log.
 *
 * It ends with this process, however that ends. It inherits an eventfd, whose number stands in its environment:
 * workers write there when they have a task for it.
 *
 * Process: agent. Fails: logged.
 */
#ifndef KVSTASH_AGENT_SUBPROCESS_H
#define KVSTASH_AGENT_SUBPROCESS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/log/log.h"

#define SUBPROCESS_WAKE "KVSTASH_WAKE"     /* also in sentinel/node/tasks/tasks.c */
#define SUBPROCESS_MASTER "KVSTASH_MASTER" /* also in sentinel/forward/leader_port.c */
#define SUBPROCESS_READY "READY=1"         /* a line of its output; also in sentinel/front/ready.c */

struct subprocess {
    char path[PATH_MAX];
    const char *argv[4]; /* ended by NULL */
    const char *label;   /* stands before its lines in the server's log */
    bool was_ready;      /* it has said PROGRAM_READY once */
    int pid;             /* 0: it does not run */
    int master;          /* the process id of the server, which it finds in its environment */
    int wake;            /* the eventfd */
    int log_fd;            /* the end of a pipe where its log comes; -1: none */
    int64_t began_ms, pause_ms;
    char line[LOG_TEXT_MAX]; /* that has no end yet */
    size_t len;
};

void subprocess_init(struct subprocess *p);
/* Starts it if it does not run, unless it has just ended. */
void subprocess_turn(struct subprocess *p);
/* Passes on what it has logged. */
void subprocess_forward_log(struct subprocess *p);
/* Ends it, and waits until it has ended. It may be started again at once. */
void subprocess_stop(struct subprocess *p);

#endif
