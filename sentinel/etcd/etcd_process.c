/* etcd_process.c - see etcd_process.h. */
#include "sentinel/etcd/etcd_process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <ftw.h>
#include <netdb.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/names.h"

#define PAUSE_MIN_MS 1000
#define PAUSE_MAX_MS 30000 /* restart delay if it keeps exiting */
#define STOP_MS 2000       /* to transfer its Raft leadership, which is optional; then SIGKILL */
#define LOG_LINES_MAX 1000u
#define EXIT_NOT_RUN 126 /* and higher: from the loader or a wrapper script, and not from etcd */

extern char **environ;

/* "--name=value" */
static void add(char ***argv, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void
add(char ***argv, const char *format, ...)
{
    char word[PATH_MAX + 64];
    va_list ap;
    va_start(ap, format);
    vsnprintf(word, sizeof word, format, ap);
    va_end(ap);
    names_add(argv, word);
}

/* Parses a URL; `host`, unless NULL, replaces its host. False: it has no port, or the host cannot
 * be resolved. */
static bool
read_url(const char *url, const char *host, struct endpoint *at)
{
    char named[ENDPOINT_HOST];
    int port;
    return (sscanf(url, "https://[%253[^]]]:%d", named, &port) == 2 ||
               sscanf(url, "https://%253[^:]:%d", named, &port) == 2) &&
        endpoint_set(at, host ? host : named, port, true) == ENDPOINT_OK;
}

/* Is this an address of this machine, and the port free? Otherwise etcd would exit. */
static bool
can_listen(const struct endpoint *at)
{
    struct addrinfo *found, hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    char port[16];
    snprintf(port, sizeof port, "%d", at->port);
    if (getaddrinfo(at->ip, port, &hints, &found) != 0)
        return false;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    bool good = fd >= 0 && bind(fd, found->ai_addr, found->ai_addrlen) == 0 && listen(fd, 1) == 0;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(found);
    return good;
}

bool
etcd_process_has_ports(const struct etcd_process *e)
{
    return strncmp(e->peer, "https:", strlen("https:")) == 0;
}

/* Tools on this machine reach it at a port of the loopback address. Only a member that 0.3.0
 * created needs ports at the machine's own address (legacy_ports.h). */
static void
add_listeners(struct etcd_process *e, char ***argv)
{
    char text[ENDPOINT_TEXT];
    struct endpoint peer;
    bool ports = etcd_process_has_ports(e);
    if (read_url(e->client, ports ? NULL : "127.0.0.1", &e->port) && can_listen(&e->port)) {
        endpoint_text(&e->port, false, text);
        add(argv, "--listen-client-urls=https://%s,unix://%s:2", text, e->name);
    } else {
        add(argv, "--listen-client-urls=unix://%s:2", e->name);
        e->port.host[0] = '\0';
    }
    if (ports && read_url(e->peer, NULL, &peer) && can_listen(&peer)) {
        endpoint_text(&peer, false, text);
        add(argv, "--listen-peer-urls=https://%s,unix://%s:1", text, e->name);
    } else {
        add(argv, "--listen-peer-urls=unix://%s:1", e->name);
    }
}

static char **
build_argv(struct etcd_process *e)
{
    char **argv = NULL;
    add(&argv, "etcd");
    add(&argv, "--name=%s", e->name);
    add(&argv, "--data-dir=%s/data", e->dir);
    add_listeners(e, &argv);
    add(&argv, "--advertise-client-urls=%s", e->client);
    add(&argv, "--initial-advertise-peer-urls=%s", e->peer);
    add(&argv, "--initial-cluster=%s", e->members);
    add(&argv, "--initial-cluster-state=%s", e->joins ? "existing" : "new");
    for (unsigned i = 0; i < 2; i++) {
        const char *whom = i == 0 ? "" : "peer-";
        add(&argv, "--%scert-file=%s/own.pem", whom, e->dir);
        add(&argv, "--%skey-file=%s/own.key", whom, e->dir);
        add(&argv, "--%strusted-ca-file=%s/authority.pem", whom, e->dir);
        add(&argv, "--%sclient-cert-auth=true", whom);
    }
    /* a write each second would fill its quota */
    add(&argv, "--auto-compaction-mode=revision");
    add(&argv, "--auto-compaction-retention=1000");
    add(&argv, "--snapshot-count=5000");
    /* each transaction is in its log at once; its database needs to be written less often */
    add(&argv, "--backend-batch-interval=5s");
    /* a disk that is busy for a second is no reason to elect another leader */
    add(&argv, "--heartbeat-interval=500");
    add(&argv, "--election-timeout=2500");
    add(&argv, "--pre-vote=true"); /* else a member that was cut off forces an election */
    add(&argv, "--logger=zap");
    add(&argv, "--log-level=error"); /* it warns of each transaction */
    return argv;
}

/* The binary archive includes an etcd. One in the PATH comes first: it may have written the data,
 * which an older one would refuse. Returns only if neither can be run. */
static void
exec_etcd(char **argv)
{
    char own[PATH_MAX] = "", path[PATH_MAX + 32];
    execvp("etcd", argv);
    if (readlink("/proc/self/exe", own, sizeof own - 1) <= 0)
        return;
    snprintf(path, sizeof path, "%s/../libexec/kvstash/etcd", dirname(own));
    execv(path, argv);
}

/* Runs etcd in the child process, with its log beside its data. Removes the ETCD_ variables, which
 * are meant for another etcd. */
static _Noreturn void
run_child(const struct etcd_process *e, char **argv, pid_t parent)
{
    char path[PATH_MAX + 16];
    sigset_t none;
    unsetenv("NOTIFY_SOCKET");    /* it would notify systemd that the sentinel is ready */
    setenv("GOMAXPROCS", "1", 1); /* it has little to do, and looks for work on all processors */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(0);
    for (char **v = environ; *v;) {
        char name[256];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(*v, "="), *v);
        if (strncmp(name, "ETCD_", 5) != 0 || unsetenv(name) != 0)
            v++;
    }
#ifdef __aarch64__
    setenv("ETCD_UNSUPPORTED_ARCH", "arm64", 1); /* else version 3.4 refuses to start */
#endif
    close_range(3, ~0U, 0); /* libcurl's connections */
    if (chdir(e->dir) != 0) /* socket names are relative to it */
        _exit(126);
    for (int kind = 1; kind <= 2; kind++) { /* sockets left by a killed etcd */
        snprintf(path, sizeof path, "%s:%d", e->name, kind);
        unlink(path);
    }
    snprintf(path, sizeof path, "%s/etcd.log", e->dir);
    int log = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (log >= 0) {
        dup2(log, STDOUT_FILENO);
        dup2(log, STDERR_FILENO);
    }
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    setsid(); /* Ctrl-C is for the sentinel, which then stops etcd */
    exec_etcd(argv);
    _exit(127);
}

