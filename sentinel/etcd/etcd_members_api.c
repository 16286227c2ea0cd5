/* etcd_members_api.c - sends requests to etcd's membership API, one at a time
 * (etcd_members_internal.h).
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_members_internal.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/need.h"

#define LOG_AGAIN_MS 60000 /* between log messages about the same wait */

bool
etcd_members_answered(struct sentinel *s, long status, const char *why, const char *what)
{
    struct etcd_cluster *e = etcd_of(s);
    e->busy = false;
    if (status == 200)
        return true;
    bool is_joining = strcmp(etcd_members_joiner(e), s->id) == 0 && (!e->member || e->learner[0]);
    if (is_joining && (e->waits_for != what || clock_ms() - e->logged_ms > LOG_AGAIN_MS)) {
        e->waits_for = what;
        e->logged_ms = clock_ms();
        log_notice("waiting to join the etcd cluster, which cannot %s yet: %s", what, why);
    } else {
        log_verbose("etcd cannot %s yet: %s", what, why);
    }
    return false;
}

void
etcd_members_request(struct sentinel *s, const char *what, json_t *body, http_done *done)
{
    struct etcd_cluster *e = etcd_of(s);
    char path[64];
    snprintf(path, sizeof path, "/v3/cluster/member/%s", what);
    e->busy = true;
    store_call(e->store, path, needed(body), ETCD_MEMBERS_TIMEOUT_MS, done, s);
}

static void
listed(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    if (etcd_members_answered(s, status, why, "list its members"))
        etcd_of(s)->next(s, json_object_get(answer, "members"));
}

void
etcd_members_list(struct sentinel *s, void (*next)(struct sentinel *s, const json_t *list))
{
    etcd_of(s)->next = next;
    etcd_members_request(s, "list", json_object(), listed);
}

bool
etcd_members_is_local(const struct etcd_cluster *e, const json_t *m)
{
    const char *url = json_string_value(json_array_get(json_object_get(m, "peerURLs"), 0));
    /* the sentinel may have died before it saved this new URL */
    char relayed[sizeof e->process.peer];
    snprintf(relayed, sizeof relayed, TRANSPORT_PEER_URL, e->process.name);
    return url && (strcmp(url, e->process.peer) == 0 || strcmp(url, relayed) == 0);
}

const json_t *
etcd_members_find_local(const struct etcd_cluster *e, const json_t *list)
{
    size_t i = 0;
    while (i < json_array_size(list) && !etcd_members_is_local(e, json_array_get(list, i)))
        i++;
    return json_array_get(list, i);
}
