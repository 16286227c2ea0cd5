/* route.h - the address from which this machine speaks to another one.
 *
 * A datagram socket asks the kernel for it, and sends nothing.
 *
 * Process: sentinel. Fails: returned.
 */
#ifndef KVSTASH_SENTINEL_ROUTE_H
#define KVSTASH_SENTINEL_ROUTE_H

#include <netinet/in.h>
#include <stdbool.h>

/* other: an address in digits. False: there is no route to it. */
bool route_source(const char *other, char ip[INET6_ADDRSTRLEN]);

#endif
