/* grow_ask.c - requests to etcd's membership API, one at a time (grow_own.h). */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/grow_own.h"
#include "sentinel/engine/way.h"
#include "sentinel/need.h"

#define TOLD_MS 60000 /* then the log is told again what this sentinel waits for */

bool
grow_answered(struct sentinel *s, long status, const char *why, const char *what)
{
    struct engine *e = engine_of(s);
    e->busy = false;
    if (status == 200)
        return true;
    bool is_joining = strcmp(grow_joiner(e), s->id) == 0 && (!e->member || e->learner[0]);
    if (is_joining && (e->waits_for != what || clock_ms() - e->told_ms > TOLD_MS)) {
        e->waits_for = what;
        e->told_ms = clock_ms();
        log_notice("waiting to join the etcd cluster, which cannot %s yet: %s", what, why);
    } else {
        log_verbose("etcd cannot %s yet: %s", what, why);
    }
    return false;
}

void
grow_ask(struct sentinel *s, const char *what, json_t *question, http_done *done)
{
    struct engine *e = engine_of(s);
    char path[64];
    snprintf(path, sizeof path, "/v3/cluster/member/%s", what);
    e->busy = true;
    store_call(e->store, path, needed(question), GROW_TIMEOUT_MS, done, s);
}

static void
listed(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    if (grow_answered(s, status, why, "list its members"))
        engine_of(s)->next(s, json_object_get(answer, "members"));
}

void
grow_list(struct sentinel *s, void (*next)(struct sentinel *s, const json_t *list))
{
    engine_of(s)->next = next;
    grow_ask(s, "list", json_object(), listed);
}

bool
grow_is_own(const struct engine *e, const json_t *m)
{
    const char *url = json_string_value(json_array_get(json_object_get(m, "peerURLs"), 0));
    char relayed[sizeof e->etcd.peer]; /* it has got that, and this sentinel died before it knew */
    snprintf(relayed, sizeof relayed, WAY_PEER, e->etcd.name);
    return url && (strcmp(url, e->etcd.peer) == 0 || strcmp(url, relayed) == 0);
}

const json_t *
grow_own_in(const struct engine *e, const json_t *list)
{
    size_t i = 0;
    while (i < json_array_size(list) && !grow_is_own(e, json_array_get(list, i)))
        i++;
    return json_array_get(list, i);
}
