/* helper.c - see helper.h.
 *
 * Both sides send fixed-size messages over a socket pair. The helper forks a process for each name
 * lookup, which replies on the same socket. So file operations never wait for a name server.
 */
#include "replication/replicator/helper.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd_pass.h"
#include "lib/base/host.h"
#include "lib/base/kept.h"
#include "lib/base/log/log.h"
#include "replication/replica/votes.h"
#include "runtime/config/config.h"
#include "runtime/server/loading.h"
#include "runtime/server/process.h"

#define TEXT_MAX 1024u
#define NAMES (2 * VOTES_MEMBERS)
#define FRESH_NS 5000000000LL /* how long a lookup's result is cached */
#define LOOKUP_S 30
#define LOST_NS (2 * LOOKUP_S * 1000000000LL) /* by then the lookup process must have died */
#define OWN_FD 3                              /* the helper's socket */
#define MEMORY_FD 4 /* heritage.copy_memory; higher descriptors are closed */

enum task { FIND_HOST, OPEN_COPY, OPEN_SPOOL, OPEN_LOST, READ_TOKEN, WRITE_TOKEN };

struct message {
    enum task task;
    int error;               /* in a reply: an errno; for FIND_HOST 1, with the reason in `text` */
    struct token_file token; /* OPEN_LOST: `promised` is in the file's name */
    uint64_t free_bytes;     /* OPEN_SPOOL: of the disk */
    char host[REPLICA_HOST_MAX];
    char text[TEXT_MAX];
};

struct name {
    char host[REPLICA_HOST_MAX]; /* "": the entry is free */
    int64_t asked_ns;            /* 0: no lookup is running */
    int64_t known_ns;            /* 0: there is no answer */
    bool fails;
    char text[TEXT_MAX];
};

struct helper {
    int socket;
    struct name name[NAMES];
};

/* False: the other end has gone. */
static bool
send_message(int socket, const struct message *m, int fd)
{
    struct pollfd room = {.fd = socket, .events = POLLOUT};
    while (!fd_pass_give(socket, m, sizeof *m, fd)) {
        if (errno != EAGAIN && errno != EINTR)
            return false;
        poll(&room, 1, -1);
    }
    return true;
}

/* ---- the helper's side: host names ----------------------------------------------------------- */

/* The state of a process that resolves one name. */
static struct {
    int socket;
    struct message answer;
} lookup;

static void
give_up(int number)
{
    (void)number;
    send(lookup.socket, &lookup.answer, sizeof lookup.answer, MSG_NOSIGNAL);
    _exit(0);
}

/* Copies as many complete addresses as fit. */
static void
put_addresses(struct message *m, const struct buf *addresses)
{
    size_t n = 0;
    const char *at = buf_pending(addresses) ? buf_head(addresses) : "";
    const char *end = at + buf_pending(addresses);
    memset(m->text, 0, sizeof m->text);
    for (; at < end && n + strlen(at) + 2 <= sizeof m->text; at += strlen(at) + 1) {
        memcpy(m->text + n, at, strlen(at));
        n += strlen(at) + 1;
    }
}

static _Noreturn void
look_up(int socket, const struct message *asked, pid_t helper)
{
    struct buf addresses;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != helper)
        _exit(1);
    lookup.socket = socket;
    lookup.answer = *asked;
    lookup.answer.error = 1;
    snprintf(lookup.answer.text, TEXT_MAX, "no name server answers");
    signal(SIGALRM, give_up);
    alarm(LOOKUP_S);
    buf_init(&addresses);
    const char *why = host_find(asked->host, &addresses);
    alarm(0);
    lookup.answer.error = why != NULL;
    if (why)
        snprintf(lookup.answer.text, TEXT_MAX, "%s", why);
    else
        put_addresses(&lookup.answer, &addresses);
    send_message(socket, &lookup.answer, -1);
    _exit(0);
}

/* ---- the helper's side: files ---------------------------------------------------------------- */

/* lost-TOKEN.aof gets O_DSYNC, because it has the only copy of its writes, and the sandboxed
 * replicator cannot call fsync. */
