/* etcd_health.c - see etcd_health.h. */
#include "sentinel/etcd/etcd_health.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/http.h"
#include "sentinel/need.h"

#define ASK_MS 2000
#define TIMEOUT_MS 1500L
#define WANTED_MS 60000 /* Prometheus asks every minute, or more often */

static struct etcd_member_health *
find(struct etcd_health *all, const char *url)
{
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->member[i].url, url) == 0)
            return &all->member[i];
    return NULL;
}

/* Updates the list from etcd's current URLs. */
static void
renew(struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    struct etcd_health *all = s->members,
                       next = {.asked_ms = all->asked_ms, .wanted_ms = all->wanted_ms};
    for (char *const *url = e->store ? store_urls(e->store) : NULL;
         url && *url && next.n < MEMBERS_MAX; url++) {
        struct etcd_member_health *m = &next.member[next.n++];
        snprintf(m->url, sizeof m->url, "%s", *url);
        const struct etcd_member_health *old = find(all, m->url);
        if (old)
            *m = *old;
    }
    *all = next;
}

/* A request in flight; the list may change meanwhile. */
struct health_poll {
    struct sentinel *sentinel;
    char url[MEMBER_URL];
    bool is_ping; /* fallback if etcd reports its status only to root */
};

static void
answered(void *arg, long status, const json_t *answer, const char *why)
{
    struct health_poll *q = arg;
    struct etcd_member_health *m = find(q->sentinel->members, q->url);
    const char *raft_leader = json_string_value(json_object_get(answer, "leader"));
    const char *own = json_string_value(
        json_object_get(json_object_get(answer, "header"), "member_id"));
    struct store *store = etcd_of(q->sentinel)->store;
    (void)why;
    if (status == HTTP_FORBIDDEN && !q->is_ping && store) {
        q->is_ping = true;
        store_ping(store, q->url, TIMEOUT_MS, answered, q);
        return;
    }
    if (m) {
        m->known = true;
        m->up = status == 200 && (q->is_ping || (raft_leader && strcmp(raft_leader, "0") != 0));
        m->is_raft_leader = m->up && own && raft_leader && strcmp(raft_leader, own) == 0;
        snprintf(m->id, sizeof m->id, "%s", own ? own : "");
        m->bytes = store_number(answer, "dbSize");
    }
    free(q);
}

static void
ask(struct sentinel *s, const char *url)
{
    struct health_poll *q = need(sizeof *q);
    q->sentinel = s;
    snprintf(q->url, sizeof q->url, "%s", url);
    store_call_member(etcd_of(s)->store, url, "/v3/maintenance/status", needed(json_object()),
        TIMEOUT_MS, answered, q);
}

const struct etcd_health *
etcd_health_get(struct sentinel *s)
{
    if (!s->members)
        s->members = need(sizeof *s->members); /* lives as long as the process */
    s->members->wanted_ms = clock_ms();
    renew(s);
    return s->members;
}

void
etcd_health_turn(struct sentinel *s)
{
    struct etcd_health *all = s->members;
    int64_t now = clock_ms();
    if (!all || now - all->wanted_ms > WANTED_MS || now - all->asked_ms < ASK_MS)
        return;
    all->asked_ms = now;
    renew(s);
    for (unsigned i = 0; i < all->n; i++)
        ask(s, all->member[i].url);
}
