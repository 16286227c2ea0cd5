/* keepalive.c - see keepalive.h. */
#include "sentinel/groups/keepalive.h"

#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/peer.h"

/* The receiver waits three periods for a heartbeat. One has passed when a keepalive leaves, and it
 * may need another one to read the write that replaces a lost keepalive. */
#define REPLY_MS 250
#define RECONNECT_MS 3000 /* after a long break, TCP would notice late that the link is back */
#define REFUSED_MS 30000  /* each login may cost a handshake, and a line in the audit log */

static void
keepalive_disconnect(struct other_sentinel *o)
{
    peer_close(o->keepalive.peer);
    o->keepalive.peer = NULL;
    o->keepalive.was_counted = false;
}

static void
keepalive_lost(void *other, const char *why)
{
    (void)why;
    keepalive_disconnect(other);
}

/* Another sentinel may have the address by now. After an error it logs in again. */
static void
keepalive_answered(void *other, const struct resp_value *reply)
{
    struct other_sentinel *o = other;
    o->keepalive.was_counted = reply->type == RESP_BULK && strcmp(reply->text, o->id) == 0;
    if (o->keepalive.was_counted || reply->type == RESP_NULL)
        return;
    keepalive_disconnect(o);
    o->keepalive.next_ms = clock_ms() + REFUSED_MS;
}

static void
keepalive_connect(struct sentinel *s, struct other_sentinel *o)
{
    if (s->settings.resolve) /* DNS may have learned its new address late */
        endpoint_renew(&o->at);
    o->keepalive.peer = etcd_discovery_connect(
        s, &o->at, &(struct peer_callbacks){.lost = keepalive_lost, .arg = o});
}

static bool
is_overdue(const struct other_sentinel *o, int64_t limit_ms)
{
    return peer_pending(o->keepalive.peer) > 0 && clock_ms() - o->keepalive.sent_ms > limit_ms;
}

static void
keepalive_send(struct sentinel *s, const char *stamp)
{
    for (struct other_sentinel *o = s->others; o; o = o->next) {
        const bool listens = o->stamp[0] && consensus_is_alive(s, o);
        if (!listens || is_overdue(o, RECONNECT_MS))
            keepalive_disconnect(o);
        if (!listens || peer_pending(o->keepalive.peer) > 0 || clock_ms() < o->keepalive.next_ms)
            continue;
        if (!o->keepalive.peer)
            keepalive_connect(s, o);
        o->keepalive.sent_ms = clock_ms();
        peer_ask(
            o->keepalive.peer, keepalive_answered, o, "SENTINEL", "KEEPALIVE", s->id, stamp, NULL);
    }
}

/* Has each other sentinel counted the last keepalive, or may it still reply in time? One that has
 * been silent for so long that it loses its etcd member does not matter. */
static bool
keepalive_reaches_all(const struct sentinel *s)
{
    for (const struct other_sentinel *o = s->others; o; o = o->next) {
        const bool is_gone = o->down && consensus_away_ms(s, o->id) > s->settings.etcd_member_ms;
        if (!is_gone && (!o->keepalive.was_counted || is_overdue(o, REPLY_MS)))
            return false;
    }
    return true;
}

void
keepalive_turn(struct sentinel *s)
{
    const char *stamp = consensus_take_stamp(s);
    if (stamp)
        keepalive_send(s, stamp);
    consensus_set_heard(s, keepalive_reaches_all(s));
}

bool
keepalive_take(struct sentinel *s, const char *id, const char *stamp)
{
    struct other_sentinel *o = other_find(s, id);
    if (!o || !o->stamp[0] || strcmp(o->stamp, stamp) != 0 || !consensus_is_alive(s, o))
        return false;
    o->seen_ms = clock_ms();
    return true;
}
