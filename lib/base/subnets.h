/* subnets.h - a list of IP addresses, each with an optional prefix length.
 *
 * An IPv4 address and its mapped form (::ffff:10.0.0.1) are the same, in the list and as a peer.
 * Other IPv6 subnets, such as ::/0, contain no IPv4 address.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_BASE_SUBNETS_H
#define KVSTASH_BASE_SUBNETS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

#define SUBNETS_MAX 192u

struct subnet {
    struct in6_addr address; /* IPv4 is mapped */
    unsigned bits;           /* of the 128 that must agree */
};

struct subnets {
    unsigned n;
    struct subnet at[SUBNETS_MAX];
};

/* Reads `len` bytes such as "10.0.0.1" or "fd00::/8". False: they are no subnet. */
bool subnets_read_one(const char *word, size_t len, struct subnet *to);
/* Reads subnets with blanks between them; it skips other words, and those beyond SUBNETS_MAX. */
void subnets_read(const char *text, struct subnets *to);
/* Does one of them contain the peer? False for a family other than IPv4 and IPv6. */
bool subnets_contain(const struct subnets *all, const struct sockaddr_storage *peer);

#endif
