/* loopback.h - tests whether a peer's address is local to this machine. */
#ifndef KVSTASH_BASE_LOOPBACK_H
#define KVSTASH_BASE_LOOPBACK_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

/* `a` may have any family; a unix socket counts as local. */
static inline bool
loopback_is(const struct sockaddr *a)
{
    if (a->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)(const void *)a)->sin_addr.s_addr) >> 24 == 127;
    if (a->sa_family == AF_INET6) {
        const struct in6_addr *six = &((const struct sockaddr_in6 *)(const void *)a)->sin6_addr;
        return IN6_IS_ADDR_LOOPBACK(six) || (IN6_IS_ADDR_V4MAPPED(six) && six->s6_addr[12] == 127);
    }
    return a->sa_family == AF_UNIX;
}

#endif
