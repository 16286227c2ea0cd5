/* server_state.c - see server_state.h. */
#include "sentinel/groups/server_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/owner.h"
#include "sentinel/groups/receipts.h"
#include "sentinel/groups/watch.h"
#include "sentinel/lines.h"
#include "sentinel/peer.h"

#define TIMEOUT_MS 3000
#define COMPLAIN_MS 10000 /* between log lines */
#define DIGITS 24
#define TOKEN_MOST (UINT64_MAX >> 2) /* a higher token is garbage, and would exhaust the range */

/* ---- the server's state ---------------------------------------------------------------------- */

/* A server of another shard may have this group's tokens by chance. It must get no lease, and is
 * not the primary here. */
static bool
is_foreign(const struct member *m, const char *state)
{
    const struct group *g = m->group;
    const struct node_hooks *hooks = g->sentinel->hooks;
    char name[GROUP_NAME_MAX + 1];
    lines_copy(state, "group", name, sizeof name);
    return hooks && name[0] && strcmp(name, g->name) != 0 &&
        !hooks->admits(g, m->at.ip, m->at.port);
}

static void
take_durability(struct server_state *o, const char *state)
{
    o->durability.persistence = (enum persistence)lines_number(state, "persistence");
    o->durability.write_quorum = (unsigned)lines_number(state, "write_quorum");
    o->restarted = lines_number(state, "restarted") != 0;
    o->shut_down = lines_number(state, "shut_down") != 0;
    o->stated = lines_number(state, "stated") != 0;
}

static void
take_in_sync(struct server_state *o, const char *state)
{
    lines_copy(state, "node", o->node, sizeof o->node);
    o->in_sync.wanted = lines_number(state, "in_sync_wanted") != 0;
    o->in_sync.has_nodes = lines_number(state, "in_sync_nodes") != 0;
    o->in_sync.received = lines_number(state, "in_sync_received") != 0;
    o->in_sync.version.token = lines_number(state, "in_sync_token");
    o->in_sync.version.revision = lines_number(state, "in_sync_revision");
}

bool
server_state_parse(struct member *m, const struct resp_value *v)
{
    struct server_state *o = &m->state;
    o->asked_ms = 0;
    if (v->type != RESP_BULK && v->type != RESP_VERBATIM)
        return false;
    if (is_foreign(m, v->text)) {
        *o = (struct server_state){.is_foreign = true};
        return false;
    }
    o->is_foreign = false;
    o->at_ms = clock_ms();
    o->token = lines_number(v->text, "token");
    o->primary_token = lines_number(v->text, "leads");
    o->last_primary_token = lines_number(v->text, "led");
    o->data = lines_number(v->text, "loading") ? SERVER_STATE_LOADING
                                               : lines_number(v->text, "data");
    /* 0.10.0 reports the offset of a log in a field of its own */
    o->offset = lines_number(v->text, "offset") ?: lines_number(v->text, "log_offset");
    o->written = lines_number(v->text, "written") ?: o->offset;
    o->complete = lines_number(v->text, "complete") != 0;
    o->from_files = lines_number(v->text, "from_files") != 0;
    o->restored = lines_number(v->text, "restored") != 0;
    o->ends = lines_number(v->text, "ends") != 0;
    m->votes = lines_number(v->text, "votes") != 0;
    m->stated = true;
    o->managed = lines_number(v->text, "managed") != 0;
    o->priority = (int64_t)lines_number(v->text, "priority");
    o->lease_ms = (int64_t)lines_number(v->text, "lease_ms");
    o->lasts_ms = (int64_t)lines_number(v->text, "lasts_ms");
    o->clock_ns = (int64_t)lines_number(v->text, "clock_ns");
    o->is_primary = strstr(v->text, "role:leader") != NULL;
    lines_copy(v->text, "engine", o->etcd, sizeof o->etcd);
    o->is_owned = o->etcd[0] && owner_has(m);
    o->silent_ms = (int64_t)lines_number(v->text, "silent_ms");
    lines_copy(v->text, "members", o->members, sizeof o->members);
    lines_copy(v->text, "engine_at", o->etcd_at, sizeof o->etcd_at);
    lines_copy(v->text, "known_as", o->known_as, sizeof o->known_as);
    lines_copy(v->text, "sentinels", o->sentinels, sizeof o->sentinels);
    m->leases_ms = (int64_t)lines_number(v->text, "leases_ms");
    take_durability(o, v->text);
    take_in_sync(o, v->text);
    memcpy(m->last_node, o->node, sizeof m->last_node);
    receipts_take(m, v->text, lease_has_begun(m->group));
    if (o->token > m->group->sentinel->epoch && o->token < TOKEN_MOST)
        m->group->sentinel->epoch = o->token; /* the next token must be higher */
    return true;
}

