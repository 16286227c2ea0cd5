/* others.c - see others.h. */
#include "sentinel/engine/others.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/part.h"
#include "sentinel/engine/way.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/identity.h"
#include "sentinel/groups/watch.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"
#include "sentinel/tls.h"

#define ASK_MS 1000      /* from one question to another sentinel to the next, */
#define COMPARE_MS 10000 /* and to one that this engine does not know */
#define MET_MAX 100u     /* anybody who may publish can tell of sentinels */

/* Another sentinel, which may have an engine. */
struct met {
    struct met *next;
    struct sentinel *sentinel;
    char id[SENTINEL_ID + 1];
    struct endpoint at;
    struct peer *peer; /* while it is asked */
    int64_t heard_ms, asked_ms;
    int64_t empty_ms; /* when it said that there is none to join, */
    bool needs;       /* and whether it has none itself; else it waits for a silent one */
    bool is_unfit;    /* its etcd cannot begin one */
    bool has_part;    /* its etcd is a member of this sentinel's engine, */
    unsigned voters;  /* which has so many, as that one says */
    bool foreign;     /* it is a redis-sentinel */
    bool is_stranger; /* it watches another group of the same name */
    bool blamed;      /* the log was told that it does not say */
};

/* ---- questions ---------------------------------------------------------------------------- */

const char *
others_text(const struct resp_value *map, const char *name)
{
    for (size_t i = 0; i + 1 < map->count; i += 2)
        if (map->child[i].type == RESP_BULK && strcmp(map->child[i].text, name) == 0 &&
            map->child[i + 1].type == RESP_BULK)
            return map->child[i + 1].text;
    return "";
}

static void
end_question(struct met *m)
{
    peer_close(m->peer);
    m->peer = NULL;
}

/* This sentinel founds no engine meanwhile: there would be two. */
static void
blame(struct met *m, const char *why)
{
    if (!m->blamed)
        log_warning("cannot get the etcd address from the sentinel at %s:%d: %s", m->at.host,
            m->at.port, why);
    m->blamed = true;
}

static void
take_engine(void *arg, const struct resp_value *v)
{
    struct met *m = arg;
    struct sentinel *s = m->sentinel;
    const char *part = others_text(v, "part");
    m->is_unfit = strcmp(part, "unfit") == 0;
    m->is_stranger = !identity_admits_sentinel(s, others_text(v, "groups"));
    if (m->is_stranger) {
        blame(m,
            "it monitors another group of the same name; rename one group, or, if both sentinels "
            "should monitor the same servers, correct `sentinel monitor` on the wrong one");
    } else if (v->type == RESP_ERROR && strstr(v->text, "unknown subcommand")) {
        if (!m->foreign)
            log_warning(
                "the sentinel at %s:%d is a redis-sentinel: stop it, or both will run failovers",
                m->at.host, m->at.port);
        m->foreign = true;
    } else if (v->type == RESP_ERROR) {
        blame(m, v->text);
    } else if (!others_text(v, "urls")[0]) {
        m->empty_ms = clock_ms();
        m->needs = v->type == RESP_NULL || m->is_unfit;
    } else {
        engine_weigh(s, v);
    }
    m->has_part = strcmp(part, "yes") == 0 && engine_is_same(s, v);
    m->voters = (unsigned)strtoul(others_text(v, "voters"), NULL, 10);
    end_question(m);
}

/* The address may have passed to a sentinel of another group, whose etcd this one must not join. */
static void
take_id(void *arg, const struct resp_value *v)
{
    struct met *m = arg;
    if (v->type == RESP_BULK && strcmp(v->text, m->id) != 0)
        end_question(m);
}

static void
lose(void *arg, const char *why)
{
    struct met *m = arg;
    if (!m->sentinel->engine->store)
        blame(m, why);
    end_question(m);
}

