/* upstream_handshake.c - a replica's handshake: sends PING, AUTH, REPLCONF and PSYNC, and handles
 * the primary's replies.
 *
 * In a group, the replica also decides here whether it may replicate from that server
 * (primary_check.h).
 *
 * Process: replicator. Locks: CONFIG, to read parameters. Fails: ends the link with a reason
 * (upstream_link.h).
 */
#include "replication/replicator/upstream_link.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/version.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/lost_writes.h"
#include "replication/replicator/peer_request.h"
#include "runtime/config/config.h"
#include "runtime/lua/users_library.h"
#include "runtime/memory/cold.h"
#include "shm/alloc/shm_headroom.h"

static void
conf(struct upstream *l, const char *option, const char *value)
{
    peer_request_add(&l->link.out, (const char *const[]){"REPLCONF", option, value, NULL});
    l->confs++;
}

/* Valkey from 9.0 on copies fields that expire only to a replica that announces this version.
 * Other servers refuse the option, which does no harm. */
#define VALKEY_VERSION "9.0.0"

/* Queues all requests except PSYNC, which must wait for their replies. */
void
upstream_handshake_begin(struct upstream *l)
{
    static const char own_version[] = "kvstash-" KVSTASH_VERSION;
    struct engine *e = &l->r->engine;
    char ip[PARAM_TEXT_MAX], port[16], token[24], group[GROUP_ID_TEXT];
    config_read_text(e, PARAM_REPLICA_ANNOUNCE_IP, ip);
    snprintf(port, sizeof port, "%ld", (long)peer_request_own_port(e));
    l->lacks_version = false;
    l->check.group_id = 0;
    l->history.count = 0;
    peer_request_add(&l->link.out, (const char *const[]){"PING", NULL});
    l->logs_in = peer_request_auth(e, &l->link.out);
    l->confs = 0;
    conf(l, "listening-port", port);
    if (ip[0])
        conf(l, "ip-address", ip);
    peer_request_add(&l->link.out,
        (const char *const[]){"REPLCONF", "capa", "eof", "capa", "psync2", "capa",
            "kvstash-history", "capa", own_version, NULL});
    l->confs++;
    conf(l, "version", VALKEY_VERSION);
    const char *node = managed_shared(e->control)->awaited.node;
    if (e->cluster && in_sync_is_id(node))
        conf(l, "kvstash-node", node);
    unsigned common = l->confs;
    if (!l->copies) /* detects a server that was given its own address as the primary */
        conf(l, "kvstash-server", e->control->run_id);
    if (managed_on(e) && managed_shared(e->control)->group[0])
        conf(l, "kvstash-group", managed_shared(e->control)->group);
    if (votes_on(e)) {
        conf(l, "capa", "kvstash-ancestry");
        conf(l, "kvstash-member", votes_write_group(e, group));
    }
    if (votes_needs_lease(e)) { /* the last one: read_token reads its answer */
        snprintf(token, sizeof token, "%lu",
            (unsigned long)atomic_load(&votes_shared(e->control)->promised));
        conf(l, l->copies ? "kvstash-copy" : "kvstash-token", token);
    }
    l->own_confs = l->confs - common;
    l->line = LINE_PING;
}

/* ---- answers --------------------------------------------------------------------------------- */

static void
ask_for_stream(struct upstream *l, bool may_resume)
{
    char from[24];
    struct replica_ids ids;
    replica_ids(l->r->sh, &ids);
    bool knows = may_resume && atomic_load(&l->sh->data) == UPSTREAM_DATA_APPLIED &&
        atomic_load(&l->sh->needs_full_sync) == 0 && !atomic_load(&l->sh->lacks_db);
    snprintf(from, sizeof from, "%ld", knows ? (long)l->sh->applied + 1 : -1L);
    /* PSYNC FAILOVER promotes the peer */
    bool promotes = failover_state(l->r->sh) == FAILOVER_REPLICATES;
    peer_request_add(&l->link.out,
        (const char *const[]){
            "PSYNC", knows ? ids.id : "?", from, promotes ? "FAILOVER" : NULL, NULL});
    l->line = LINE_PSYNC;
    upstream_flush(l);
}

/* The reply to REPLCONF marks the end of the reply to INFO; a primary may refuse either. */
static void
ask_for_info(struct upstream *l, const char *section, enum line expected)
{
    peer_request_add(&l->link.out, (const char *const[]){"INFO", section, NULL});
    l->confs = 1;
    conf(l, "capa", "psync2");
    l->line = expected;
    upstream_flush(l);
}

/* Each of the two replies has one line that begins with its type. */
static bool
ends_info(struct upstream *l, const char *line)
{
    return strchr("$+-", line[0]) && --l->confs == 0;
}

/* A replica that is stuck for lack of memory first asks how much the primary uses. */
static void
ask_for_size_or_stream(struct upstream *l)
{
    if (oom_resync_is_stuck(&l->oom, l->sh->applied))
        ask_for_info(l, "memory", LINE_INFO);
    else
        ask_for_stream(l, true);
}

