/* replica_info.c - see replica_info.h. */
#include "replication/replica/replica_info.h"

#include <stdio.h>
#include <string.h>

#include "runtime/acl/acl_users.h"
#include "lib/base/clock.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "shm/tx/shm_mode.h"

/* ---- fields of a replica --------------------------------------------------------------------- */

static void
put_full_sync(struct buf *text, const struct upstream_sh *l)
{
    uint64_t all = atomic_load(&l->copy_bytes), read = atomic_load(&l->copy_read);
    buf_printf(text, "master_sync_total_bytes:%lu\r\nmaster_sync_read_bytes:%lu\r\n",
        (unsigned long)all, (unsigned long)read);
    buf_printf(text, "master_sync_left_bytes:%ld\r\nmaster_sync_perc:%.2f\r\n",
        all ? (long)(all - read) : -1L, all ? 100.0 * (double)read / (double)all : 0.0);
    buf_printf(text, "master_sync_last_io_seconds_ago:%ld\r\n",
        (long)((clock_ms() - atomic_load(&l->heard_ms)) / 1000));
}

/* The step of the full sync, and how far that step is. */
static void
put_phase(struct buf *text, const struct upstream_sh *l, const struct loading_sh *loading)
{
    const uint32_t phase = atomic_load(&loading->phase);
    const uint64_t all = atomic_load(&l->copy_bytes), read = atomic_load(&l->copy_read);
    const char *name = "transfer";
    double percent = all ? 100.0 * (double)read / (double)all : 0.0;
    if (phase == LOADING_CHECKS || phase == LOADING_RUNS ||
        atomic_load(&l->data) == UPSTREAM_DATA_COPIED) {
        name = phase == LOADING_CHECKS ? "check" : "load";
        percent = loading_progress(loading).percent;
    }
    buf_printf(text, "master_sync_phase:%s\r\nmaster_sync_phase_perc:%.2f\r\n", name, percent);
}

enum upstream_state
replica_info_link(const struct upstream_sh *l)
{
    const enum upstream_state state = atomic_load(&l->state);
    return state == UPSTREAM_CONNECTED && atomic_load(&l->down_ms) != 0 ? UPSTREAM_CONNECT : state;
}

static void
put_upstream(const struct engine *e, struct buf *text, const struct replica_sh *r,
    const struct replica_role *role)
{
    const struct upstream_sh *l = &r->upstream;
    uint32_t state = replica_info_link(l);
    int64_t down_ms = atomic_load(&l->down_ms);
    bool up = state == UPSTREAM_CONNECTED;
    const char *fault = l->fault[atomic_load(&l->fault_now) % 2];
    buf_printf(text, "role:slave\r\nmaster_host:%s\r\nmaster_port:%u\r\nmaster_link_status:%s\r\n",
        role->host, role->port, up ? "up" : "down");
    buf_printf(text, "master_last_io_seconds_ago:%ld\r\nmaster_sync_in_progress:%d\r\n",
        up ? (long)((clock_ms() - atomic_load(&l->heard_ms)) / 1000) : -1L, state == UPSTREAM_SYNC);
    buf_printf(text, "slave_read_repl_offset:%lu\r\nslave_repl_offset:%lu\r\n",
        (unsigned long)replica_offset(r), (unsigned long)l->applied);
    buf_printf(text, "replica_full_sync_buffer_size:%lu\r\nreplica_full_sync_buffer_peak:%lu\r\n",
        (unsigned long)atomic_load(&l->spooled), (unsigned long)atomic_load(&l->spooled_peak));
    if (state == UPSTREAM_SYNC) {
        put_full_sync(text, l);
        put_phase(text, l, &e->control->loading);
    }
    if (!up)
        buf_printf(text, "master_link_down_since_seconds:%ld\r\n",
            down_ms ? (long)((clock_ms() - down_ms) / 1000) : -1L);
    if (!up && fault[0])
        buf_printf(text, "master_link_error:%.*s\r\n", (int)UPSTREAM_FAULT - 1, fault);
    buf_printf(text, "replica_divergences:%lu\r\n", (unsigned long)atomic_load(&l->divergences));
    buf_printf(text, "slave_priority:%ld\r\nslave_read_only:%d\r\nreplica_announced:%d\r\n",
        (long)votes_priority(e), config_yes(e, PARAM_REPLICA_READ_ONLY),
        config_yes(e, PARAM_REPLICA_ANNOUNCED));
}

