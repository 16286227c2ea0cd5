/* legacy_ports.c - see legacy_ports.h. */
#include "sentinel/etcd/legacy_ports.h"

#include <jansson.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_health.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"

#define TRIED_MS 5000 /* each member has been polled again by then */

/* Do all members reach each other over relays? One that has been away for long does not count. */
static bool
members_relay(const struct sentinel *s)
{
    size_t i;
    const json_t *m;
    json_array_foreach(
        etcd_members_recorded(etcd_of(s)), i, m) if (!json_is_true(json_object_get(m, "relays")) &&
        consensus_away_ms(s, etcd_members_text(m, "id")) < s->settings.etcd_member_ms) return false;
    return true;
}

void
legacy_ports_take_members(struct sentinel *s, const json_t *list)
{
    etcd_of(s)->has_listed = true;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *urls = json_object_get(json_array_get(list, i), "peerURLs");
        const char *url = json_string_value(json_array_get(urls, 0)) ?: "";
        if (strncmp(url, "https:", strlen("https:")) == 0)
            return;
    }
    etcd_of(s)->reaches = true;
}

void
legacy_ports_try_without(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    if (e->reaches || !e->has_listed || !members_relay(s)) {
        e->relays_ms = 0;
        return;
    }
    const struct etcd_health *all = etcd_health_get(s);
    e->relays_ms = e->relays_ms ? e->relays_ms : clock_ms();
    e->reaches = clock_ms() - e->relays_ms > TRIED_MS; /* older answers came over ports */
    for (unsigned i = 0; i < all->n; i++)
        e->reaches = e->reaches && all->member[i].up;
}

bool
legacy_ports_may_close(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    size_t i;
    const json_t *m;
    json_array_foreach(etcd_members_recorded(etcd_of(s)), i, m)
    {
        const struct other_sentinel *o = other_find(s, etcd_members_text(m, "id"));
        if (strcmp(etcd_members_text(m, "id"), s->id) == 0 ? !e->reaches : !o || !o->reaches)
            return false;
    }
    return true;
}
