/* handover.c - see handover.h.
 *
 * handover_begin prepares all that a rollback needs, because a signal handler can neither allocate
 * nor format text.
 */
#include "master/handover.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/base/test_record.h"
#include "lib/base/version.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/heritage.h"
#include "shm/shm_layout.h"

#define VARIABLE "KVSTASH_HANDOVER"
#define LEFT_MAX (SHM_SLOTS_MAX * HERITAGE_LISTENERS_MAX + HERITAGE_LISTENERS_MAX + 8)
#define WHY_MAX 1024
#define TEXT_MAX (LEFT_MAX * 7 + WHY_MAX + 256)
#define PATIENCE_S 10 /* a start with a region takes milliseconds, but the machine may be busy */
#define STACK_BYTES 65536
#define NUMBERS (1 << 20) /* clients' descriptors are below it (descriptors.c) */

/* A descriptor that passes to the next program. */
struct passed_fd {
    int fd;
    bool taken; /* by the new program */
};

static struct {
    char **argv;
    char home[PATH_MAX]; /* the base of the command line's relative paths; "": not known */
    char program[2 * PATH_MAX];
    bool come;
    struct passed_fd left[LEFT_MAX];
    unsigned lefts;
    int settings, connections, map; /* files; -1: none */
    int64_t since_ns;               /* when the server stopped serving */
    struct handover_work work;
    const char *refusal;
} here = {.settings = -1, .connections = -1, .map = -1};

/* The environment variable for a rollback. */
struct rollback_text {
    char text[TEXT_MAX];
    size_t length; /* without the reason */
};

static struct {
    int program; /* the old one's file; -1: no rollback is possible */
    pid_t master;
    struct rollback_text first, with_places;
    struct rollback_text *_Atomic way; /* one of them: a signal handler may read it */
    char **environment;                /* the variable comes last */
    size_t variables;                  /* before it */
    void (*stop_children)(void);
    volatile pid_t other; /* a child outside the table of children; 0: none */
    volatile int signal;  /* that asked for a shutdown; 0: none did */
    char too_late[64];    /* the reason that the alarm gives */
} back = {.program = -1};

/* ---- passed descriptors ---------------------------------------------------------------------- */

void
handover_pass_fd(int fd)
{
    if (fd >= 0 && here.lefts < LEFT_MAX)
        here.left[here.lefts++] = (struct passed_fd){.fd = fd};
}

void
handover_pass_settings(int fd)
{
    here.settings = fd;
}

void
handover_clear(void)
{
    if (here.settings >= 0)
        close(here.settings);
    here.settings = -1;
    here.lefts = 0;
}

static uint64_t
bytes_in(int fd)
{
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 ? (uint64_t)st.st_blocks * S_BLKSIZE : 0;
}

unsigned
handover_extra_s(void)
{
    uint64_t bytes = bytes_in(here.connections);
    for (unsigned i = 0; i < here.lefts; i++)
        bytes += bytes_in(here.left[i].fd);
    return (unsigned)(bytes >> 30);
}

/* Returns its length. */
static size_t
write_variable(char text[TEXT_MAX], int program, const struct handover_work *work)
{
    size_t n = (size_t)snprintf(text, TEXT_MAX,
        VARIABLE "=version=" KVSTASH_VERSION
                 " back=%d since=%ld save=%d rewrite=%d pause=%ld pause_all=%d places=%u "
                 "workers=%u settings=%d connections=%d map=%d save_failed=%d misconf=%d keep=",
        program, (long)here.since_ns, work->save, work->rewrite, (long)work->pause_until_ms,
        work->pause_all, work->places, work->workers, here.settings, here.connections, work->map,
        work->save_failed, work->saves_refuse);
    for (unsigned i = 0; i < here.lefts; i++)
        n += (size_t)snprintf(text + n, TEXT_MAX - n, "%s%d", i ? "," : "", here.left[i].fd);
    return n;
}