/* ---- fields of every server ------------------------------------------------------------------ */

static void
put_replicas(const struct engine *e, struct buf *text, const struct replica_sh *r)
{
    int64_t lag_ms = config_number(e, PARAM_MIN_REPLICAS_MAX_LAG) * 1000;
    unsigned n = 0;
    buf_printf(text, "connected_slaves:%u\r\n", replica_count_connected(r));
    if (config_number(e, PARAM_MIN_REPLICAS_TO_WRITE) != 0 && lag_ms != 0)
        buf_printf(text, "min_slaves_good_slaves:%u\r\n",
            replica_count(r, REPLICA_ACKED_SINCE, (uint64_t)(clock_ms() - lag_ms)));
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        uint32_t state = atomic_load(&f->state);
        if (state != DOWNSTREAM_NONE)
            buf_printf(text, "slave%u:ip=%s,port=%u,state=%s,offset=%lu,lag=%ld\r\n", n++, f->ip,
                f->port, downstream_state_name(state), (unsigned long)atomic_load(&f->acked),
                (long)((clock_ms() - atomic_load(&f->acked_ms)) / 1000));
    }
}

static void
put_managed(const struct engine *e, struct buf *text)
{
    const struct votes_sh *v = votes_shared(e->control);
    int64_t left_ns = atomic_load(&v->lease_ns) - clock_boot_ns();
    buf_printf(text, "sentinel_group:%s\r\nsentinel_token:%lu\r\nsentinel_lease_ms:%ld\r\n",
        managed_shared(e->control)->group, (unsigned long)atomic_load(&v->promised),
        atomic_load(&v->primary_token) != 0 && left_ns > 0 ? (long)(left_ns / 1000000) : 0L);
}

/* Members have the same passwords, and each also asks itself for its vote. A member that could not
 * log in again keeps its existing connections, but would be useless once the primary fails. */
static bool
can_log_in(struct engine *e)
{
    char name[PARAM_TEXT_MAX], password[PARAM_TEXT_MAX];
    config_read_login(e, name, password);
    if (!password[0])
        return acl_users_are_open(e);
    const char *who = name[0] ? name : ACL_DEFAULT;
    struct acl_user *u = acl_users_take(e, who, strlen(who));
    bool can = u && !(u->flags & ACL_USER_OFF) &&
        ((u->flags & ACL_USER_NOPASS) || acl_user_has_password(u, password, strlen(password)));
    acl_users_drop(e, u);
    explicit_bzero(password, sizeof password);
    return can;
}

/* Reports which members are missing, and whether confirmed writes may be lost. */
static void
put_votes(struct engine *e, struct buf *text)
{
    const struct votes_sh *v = votes_shared(e->control);
    char why[VOTES_WHY];
    votes_read_why(e, why);
    if (!can_log_in(e))
        snprintf(why, sizeof why, /* sentinels know it by its first word (server_stats.c) */
            "masterauth does not match this server's own password, so the next primary will reject "
            "it: set it to the password shared by all servers of the group");
    bool answers = atomic_load(&v->primary_token) != 0 && votes_has_lease(e);
    buf_printf(text, "quorum_answers:%d\r\nquorum_may_lack_writes:%d\r\nquorum_fault:%s\r\n",
        answers, atomic_load(&v->lacks) != 0, why);
    struct member_list list;
    votes_list(e, &list);
    char desired[PARAM_TEXT_MAX];
    config_read_text(e, PARAM_QUORUM_MEMBERS, desired);
    buf_printf(text, "quorum_list:%s\r\nquorum_configured:%s\r\nquorum_group_id:%016lx\r\n",
        list.text, desired, (unsigned long)list.id);
}

