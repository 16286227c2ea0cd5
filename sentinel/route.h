/* route.h - finds the local IP address from which this machine reaches another one.
 *
 * It asks the kernel through a datagram socket, and sends nothing.
 *
 * Process: sentinel. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_ROUTE_H
#define KVSTASH_SENTINEL_ROUTE_H

#include <netinet/in.h>
#include <stdbool.h>

/* other: a numeric IP address. False: there is no route to it. */
bool route_source(const char *other, char ip[INET6_ADDRSTRLEN]);

#endif
