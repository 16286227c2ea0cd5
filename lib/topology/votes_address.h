/* votes_address.h - parses and looks up the addresses in a list of voting members (member_list.h).
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_VOTES_ADDRESS_H
#define KVSTASH_TOPOLOGY_VOTES_ADDRESS_H

#include "lib/topology/member_list.h"

#define REPLICA_HOST_MAX 256u

/* A server's address. As a role it names the primary to replicate. */
struct replica_role {
    char host[REPLICA_HOST_MAX]; /* "": none; in a role, this server is the primary */
    uint32_t port;
};

/* The caller's name server. is_alias: are the two hosts known to be one? It must not block. */
struct votes_resolver {
    bool (*is_alias)(void *arg, const char *host, const char *other);
    void *arg;
};

/* Splits a text whose form has been checked. Returns the number of addresses. */
unsigned votes_split(const char *text, struct replica_role member[MEMBER_LIST_MOST]);
/* The address that a replica announces, without the brackets of IPv6. */
struct replica_role votes_announced(const char *host, uint32_t port);
/* The place of an address among n, from 1 on; 0: none. Without a resolver (NULL), addresses are
 * compared as they are written. */
unsigned votes_find(const struct votes_resolver *resolver, const struct replica_role member[],
    unsigned n, const struct replica_role *at);
/* Does the text have this address, as it is written? */
bool votes_names(const char *text, const struct replica_role *at);

#endif