void
server_state_on_reply(void *arg, const struct resp_value *v)
{
    server_state_parse(arg, v);
}

void
server_state_on_reply_logged(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    int64_t now = clock_ms();
    if (server_state_parse(m, v) || v->type != RESP_ERROR ||
        now - m->state.complained_ms < COMPLAIN_MS)
        return;
    m->state.complained_ms = now; /* the command will be repeated */
    log_warning("%s rejected a command from this sentinel: %s", m->name, v->text);
}

/* The sentinel treats a server that refuses KVSTASH STATE as a redis-server, until it
 * reconnects. */
static void
stated(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    if (server_state_parse(m, v)) {
        if (m->group->record.leases && !m->state.managed)
            watch_request_info(m); /* failover_on_info then assigns its role */
        return;
    }
    m->state.asked_ms = clock_ms(); /* not again at once */
    if (v->type != RESP_ERROR)
        return;
    bool denied = strncmp(v->text, "NOPERM", 6) == 0;
    m->refuses_kvstash = denied || strstr(v->text, "unknown command");
    m->is_kvstash = !m->refuses_kvstash;
    m->votes = lines_number(m->info, "quorum_members") != 0; /* it needs no leases then */
    if (denied && !m->votes)
        log_warning("%s: %s; without the +kvstash permission its group has no leases, so an old "
                    "primary may keep serving after a failover",
            m->name, v->text);
}

/* ---- role commands --------------------------------------------------------------------------- */

/* While this sentinel reconfigures replicas, another one may add a server to the record, with a
 * higher token. A primary steps down if it first learns of that token from a replica. */
static uint64_t
command_token(const struct group *g, bool is_for_replica)
{
    const struct failover *c = &g->failover;
    bool early = is_for_replica && c->state == FAILOVER_RECONFIGURING &&
        group_current_primary(g)->state.primary_token < g->record.epoch;
    return early || c->state == FAILOVER_PROMISING || c->state == FAILOVER_PROMOTING
        ? c->epoch
        : g->record.epoch;
}

void
server_state_set_role(
    struct member *m, const char *role, const struct endpoint *primary, peer_answer *answer)
{
    const struct group *g = m->group;
    const char *name = group_name_for_servers(g);
    char token[DIGITS], port[DIGITS];
    snprintf(token, sizeof token, "%" PRIu64, command_token(g, primary != NULL));
    m->state.role_sent_ms = clock_ms();
    if (primary) {
        snprintf(port, sizeof port, "%d", primary->port);
        peer_ask(
            m->commands, answer, m, "KVSTASH", "ROLE", token, role, primary->ip, port, name, NULL);
    } else {
        peer_ask(m->commands, answer, m, "KVSTASH", "ROLE", token, role, name, NULL);
    }
}

void
server_state_fence(struct member *m, uint64_t token)
{
    char text[DIGITS];
    snprintf(text, sizeof text, "%" PRIu64, token);
    m->state.role_sent_ms = clock_ms();
    peer_ask(m->commands, server_state_on_reply_logged, m, "KVSTASH", "ROLE", text, "HOLD",
        group_name_for_servers(m->group), NULL);
}

void
server_state_set_in_sync(struct member *m, const struct record *r)
{
    const struct server_state *o = &m->state;
    char token[DIGITS], revision[DIGITS], awaited[IN_SYNC_TEXT], synced[IN_SYNC_TEXT];
    if (r->in_sync.count == 0 && !o->in_sync.has_nodes && !o->in_sync.wanted)
        return;
    snprintf(token, sizeof token, "%" PRIu64, r->epoch);
    snprintf(revision, sizeof revision, "%" PRId64, r->revision);
    peer_ask(m->commands, server_state_on_reply_logged, m, "KVSTASH", "IN-SYNC", token, revision,
        in_sync_write(&r->in_sync, IN_SYNC_AWAITED, awaited),
        in_sync_write(&r->in_sync, IN_SYNC_SYNCED, synced), m->group->name, NULL);
}

void
server_state_poll(struct member *m, int64_t period)
{
    struct server_state *o = &m->state;
    int64_t now = clock_ms();
    if (!m->is_kvstash || !m->commands || now - o->at_ms < period ||
        (o->asked_ms && now - o->asked_ms < TIMEOUT_MS))
        return;
    o->asked_ms = now;
    peer_ask(m->commands, stated, m, "KVSTASH", "STATE", NULL);
}
