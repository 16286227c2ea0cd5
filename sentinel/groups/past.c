/* past.c - see past.h. */
#include "sentinel/groups/past.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/engine/engine.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"
#include "sentinel/engine/store.h"

#define TIMEOUT_MS 3000

static const struct {
    const char *name, *sentence;
} causes[CAUSES] = {
    [CAUSE_ORDER] = {"order", "requested with SENTINEL FAILOVER"},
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

/* Puts a change in its place; *dropped: the epoch of the one for which there is no room any more, 0:
 * none. False: it was there. */
static bool
insert(struct past *p, const struct past_change *x, uint64_t *dropped)
{
    unsigned at = 0;
    *dropped = 0;
    while (at < p->n && p->change[at].epoch > x->epoch)
        at++;
    if (at == PAST_KEPT || (at < p->n && p->change[at].epoch == x->epoch))
        return false;
    if (p->n == PAST_KEPT)
        *dropped = p->change[--p->n].epoch;
    memmove(p->change + at + 1, p->change + at, (p->n - at) * sizeof *p->change);
    p->change[at] = *x;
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
past_take(struct sentinel *s, const char *key, const json_t *value)
{
    char name[GROUP_NAME_MAX + 1];
    uint64_t dropped;
    const char *epoch = strrchr(key, '/'); /* a name may have one, too */
    if (!epoch || (size_t)(epoch - key) >= sizeof name)
        return;
    snprintf(name, sizeof name, "%.*s", (int)(epoch - key), key);
    struct group *g = group_find(s, name);
    if (!g || !json_is_object(value))
        return;
    struct past_change x = {.epoch = strtoull(epoch + 1, NULL, 10),
        .at_ms = json_integer_value(json_object_get(value, "at_ms")),
        .pause_ms = json_integer_value(json_object_get(value, "pause_ms"))};
    while (x.cause < CAUSES && strcmp(causes[x.cause].name, text_in(value, "cause")) != 0)
        x.cause++;
    if (x.cause == CAUSES) /* a newer sentinel knows more of them */
        x.cause = CAUSE_SILENT;
    snprintf(x.from, sizeof x.from, "%s", text_in(value, "from"));
    snprintf(x.to, sizeof x.to, "%s", text_in(value, "to"));
    snprintf(x.by, sizeof x.by, "%s", text_in(value, "by"));
    insert(&g->past, &x, &dropped);
}

static void
name_key(const struct group *g, uint64_t epoch, char key[GROUP_NAME_MAX + 32])
{
    snprintf(key, GROUP_NAME_MAX + 32, PAST_KEY "%s/%" PRIu64, g->name, epoch);
}

/* Tells the other sentinels. */
static void
publish(const struct group *g, const struct past_change *x, uint64_t dropped)
{
    char key[GROUP_NAME_MAX + 32];
    struct store *store = engine_store(g->sentinel);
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

/* ---- what this sentinel does ----------------------------------------------------------------- */

static enum cause
find_cause(const struct group *g)
{
    const struct member *m = g->leader;
    if (g->change.forced)
        return CAUSE_ORDER;
    if (m->reboot_ms)
        return CAUSE_RESTARTED;
    if (!m->waits_ms && m->reported == ROLE_FOLLOWER)
        return CAUSE_DEPOSED;
    return m->answered_ms > m->good_ms ? CAUSE_REFUSES : CAUSE_SILENT;
}

void
past_begin(struct group *g)
{
    struct past *p = &g->past;
    struct endpoint own = {0};
    bool names = g->sentinel->settings.announce_names;
    p->now = (struct past_change){.epoch = g->change.epoch, .cause = find_cause(g)};
    p->since_ms = g->leader->down ? g->leader->good_ms : clock_ms();
    endpoint_text(&g->leader->at, names, p->now.from);
    if (hello_own_address(g->sentinel, own.host, &own.port))
        endpoint_text(&own, true, p->now.by);
}

void
past_pause(struct group *g)
{
    g->past.since_ms = clock_ms();
}

void
past_fail(struct group *g)
{
    g->past.failed++;
}

void
past_finish(struct group *g, const struct endpoint *leader)
{
    struct past *p = &g->past;
    struct past_change *x = &p->now;
    uint64_t dropped;
    x->pause_ms = clock_ms() - p->since_ms;
    x->at_ms = clock_wall_ms();
    endpoint_text(leader, g->sentinel->settings.announce_names, x->to);
    p->made[x->cause]++;
    p->pause_ms[x->cause] += x->pause_ms;
    if (insert(p, x, &dropped))
        publish(g, x, dropped);
}