/* Is it a client's socket, in the table or not yet? */
static bool
is_client(int fd)
{
    const struct conn_sh *c = conn_table_at(fd);
    enum conn_state state = c ? conn_owner_state(atomic_load(&c->owner)) : CONN_FREE;
    return state == CONN_OPEN || (state != CONN_OWN && conn_table_is_client(fd));
}

/* The clients that were accepted last may not be in the table yet. */
static int
client_fds_end(void)
{
    return here.connections < 0 ? 0 : conn_table_highest() + (int)SHM_SLOTS_MAX;
}

static void
set_client_fd_flags(int flags)
{
    for (int fd = STDERR_FILENO + 1; fd < client_fds_end(); fd++)
        if (is_client(fd))
            fcntl(fd, F_SETFD, flags);
}

static void
keep_fds_across_exec(void)
{
    for (unsigned i = 0; i < here.lefts; i++)
        fcntl(here.left[i].fd, F_SETFD, 0);
    fcntl(here.settings, F_SETFD, 0);
    fcntl(here.connections, F_SETFD, 0);
}

static void
enter_start_dir(void)
{
    int failed = here.home[0] ? chdir(here.home) : 0;
    (void)failed; /* the next program reports the files that it cannot find */
}

/* ---- the old program ------------------------------------------------------------------------- */

void
handover_rehearse(const char *program)
{
    static char text[TEXT_MAX];
    size_t n = 0;
    while (here.argv[n])
        n++;
    char **argv = calloc(n + 2, sizeof *argv);
    if (!argv)
        return;
    argv[0] = (char *)program;
    argv[1] = (char[]){"--rehearse"};
    memcpy(argv + 2, here.argv + 1, n * sizeof *argv); /* with the NULL */
    write_variable(text, -1, &(struct handover_work){0});
    putenv(text);
    keep_fds_across_exec();
    enter_start_dir();
    execv(program, argv);
    int error = errno;
    free(argv);
    errno = error;
}

/* Executes a program by its descriptor, because its file may have been deleted. */
static void
exec_by_fd(int self, char **environment)
{
    char path[32];
    syscall(SYS_execveat, self, "", here.argv, environment, AT_EMPTY_PATH);
    snprintf(path, sizeof path, "/proc/self/fd/%d", self); /* if a filter allows only execve */
    execve(path, here.argv, environment);
}

void
handover_exec(const char *program, int64_t since_ns, const struct handover_work *work)
{
    static char text[TEXT_MAX];
    int self = open("/proc/self/exe", O_PATH); /* it may be executable and not readable */
    here.argv[0] = (char *)program;            /* also for the old program, after a rollback */
    here.since_ns = since_ns;
    here.connections = conn_table_file();
    write_variable(text, self, work);
    putenv(text);
    keep_fds_across_exec();
    if (work->map > 0)
        fcntl(work->map, F_SETFD, 0);
    set_client_fd_flags(0);
    enter_start_dir();
    alarm(PATIENCE_S + handover_extra_s()); /* until the new program sets its own */
    execv(program, here.argv);
    int error = errno;
    alarm(0);
    fcntl(self, F_SETFD, FD_CLOEXEC);
    size_t n = write_variable(text, -1, work);
    snprintf(text + n, TEXT_MAX - n, " why=cannot execute %.512s: %s", program, strerror(error));
    exec_by_fd(self, environ);
}

/* ---- rollback -------------------------------------------------------------------------------- */

static void
kill_children(void)
{
    if (back.other > 0) {
        kill(back.other, SIGKILL);
        waitpid(back.other, NULL, 0);
    }
    if (back.stop_children)
        back.stop_children();
}

