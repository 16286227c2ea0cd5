/* subprocess.h - runs a program as a child process, restarts it when it exits, and copies its
 * output to the server's log.
 *
 * The child dies with this process, however that ends. It inherits an eventfd, whose number is in
 * its environment: workers write to it when they have a task for the child.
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
#define SUBPROCESS_READY "READY=1" /* a line of its output; also in sentinel/front/ready.c */

struct subprocess {
    char path[PATH_MAX];
    const char *argv[4]; /* ended by NULL */
    const char *label;   /* prefix of its lines in the server's log */
    bool was_ready;      /* it has printed SUBPROCESS_READY once */
    int pid;             /* 0: it does not run */
    int master;          /* the server's process ID, for the child's environment */
    int wake;            /* the eventfd */
    int log_fd;          /* read end of the pipe with its output; -1: none */
    int64_t began_ms, pause_ms;
    char line[LOG_TEXT_MAX]; /* an incomplete line of output */
    size_t len;
};

void subprocess_init(struct subprocess *p);
/* Starts the child if it is not running and the pause between restarts is over. */
void subprocess_turn(struct subprocess *p);
/* Copies the child's new output to the server's log. */
void subprocess_forward_log(struct subprocess *p);
/* Stops the child and waits for its exit. It may be started again at once. */
void subprocess_stop(struct subprocess *p);

#endif