/* Does its log name a cause that lies in the machine or the program? Its data may be sound then. */
static bool
blames_machine(const struct etcd_process *e)
{
    static const char *const causes[] = {"no space left", "quota exceeded", "read-only file system",
        "permission denied", "too many open files", "out of memory", "cannot allocate memory",
        "new OS thread", "pthread_create", "downgrade", "flag provided but not defined"};
    char path[PATH_MAX + 16], line[4096];
    bool is_empty = true, blames = false; /* on a full disk it can log nothing */
    snprintf(path, sizeof path, "%s/etcd.log", e->dir);
    FILE *f = fopen(path, "re");
    for (unsigned n = 0; f && n < LOG_LINES_MAX && fgets(line, sizeof line, f); n++) {
        is_empty = false;
        for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
            blames |= strstr(line, causes[i]) != NULL;
    }
    if (f)
        fclose(f);
    return is_empty || blames;
}

static void
child_exited(struct ev_loop *loop, ev_child *child, int events)
{
    struct etcd_process *e = child->data;
    (void)events;
    ev_child_stop(loop, child);
    e->pid = 0;
    e->ended_ms = clock_ms();
    if (e->ended_ms - e->began_ms > PAUSE_MAX_MS)
        e->pause_ms = e->failures = 0;
    e->failures = WIFEXITED(child->rstatus) ? e->failures + 1 : 0;
    e->is_machine_fault = WEXITSTATUS(child->rstatus) >= EXIT_NOT_RUN || blames_machine(e);
    e->pause_ms = e->pause_ms ? 2 * e->pause_ms : PAUSE_MIN_MS;
    if (e->pause_ms > PAUSE_MAX_MS)
        e->pause_ms = PAUSE_MAX_MS;
    if (WIFEXITED(child->rstatus) && WEXITSTATUS(child->rstatus) == 127)
        log_warning("etcd was not found: install the package etcd-server, or point to a running "
                    "etcd with the directive `engine URL`");
    else
        log_warning("etcd exited and will be restarted; see %s/etcd.log", e->dir);
}

