/* loop_epoll.c - see loop_epoll.h. */
#include "runtime/connections/loop_epoll.h"

#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "runtime/connections/conn_table.h"

static int instance = -1;

/* This replaces the C library's function. When the loop creates a new instance, it has closed the
 * old one. */
int
epoll_create1(int flags)
{
    const int fd = (int)syscall(SYS_epoll_create1, flags);
    if (instance >= 0)
        conn_table_disown(instance);
    conn_table_own(instance = fd);
    return fd;
}

void
loop_epoll_remove(struct ev_loop *loop, ev_io *io)
{
    ev_io_stop(loop, io);
    epoll_ctl(instance, EPOLL_CTL_DEL, io->fd, NULL); /* libev may not have added it yet */
}
