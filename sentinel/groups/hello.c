/* hello.c - see hello.h. */
#include "sentinel/groups/hello.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/names.h"
#include "sentinel/peer.h"

#define HELLO_MAX 1024

static int
own_port(const struct settings *x)
{
    return (int)(x->announce_port         ? x->announce_port
            : x->tls_links && x->tls_port ? x->tls_port
                                          : x->port);
}

bool
hello_own_address(const struct sentinel *s, char ip[ENDPOINT_HOST], int *port)
{
    *port = own_port(&s->settings);
    if (s->settings.announce_ip) {
        snprintf(ip, ENDPOINT_HOST, "%s", s->settings.announce_ip);
        return true;
    }
    for (const struct group *g = s->groups; g; g = g->next)
        for (struct member *m = NULL; (m = member_next(g, m));)
            if (peer_own_address(m->commands, ip))
                return true;
    return false;
}

void
hello_send(struct member *m)
{
    char text[HELLO_MAX], own[INET6_ADDRSTRLEN], at[ENDPOINT_TEXT];
    const struct group *g = m->group;
    struct sentinel *s = g->sentinel;
    const struct endpoint *primary = group_primary_address(g);
    const char *ip = s->settings.announce_ip;
    if (!ip && !peer_own_address(m->commands, own))
        return;
    snprintf(at, sizeof at, "%s,%d", ip ? ip : own, own_port(&s->settings));
    if (!names_have(s->told, at))
        names_add(&s->told, at);
    snprintf(text, sizeof text, "%s,%s,%" PRIu64 ",%s,%s,%d,%" PRIu64, at, s->id, s->epoch, g->name,
        endpoint_shown(primary, s->settings.announce_names), primary->port, g->epoch);
    m->published_ms = clock_ms();
    peer_ask(m->commands, NULL, NULL, group_command(g, "PUBLISH"), HELLO_CHANNEL, text, NULL);
}

void
hello_take(struct sentinel *s, const char *text)
{
    char ip[ENDPOINT_HOST], id[SENTINEL_ID + 1], name[GROUP_NAME_MAX + 1], at[ENDPOINT_TEXT];
    char primary_host[ENDPOINT_HOST];
    int port, primary_port;
    uint64_t epoch, primary_epoch;
    if (sscanf(text, "%253[^,],%d,%40[^,],%" SCNu64 ",%255[^,],%253[^,],%d,%" SCNu64, ip, &port, id,
            &epoch, name, primary_host, &primary_port, &primary_epoch) != 8 ||
        strlen(id) != SENTINEL_ID)
        return;
    if (strcmp(id, s->id) == 0) {
        snprintf(at, sizeof at, "%s,%d", ip, port);
        if (!names_have(s->told, at))
            advert_duplicate_id(s, ip, port);
        return;
    }
    struct group *g = group_find(s, name);
    if (!g)
        return;
    if (!s->node) /* nodes join only by CLUSTER MEET */
        etcd_discovery_add(s, id, ip, port);
    if (primary_epoch > g->epoch) { /* clients already ask for the new primary */
        consensus_sync_now(s);
        s->hurries = true;
        if (g->overrides == OVERRIDE_FILE)
            g->has_heard_later_primary |= primary_port != g->primary->at.port ||
                !endpoint_is_host(&g->primary->at, primary_host, s->settings.resolve);
    }
}
