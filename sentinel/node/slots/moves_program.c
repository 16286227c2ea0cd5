/* moves_program.c - see moves_program.h. */
#include "sentinel/node/slots/moves_program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/resp/sentinel_login.h"
#include "sentinel/node/node.h"

#define ERROR_MAX 512u /* bytes of its standard error */
#define NOT_FOUND 127  /* a shell's exit status for a missing program */

static void
hang_up(struct moves_program *p)
{
    struct ev_loop *loop = p->loop;
    ev_io_stop(loop, &p->out_io);
    ev_io_stop(loop, &p->err_io);
    if (p->in >= 0)
        close(p->in);
    if (p->out_io.fd >= 0)
        close(p->out_io.fd);
    if (p->err_io.fd >= 0)
        close(p->err_io.fd);
    p->in = p->out_io.fd = p->err_io.fd = -1;
    buf_clear(&p->line, SIZE_MAX);
}

void
moves_program_open(struct moves_program *p)
{
    p->in = p->out_io.fd = p->err_io.fd = -1;
    buf_init(&p->line);
    buf_init(&p->error);
}

void
moves_program_close(struct moves_program *p)
{
    if (p->pid)
        kill(p->pid, SIGKILL);
    hang_up(p);
    buf_destroy(&p->line);
    buf_destroy(&p->error);
}

/* ---- input and output ------------------------------------------------------------------------ */

void
moves_program_send(struct moves_program *p, const char *word)
{
    ssize_t n = p->in >= 0 ? write(p->in, word, strlen(word)) : 0;
    (void)n; /* the child watcher reports a program that has exited */
}

void
moves_program_send_last(struct moves_program *p, const char *how)
{
    moves_program_send(p, how);
    if (p->in >= 0)
        close(p->in);
    p->in = -1;
}

void
moves_program_signal(struct moves_program *p, int number)
{
    if (p->pid)
        kill(p->pid, number);
}

static void
read_output(struct ev_loop *loop, ev_io *io, int events)
{
    struct moves_program *p = io->data;
    char text[512];
    ssize_t n = read(io->fd, text, sizeof text);
    (void)events;
    if (n <= 0) {
        ev_io_stop(loop, io);
        return;
    }
    buf_append(&p->line, text, (size_t)n);
    while (buf_pending(&p->line) > 0) {
        char *line = buf_head(&p->line), *end = memchr(line, '\n', buf_pending(&p->line));
        if (!end)
            return;
        *end = '\0';
        p->on_output(p->arg, line);
        buf_consume(&p->line, (size_t)(end - line) + 1);
    }
}

static void
read_error(struct ev_loop *loop, ev_io *io, int events)
{
    struct moves_program *p = io->data;
    char text[ERROR_MAX];
    ssize_t n = read(io->fd, text, sizeof text);
    (void)events;
    if (n <= 0)
        ev_io_stop(loop, io);
    else if (buf_pending(&p->error) < sizeof text)
        buf_append(&p->error, text, (size_t)n);
}

/* Returns the child's error message, without the program's name. */
static const char *
last_error(struct moves_program *p, int status, char text[2 * ERROR_MAX])
{
    read_error(p->loop, &p->err_io, EV_READ); /* output from just before the exit */
    size_t n = buf_pending(&p->error);
    if (status == NOT_FOUND)
        return "cannot find the program " MOVES_PROGRAM;
    if (n == 0)
        return MOVES_PROGRAM " exited unexpectedly";
    snprintf(text, 2 * ERROR_MAX, "%.*s", (int)n, buf_head(&p->error));
    const char *colon = strstr(text, ": ");
    return colon ? colon + 2 : text;
}

static void
ended(struct ev_loop *loop, ev_child *child, int events)
{
    struct moves_program *p = child->data;
    int status = WIFEXITED(child->rstatus) ? WEXITSTATUS(child->rstatus) : -1;
    char text[2 * ERROR_MAX];
    (void)events;
    ev_child_stop(loop, child);
    p->pid = 0;
    const char *why = status == 0 ? NULL : last_error(p, status, text);
    hang_up(p);
    p->ended(p->arg, why);
}

/* ---- starting the child ---------------------------------------------------------------------- */

static void
export_logins(const struct sentinel *s)
{
    const struct settings *x = &s->settings;
    const struct endpoint *own = &s->node->server;
    char text[ENDPOINT_TEXT + 128];
    if (s->node->password)
        setenv("KVSTASHCLI_AUTH", s->node->password, 1);
    if (!x->private_user)
        return;
    snprintf(
        text, sizeof text, "%s %d %s %s", own->ip, own->port, x->private_user, x->private_password);
    setenv(TOOL_OWN_LOGIN_VARIABLE, text, 1);
}

/* Looks for the program in the directory of this executable, and then in PATH. */
static _Noreturn void
exec_program(char **argv, const struct sentinel *s, const int fd[3], pid_t parent)
{
    char own[PATH_MAX] = "", path[PATH_MAX + 16];
    sigset_t none;
    ssize_t n = readlink("/proc/self/exe", own, sizeof own - 1);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(0);
    for (int i = 0; i < 3; i++)
        dup2(fd[i], i);
    close_range(3, ~0U, 0);
    export_logins(s);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    char *slash = n > 0 ? strrchr(own, '/') : NULL;
    if (slash) {
        snprintf(path, sizeof path, "%.*s/" MOVES_PROGRAM, (int)(slash - own), own);
        execv(path, argv);
    }
    execvp(MOVES_PROGRAM, argv);
    _exit(NOT_FOUND);
}

static void
listen_to(
    struct moves_program *p, ev_io *io, int fd, void (*on_output)(struct ev_loop *, ev_io *, int))
{
    fcntl(fd, F_SETFL, O_NONBLOCK);
    ev_io_init(io, on_output, fd, EV_READ);
    io->data = p;
    ev_io_start(p->loop, io);
}

/* Three pipes, or none. */
static bool
make_pipes(int pipes[3][2])
{
    for (int i = 0; i < 3; i++) {
        if (pipe2(pipes[i], O_CLOEXEC) == 0)
            continue;
        int why = errno;
        while (i-- > 0) {
            close(pipes[i][0]);
            close(pipes[i][1]);
        }
        errno = why;
        return false;
    }
    return true;
}

bool
moves_program_start(struct moves_program *p, char **argv, const struct sentinel *s)
{
    int pipes[3][2]; /* input, output, errors */
    pid_t parent = getpid();
    if (!make_pipes(pipes))
        return false;
    pid_t pid = fork();
    if (pid == 0)
        exec_program(argv, s, (const int[]){pipes[0][0], pipes[1][1], pipes[2][1]}, parent);
    int why = errno;
    close(pipes[0][0]);
    close(pipes[1][1]);
    close(pipes[2][1]);
    p->in = pipes[0][1];
    buf_clear(&p->error, SIZE_MAX);
    listen_to(p, &p->out_io, pipes[1][0], read_output);
    listen_to(p, &p->err_io, pipes[2][0], read_error);
    if (pid < 0) {
        hang_up(p);
        errno = why;
        return false;
    }
    p->pid = pid;
    ev_child_init(&p->child, ended, pid, 0);
    p->child.data = p;
    ev_child_start(p->loop, &p->child);
    return true;
}
