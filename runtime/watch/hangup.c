/* hangup.c - see hangup.h. */
#include "runtime/watch/hangup.h"

#include <errno.h>
#include <sys/epoll.h>

#define TOLD_MOST 64 /* with one system call */

void
hangup_watch(const struct engine *e, int fd, uint64_t wait)
{
    struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.u64 = wait};
    if (!e->hangups)
        return;
    int set = e->hangups[e->slot];
    if (epoll_ctl(set, EPOLL_CTL_MOD, fd, &event) != 0 && errno == ENOENT)
        epoll_ctl(set, EPOLL_CTL_ADD, fd,
            &event); /* if the kernel lacks memory, the client counts as connected */
}

void
hangup_poll(struct engine *e, unsigned worker, hangup_gone *gone)
{
    struct epoll_event event[TOLD_MOST];
    int n = e->hangups ? TOLD_MOST : 0;
    while (n == TOLD_MOST) {
        n = epoll_wait(e->hangups[worker], event, TOLD_MOST, 0);
        for (int i = 0; i < n; i++)
            gone(e, worker, event[i].data.u64);
    }
}
