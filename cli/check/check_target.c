/* check_target.c - see check_target.h. */
#include "cli/check/check_target.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/fd.h"

#define PLACE "standard input:" /* and a line's number: so kvstash begins a remark */

/* ---- running the program --------------------------------------------------------------------- */

static void
find_program(char program[PATH_MAX])
{
    static const char name[] = "kvstash";
    ssize_t n = readlink("/proc/self/exe", program, PATH_MAX - sizeof name);
    char *slash = n > 0 ? memrchr(program, '/', (size_t)n) : NULL;
    if (slash)
        memcpy(slash + 1, name, sizeof name);
    if (!slash || access(program, X_OK) != 0)
        memcpy(program, name, sizeof name);
}

/* Returns its exit status, or -1 with errno. It gets no variables, as they may hold settings. */
static int
spawn(char *const argv[], int input, int output)
{
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
    errno = posix_spawnp(&pid, argv[0], &actions, NULL, argv, (char *[]){NULL});
    bool started = errno == 0;
    posix_spawn_file_actions_destroy(&actions);
    if (!started || waitpid(pid, &status, 0) != pid)
        return -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static bool
read_text(int fd, struct buf *text)
{
    char bytes[4096];
    ssize_t n;
    buf_truncate(text, 0);
    while ((n = pread(fd, bytes, sizeof bytes, (off_t)text->len)) > 0 && !buf_failed(text))
        buf_append(text, bytes, (size_t)n);
    buf_append(text, "", 1);
    return n == 0 && !buf_failed(text);
}

/* Runs the program, and returns its exit status and in `said` all its output. -1: t->error. Input
 * and output are files in memory, so passwords reach no disk, and no full pipe blocks. */
static int
run(struct check_target *t, char *const argv[], const struct buf *input, struct buf *said)
{
    int in = memfd_create("input", MFD_CLOEXEC), out = memfd_create("output", MFD_CLOEXEC);
    bool ready = in >= 0 && out >= 0 && fd_write_all(in, input->data, input->len) &&
        lseek(in, 0, SEEK_SET) == 0;
    int status = ready ? spawn(argv, in, out) : -1;
    if (status < 0 || !read_text(out, said)) {
        snprintf(t->error, sizeof t->error,
            "cannot run %s: %s; this check needs the kvstash binary in the same directory as "
            "kvstash-cli, or on PATH",
            t->program, strerror(errno));
        status = -1;
    }
    close(in);
    close(out);
    return status;
}

/* ---- commands and types ---------------------------------------------------------------------- */

bool
check_target_open(struct check_target *t)
{
    *t = (struct check_target){0};
    find_program(t->program);
    int status = run(
        t, (char *[]){t->program, (char[]){"--features"}, NULL}, &(struct buf){0}, &t->features);
    if (status > 0)
        snprintf(t->error, sizeof t->error,
            "%s --features failed: install the same version as kvstash-cli", t->program);
    return status == 0;
}

void
check_target_close(struct check_target *t)
{
    buf_destroy(&t->features);
}

bool
check_target_has(const struct check_target *t, const char *kind, const char *name)
{
    char line[256];
    return snprintf(line, sizeof line, "%s %s\n", kind, name) < (int)sizeof line &&
        strcasestr(t->features.data, line);
}

/* ---- settings and users ---------------------------------------------------------------------- */

/* The text of the first remark from *at on, ended in place, and its line's number. NULL: none. */
static const char *
next_remark(char **at, unsigned long *line)
{
    char *text = strstr(*at, PLACE);
    if (!text)
        return NULL;
    *line = strtoul(text + strlen(PLACE), &text, 10);
    text += strspn(text, ": ");
    *at = text + strcspn(text, "\n");
    if (**at)
        *(*at)++ = '\0';
    return text;
}

/* False: there is no such line, or it is a comment already. */
static bool
comment_out(struct buf *lines, unsigned long line)
{
    size_t at = 0;
    for (unsigned long number = 1; number < line && at < lines->len; at++)
        number += lines->data[at] == '\n';
    if (line == 0 || at == lines->len || lines->data[at] == '#')
        return false;
    lines->data[at] = '#';
    return true;
}

/* kvstash stops at the first line that it refuses, so it runs again without that line. */
bool
check_target_judge(
    struct check_target *t, struct buf *lines, check_target_remark_fn *remark, void *arg)
{
    char *const argv[] = {
        t->program, (char[]){"--test-config"}, (char[]){"--redis-conf"}, (char[]){"-"}, NULL};
    struct buf said = {0};
    unsigned long line = 0;
    int status;
    while ((status = run(t, argv, lines, &said)) > 0) {
        char *at = said.data;
        const char *text = next_remark(&at, &line);
        if (!text)
            said.data[strcspn(said.data, "\n")] = '\0';
        remark(arg, true, text ? text : said.data);
        if (!text || !comment_out(lines, line))
            break;
    }
    char *at = said.data;
    for (const char *text; status == 0 && (text = next_remark(&at, &line));)
        remark(arg, false, text);
    buf_destroy(&said);
    return status >= 0;
}