static void
take_size(struct upstream *l, const char *line)
{
    const struct engine *e = &l->r->engine;
    oom_resync_take_info(&l->oom, line);
    if (!ends_info(l, line))
        return;
    const uint64_t spans = shm_headroom_region_spans(e->region),
                   floor = shm_headroom_floor(e->region, SHM_RANK_CLIENT);
    const struct oom_resync_room room = {
        .capacity = spans > floor ? (spans - floor) * SHM_SPAN_BYTES : 0,
        .compresses = cold_is_asked(e->control),
        .primary_is_redis = atomic_load(&l->sh->from_redis)};
    const bool fits = oom_resync_data_fit(&l->oom, &room);
    if (fits)
        log_warning("the stream has found no memory twice at offset %lu, but the primary's data "
                    "fit here; requesting a full sync",
            (unsigned long)l->sh->applied);
    else if (oom_resync_is_newly_stuck(&l->oom))
        log_warning("the stream has found no memory twice at offset %lu; this replica keeps its "
                    "old data, because %s",
            (unsigned long)l->sh->applied,
            l->oom.used ? "the primary's may not fit: raise region-size"
                        : "the primary does not tell its size: allow INFO for masteruser");
    ask_for_stream(l, !fits);
}

/* Handles +CONTINUE, which may bring a new replication ID. */
static void
take_continue(struct upstream *l, const char *id)
{
    struct replica_ids ids;
    replica_ids(l->r->sh, &ids);
    while (*id == ' ')
        id++;
    if (strlen(id) == REPLICA_ID && strcmp(id, ids.id) != 0) {
        memcpy(ids.id2, ids.id, sizeof ids.id2);
        ids.second = l->sh->applied + 1;
        memcpy(ids.id, id, REPLICA_ID);
        downstream_close_all(l->r, "the replication ID changed");
        replica_truncate(l->r->sh, &l->r->stream); /* the primary may continue with other bytes */
        replica_set_ids(l->r->sh, &ids);
    }
    users_library_note_partial_sync(&l->r->engine);
    upstream_stream_begin(l);
}

/* A full sync begins. Could it replace data that exist nowhere else? */
static enum lost_writes_snapshot
needs_snapshot(struct upstream *l)
{
    const struct engine *e = &l->r->engine;
    if (votes_on(e) && (l->changed_group || votes_has_outside_data(e)))
        return LOST_SNAPSHOT_REQUIRED;
    if (l->copies && l->check.list.version.token != 0) /* the election found that member newer */
        return LOST_NO_SNAPSHOT;
    struct history_list copy = l->history;
    history_add(&copy, history_make_end(l->copy.ids.id, l->copy.offset, true));
    return lost_writes_save(l->r, &copy, l->check.common, l->check.common_db);
}

static void
take_psync(struct upstream *l, const char *line)
{
    char id[REPLICA_ID + 1];
    unsigned long offset;
    /* If the peer is already a primary, an earlier link promoted it and then broke. This server
     * must not become primary again. */
    bool refused = line[0] == '-' && !strstr(line, "can't be sent to a master");
    if (line[0] != '$')
        failover_end(&l->r->engine, refused, refused ? line : "this server is now a replica");
    if (sscanf(line, "+FULLRESYNC %40s %lu", id, &offset) == 2 && strlen(id) == REPLICA_ID) {
        l->copy = (struct upstream_copy){.ids.second = UINT64_MAX, .offset = offset};
        memcpy(l->copy.ids.id, id, sizeof id);
        memset(l->copy.ids.id2, '0', REPLICA_ID);
        l->keeps = needs_snapshot(l);
        upstream_set_state(l, UPSTREAM_SYNC);
    } else if (strncmp(line, "+CONTINUE", 9) == 0) {
        take_continue(l, line + 9);
    } else if (line[0] == '$') {
        upstream_sync_begin(l, line + 1);
    } else {
        upstream_fail(l, "unexpected reply to PSYNC: '%.200s'", line);
    }
}

static bool
take_list(struct upstream *l)
{
    const struct member_list *had = &l->r->members.list, *next = &l->check.list;
    l->changed_group |= had->version.token != 0 && next->version.token != 0 &&
        (had->id == 0 || had->id != next->id) && !member_list_is_related(had->text, next->text);
    return primary_check_take_list(&l->check, l->r);
}

/* A token from outside says nothing about this group's data. If it is higher than the primary's,
 * the next election would replace the group's keys with this server's. */
static void
note_outside_data(struct upstream *l)
{
    const struct votes_store s = token_store_handle(l->r);
    if (!votes_on(&l->r->engine) || !l->r->has_token || !data_token_is_outside(&s))
        return;
    l->changed_group = true;
    const struct primary_check *t = &l->check;
    if (!l->copies && t->whole != UINT64_MAX && t->list.version.token != 0)
        data_token_drop_outside(&s);
}

