/* failover_history.c - see failover_history.h. */
#include "sentinel/groups/failover_history.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"
#include "sentinel/etcd/store.h"

#define TIMEOUT_MS 3000

static const struct {
    const char *name, *sentence;
} causes[CAUSES] = {
    [CAUSE_MANUAL] = {"order", "requested with SENTINEL FAILOVER"},
    [CAUSE_SILENT] = {"silent", "the primary did not answer"},
    [CAUSE_REFUSES] = {"refuses", "the primary answered, but was not serving clients"},
    [CAUSE_DEPOSED] = {"deposed", "the primary stepped down"},
    [CAUSE_RESTARTED] = {"restarted", "the primary was restarted"},
};

const char *
cause_name(enum cause cause)
{
    return causes[cause].name;
}

const char *
cause_sentence(enum cause cause)
{
    return causes[cause].sentence;
}

/* ---- the list -------------------------------------------------------------------------------- */

/* Inserts a failover in epoch order. *dropped: the epoch of the evicted entry; 0: none. False: it
 * is already listed, or too old. */
static bool
insert(struct failover_history *p, const struct failover_entry *x, uint64_t *dropped)
{
    unsigned at = 0;
    *dropped = 0;
    while (at < p->n && p->failover[at].epoch > x->epoch)
        at++;
    if (at == FAILOVER_HISTORY_KEPT || (at < p->n && p->failover[at].epoch == x->epoch))
        return false;
    if (p->n == FAILOVER_HISTORY_KEPT)
        *dropped = p->failover[--p->n].epoch;
    memmove(p->failover + at + 1, p->failover + at, (p->n - at) * sizeof *p->failover);
    p->failover[at] = *x;
    p->n++;
    return true;
}

static const char *
text_in(const json_t *value, const char *name)
{
    const char *text = json_string_value(json_object_get(value, name));
    return text ? text : "";
}

void
failover_history_take(struct sentinel *s, const char *key, const json_t *value)
{
    char name[GROUP_NAME_MAX + 1];
    uint64_t dropped;
    const char *epoch = strrchr(key, '/'); /* the name may contain a slash too */
    if (!epoch || (size_t)(epoch - key) >= sizeof name)
        return;
    snprintf(name, sizeof name, "%.*s", (int)(epoch - key), key);
    struct group *g = group_find(s, name);
    if (!g || !json_is_object(value))
        return;
    struct failover_entry x = {.epoch = strtoull(epoch + 1, NULL, 10),
        .at_ms = json_integer_value(json_object_get(value, "at_ms")),
        .pause_ms = json_integer_value(json_object_get(value, "pause_ms"))};
    while (x.cause < CAUSES && strcmp(causes[x.cause].name, text_in(value, "cause")) != 0)
        x.cause++;
    if (x.cause == CAUSES) /* a newer version may have more causes */
        x.cause = CAUSE_SILENT;
    snprintf(x.from, sizeof x.from, "%s", text_in(value, "from"));
    snprintf(x.to, sizeof x.to, "%s", text_in(value, "to"));
    snprintf(x.by, sizeof x.by, "%s", text_in(value, "by"));
    insert(&g->history, &x, &dropped);
}

static void
name_key(const struct group *g, uint64_t epoch, char key[GROUP_NAME_MAX + 32])
{
    snprintf(key, GROUP_NAME_MAX + 32, FAILOVER_HISTORY_KEY "%s/%" PRIu64, g->name, epoch);
}

/* Writes the entry to etcd for the other sentinels. */
static void
publish(const struct group *g, const struct failover_entry *x, uint64_t dropped)
{
    char key[GROUP_NAME_MAX + 32];
    struct store *store = etcd_store(g->sentinel);
    if (!store)
        return;
    struct store_txn *t = store_begin(store);
    name_key(g, x->epoch, key);
    store_put(t, key,
        needed(json_pack("{s:I, s:I, s:s, s:s, s:s, s:s}", "at_ms", (json_int_t)x->at_ms,
            "pause_ms", (json_int_t)x->pause_ms, "cause", cause_name(x->cause), "from", x->from,
            "to", x->to, "by", x->by)));
    if (dropped) {
        name_key(g, dropped, key);
        store_drop(t, key);
    }
    store_send(t, TIMEOUT_MS, NULL, NULL); /* this sentinel has it in any case */
}

/* ---- this sentinel's failovers --------------------------------------------------------------- */

static enum cause
find_cause(const struct group *g)
{
    const struct member *m = g->primary;
    if (g->failover.forced)
        return CAUSE_MANUAL;
    if (m->reboot_ms)
        return CAUSE_RESTARTED;
    if (!m->waits_ms && m->reported == ROLE_REPLICA)
        return CAUSE_DEPOSED;
    return m->answered_ms > m->good_ms ? CAUSE_REFUSES : CAUSE_SILENT;
}

void
failover_history_begin(struct group *g)
{
    struct failover_history *p = &g->history;
    struct endpoint own = {0};
    bool names = g->sentinel->settings.announce_names;
    p->now = (struct failover_entry){.epoch = g->failover.epoch, .cause = find_cause(g)};
    p->since_ms = g->primary->down ? g->primary->good_ms : clock_ms();
    endpoint_text(&g->primary->at, names, p->now.from);
    if (hello_own_address(g->sentinel, own.host, &own.port))
        endpoint_text(&own, true, p->now.by);
}

void
failover_history_pause(struct group *g)
{
    g->history.since_ms = clock_ms();
}

void
failover_history_fail(struct group *g)
{
    g->history.failed++;
}

void
failover_history_finish(struct group *g, const struct endpoint *primary)
{
    struct failover_history *p = &g->history;
    struct failover_entry *x = &p->now;
    uint64_t dropped;
    x->pause_ms = clock_ms() - p->since_ms;
    x->at_ms = clock_wall_ms();
    endpoint_text(primary, g->sentinel->settings.announce_names, x->to);
    p->made[x->cause]++;
    p->pause_ms[x->cause] += x->pause_ms;
    if (insert(p, x, &dropped))
        publish(g, x, dropped);
}