static void
put_stream(struct engine *e, struct buf *text, const struct replica_sh *r)
{
    static const char *const failovers[] = {[FAILOVER_NONE] = "no-failover",
        [FAILOVER_WAITS] = "waiting-for-sync",
        [FAILOVER_REPLICATES] = "failover-in-progress"};
    struct replica_ids ids;
    uint64_t end = replica_offset(r), first = atomic_load(&r->stream.first);
    /* a client that sees the primary's offset on a replica must be able to read those writes
     * there */
    uint64_t applied = replica_has_data(r) ? r->upstream.applied : 0;
    uint64_t reported = shm_mode_role(e->region) == SHM_ROLE_REPLICA ? applied : end;
    bool kept = replica_has_backlog(r);
    replica_ids(r, &ids);
    buf_printf(text, "master_failover_state:%s\r\nmaster_replid:%s\r\nmaster_replid2:%s\r\n",
        failovers[failover_state(r)], ids.id, ids.id2);
    buf_printf(text, "master_repl_offset:%lu\r\nsecond_repl_offset:%ld\r\n",
        (unsigned long)reported, (long)ids.second);
    if (votes_on(e))
        buf_printf(text, "quorum_members:%u\r\nquorum_token:%lu\r\nquorum_leads:%d\r\n",
            atomic_load(&e->control->members),
            (unsigned long)atomic_load(&votes_shared(e->control)->promised),
            atomic_load(&votes_shared(e->control)->primary_token) != 0);
    if (votes_on(e))
        put_votes(e, text);
    if (votes_needs_lease(e))
        buf_printf(text, "lost_writes:%lu\r\n",
            (unsigned long)atomic_load(&votes_shared(e->control)->lost));
    if (managed_on(e))
        put_managed(e, text);
    if (config_yes(e, PARAM_REPL_BACKPRESSURE))
        buf_printf(text, "repl_backpressure_ms:%lu\r\n",
            (unsigned long)(atomic_load(&r->throttled_ns) / 1000000));
    buf_printf(text, "repl_backlog_active:%d\r\nrepl_backlog_size:%ld\r\n", kept,
        (long)config_number(e, PARAM_REPL_BACKLOG_SIZE));
    buf_printf(text, "repl_backlog_first_byte_offset:%lu\r\nrepl_backlog_histlen:%lu\r\n",
        kept ? (unsigned long)first + 1 : 0,
        kept && end > first ? (unsigned long)(end - first) : 0);
}

bool
replica_info_wait(struct cmd *c)
{
    const struct replica_sh *r = replica_shared(c->engine->control);
    struct session *s = c->session;
    if (c->inside)
        return true;
    if (!s->awaits)
        s->awaits = atomic_load(&c->engine->region->header->ticket);
    c->again = !replica_is_written(r, s->awaits);
    if (!c->again)
        s->awaits = 0;
    return !c->again;
}

struct replica_role
replica_reported_role(const struct engine *e)
{
    const struct replica_role role = replica_role(replica_shared(e->control));
    bool begins = !role.host[0] && shm_mode_role(e->region) == SHM_ROLE_REPLICA;
    return begins ? votes_alone : role;
}

void
replica_info(struct engine *e, struct buf *text)
{
    const struct replica_sh *r = replica_shared(e->control);
    const struct replica_role role = replica_reported_role(e);
    if (role.host[0])
        put_upstream(e, text, r, &role);
    else
        buf_append_str(text, "role:master\r\n");
    put_replicas(e, text, r);
    put_stream(e, text, r);
}
