/* request_deadline.c - see request_deadline.h. */
#include "lib/web/request_deadline.h"

#include <stdint.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/web/mhd.h"

/* Counts from the end of the last request, or from the start of the connection. */
#define REQUEST_NS 5000000000LL

#define CONNECTIONS REQUEST_DEADLINE_CONNECTIONS

static struct timed_connection {
    int fd;           /* -1: shut down already */
    int64_t since_ns; /* 0: this entry is free */
} connections[CONNECTIONS];

void
request_deadline_on_connection(void *cls, struct MHD_Connection *connection, void **socket_context,
    enum MHD_ConnectionNotificationCode what)
{
    (void)cls;
    struct timed_connection *own = *socket_context;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED && own)
        own->since_ns = 0;
    if (what != MHD_CONNECTION_NOTIFY_STARTED)
        return;
    const union MHD_ConnectionInfo *info = mhd.get_connection_info(
        connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    for (unsigned i = 0; info && i < CONNECTIONS; i++)
        if (connections[i].since_ns == 0) {
            connections[i] = (struct timed_connection){info->connect_fd, clock_ns()};
            *socket_context = &connections[i];
            return;
        }
}

void
request_deadline_on_completed(void *cls, struct MHD_Connection *connection, void **request,
    enum MHD_RequestTerminationCode how)
{
    (void)cls;
    (void)request;
    (void)how;
    const union MHD_ConnectionInfo *info = mhd.get_connection_info(
        connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct timed_connection *own = info ? info->socket_context : NULL;
    if (own)
        own->since_ns = clock_ns();
}

void
request_deadline_enforce(void)
{
    int64_t now = clock_ns();
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        struct timed_connection *p = &connections[i];
        if (p->since_ns == 0 || p->fd < 0 || now - p->since_ns < REQUEST_NS)
            continue;
        shutdown(p->fd, SHUT_RDWR); /* the library closes it, and calls back */
        p->fd = -1;
    }
}