/* Safe in a signal handler. */
static void
roll_back(const char *why)
{
    size_t n = strnlen(why, WHY_MAX);
    int program = back.program;
    back.program = -1;
    if (program < 0 || getpid() != back.master)
        return;
    alarm(0);
    kill_children();
    struct rollback_text *way = atomic_load(&back.way);
    char *reason = way->text + way->length;
    memcpy(reason, why, n);
    reason[n] = '\0';
    back.environment[back.variables] = way->text;
    for (char *p = reason; *p; p++)
        if (*p == '\n')
            *p = ' ';
    keep_fds_across_exec();
    set_client_fd_flags(0);
    enter_start_dir();
    if (back.signal)
        kill(back.master, back.signal); /* it is blocked, and waits for the old program */
    exec_by_fd(program, back.environment);
}

void
handover_note_shutdown(int signal)
{
    back.signal = signal;
}

void
handover_roll_back(const char *why)
{
    roll_back(why);
}

/* A child that was just forked has this handler, too, and dies of the signal. */
static void
on_signal(int number)
{
    if (number != SIGALRM)
        test_record_signal(number, NULL);
    roll_back(number == SIGALRM ? back.too_late
            : number == SIGSEGV ? "it crashed (SIGSEGV)"
            : number == SIGABRT ? "it crashed (SIGABRT)"
            : number == SIGBUS  ? "it crashed (SIGBUS)"
            : number == SIGSYS  ? "a filter refuses a system call that it needs (SIGSYS)"
                                : "it crashed");
    signal(number, SIG_DFL);
    raise(number);
}

static const int fatal[] = {SIGALRM, SIGSEGV, SIGABRT, SIGBUS, SIGILL, SIGFPE, SIGSYS};

static void
watch_signals(void)
{
    static _Alignas(16) char stack[STACK_BYTES];
    struct sigaction a = {.sa_handler = on_signal, .sa_flags = SA_ONSTACK | SA_RESETHAND};
    sigset_t set;
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++) {
        sigaction(fatal[i], &a, NULL);
        sigaddset(&set, fatal[i]);
    }
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    unsigned limit_s = PATIENCE_S + handover_extra_s();
    snprintf(back.too_late, sizeof back.too_late, "it was not ready within %u seconds", limit_s);
    alarm(limit_s);
}

static void
disable_rollback(void)
{
    if (back.program < 0)
        return;
    alarm(0);
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        signal(fatal[i], SIG_DFL);
    close(back.program);
    back.program = -1;
}

static void
write_rollback_text(struct rollback_text *way, const struct handover_work *work)
{
    way->length = write_variable(way->text, -1, work);
    way->length += (size_t)snprintf(way->text + way->length, 8, " why=");
    atomic_store(&back.way, way);
}

void
handover_set_worker_slots(unsigned places)
{
    struct handover_work work = here.work;
    if (back.program < 0 || places <= work.places)
        return;
    work.places = places;
    write_rollback_text(&back.with_places, &work);
}

static void
prepare_rollback(int program)
{
    size_t n = 0;
    while (environ[n])
        n++;
    back.environment = calloc(n + 2, sizeof *environ);
    if (!back.environment)
        return;
    memcpy(back.environment, environ, n * sizeof *environ);
    back.variables = n;
    write_rollback_text(&back.first, &here.work);
    back.master = getpid();
    back.program = program;
    watch_signals();
}

/* ---- the new program ------------------------------------------------------------------------- */

/* Does this path lead to the running program's file? */
static bool
is_self(const char *name)
{
    return fd_is_same_file(name, "/proc/self/exe");
}

/* After a search in the PATH, argv[0] lacks the folder, but the argument of execve has it. */
static const char *
invoked_path(void)
{
    const char *name = here.argv[0], *executed = (const char *)getauxval(AT_EXECFN);
    const char *slash = executed ? strrchr(executed, '/') : NULL;
    return name && slash && strcmp(slash + 1, name) == 0 ? executed : name;
}

/* The kernel knows only the file, which may have been moved away for a new one, or lie behind a
 * link. A program that came by a handover got the name in argv[0]. */
