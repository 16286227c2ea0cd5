/* node_address.c - see node_address.h. */
#include "sentinel/node/node_address.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/node/home.h"

#define ADDRESS_MS 10000 /* from one look at the own address to the next */
#define WAY_PORT 9       /* nothing is sent there */

/* The address from which this machine would speak to another one: a datagram socket asks the system
 * for it, and sends nothing. */
static bool
look_for_address(const char *other, char ip[INET6_ADDRSTRLEN])
{
    struct addrinfo *to, hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST};
    struct sockaddr_storage own;
    socklen_t len = sizeof own;
    char port[8];
    snprintf(port, sizeof port, "%d", WAY_PORT);
    if (!other[0] || getaddrinfo(other, port, &hints, &to) != 0)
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

void
node_learn(struct sentinel *s, const char *other_ip)
{
    struct node *n = s->node;
    char ip[INET6_ADDRSTRLEN];
    if (n->announces_ip || !look_for_address(other_ip, ip) || strcmp(ip, n->self.ip) == 0)
        return;
    log_notice("other nodes reach this one at %s", ip);
    snprintf(n->self.ip, sizeof n->self.ip, "%s", ip);
    need_replace(&s->settings.announce_ip, ip);
    if (n->state != NODE_ALONE)
        return; /* it enters itself with that address */
    roster_find(&n->roster, s->id)[0] = n->self;
    home_touch(s);
}

void
node_relearn(struct sentinel *s, const char *other_ip)
{
    const char *own = s->node->self.ip;
    char ip[INET6_ADDRSTRLEN];
    bool has_own = look_for_address(own, ip) && strcmp(ip, own) == 0;
    bool is_loopback = strncmp(other_ip, "127.", 4) == 0 || strcmp(other_ip, "::1") == 0;
    if (!has_own && !is_loopback)
        node_learn(s, other_ip);
}

/* The machine may have got another address. */
void
node_address_turn(struct sentinel *s)
{
    struct node *n = s->node;
    const struct roster_node *own = roster_find(&n->roster, s->id);
    if (n->announces_ip || clock_ms() - n->looked_ms < ADDRESS_MS)
        return;
    n->looked_ms = clock_ms();
    for (unsigned i = 0; i < n->roster.count; i++) {
        if (&n->roster.nodes[i] == own || !n->roster.nodes[i].ip[0])
            continue;
        node_learn(s, n->roster.nodes[i].ip);
        break;
    }
    if (n->state != NODE_MEMBER || !own || strcmp(own->ip, n->self.ip) == 0)
        return;
    n->state = NODE_JOINS; /* enters itself again */
    if (s->groups)
        group_remove(s->groups);
}