static int
open_file(const struct message *m, const char *dir)
{
    char path[PATH_MAX];
    int flags = O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW;
    if (m->task == OPEN_COPY)
        snprintf(path, sizeof path, "%s/" LOADING_COPY_NAME, dir);
    else
        kept_lost_path(dir, m->token.promised, path, sizeof path);
    return open(path, m->task == OPEN_COPY ? flags : flags | O_DSYNC, 0600);
}

/* The persister loads the file in memory unless that is empty, so it is emptied in either case. */
static int
open_copy(const struct message *m, const char *dir)
{
    if (ftruncate(MEMORY_FD, 0) != 0 || lseek(MEMORY_FD, 0, SEEK_SET) != 0)
        return -1;
    int fd = open_file(m, dir);
    bool is_read_only = fd < 0 && (errno == EROFS || errno == EACCES || errno == EPERM);
    return is_read_only ? dup(MEMORY_FD) : fd;
}

/* Not every file system has O_TMPFILE, so the file has a name for a moment. */
static int
open_spool(struct message *m, const char *dir)
{
    char path[PATH_MAX];
    struct statvfs disk;
    if (statvfs(dir, &disk) != 0)
        return -1;
    m->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    snprintf(path, sizeof path, "%s/kvstash-stream.tmp", dir);
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd >= 0)
        unlink(path);
    return fd;
}

static void
do_file(int socket, struct message *m, const char *dir)
{
    bool opens = m->task == OPEN_COPY || m->task == OPEN_SPOOL || m->task == OPEN_LOST;
    int fd = m->task == OPEN_COPY ? open_copy(m, dir)
        : m->task == OPEN_SPOOL   ? open_spool(m, dir)
        : opens                   ? open_file(m, dir)
                                  : -1;
    bool ok = opens             ? fd >= 0
        : m->task == READ_TOKEN ? token_file_read(&m->token, dir)
                                : token_file_write(&m->token, dir);
    m->error = ok ? 0 : errno;
    send_message(socket, m, fd);
    if (fd >= 0)
        close(fd);
}

static _Noreturn void
serve(int socket, const char *dir)
{
    struct message m;
    pid_t self = getpid(), pid;
    while (recv(socket, &m, sizeof m, 0) == (ssize_t)sizeof m) {
        m.host[sizeof m.host - 1] = '\0';
        if (m.task != FIND_HOST) {
            do_file(socket, &m, dir);
        } else if ((pid = fork()) == 0) {
            look_up(socket, &m, self);
        } else if (pid < 0) {
            m.error = 1;
            snprintf(m.text, sizeof m.text, "%s", strerror(errno));
            send_message(socket, &m, -1);
        }
    }
    _exit(0);
}

/* The helper closes the descriptors that it has inherited. Otherwise their peers would never see
 * them close. */
static _Noreturn void
helper_main(const struct heritage *h, int socket, pid_t replicator, const char *dir)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != replicator)
        _exit(1);
    signal(SIGCHLD, SIG_IGN); /* nobody waits for the lookup processes */
    process_title(h, "clerk", -1);
    int memory = fcntl(h->copy_memory, F_DUPFD, MEMORY_FD + 1);
    if (dup2(socket, OWN_FD) < 0 || dup2(memory, MEMORY_FD) < 0)
        _exit(1);
    if (close_range(MEMORY_FD + 1, UINT_MAX, 0) != 0) /* before Linux 5.9 */
        for (int fd = (int)sysconf(_SC_OPEN_MAX); --fd > MEMORY_FD;)
            close(fd);
    serve(OWN_FD, dir);
}

/* ---- the replicator's side ------------------------------------------------------------------- */

struct helper *
helper_open(struct engine *e, const struct heritage *h)
{
    int pair[2];
    char dir[PARAM_TEXT_MAX];
    struct helper *c = calloc(1, sizeof *c);
    if (!c || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        free(c);
        return NULL;
    }
    config_read_text(e, PARAM_DIR, dir); /* it cannot change */
    pid_t self = getpid(), pid = fork();
    if (pid == 0)
        helper_main(h, pair[1], self, dir);
    c->socket = pair[0];
    close(pair[1]);
    if (pid > 0)
        return c;
    helper_close(c);
    return NULL;
}

