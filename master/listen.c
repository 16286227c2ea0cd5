/* listen.c - the listening sockets (see listen.h).
 *
 * The sockets of one address for all slots are made together, the first of them exclusively; the table that children inherit
 * is filled when all addresses have theirs. To accept is worker/accept.c's job. Fails: an address that is in use or does not
 * exist, with a message that names it and a remedy; one marked with '-' that this machine does not have is left out instead.
 */
#include "master/listen.h"

#include <errno.h>
#include <grp.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "master/addresses.h"
#include "master/handover.h"
#include "lib/web/listen_address.h"

#define METRICS_BACKLOG 16

static bool
fail(struct shm_error *e, const char *what, const char *address, unsigned port, const char *remedy)
{
    snprintf(e->text, sizeof e->text, "cannot %s %s port %u: %s; %s", what, address, port, strerror(errno), remedy);
    return false;
}

/* One socket of an address. The first is exclusive while it binds; with a backlog below 0 it does not listen yet. Returns -1 with errno.
 * One that the program before this one has left is as good: clients wait there. */
static int
open_one(const struct addrinfo *a, bool first, int backlog)
{
    int fd = handover_listener(a->ai_addr, a->ai_addrlen), on = 1;
    if (fd >= 0 && backlog >= 0)
        listen(fd, backlog);
    if (fd >= 0)
        return fd;
    fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (a->ai_family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){!(a->ai_flags & AI_V4MAPPED)}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if ((first || setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) == 0) && bind(fd, a->ai_addr, a->ai_addrlen) == 0 &&
        (!first || setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) == 0) && (backlog < 0 || listen(fd, backlog) == 0))
        return fd;
    int saved = errno;
    close(fd);
    errno = saved;
    return -1;
}

/* An address as addresses_find writes it. NULL with errno. */
static struct addrinfo *
read_address(const char *address, unsigned port)
{
    char service[8];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV | AI_NUMERICHOST}, *found;
    bool all = addresses_is_all(address);
    snprintf(service, sizeof service, "%u", port);
    if (all)
        hints.ai_family = address[0] == '*' ? AF_INET : AF_INET6;
    if (getaddrinfo(all ? NULL : address, service, &hints, &found) == 0)
        return found;
    errno = EADDRNOTAVAIL;
    return NULL;
}

int
listen_bind(const char *address, unsigned port, bool shares)
{
    struct addrinfo *found = read_address(address, port);
    if (!found)
        return -1;
    int fd = open_one(found, !shares, -1), error = errno;
    freeaddrinfo(found);
    errno = error;
    return fd;
}

/* Sockets of one address for every slot whose worker has clients of its own, as column h->addresses of the table. If the program before has left some, these are all: clients
 * wait in a new one as soon as it listens, and would be refused if that program came back. Workers without one are given connections by the
 * others (worker/balance.h). Fails with errno. */
static bool
open_address(const struct heritage *h, int *column, const char *address, unsigned port, int backlog, struct shm_error *e)
{
    struct addrinfo *found = read_address(address, port);
    int error = found ? 0 : errno;
    bool left = false;
    for (unsigned slot = 0; error == 0 && slot < heritage_workers(h); slot++) {
        column[slot] = handover_listener(found->ai_addr, found->ai_addrlen);
        left |= column[slot] >= 0;
        if (column[slot] >= 0 && backlog >= 0)
            listen(column[slot], backlog);
        if (!left && heritage_is_offload(h, slot))
            continue;
        if (!left)
            column[slot] = open_one(found, slot == 0, backlog);
        if (column[slot] >= 0 || left)
            continue;
        error = errno;
        fail(e, "listen on", address, port,
            error != EADDRINUSE ? "choose another address or port"
            : slot == 0         ? "the port is in use: stop the other server or choose another --port or --tls-port"
                                : "the first worker has the port, but the kernel lets no other share it (SO_REUSEPORT): run on Linux itself, not in gVisor");
        while (slot-- > 0)
            close(column[slot]);
        break;
    }
    if (found)
        freeaddrinfo(found);
    errno = error;
    return error == 0;
}

/* All addresses with one port; 0: none. */
static bool
open_port(struct heritage *h, int (*columns)[SHM_SLOTS_MAX], const struct addresses *found, unsigned port, int backlog, struct shm_error *e)
{
    for (unsigned i = 0; port && i < found->count; i++) {
        const struct address *a = &found->at[i];
        if (open_address(h, columns[h->addresses], a->text, port, backlog, e))
            h->addresses++;
        else if (!a->optional || !addresses_is_missing(errno))
            return false;
    }
    return true;
}