static void
find_program(void)
{
    static const char gone[] = " (deleted)";
    const char *name = invoked_path();
    bool relative = name && name[0] != '/';
    if (name && strchr(name, '/') && (!relative || here.home[0]) && (here.come || is_self(name))) {
        snprintf(here.program, sizeof here.program, "%s%s%s", relative ? here.home : "",
            relative ? "/" : "", name);
        return;
    }
    ssize_t n = readlink("/proc/self/exe", here.program, sizeof here.program - 1);
    size_t length = n > 0 ? (size_t)n : 0, tail = sizeof gone - 1;
    if (length > tail && memcmp(here.program + length - tail, gone, tail) == 0)
        length -= tail;
    here.program[length] = '\0';
}

const char *
handover_program(void)
{
    return here.program;
}

static void
read_passed_fds(const char *numbers)
{
    char *end;
    for (const char *p = numbers; *p >= '0' && *p <= '9'; p = end + (*end == ',')) {
        int fd = (int)strtol(p, &end, 10);
        if (fd > STDERR_FILENO && fcntl(fd, F_SETFD, FD_CLOEXEC) == 0)
            handover_pass_fd(fd);
    }
}

void
handover_begin(char **argv)
{
    const char *text = getenv(VARIABLE), *word;
    int program = -1;
    here.argv = argv;
    if (!getcwd(here.home, sizeof here.home))
        here.home[0] = '\0';
    here.come = text != NULL;
    find_program();
    if (!text)
        return;
    unsetenv(VARIABLE); /* its text stays */
    for (word = text; *word; word += strcspn(word, " "), word += strspn(word, " ")) {
        const char *value = strchr(word, '=');
        long number = value ? strtol(value + 1, NULL, 10) : 0;
        if (strncmp(word, "why=", 4) == 0) {
            here.refusal = word + 4;       /* to the text's end */
            prctl(PR_SET_NAME, "kvstash"); /* else it is the number of a descriptor */
            break;
        }
        if (strncmp(word, "back=", 5) == 0)
            program = (int)number;
        else if (strncmp(word, "since=", 6) == 0)
            here.since_ns = number;
        else if (strncmp(word, "settings=", 9) == 0 && fcntl((int)number, F_SETFD, FD_CLOEXEC) == 0)
            here.settings = (int)number;
        else if (strncmp(word, "connections=", 12) == 0 &&
            fcntl((int)number, F_SETFD, FD_CLOEXEC) == 0)
            here.connections = (int)number;
        else if (strncmp(word, "map=", 4) == 0 && number > STDERR_FILENO &&
            fcntl((int)number, F_SETFD, FD_CLOEXEC) == 0)
            here.map = (int)number;
        else if (strncmp(word, "save=", 5) == 0)
            here.work.save = number != 0;
        else if (strncmp(word, "save_failed=", 12) == 0)
            here.work.save_failed = number != 0;
        else if (strncmp(word, "misconf=", 8) == 0)
            here.work.saves_refuse = number != 0;
        else if (strncmp(word, "rewrite=", 8) == 0)
            here.work.rewrite = number != 0;
        else if (strncmp(word, "pause=", 6) == 0)
            here.work.pause_until_ms = number;
        else if (strncmp(word, "pause_all=", 10) == 0)
            here.work.pause_all = number != 0;
        else if (strncmp(word, "places=", 7) == 0)
            here.work.places = number > 0 && number < (long)SHM_SLOTS_MAX ? (unsigned)number : 0;
        else if (strncmp(word, "workers=", 8) == 0)
            here.work.workers = number > 0 && number < (long)SHM_SLOTS_MAX ? (unsigned)number : 0;
        else if (strncmp(word, "keep=", 5) == 0)
            read_passed_fds(word + 5);
    }
    if (program > STDERR_FILENO && fcntl(program, F_SETFD, FD_CLOEXEC) == 0)
        prepare_rollback(program);
}

bool
handover_is_resumed(void)
{
    return here.come;
}

const char *
handover_refusal(void)
{
    return here.refusal;
}

