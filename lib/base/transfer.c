/* transfer.c - batches of reads and sends by io_uring (see transfer.h).
 *
 * MSG_DONTWAIT is what keeps it simple: the kernel does a transfer while it takes it from the list, or says EAGAIN, and never
 * keeps one for later.
 */
#include "lib/base/transfer.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/syscall_probe.h"
#include "lib/base/fallback.h"
#include "lib/base/xassert.h"

static void
each_alone(struct transfer *all, unsigned n, bool sends)
{
    for (struct transfer *x = all; x < all + n; x++) {
        do
            x->done = sends ? send(x->fd, x->data, x->len, MSG_DONTWAIT | MSG_NOSIGNAL) : recv(x->fd, x->data, x->len, MSG_DONTWAIT);
        while (x->done < 0 && errno == EINTR);
        if (x->done < 0)
            x->done = -errno;
    }
}

#if BUILT_WITH_LIBURING

/* The ring takes what this file does and nothing else: a filter of system calls would not see what goes through it. By hand, because
 * liburing 2.3 declares the functions for it and does not export them. Returns -errno. */
static int
restrict_ring(struct io_uring *ring)
{
    struct io_uring_restriction only[] = {
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_RECV},
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_SEND},
    };
    if (syscall(SYS_io_uring_register, ring->ring_fd, IORING_REGISTER_RESTRICTIONS, only, sizeof only / sizeof *only) < 0 ||
        syscall(SYS_io_uring_register, ring->ring_fd, IORING_REGISTER_ENABLE_RINGS, NULL, 0) < 0)
        return -errno;
    return 0;
}

int
transfers_open(struct transfers *t)
{
    const unsigned basic = IORING_SETUP_R_DISABLED, since_6_1 = IORING_SETUP_SUBMIT_ALL | IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN;
    if (!syscall_probe_allows(SYSCALL_PROBE_IO_URING))
        return EPERM;
    int rc = io_uring_queue_init(TRANSFERS_MAX, &t->ring, basic | since_6_1);
    if (rc == -EINVAL)
        rc = io_uring_queue_init(TRANSFERS_MAX, &t->ring, basic);
    if (rc != 0)
        return -rc;
    rc = restrict_ring(&t->ring);
    if (rc != 0)
        io_uring_queue_exit(&t->ring);
    t->fd = t->ring.ring_fd;
    t->together = rc == 0;
    return -rc;
}

void
transfers_close(struct transfers *t)
{
    if (t->together)
        io_uring_queue_exit(&t->ring);
    t->together = false;
}

/* Takes the results of those that the kernel took. False: the ring has failed. */
static bool
take_results(struct transfers *t, struct transfer *all, unsigned n)
{
    while (n > 0) {
        struct io_uring_cqe *cqe;
        int rc = io_uring_wait_cqe(&t->ring, &cqe);
        if (rc == -EINTR)
            continue;
        if (rc != 0)
            return false;
        all[cqe->user_data].done = cqe->res;
        io_uring_cqe_seen(&t->ring, cqe);
        n--;
    }
    return true;
}

static void
all_together(struct transfers *t, struct transfer *all, unsigned n, bool sends)
{
    for (unsigned i = 0; i < n; i++) {
        struct io_uring_sqe *sqe = io_uring_get_sqe(&t->ring);
        xassert(sqe);
        if (sends)
            io_uring_prep_send(sqe, all[i].fd, all[i].data, all[i].len, MSG_DONTWAIT | MSG_NOSIGNAL);
        else
            io_uring_prep_recv(sqe, all[i].fd, all[i].data, all[i].len, MSG_DONTWAIT);
        sqe->user_data = i;
        all[i].done = -EIO; /* if its result is lost: it may have run, so it cannot be repeated */
    }
    int rc;
    do
        rc = io_uring_submit_and_wait(&t->ring, n);
    while (rc == -EINTR);
    unsigned left = io_uring_sq_ready(&t->ring);
    if (!take_results(t, all, n - left) || left > 0) { /* the kernel has no memory for them, say */
        fallback_use(FALLBACK_IO_URING, "a worker's ring has failed");
        transfers_close(t);
        each_alone(all + n - left, left, sends);
    }
}

static void
transfer(struct transfers *t, struct transfer *all, unsigned n, bool sends)
{
    if (n > 1 && t->together)
        all_together(t, all, n, sends);
    else
        each_alone(all, n, sends);
}

#else

int
transfers_open(struct transfers *t)
{
    t->together = false;
    return ENOSYS;
}

void
transfers_close(struct transfers *t)
{
    xassert(!t->together);
}

static void
transfer(struct transfers *t, struct transfer *all, unsigned n, bool sends)
{
    xassert(!t->together);
    each_alone(all, n, sends);
}

#endif

void
transfers_read(struct transfers *t, struct transfer *all, unsigned n)
{
    transfer(t, all, n, false);
}

void
transfers_send(struct transfers *t, struct transfer *all, unsigned n)
{
    transfer(t, all, n, true);
}
