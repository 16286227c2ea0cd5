/* publish.c - posts and routes messages (see publish.h).
 *
 * A message is struct mail_published, the channel, the text.
 */
#include "runtime/pubsub/publish.h"

#include "lib/base/clock.h"
#include "runtime/call/session.h"
#include "runtime/pubsub/patterns.h"
#include "runtime/server/mail.h"
#include "shm/tx/shm_lock.h"

/* A replicator that is alive says so ten times a second. */
#define REPLICATOR_AWAY_NS 2000000000LL
#define QUEUE_DEFAULT_BYTES (32u << 20)

static bool
open_router(struct engine *e)
{
    e->router = (struct shm_mail_router){.route = publish_route, .arg = e};
    e->tx.router = &e->router;
    return true;
}

static const struct part_carryover carryover[] = {
    {CARRYOVER_PUBLISH_QUEUED, offsetof(struct publish_sh, queued), sizeof(uint64_t)},
    {0},
};

const struct part part_publish = {.name = "publish",
    .carryover = carryover,
    .shared = sizeof(struct publish_sh),
    .open = open_router};

/* False: no private memory. */
static bool
find_audience(struct engine *e, enum channels_kind kind, const char *channel, size_t len,
    struct channels_audience *a)
{
    a->clients = a->n = 0;
    channels_add_listeners(e, kind, channel, len, a);
    return kind != CHANNELS_PLAIN || patterns_add_matching(e, channel, len, a);
}

uint64_t
publish_count(struct engine *e, enum channels_kind kind, const char *channel, size_t clen)
{
    struct channels_audience a;
    if (!find_audience(e, kind, channel, clen, &a))
        e->tx.want = SHM_WANT_HEAP;
    return a.clients;
}

static void
post(struct engine *e, enum mail_kind mail, const struct mail_published *head, const char *channel,
    const char *message, size_t len)
{
    size_t clen = head->channel_len;
    char *to = shm_mail_post(&e->tx, mail, SHM_MAIL_PARK, sizeof *head + clen + len);
    if (!to)
        return;
    memcpy(to, head, sizeof *head);
    memcpy(to + sizeof *head, channel, clen);
    memcpy(to + sizeof *head + clen, message, len);
}

void
publish_post(struct engine *e, enum channels_kind kind, uint64_t count, const char *channel,
    size_t clen, const char *message, size_t len)
{
    const struct mail_published head = {
        .count = count, .channel_len = (uint32_t)clen, .kind = kind};
    post(e, MAIL_PUBLISHED, &head, channel, message, len);
}

static bool
is_replicator_away(const struct engine *e)
{
    const struct shm_slot_sh *s = &e->region->slots[e->control->first_slot[SHM_PROC_REPLICATOR]];
    return clock_ns() - (int64_t)atomic_load(&s->heartbeat_ns) >= REPLICATOR_AWAY_NS;
}

uint64_t
publish_queue_limit(const struct engine *e)
{
    return (uint64_t)config_number(e, PARAM_CLUSTER_LINK_SENDBUF_LIMIT) ?: QUEUE_DEFAULT_BYTES;
}

static struct publish_queue
queue_at(const struct engine *e, enum channels_kind kind, uint64_t posted)
{
    return (struct publish_queue){.limit = publish_queue_limit(e),
        .posted = posted,
        .settled = atomic_load(&publish_shared(e->control)->settled[kind])};
}

bool
publish_must_wait(const struct engine *e, const struct session *s, enum channels_kind kind)
{
    const struct publish_queue q = queue_at(
        e, kind, atomic_load(&publish_shared(e->control)->posted));
    return publish_share_is_spent(&s->published, q) && !is_replicator_away(e);
}

