/* handoff.c - sends and receives connections over a slot's socket pair (see handoff.h).
 *
 * All messages have one size, so the waiting bytes give their number. The kernel counts those,
 * whichever process dies.
 */
#include "runtime/connections/handoff.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/base/fd_pass.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/descriptors.h"

struct message {
    int32_t fd;   /* the sender's number */
    uint32_t tls; /* 1: the client will speak TLS */
};

unsigned
handoff_waiting(const struct heritage *h, unsigned slot)
{
    int bytes = 0;
    return ioctl(h->handed[slot].take, FIONREAD, &bytes) == 0 && bytes > 0
        ? (unsigned)bytes / (unsigned)sizeof(struct message)
        : 0;
}

/* ---- by number ------------------------------------------------------------------------------- */

static bool
send_number(const struct heritage *h, unsigned slot, int fd)
{
    struct message m = {.fd = fd};
    return send(h->handed[slot].give, &m, sizeof m, MSG_NOSIGNAL | MSG_DONTWAIT) ==
        (ssize_t)sizeof m;
}

/* If sending fails, the receiver's successor may have claimed the connection meanwhile. */
static bool
pass_number(const struct heritage *h, unsigned slot, int fd)
{
    conn_table_pass(fd, slot);
    return send_number(h, slot, fd) || !conn_table_keep(fd);
}

bool
handoff_move(const struct heritage *h, unsigned slot, int fd)
{
    conn_table_move(fd, slot);
    return send_number(h, slot, fd) || !conn_table_join(fd);
}

static int
receive_number(const struct heritage *h, unsigned slot, bool *tls)
{
    struct message m;
    if (recv(h->handed[slot].take, &m, sizeof m, MSG_DONTWAIT) != (ssize_t)sizeof m)
        return -1;
    if (conn_table_receive(m.fd, tls) || conn_table_join(m.fd))
        return m.fd;
    errno = EAGAIN; /* a successor was faster */
    return -1;
}

/* ---- with the descriptor --------------------------------------------------------------------- */

static bool
pass_descriptor(const struct heritage *h, unsigned slot, int fd, bool tls)
{
    struct message m = {.fd = fd, .tls = tls};
    if (!fd_pass_give(h->handed[slot].give, &m, sizeof m, fd))
        return false;
    close(fd);
    return true;
}

static int
receive_descriptor(const struct heritage *h, unsigned slot, bool *tls)
{
    int fd = -1;
    struct message m;
    int spare = fcntl(h->handed[slot].take, F_DUPFD_CLOEXEC,
        0); /* Without a free descriptor number, receiving would lose the connection. */
    if (spare < 0 || close(spare) != 0 || !fd_pass_take(h->handed[slot].take, &m, sizeof m, &fd))
        return -1;
    *tls = m.tls;
    if (fd < 0)
        errno = ENFILE; /* the whole machine ran out just then */
    return fd;
}

/* ---- either way ------------------------------------------------------------------------------ */

bool
handoff_give(const struct heritage *h, unsigned slot, int fd, bool tls)
{
    return descriptors_are_shared() ? pass_number(h, slot, fd) : pass_descriptor(h, slot, fd, tls);
}

int
handoff_take(const struct heritage *h, unsigned slot, bool *tls)
{
    return descriptors_are_shared() ? receive_number(h, slot, tls)
                                    : receive_descriptor(h, slot, tls);
}
