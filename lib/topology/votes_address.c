/* votes_address.c - see votes_address.h. */
#include "lib/topology/votes_address.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/host_port.h"

static void
set_address(struct replica_role *at, const char *host, size_t n, uint32_t port)
{
    if (n > 1 && host[0] == '[' && host[n - 1] == ']') {
        host++;
        n -= 2;
    }
    *at = (struct replica_role){.port = port};
    memcpy(at->host, host, n < sizeof at->host ? n : sizeof at->host - 1);
}

unsigned
votes_split(const char *text, struct replica_role member[MEMBER_LIST_MOST])
{
    unsigned n = 0;
    for (const char *at = text; *at && n < MEMBER_LIST_MOST;) {
        size_t len = strcspn(at, " ");
        const struct host_port word = host_port_split_bytes(at, len);
        if (len > 0)
            set_address(&member[n++], at, word.port ? word.written_len : 0,
                word.port ? (uint32_t)strtoul(word.port, NULL, 10) : 0);
        at += len + (at[len] == ' ');
    }
    return n;
}

struct replica_role
votes_announced(const char *host, uint32_t port)
{
    struct replica_role at;
    set_address(&at, host, strlen(host), port);
    return at;
}

unsigned
votes_find(const struct votes_resolver *resolver, const struct replica_role member[], unsigned n,
    const struct replica_role *at)
{
    for (unsigned i = 0; i < n; i++)
        if (member[i].port == at->port && strcasecmp(member[i].host, at->host) == 0)
            return i + 1;
    for (unsigned i = 0; i < n && resolver; i++)
        if (member[i].port == at->port &&
            (resolver->is_alias(resolver->arg, at->host, member[i].host) ||
                resolver->is_alias(resolver->arg, member[i].host, at->host)))
            return i + 1;
    return 0;
}

bool
votes_names(const char *text, const struct replica_role *at)
{
    struct replica_role member[MEMBER_LIST_MOST];
    return votes_find(NULL, member, votes_split(text, member), at) != 0;
}
