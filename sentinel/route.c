/* route.c - see route.h. */
#include "sentinel/route.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#define DISCARD_PORT "9"

bool
route_source(const char *other, char ip[INET6_ADDRSTRLEN])
{
    struct addrinfo *to, hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST};
    struct sockaddr_storage own;
    socklen_t len = sizeof own;
    if (!other[0] || getaddrinfo(other, DISCARD_PORT, &hints, &to) != 0)
        return false;
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool good = fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
        getsockname(fd, (struct sockaddr *)&own, &len) == 0 &&
        getnameinfo((struct sockaddr *)&own, len, ip, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST) ==
            0;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(to);
    return good;
}
