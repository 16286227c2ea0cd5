/* other_versions.c - see other_versions.h. */
#include "sentinel/groups/other_versions.h"

#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/version.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
#include "sentinel/peer.h"

#define ASK_AGAIN_MS 10000

static void
end_request(struct other_sentinel *o)
{
    peer_close(o->asked);
    o->asked = NULL;
}

static void
note_version(struct other_sentinel *o, const char *version)
{
    o->has_version = true;
    o->is_too_old = version && version_is_too_old(version);
    if (o->is_too_old)
        log_warning(
            "this sentinel runs no failover beside the sentinel at %s:%d, which " VERSION_TOO_OLD,
            o->at.host, o->at.port);
    end_request(o);
}

static void
check_heartbeat(struct other_sentinel *o)
{
    if (strcmp(o->run_id, o->checked_run_id) != 0) {
        memcpy(o->checked_run_id, o->run_id, sizeof o->run_id);
        o->has_version = o->is_too_old = false;
        o->asked_ms = 0;
        end_request(o);
    }
    if (o->version[0] && !o->has_version)
        note_version(o, o->version);
}

static void
take_info(void *arg, const struct resp_value *v)
{
    size_t len;
    note_version(arg, v->type == RESP_BULK ? lines_value(v->text, "kvstash_version", &len) : NULL);
}

static void
lose_request(void *arg, const char *why)
{
    (void)why;
    end_request(arg);
}

void
other_versions_turn(struct sentinel *s)
{
    for (struct other_sentinel *o = s->others; o; o = o->next) {
        check_heartbeat(o);
        if (o->has_version || !consensus_is_alive(s, o) ||
            (o->asked_ms && clock_ms() - o->asked_ms < ASK_AGAIN_MS))
            continue;
        end_request(o);
        o->asked_ms = clock_ms();
        o->asked = etcd_discovery_connect(
            s, &o->at, &(struct peer_callbacks){.lost = lose_request, .arg = o});
        peer_ask(o->asked, take_info, o, "INFO", "server", NULL);
    }
}

static bool
runs_previous(const struct member *m)
{
    size_t len;
    const char *version = lines_value(m->info, "kvstash_version", &len);
    return version && strverscmp(version, KVSTASH_VERSION) < 0;
}

/* A successor may be old until it has answered INFO, or counts as down. */
static bool
delays_first_list(const struct member *m)
{
    const bool is_listed = member_is_in(m->group->record.members, m);
    if (runs_previous(m))
        return !m->down || is_listed;
    return is_listed && !m->down && !m->denial[0] && (!m->commands || m->asked_ms);
}

/* The sentinel that began the list may have a newer INFO than this one. */
static bool
ends_list(const struct member *m)
{
    return runs_previous(m) && m->commands && m->info_ms >= m->commands_ms && !m->asked_ms;
}

/* A silent server or sentinel delays the first list, but ends none: what it last said may be of any
 * age. An agent has the version of its server. During a failover, g->primary may be a replica. */
bool
other_versions_has_previous(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    const bool has_list = g->record.in_sync.count > 0;
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m != group_current_primary(g) && (has_list ? ends_list(m) : delays_first_list(m)))
            return true;
    for (const struct other_sentinel *o = s->others; o && !s->hooks; o = o->next)
        if (o->run_id[0] && !o->version[0] && other_watches(o, g->name) &&
            (has_list ? consensus_is_alive(s, o) : !o->down))
            return true;
    return false;
}
