/* patience.c - see patience.h. */
#include "lib/web/patience.h"

#include <stdint.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/web/mhd.h"

#define REQUEST_NS                                                                                 \
    5000000000LL /* from the end of the last one, or the beginning of the connection */

#define PLACES PATIENCE_CONNECTIONS

static struct place {
    int fd;           /* -1: shut down already */
    int64_t since_ns; /* 0: nobody is here */
} places[PLACES];

void
patience_connection(void *cls, struct MHD_Connection *connection, void **place,
    enum MHD_ConnectionNotificationCode what)
{
    (void)cls;
    struct place *own = *place;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED && own)
        own->since_ns = 0;
    if (what != MHD_CONNECTION_NOTIFY_STARTED)
        return;
    const union MHD_ConnectionInfo *info = mhd.get_connection_info(
        connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    for (unsigned i = 0; info && i < PLACES; i++)
        if (places[i].since_ns == 0) {
            places[i] = (struct place){info->connect_fd, clock_ns()};
            *place = &places[i];
            return;
        }
}

void
patience_completed(void *cls, struct MHD_Connection *connection, void **request,
    enum MHD_RequestTerminationCode how)
{
    (void)cls;
    (void)request;
    (void)how;
    const union MHD_ConnectionInfo *info = mhd.get_connection_info(
        connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct place *own = info ? info->socket_context : NULL;
    if (own)
        own->since_ns = clock_ns();
}

void
patience_look(void)
{
    int64_t now = clock_ns();
    for (unsigned i = 0; i < PLACES; i++) {
        struct place *p = &places[i];
        if (p->since_ns == 0 || p->fd < 0 || now - p->since_ns < REQUEST_NS)
            continue;
        shutdown(p->fd, SHUT_RDWR); /* the library closes it, and tells */
        p->fd = -1;
    }
}