void
etcd_process_turn(struct etcd_process *e)
{
    pid_t parent = getpid();
    if (e->pid || clock_ms() - e->began_ms < e->pause_ms)
        return;
    e->began_ms = clock_ms();
    char **argv = build_argv(e);
    pid_t pid = fork();
    if (pid == 0)
        run_child(e, argv, parent);
    names_clear(&argv);
    if (pid < 0) {
        log_warning("cannot start etcd: %s", strerror(errno));
        return;
    }
    e->pid = pid;
    ev_child_init(&e->child, child_exited, pid, 0);
    e->child.data = e;
    ev_child_start(e->loop, &e->child);
}

static void
stop_within(struct etcd_process *e, int64_t patience_ms)
{
    int64_t end = clock_ms() + patience_ms;
    if (!e->pid)
        return;
    ev_child_stop(e->loop, &e->child);
    kill(e->pid, SIGTERM);
    while (waitpid(e->pid, NULL, WNOHANG) == 0) {
        if (clock_ms() > end)
            kill(e->pid, SIGKILL);
        usleep(10000);
    }
    e->pid = 0;
}

void
etcd_process_stop(struct etcd_process *e)
{
    stop_within(e, STOP_MS);
}

bool
etcd_process_keeps_failing(const struct etcd_process *e)
{
    return e->pause_ms == PAUSE_MAX_MS && clock_ms() - e->began_ms < 2 * PAUSE_MAX_MS &&
        (!e->pid || clock_ms() - e->began_ms < PAUSE_MAX_MS);
}

bool
etcd_process_has_data(const struct etcd_process *e)
{
    char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/data/member", e->dir);
    return access(path, F_OK) == 0;
}

static bool
has_fresh_file(const struct etcd_process *e, const char *folder, int64_t within_ms)
{
    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/data/member/%s", e->dir, folder);
    DIR *dir = opendir(path);
    if (!dir)
        return false;
    bool has = false;
    struct stat st;
    for (const struct dirent *file; !has && (file = readdir(dir)) != NULL;)
        has = fstatat(dirfd(dir), file->d_name, &st, 0) == 0 &&
            llabs(clock_wall_ms() - st.st_mtime * 1000LL) < within_ms;
    closedir(dir);
    return has;
}

bool
etcd_process_has_written(const struct etcd_process *e, int64_t within_ms)
{
    return has_fresh_file(e, "wal", within_ms) || has_fresh_file(e, "snap", within_ms);
}

static int
delete_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

void
etcd_process_delete_dir(const char *path)
{
    if (nftw(path, delete_one, 8, FTW_DEPTH | FTW_PHYS) != 0 && errno != ENOENT)
        log_warning("%s cannot be deleted: %s", path, strerror(errno));
}

void
etcd_process_wipe(struct etcd_process *e)
{
    char path[PATH_MAX + 16];
    stop_within(e, 0); /* it was removed, so it has no leadership to transfer */
    snprintf(path, sizeof path, "%s/data", e->dir);
    etcd_process_delete_dir(path);
    e->pause_ms = e->failures = 0; /* the cause of its exits went with its data */
}
