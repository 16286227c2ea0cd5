/* groups_dns.c - simulated DNS; it stands in for the C library's getaddrinfo (see groups.h). */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "sentinel/need.h"
#include "tests/play/groups.h"

bool servers_named;
static char records[SERVERS][INET6_ADDRSTRLEN];

void
dns_update(void)
{
    for (int i = 0; i < SERVERS; i++)
        snprintf(records[i], sizeof records[i], "%s", server_ip(i));
}

int
getaddrinfo(
    const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    struct {
        struct addrinfo info;
        struct sockaddr_in address;
    } * answer;
    struct in_addr ip;
    unsigned i;
    (void)service;
    if (!(hints->ai_flags & AI_NUMERICHOST) && sscanf(host, "p%u", &i) == 1 && i < SERVERS)
        host = records[i];
    if (inet_pton(AF_INET, host, &ip) != 1)
        return EAI_NONAME;
    answer = need(sizeof *answer);
    answer->address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = ip};
    answer->info.ai_addr = (struct sockaddr *)&answer->address;
    answer->info.ai_addrlen = sizeof answer->address;
    *found = &answer->info;
    return 0;
}

void
freeaddrinfo(struct addrinfo *found)
{
    free(found);
}
