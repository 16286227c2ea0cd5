/* host.c - see host.h. */
#include "lib/base/host.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

const char *
host_find(const char *name, struct buf *addresses)
{
    char address[NI_MAXHOST];
    struct addrinfo *all, hints = {.ai_socktype = SOCK_STREAM};
    int error = getaddrinfo(name, NULL, &hints, &all);
    if (error != 0)
        return gai_strerror(error);
    for (const struct addrinfo *a = all; a; a = a->ai_next)
        if (getnameinfo(
                a->ai_addr, a->ai_addrlen, address, sizeof address, NULL, 0, NI_NUMERICHOST) == 0)
            buf_append(addresses, address, strlen(address) + 1);
    freeaddrinfo(all);
    return buf_failed(addresses) ? "out of process memory" : NULL;
}