static void
ask(struct met *m)
{
    struct sentinel *s = m->sentinel;
    const struct settings *x = &s->settings;
    const char *password = x->sentinel_pass ? x->sentinel_pass : x->requirepass;
    end_question(m);
    m->asked_ms = clock_ms();
    if (x->resolve) /* the name server may have told its new address late */
        endpoint_renew(&m->at);
    m->peer = peer_open(s->loop, &m->at, x->source ? x->source : "", tls_sentinels(s),
        &(struct peer_callbacks){.lost = lose, .arg = m});
    const char *user = x->sentinel_pass && x->sentinel_user ? x->sentinel_user : "default";
    if (password)
        peer_ask(m->peer, NULL, NULL, "AUTH", user, password, NULL);
    peer_ask(m->peer, take_id, m, "SENTINEL", "MYID", NULL);
    peer_ask(m->peer, take_engine, m, "SENTINEL", "ENGINE", NULL);
}

void
others_meet(struct sentinel *s, const char *id, const char *ip, int port)
{
    struct met **place = &s->engine->met;
    unsigned n = 0;
    for (; *place && strcmp((*place)->id, id) != 0; n++)
        place = &(*place)->next;
    struct met *m = *place;
    if (!m && n >= MET_MAX)
        return;
    if (!m) {
        m = *place = need(sizeof *m);
        m->sentinel = s;
        snprintf(m->id, sizeof m->id, "%s", id);
        for (struct group *g = s->groups; g; g = g->next)
            watch_hello(g); /* a new sentinel finds etcd only after a hello */
    }
    if (strcmp(m->at.host, ip) != 0 || m->at.port != port)
        endpoint_set(&m->at, ip, port, s->settings.resolve);
    /* it was out of reach: etcd needs seconds to find it again, and to elect */
    if (clock_ms() - m->heard_ms > OTHERS_QUIET_MS && way_is_known(s, id))
        agree_hope(s);
    m->heard_ms = clock_ms();
    way_heard(s, id, ip, port);
}

/* Of two sentinels without an engine, does the other one found it? */
static bool
founds_first(const struct met *m, const struct sentinel *s)
{
    bool is_unfit = part_is_unfit(s);
    return m->is_unfit != is_unfit ? is_unfit : strcmp(m->id, s->id) < 0;
}

bool
others_ask(struct sentinel *s)
{
    int64_t now = clock_ms();
    bool waits = false;
    for (struct met *m = s->engine->met; m; m = m->next) {
        const struct other *o = other_find(s, m->id);
        bool known = s->engine->store && o && agree_lives(s, o);
        int64_t pause = s->engine->store && !s->engine->is_refused ? COMPARE_MS : ASK_MS;
        if (m->foreign || known || now - m->heard_ms > OTHERS_QUIET_MS)
            continue;
        if (now - m->asked_ms > pause)
            ask(m);
        bool empty = m->empty_ms && now - m->empty_ms < OTHERS_QUIET_MS;
        waits |= !m->is_stranger && (!empty || founds_first(m, s));
    }
    return waits;
}

bool
others_need(const struct sentinel *s)
{
    for (const struct met *m = s->engine->met; m; m = m->next)
        if (m->needs && clock_ms() - m->empty_ms < OTHERS_QUIET_MS &&
            clock_ms() - m->heard_ms < OTHERS_QUIET_MS)
            return true;
    return false;
}

unsigned
others_with_part(const struct engine *e, unsigned *voters)
{
    unsigned n = 0;
    for (const struct met *m = e->met; m; m = m->next) {
        if (!m->has_part || clock_ms() - m->heard_ms >= OTHERS_QUIET_MS)
            continue;
        *voters = m->voters > *voters ? m->voters : *voters;
        n++;
    }
    return n;
}

void
others_close(struct sentinel *s)
{
    for (struct met *m = s->engine->met, *next; m; m = next) {
        next = m->next;
        end_question(m);
        free(m);
    }
}