/* Reads the reply to the last REPLCONF. False: the link has ended. */
static bool
read_token(struct upstream *l, const char *line)
{
    if (!votes_needs_lease(&l->r->engine) || primary_check_read(&l->check, l->r, line))
        return true;
    if (strstr(line, MANAGED_OTHER_GROUP))
        upstream_fail(l,
            "it is not in this server's group: %.140s; if the group was renamed, run KVSTASH "
            "ROLE %lu free here",
            line + 1, (unsigned long)atomic_load(&votes_shared(l->r->engine.control)->promised));
    else if (managed_on(&l->r->engine))
        upstream_fail(l, "kvstash-sentinel does not manage it yet");
    else
        upstream_back_off(
            l, "it does not support voting, so it cannot be the primary of a quorum-members group");
    return false;
}

/* In a group that votes, or under sentinels: does this server accept the primary? If so, it stores
 * the primary's token on the disk before it acknowledges anything. */
static bool
take_token(struct upstream *l)
{
    struct primary_check *t = &l->check;
    const char *why;
    if (!votes_needs_lease(&l->r->engine))
        return true;
    note_outside_data(l);
    if (l->copies) {
        if (t->token != l->copies_token || t->whole < l->copies_end)
            upstream_fail(l, "it has lost data since the election started");
    } else if ((why = primary_check_refusal(t, l->r)) != NULL) {
        upstream_fail(l, "%s", why);
    } else if (!token_store_promise(l->r, t->token) || !take_list(l)) {
        upstream_back_off(l, "cannot save its election token or member list in kvstash.token");
    }
    if (l->link.fd >= 0)
        atomic_store(&votes_shared(l->r->engine.control)->next_ancestry, t->ancestry);
    return l->link.fd >= 0;
}

/* Only INFO tells 0.10.0 from older versions. */
static void
take_version(struct upstream *l, const char *line)
{
    static const char field[] = "kvstash_version:";
    if (strncmp(line, field, strlen(field)) == 0 && version_is_too_old(line + strlen(field)))
        upstream_fail(l, "it " VERSION_TOO_OLD);
    else if (ends_info(l, line) && take_token(l))
        ask_for_size_or_stream(l);
}

/* Finds out whether Redis writes the stream. Redis does not know REPLCONF kvstash-server, and a
 * kv-stash that relays Redis's stream reports that. */
static void
take_writer(struct upstream *l, const char *line)
{
    static const char passed_on[] = "+" REPLICA_FROM_REDIS;
    const bool is_passed_on = strncmp(line, passed_on, strlen(passed_on)) == 0;
    atomic_store(&l->sh->from_redis, strncmp(line, "-ERR", 4) == 0 || is_passed_on);
    l->lacks_version = line[0] == '+' && !strstr(line, " version=");
    if (strncmp(line, "+OK", 3) == 0)
        l->history = history_read(line + (is_passed_on ? strlen(passed_on) : 3));
}

/* Does the handshake go on after this error for PING? A cluster's primary that cannot save stays
 * the primary until a replica has caught up, and its token shows if it has been replaced. Elsewhere
 * such a server may be outdated: redis-sentinel does not demote it while it answers MISCONF. */
static bool
can_sync_despite(const struct upstream *l, const char *error)
{
    return strncmp(error, "-NOAUTH", 7) == 0 || strncmp(error, "-NOPERM", 7) == 0 ||
        strncmp(error, "-ERR operation not permitted", 28) == 0 ||
        (l->r->engine.cluster && strncmp(error, "-MISCONF", 8) == 0);
}

void
upstream_handshake_take(struct upstream *l, const char *line)
{
    bool refused = line[0] == '-';
    switch (l->line) {
    case LINE_PING:
        if (refused && !l->copies && !can_sync_despite(l, line))
            upstream_fail(l, "unexpected reply to PING: '%.200s'", line);
        else
            l->line = l->logs_in ? LINE_AUTH : LINE_CONF;
        break;
    case LINE_AUTH:
        if (refused)
            upstream_back_off(l, "it refuses masterauth: %.200s", line);
        else
            l->line = LINE_CONF;
        break;
    case LINE_CONF: /* an option that the primary does not know does no harm */
        if (l->confs == l->own_confs && !l->copies)
            take_writer(l, line);
        if (l->confs == 2 && !primary_check_read_group(&l->check, l->r, line))
            upstream_fail(l,
                "that address leads to a server of another group. To move this server to that "
                "group, start it with an empty directory");
        else if (--l->confs > 0 || !read_token(l, line))
            break;
        else if (l->lacks_version)
            ask_for_info(l, "server", LINE_VERSION);
        else if (take_token(l))
            ask_for_size_or_stream(l);
        break;
    case LINE_VERSION:
        take_version(l, line);
        break;
    case LINE_INFO:
        take_size(l, line);
        break;
    case LINE_PSYNC:
        take_psync(l, line);
        break;
    case LINE_COPY:
        break;
    }
}
