/* scripts.c - see scripts.h. */
#include "sentinel/groups/scripts.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "sentinel/groups/event.h"
#include "sentinel/need.h"

#define RUNNING_MAX 16u
#define WAITING_MAX 256u
#define RETRIES_MAX 10
#define WORDS_MAX 16
#define FORK_FAILED 99 /* reported as the signal, as redis-sentinel does */

struct script {
    struct script *next;
    struct sentinel *sentinel;
    char *argv[WORDS_MAX + 1];
    ev_child child;
    pid_t pid;       /* 0: it does not run */
    int64_t from_ms; /* when it started; while it waits: its earliest start */
    int tries;
};

struct scripts {
    struct script *first; /* the oldest */
    unsigned count, running;
};

void
scripts_open(struct sentinel *s)
{
    s->scripts = need(sizeof *s->scripts);
}

static void
discard(struct scripts *all, struct script *x)
{
    struct script **place = &all->first;
    while (*place != x)
        place = &(*place)->next;
    *place = x->next;
    all->count--;
    for (char **word = x->argv; *word; word++)
        free(*word);
    free(x);
}

void
scripts_add(struct sentinel *s, const char *const argv[])
{
    struct scripts *all = s->scripts;
    struct script *x = need(sizeof *x), **end = &all->first, *oldest = NULL;
    for (int i = 0; argv[i] && i < WORDS_MAX; i++)
        x->argv[i] = need_copy(argv[i]);
    x->sentinel = s;
    for (; *end; end = &(*end)->next)
        if (!oldest && !(*end)->pid)
            oldest = *end;
    *end = x;
    if (++all->count > WAITING_MAX && oldest)
        discard(all, oldest);
}

static int64_t
pause_of(const struct script *x)
{
    return x->sentinel->periods.script_retry << (x->tries > 1 ? x->tries - 1 : 0);
}

static void
on_script_exit(struct ev_loop *loop, ev_child *child, int events)
{
    struct script *x = child->data;
    struct sentinel *s = x->sentinel;
    int status = WIFEXITED(child->rstatus) ? WEXITSTATUS(child->rstatus) : 0;
    int by = WIFSIGNALED(child->rstatus) ? WTERMSIG(child->rstatus) : 0;
    (void)events;
    ev_child_stop(loop, child);
    event_plain(s, LOG_LEVEL_DEBUG, "-script-child", NULL, "%d %d %d", x->pid, status, by);
    x->pid = 0;
    s->scripts->running--;
    if ((by || status == 1) && x->tries < RETRIES_MAX) {
        x->from_ms = clock_ms() + pause_of(x);
        return;
    }
    if (by || status)
        event_plain(
            s, LOG_LEVEL_WARNING, "-script-error", NULL, "%s %d %d", x->argv[0], by, status);
    discard(s->scripts, x);
}

static _Noreturn void
exec_script(char **argv)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    close_range(3, ~0U, 0); /* libcurl's connections */
    execv(argv[0], argv);
    _exit(2); /* status 2 prevents a retry */
}

static void
start(struct sentinel *s, struct script *x)
{
    x->tries++;
    x->from_ms = clock_ms();
    pid_t pid = fork();
    if (pid == 0)
        exec_script(x->argv);
    if (pid < 0) {
        event_plain(
            s, LOG_LEVEL_WARNING, "-script-error", NULL, "%s %d %d", x->argv[0], FORK_FAILED, 0);
        x->from_ms += pause_of(x);
        return;
    }
    x->pid = pid;
    s->scripts->running++;
    ev_child_init(&x->child, on_script_exit, pid, 0);
    x->child.data = x;
    ev_child_start(s->loop, &x->child);
    event_plain(s, LOG_LEVEL_DEBUG, "+script-child", NULL, "%d", pid);
}

void
scripts_turn(struct sentinel *s)
{
    int64_t now = clock_ms();
    for (struct script *x = s->scripts->first; x; x = x->next) {
        if (x->pid && now - x->from_ms > s->periods.script_runtime) {
            event_plain(s, LOG_LEVEL_WARNING, "-script-timeout", NULL, "%s %d", x->argv[0], x->pid);
            kill(x->pid, SIGKILL);
            x->from_ms = now; /* report it only once */
        } else if (!x->pid && now >= x->from_ms && s->scripts->running < RUNNING_MAX) {
            start(s, x);
        }
    }
}

unsigned
scripts_running(const struct sentinel *s)
{
    return s->scripts->running;
}

unsigned
scripts_count(const struct sentinel *s)
{
    return s->scripts->count;
}

static void
show(const struct script *x, struct resp_out *out)
{
    int64_t now = clock_ms();
    size_t words = 0;
    while (x->argv[words])
        words++;
    resp_out_map(out, 5);
    resp_out_bulk_str(out, "argv");
    resp_out_array(out, words);
    for (size_t i = 0; i < words; i++)
        resp_out_bulk_str(out, x->argv[i]);
    resp_out_bulk_str(out, "flags");
    resp_out_bulk_str(out, x->pid ? "running" : "scheduled");
    resp_out_bulk_str(out, "pid");
    resp_out_bulk_int(out, x->pid);
    resp_out_bulk_str(out, x->pid ? "run-time" : "run-delay");
    resp_out_bulk_int(out, x->pid ? now - x->from_ms : x->from_ms > now ? x->from_ms - now : 0);
    resp_out_bulk_str(out, "retry-num");
    resp_out_bulk_int(out, x->tries);
}

void
scripts_list(const struct sentinel *s, struct resp_out *out)
{
    resp_out_array(out, s->scripts->count);
    for (const struct script *x = s->scripts->first; x; x = x->next)
        show(x, out);
}