void
publish_broadcast(struct engine *e, struct session *s, enum channels_kind kind, const char *channel,
    size_t clen, const char *message, size_t len)
{
    const struct mail_published head = {.channel_len = (uint32_t)clen, .kind = kind};
    struct publish_sh *shared = publish_shared(e->control);
    if (is_replicator_away(e)) {
        atomic_fetch_add(&shared->dropped, 1);
        return;
    }
    /* Count it before the copy, so that other workers see a large message at once. */
    const uint64_t bytes = PUBLISH_OVERHEAD_BYTES + clen + len;
    const uint64_t posted = atomic_fetch_add(&shared->posted, bytes);
    publish_share_add(&s->published, queue_at(e, kind, posted), bytes);
    post(e, MAIL_BROADCAST, &head, channel, message, len);
    e->exec.passed = NULL; /* the next message is checked again */
}

static unsigned
find_receivers(struct engine *e, unsigned kind, const char *bytes, size_t len,
    struct shm_mail_address to[SHM_SLOTS_MAX])
{
    struct shm_tx *tx = &e->tx;
    struct channels_audience a;
    struct mail_published head;
    if (kind == MAIL_BROADCAST) {
        to[0] = shm_mail_address(e->region, e->control->first_slot[SHM_PROC_REPLICATOR]);
        return 1;
    }
    xassert(kind == MAIL_PUBLISHED && len >= sizeof head);
    memcpy(&head, bytes, sizeof head);
    if (!find_audience(e, head.kind, bytes + sizeof head, head.channel_len, &a)) {
        tx->want = SHM_WANT_HEAP;
        return SHM_MAIL_REFUSED;
    }
    if (head.count != PUBLISH_UNCOUNTED && a.clients != head.count &&
        !tx->final) { /* subscribers have changed meanwhile */
        tx->want = SHM_WANT_LOCK;
        return SHM_MAIL_REFUSED;
    }
    memcpy(to, a.worker, a.n * sizeof *to);
    return a.n;
}

unsigned
publish_route(void *arg, struct shm_tx *tx, unsigned kind, const char *bytes, size_t len,
    struct shm_mail_address to[SHM_SLOTS_MAX])
{
    (void)tx;
    if (kind == MAIL_PUBLISHED && !channels_enter(arg))
        return SHM_MAIL_REFUSED;
    return find_receivers(arg, kind, bytes, len, to);
}

/* ---- without CHANNELS ------------------------------------------------------------------------ */

struct unlocked {
    struct engine *engine;
    uint64_t seq; /* of CHANNELS, before the receivers were looked up */
};

static uint64_t
channels_seq(const struct engine *e)
{
    return atomic_load(&shm_lock_at(e->region, shm_region_common(e->region))->seq);
}

static unsigned
route_unlocked(void *arg, struct shm_tx *tx, unsigned kind, const char *bytes, size_t len,
    struct shm_mail_address to[SHM_SLOTS_MAX])
{
    const struct unlocked *u = arg;
    (void)tx;
    return find_receivers(u->engine, kind, bytes, len, to);
}

static bool
is_unchanged(void *arg)
{
    const struct unlocked *u = arg;
    return channels_seq(u->engine) == u->seq;
}

enum publish_result
publish_commit_unlocked(struct engine *e)
{
    struct unlocked u = {e, channels_seq(e)};
    struct shm_mail_router router = {.route = route_unlocked, .confirm = is_unchanged, .arg = &u};
    xassert(e->tx.nlocked == 0);
    if (u.seq % 2 == 1) /* wait for the change, as patiently as the command may */
        return shm_tx_commit(&e->tx) ? PUBLISH_SENT : PUBLISH_FAILED;
    e->tx.router = &router;
    const bool sent = shm_tx_commit(&e->tx);
    e->tx.router = &e->router;
    if (sent)
        return PUBLISH_SENT;
    if (e->tx.want != SHM_WANT_LOCK || is_unchanged(&u))
        return PUBLISH_FAILED;
    e->tx.want = SHM_WANT_NOTHING;
    return PUBLISH_STALE;
}