struct handover_work
handover_work(void)
{
    return here.work;
}

int
handover_map(void)
{
    int fd = here.map;
    here.map = -1;
    return fd;
}

int
handover_connections(void)
{
    return here.connections;
}

/* Frees the records of descriptors that the old workers used for themselves, because these numbers
 * now mean other files. */
void
handover_take_connections(bool attached)
{
    if (here.connections < 0)
        return;
    int end = attached ? client_fds_end() : NUMBERS;
    for (int fd = STDERR_FILENO + 1; fd < end; fd++) {
        struct conn_sh *c = conn_table_at(fd);
        bool client = is_client(fd);
        if (client && attached)
            fcntl(fd, F_SETFD, FD_CLOEXEC);
        else if (client)
            close(fd);
        else if (attached && c)
            atomic_store(&c->owner, CONN_FREE);
    }
    if (!attached)
        here.connections = -1;
}

int
handover_settings(void)
{
    return here.settings;
}

/* Nobody can reach a unix socket whose name was deleted or now names another kind of file. */
static bool
has_its_name(const struct sockaddr *address)
{
    struct stat st;
    const struct sockaddr_un *u = (const void *)address;
    return address->sa_family != AF_UNIX || (lstat(u->sun_path, &st) == 0 && S_ISSOCK(st.st_mode));
}

int
handover_listener(const struct sockaddr *address, socklen_t n)
{
    for (unsigned i = 0; i < here.lefts; i++) {
        struct sockaddr_storage its = {0};
        socklen_t bytes = sizeof its;
        if (here.left[i].taken ||
            getsockname(here.left[i].fd, (struct sockaddr *)&its, &bytes) != 0 ||
            its.ss_family != address->sa_family)
            continue;
        bool same = address->sa_family == AF_UNIX
            ? strcmp(((const struct sockaddr_un *)(const void *)&its)->sun_path,
                  ((const struct sockaddr_un *)(const void *)address)->sun_path) == 0
            : bytes == n && memcmp(&its, address, n) == 0;
        if (!same || !has_its_name(address))
            continue;
        here.left[i].taken = true;
        return here.left[i].fd;
    }
    return -1;
}

int
handover_region(void)
{
    struct stat st;
    for (unsigned i = 0; i < here.lefts; i++)
        if (fstat(here.left[i].fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 0 &&
            st.st_size >= SHM_EXTENT_BYTES)
            return here.left[i].fd;
    return -1;
}

bool
handover_lock(int fd)
{
    struct stat its, st;
    if (here.lefts == 0 || fstat(fd, &st) != 0)
        return false;
    for (unsigned i = 0; i < here.lefts; i++)
        if (fstat(here.left[i].fd, &its) == 0 && S_ISREG(its.st_mode) && its.st_dev == st.st_dev &&
            its.st_ino == st.st_ino)
            return dup3(here.left[i].fd, fd, O_CLOEXEC) == fd;
    return false;
}

bool
handover_may_roll_back(void)
{
    return back.program >= 0;
}

void
handover_set_child_killer(void (*stop_children)(void))
{
    back.stop_children = stop_children;
}

void
handover_watch_child(pid_t pid)
{
    back.other = pid;
}

void
handover_hold_alarm(bool holds)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGALRM);
    sigprocmask(holds ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
}

void
handover_close_in_child(void)
{
    if (back.program >= 0)
        close(back.program);
    back.program = -1;
}

int64_t
handover_end(void)
{
    static bool ended;
    if (ended || !here.come)
        return 0;
    ended = true;
    disable_rollback();
    for (unsigned i = 0; i < here.lefts; i++) {
        if (here.left[i].taken)
            continue;
        shutdown(here.left[i].fd, SHUT_RD); /* a listener: children have it as well */
        close(here.left[i].fd);
    }
    handover_clear();
    return here.refusal ? 0 : clock_ns() - here.since_ns;
}
