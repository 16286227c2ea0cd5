/* test_transfer.c - many sockets are read and written as by a loop of calls, with io_uring and without, and when it fails in between. */
#include "lib/base/transfer.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PAIRS TRANSFERS_MAX

struct rig {
    struct transfers t;
    int ours[PAIRS], theirs[PAIRS];
    char bytes[PAIRS][16];
    struct transfer all[PAIRS];
};

/* False: there is no io_uring here, and its test has nothing to say. */
static bool
rig_open(struct rig *r, bool together)
{
    memset(r, 0, sizeof *r);
    int error = together ? transfers_open(&r->t) : 0;
    if (error != 0) {
        fprintf(stderr, "skipped: the kernel refuses io_uring: %s\n", strerror(error));
        return false;
    }
    cr_assert(r->t.together == together);
    for (unsigned i = 0; i < PAIRS; i++) {
        int pair[2];
        cr_assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
        r->ours[i] = pair[0];
        r->theirs[i] = pair[1];
        r->all[i] = (struct transfer){.fd = pair[0], .data = r->bytes[i], .len = sizeof r->bytes[i]};
    }
    return true;
}

static void
rig_close(struct rig *r)
{
    transfers_close(&r->t);
    for (unsigned i = 0; i < PAIRS; i++) {
        close(r->ours[i]);
        close(r->theirs[i]);
    }
}

/* Every peer sends its number; each comes from its own socket. Then the same the other way. */
static void
there_and_back(struct rig *r)
{
    char text[16];
    for (unsigned i = 0; i < PAIRS; i++) {
        int n = snprintf(text, sizeof text, "peer %u", i);
        cr_assert(write(r->theirs[i], text, (size_t)n) == n);
    }
    transfers_read(&r->t, r->all, PAIRS);
    for (unsigned i = 0; i < PAIRS; i++) {
        int n = snprintf(text, sizeof text, "peer %u", i);
        cr_assert(r->all[i].done == n && memcmp(r->bytes[i], text, (size_t)n) == 0, "socket %u: %zd", i, r->all[i].done);
        r->all[i].len = (size_t)n;
    }
    transfers_send(&r->t, r->all, PAIRS);
    for (unsigned i = 0; i < PAIRS; i++) {
        cr_assert(r->all[i].done == (ssize_t)r->all[i].len);
        cr_assert(read(r->theirs[i], text, sizeof text) == r->all[i].done && memcmp(text, r->bytes[i], r->all[i].len) == 0);
    }
}

/* What one socket says is no matter of its neighbours, and nothing waits. */
static void
each_has_its_own_end(struct rig *r)
{
    static char flood[1 << 20];
    cr_assert(write(r->theirs[0], "a", 1) == 1);
    close(r->theirs[1]);
    transfers_read(&r->t, r->all, 3);
    cr_assert(r->all[0].done == 1 && r->all[1].done == 0 && r->all[2].done == -EAGAIN);

    r->all[2].data = flood;
    r->all[2].len = sizeof flood;
    transfers_send(&r->t, r->all, 3);
    cr_assert(r->all[1].done == -EPIPE, "and no signal");
    cr_assert(r->all[2].done > 0 && r->all[2].done < (ssize_t)sizeof flood, "as much as there is room for: %zd", r->all[2].done);
    for (unsigned i = 0; i < 100 && r->all[2].done > 0; i++)
        transfers_send(&r->t, r->all, 3);
    cr_assert(r->all[0].done == (ssize_t)r->all[0].len && r->all[2].done == -EAGAIN);
}

Test(transfer, together)
{
    struct rig r;
    if (!rig_open(&r, true))
        return;
    there_and_back(&r);
    each_has_its_own_end(&r);
    rig_close(&r);
}

Test(transfer, alone)
{
    struct rig r;
    rig_open(&r, false);
    there_and_back(&r);
    each_has_its_own_end(&r);
    rig_close(&r);
}

/* A kernel that takes no more from the ring: the transfers are done all the same. */
Test(transfer, a_ring_that_fails_is_given_up)
{
    struct rig r;
    if (!rig_open(&r, true))
        return;
    cr_assert(dup2(r.ours[0], r.t.fd) >= 0);
    there_and_back(&r);
    cr_assert(!r.t.together);
    there_and_back(&r);
    rig_close(&r);
}

#if BUILT_WITH_LIBURING
/* Files are none of its business. */
Test(transfer, the_ring_takes_nothing_else)
{
    struct rig r;
    struct io_uring_cqe *cqe;
    if (!rig_open(&r, true))
        return;
    io_uring_prep_close(io_uring_get_sqe(&r.t.ring), r.ours[0]);
    io_uring_submit_and_wait(&r.t.ring, 1);
    cr_assert(io_uring_wait_cqe(&r.t.ring, &cqe) == 0 && cqe->res == -EACCES, "%d", cqe->res);
    io_uring_cqe_seen(&r.t.ring, cqe);
    cr_assert(write(r.ours[0], "a", 1) == 1);
    rig_close(&r);
}
#endif