/* Nobody has asked for this port, so the server starts without it if another program has it. */
static bool
open_extra(struct heritage *h, int (*columns)[SHM_SLOTS_MAX], const struct addresses *found, const struct listen_ports *ports, int backlog)
{
    struct shm_error e;
    unsigned before = h->addresses;
    bool fits = before + found->count <= HERITAGE_ADDRESSES_MAX;
    if (fits && open_port(h, columns, found, ports->extra, backlog, &e)) {
        log_notice("no port is set: listening on both %u and %u", ports->extra, ports->clear);
        return true;
    }
    log_warning("cannot listen on the extra port %u: %s; clients must use port %u", ports->extra,
        fits ? strerror(errno) : "bind has too many addresses", ports->clear);
    for (; h->addresses > before; h->addresses--)
        for (unsigned slot = 0; slot < heritage_workers(h); slot++)
            if (columns[h->addresses - 1][slot] >= 0)
                close(columns[h->addresses - 1][slot]);
    return false;
}

bool
listen_open(struct heritage *h, const char *bind, struct listen_ports *ports, int backlog, struct shm_error *e)
{
    int columns[HERITAGE_LISTENERS_MAX][SHM_SLOTS_MAX];
    struct addresses found = {0};
    h->addresses = 0;
    if ((ports->clear || ports->tls) && !addresses_find(&found, bind)) {
        snprintf(e->text, sizeof e->text, "cannot listen on %s; correct --bind", found.error);
        return false;
    }
    if (!open_port(h, columns, &found, ports->clear, backlog, e))
        return false;
    if (ports->extra && !open_extra(h, columns, &found, ports, backlog))
        ports->extra = 0;
    h->clear = h->addresses;
    if (!open_port(h, columns, &found, ports->tls, backlog, e))
        return false;
    h->listener = calloc((size_t)heritage_workers(h) * (h->addresses ? h->addresses : 1), sizeof(int));
    if (!h->listener) {
        snprintf(e->text, sizeof e->text, "out of memory for the table of listening sockets");
        return false;
    }
    for (unsigned slot = 0; slot < heritage_workers(h); slot++)
        for (unsigned a = 0; a < h->addresses; a++)
            h->listener[slot * h->addresses + a] = columns[a][slot];
    return true;
}

static int
open_exclusive(const struct addrinfo *a, int backlog)
{
    return open_one(a, true, backlog);
}

bool
listen_open_metrics(struct heritage *h, const char *where, struct shm_error *e)
{
    const char *why;
    h->metrics_listener = listen_address_open(where, open_exclusive, METRICS_BACKLOG, &why);
    if (h->metrics_listener < 0)
        snprintf(e->text, sizeof e->text, "cannot listen on %s: %s; correct prometheus-listen", where, why);
    return h->metrics_listener >= 0;
}

/* A socket that nobody serves any more gives way; everything else stays. */
static bool
make_room(const struct sockaddr_un *a, struct shm_error *e)
{
    struct stat st;
    if (lstat(a->sun_path, &st) != 0)
        return true;
    if (!S_ISSOCK(st.st_mode)) {
        snprintf(e->text, sizeof e->text, "%s exists and is not a socket; choose another --unixsocket", a->sun_path);
        return false;
    }
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool served = fd >= 0 && (connect(fd, (const struct sockaddr *)a, sizeof *a) == 0 || errno == EAGAIN);
    if (fd >= 0)
        close(fd);
    if (served)
        snprintf(e->text, sizeof e->text, "another server is using the unix socket %s: stop it or choose another --unixsocket", a->sun_path);
    else
        unlink(a->sun_path);
    return !served;
}

static bool
fail_unix(const char *path, struct shm_error *e)
{
    snprintf(e->text, sizeof e->text, "cannot listen on unix socket %s: %s; choose another --unixsocket", path, strerror(errno));
    return false;
}

/* The group comes first, so that the mode never opens the socket to another one. */
static bool
set_unix_access(const char *path, unsigned mode, const char *group, struct shm_error *e)
{
    const struct group *found = group[0] ? getgrnam(group) : NULL;
    if (group[0] && (!found || lchown(path, (uid_t)-1, found->gr_gid) != 0)) {
        snprintf(e->text, sizeof e->text, "cannot give unix socket %s to group '%s': %s; set unixsocketgroup to a group of the server's user",
            path, group, found ? strerror(errno) : "no such group");
        return false;
    }
    return mode == 0 || chmod(path, mode) == 0 || fail_unix(path, e);
}

bool
listen_open_unix(struct heritage *h, const char *path, unsigned mode, const char *group, int backlog, struct shm_error *e)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof a.sun_path) {
        snprintf(e->text, sizeof e->text, "unixsocket path '%s' is longer than %zu bytes", path, sizeof a.sun_path - 1);
        return false;
    }
    strcpy(a.sun_path, path);
    h->unix_listener = handover_listener((const struct sockaddr *)&a, sizeof a);
    if (h->unix_listener >= 0)
        return set_unix_access(path, mode, group, e);
    if (!make_room(&a, e))
        return false;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool bound = (fd >= 0 && bind(fd, (struct sockaddr *)&a, sizeof a) == 0) || fail_unix(path, e);
    if (bound && set_unix_access(path, mode, group, e) && (listen(fd, backlog) == 0 || fail_unix(path, e))) {
        h->unix_listener = fd;
        return true;
    }
    if (bound)
        unlink(path);
    if (fd >= 0)
        close(fd);
    return false;
}