void
helper_close(struct helper *c)
{
    close(c->socket);
    free(c);
}

static _Noreturn void
exit_for_restart(void)
{
    log_warning("the replicator's helper process died; restarting both processes");
    _exit(1);
}

static void
note_name(struct helper *c, const struct message *m)
{
    for (struct name *n = c->name; n < c->name + NAMES; n++) {
        if (strcasecmp(n->host, m->host) != 0)
            continue;
        n->asked_ns = 0;
        n->known_ns = clock_ns();
        n->fails = m->error != 0;
        memcpy(n->text, m->text, sizeof n->text);
        n->text[sizeof n->text - 1] = '\0';
    }
}

/* False: no more answers wait. */
static bool
take_answer(struct helper *c, struct message *m, int *fd)
{
    errno = 0;
    if (!fd_pass_take(c->socket, m, sizeof *m, fd)) {
        if (errno != EAGAIN && errno != EINTR)
            exit_for_restart();
        return false;
    }
    if (m->task == FIND_HOST)
        note_name(c, m);
    return true;
}

/* Returns the host's cache entry. If it has none, it gets the one with the oldest lookup. */
static struct name *
cache_entry_of(struct helper *c, const char *host)
{
    struct name *oldest = c->name;
    for (struct name *n = c->name; n < c->name + NAMES; n++) {
        if (strcasecmp(n->host, host) == 0)
            return n;
        if (n->asked_ns + n->known_ns < oldest->asked_ns + oldest->known_ns)
            oldest = n;
    }
    *oldest = (struct name){0};
    snprintf(oldest->host, sizeof oldest->host, "%s", host);
    return oldest;
}

enum helper_lookup
helper_resolve(struct helper *c, const char *host, const char **text)
{
    struct message m = {.task = FIND_HOST};
    int fd;
    while (take_answer(c, &m, &fd))
        continue;
    struct name *n = cache_entry_of(c, host);
    int64_t now = clock_ns();
    *text = n->text;
    if (n->known_ns != 0 && now - n->known_ns < FRESH_NS)
        return n->fails ? HELPER_FAILED : HELPER_RESOLVED;
    if (n->asked_ns == 0 || now - n->asked_ns > LOST_NS) {
        n->known_ns = 0;
        n->asked_ns = now;
        m = (struct message){.task = FIND_HOST};
        memcpy(m.host, n->host, sizeof m.host);
        if (!send_message(c->socket, &m, -1))
            exit_for_restart();
    }
    return HELPER_PENDING;
}

/* Sends a file task to the helper, and waits for the reply. */
static bool
run_file_task(struct helper *c, struct message *m, int *fd)
{
    struct pollfd answer = {.fd = c->socket, .events = POLLIN};
    enum task task = m->task;
    if (!send_message(c->socket, m, -1))
        exit_for_restart();
    while (!take_answer(c, m, fd) || m->task != task)
        poll(&answer, 1, -1);
    errno = m->error;
    return m->error == 0;
}

int
helper_open_sync_file(struct helper *c)
{
    struct message m = {.task = OPEN_COPY};
    int fd;
    return run_file_task(c, &m, &fd) ? fd : -1;
}

int
helper_open_spool(struct helper *c, uint64_t *free_bytes)
{
    struct message m = {.task = OPEN_SPOOL};
    int fd;
    bool ok = run_file_task(c, &m, &fd);
    *free_bytes = m.free_bytes;
    return ok ? fd : -1;
}

int
helper_open_lost(struct helper *c, uint64_t token)
{
    struct message m = {.task = OPEN_LOST, .token.promised = token};
    int fd;
    return run_file_task(c, &m, &fd) ? fd : -1;
}

bool
helper_read_token(struct helper *c, struct token_file *f)
{
    struct message m = {.task = READ_TOKEN};
    int fd;
    bool ok = run_file_task(c, &m, &fd);
    *f = m.token;
    return ok;
}

bool
helper_write_token(struct helper *c, const struct token_file *f)
{
    struct message m = {.task = WRITE_TOKEN, .token = *f};
    int fd;
    return run_file_task(c, &m, &fd);
}
