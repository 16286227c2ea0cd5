/* subprocess.c - see subprocess.h. */
#include "replication/agent/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/test_record.h"

#define PAUSE_MIN_MS 500
#define PAUSE_MAX_MS 30000 /* if the child keeps exiting */
#define END_MS 5000        /* the child stops etcd first, and may wait for that */
#define STEP_US 10000
#define NO_PROGRAM 127
#define WAKE 3 /* the eventfd's descriptor in the child */

void
subprocess_init(struct subprocess *p)
{
    p->pid = 0;
    p->log_fd = -1;
    p->len = 0;
}

/* ---- the child's output ---------------------------------------------------------------------- */

/* Logs a line such as "123:M 21 Dec 2026 19:57:39.261 * text" at its own level, with a new
 * timestamp. */
static void
forward_line(struct subprocess *p, const char *line)
{
    static const char marks[] = ".-*#";
    char mark;
    int text = 0;
    if (strcmp(line, SUBPROCESS_READY) == 0)
        p->was_ready = true;
    else if (sscanf(line, "%*d:%*c %*d %*s %*d %*s %c %n", &mark, &text) != 1 || !text)
        log_notice("%s", line);
    else
        log_line(
            strchr(marks, mark) ? (enum log_level)(strchr(marks, mark) - marks) : LOG_LEVEL_NOTICE,
            "%s: %s", p->label, line + text);
}

void
subprocess_forward_log(struct subprocess *p)
{
    ssize_t n;
    while (p->log_fd >= 0 &&
        (n = read(p->log_fd, p->line + p->len, sizeof p->line - 1 - p->len)) > 0) {
        char *line = p->line, *end;
        p->line[p->len += (size_t)n] = '\0';
        while ((end = strchr(line, '\n'))) {
            *end = '\0';
            forward_line(p, line);
            line = end + 1;
        }
        p->len = strlen(line);
        memmove(p->line, line, p->len + 1);
        if (p->len < sizeof p->line - 1)
            continue;
        forward_line(p, p->line); /* log an overlong line in pieces */
        p->len = 0;
    }
}

/* ---- starting and stopping ------------------------------------------------------------------- */

static _Noreturn void
exec_child(const struct subprocess *p, int log_fd, pid_t parent)
{
    sigset_t none;
    char number[16];
    snprintf(number, sizeof number, "%d", WAKE);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(0);
    dup2(log_fd, STDOUT_FILENO);
    dup2(log_fd, STDERR_FILENO);
    if (p->wake != WAKE)
        dup2(p->wake, WAKE);
    else
        fcntl(WAKE, F_SETFD, 0);
    setenv(SUBPROCESS_WAKE, number, 1);
    snprintf(number, sizeof number, "%d", p->master);
    setenv(SUBPROCESS_MASTER, number, 1);
    close_range(WAKE + 1, ~0U, 0); /* the region, and clients' sockets */
    for (int n = 1; n < NSIG; n++)
        signal(n, n == SIGHUP ? SIG_IGN : SIG_DFL); /* until the child handles SIGHUP */
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execv(p->path, (char *const *)p->argv);
    _exit(NO_PROGRAM);
}

static void
start(struct subprocess *p)
{
    int ends[2];
    pid_t parent = getpid();
    p->began_ms = clock_ms();
    if (pipe2(ends, O_CLOEXEC) != 0) {
        log_warning("cannot start %s: %s", p->path, strerror(errno));
        return;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    pid_t pid = fork();
    if (pid == 0)
        exec_child(p, ends[1], parent);
    close(ends[1]);
    if (pid < 0) {
        log_warning("cannot start %s: %s", p->path, strerror(errno));
        close(ends[0]);
        return;
    }
    p->pid = pid;
    p->log_fd = ends[0];
    p->len = 0;
}

static void
forget(struct subprocess *p)
{
    subprocess_forward_log(p);
    close(p->log_fd);
    subprocess_init(p);
}

static void
log_exit(const struct subprocess *p, int status)
{
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_PROGRAM)
        log_warning("%s cannot be executed: install its package; without it this server has no "
                    "sentinel and cannot join a cluster",
            p->path);
    else if (WIFEXITED(status))
        log_warning("%s exited with status %d; restarting it", p->path, WEXITSTATUS(status));
    else
        log_warning("%s was killed by signal %d; restarting it", p->path, WTERMSIG(status));
}

void
subprocess_turn(struct subprocess *p)
{
    int status;
    pid_t pid = p->pid;
    if (pid && waitpid(pid, &status, WNOHANG) == pid) {
        forget(p);
        if (WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL && WTERMSIG(status) != SIGTERM)
            test_record_crash(pid, p->path, strsignal(WTERMSIG(status)));
        log_exit(p, status);
        p->pause_ms = clock_ms() - p->began_ms > PAUSE_MAX_MS ? 0 : 2 * p->pause_ms;
        p->pause_ms = p->pause_ms < PAUSE_MIN_MS ? PAUSE_MIN_MS
            : p->pause_ms > PAUSE_MAX_MS         ? PAUSE_MAX_MS
                                                 : p->pause_ms;
    }
    if (!p->pid && (!p->began_ms || clock_ms() - p->began_ms >= p->pause_ms))
        start(p);
}

void
subprocess_stop(struct subprocess *p)
{
    int64_t end = clock_ms() + END_MS;
    if (!p->pid)
        return;
    kill(p->pid, SIGTERM);
    while (waitpid(p->pid, NULL, WNOHANG) == 0) {
        subprocess_forward_log(p);
        if (clock_ms() > end)
            kill(p->pid, SIGKILL);
        usleep(STEP_US);
    }
    forget(p);
    p->began_ms = p->pause_ms = 0;
}
