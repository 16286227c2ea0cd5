/* forwarded.h - marks and recognizes the connections that leader-port makes for its clients.
 *
 * They come from a member's address, and their bytes must pass unchanged: TLS ends at the primary,
 * which may also be a Redis. So the mark is in the IP header: a hop limit (TTL) that lies between
 * the ones that systems use by themselves, 128 and 255. It passes routers and NAT, but no TCP
 * proxy. A peer that sets it itself only gives up its priority.
 *
 * Process: the forwarder marks, workers check. Locks: none. Fails: the connection counts as direct.
 */
#ifndef KVSTASH_BASE_FORWARDED_H
#define KVSTASH_BASE_FORWARDED_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

#define FORWARDED_HOPS 192
#define FORWARDED_HOPS_LEAST 129 /* hops that are left on arrival */

/* Call it before connect(2). An IPv6 socket sends IPv4 to a mapped address, so it needs both. */
static inline void
forwarded_mark(int fd, int family)
{
    const int hops = FORWARDED_HOPS;
    setsockopt(fd, IPPROTO_IP, IP_TTL, &hops, sizeof hops);
    if (family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &hops, sizeof hops);
}

/* fd: an accepted TCP socket of this family. Linux keeps the hop limit of the handshake's last
 * packet in the field for multicast, which TCP does not need. */
static inline bool
forwarded_is(int fd, int family)
{
    int hops = 0;
    socklen_t len = sizeof hops;
    if (family == AF_INET6)
        getsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, &len);
    else
        getsockopt(fd, IPPROTO_IP, IP_MULTICAST_TTL, &hops, &len);
    return hops >= FORWARDED_HOPS_LEAST && hops <= FORWARDED_HOPS;
}

#endif
