/* token_store.c - see token_store.h. */
#include "replication/replicator/token_store.h"

#include <errno.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "replication/replicator/candidate.h"
#include "replication/replicator/helper.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/upstream.h"
#include "replication/replicator/lost_writes.h"
#include "replication/replicator/role.h"
#include "runtime/server/order.h"
#include "shm/shm_crash.h"

static struct votes_sh *
votes_of(const struct replicator *r)
{
    return votes_shared(r->engine.control);
}

static struct managed_sh *
managed_of(const struct replicator *r)
{
    return managed_shared(r->engine.control);
}

static const struct token_file *
current_file(struct replicator *r)
{
    static const struct token_file nothing;
    r->has_token = r->has_token || helper_read_token(r->helper, &r->token);
    return r->has_token ? &r->token : &nothing;
}

/* Returns a copy of the file's content, for the caller to change. */
static struct token_file
stored(struct replicator *r)
{
    return *current_file(r);
}

static bool
write_file(void *replicator, const struct token_file *f)
{
    struct replicator *r = replicator;
    if (!helper_write_token(r->helper, f))
        return false;
    r->token = *f;
    r->has_token = true;
    r->token_fault_logged = false;
    return true;
}

static bool
store(struct replicator *r, const struct token_file *f)
{
    char dir[PARAM_TEXT_MAX];
    if (write_file(r, f))
        return true;
    if (r->token_fault_logged)
        return false;
    r->token_fault_logged = true;
    int error = errno;
    config_read_text(&r->engine, PARAM_DIR, dir);
    log_warning("%s/kvstash.token cannot be written: %s; check permissions and free disk space. "
                "Until then this server cannot vote or accept role changes from sentinels",
        dir, strerror(error));
    return false;
}

/* Copies from the file to the region whether sentinels manage this server, and in which group. */
static void
publish_managed(struct replicator *r, const struct token_file *f)
{
    struct managed_sh *m = managed_of(r);
    memcpy(m->group, f->group, sizeof m->group);
    atomic_store(&m->on, f->managed);
    atomic_store(&m->known, 1);
    SHM_POINT();
    atomic_store(&r->engine.control->managed, f->managed);
}

/* Loads this server's promise from the file, unless the region has it. False: the file cannot be
 * read; see errno. */
static bool
load_promise(struct replicator *r)
{
    struct votes_sh *v = votes_of(r);
    struct token_file f;
    if (atomic_load(&v->known))
        return true;
    if (!helper_read_token(r->helper, &f))
        return false;
    if (!atomic_load(&managed_of(r)->known))
        publish_managed(r, &f);
    atomic_store(&v->promised, f.promised);
    SHM_POINT();
    atomic_store(&v->known, 1);
    return true;
}

/* ---- durability across a power cut ----------------------------------------------------------- */

enum { FSYNC_ALWAYS = 1 }; /* index of "always" among the values of appendfsync */

bool
token_store_is_durable(const struct replicator *r)
{
    const struct engine *e = &r->engine;
    return config_requires_log(&e->control->config.live) &&
        config_number(e, PARAM_APPENDFSYNC) == FSYNC_ALWAYS &&
        atomic_load(&e->control->persist.aof_state) == PERSIST_AOF_ON;
}

bool
token_store_clear_end(struct replicator *r)
{
    struct token_file f = stored(r);
    if (f.end.next == 0)
        return true;
    f.end = (struct token_end){0};
    return store(r, &f);
}

void
token_store_note_full_sync(struct replicator *r)
{
    struct token_file f = stored(r);
    if (f.copied || !r->has_token)
        return;
    f.copied = true;
    store(r, &f);
}

static struct token_end
end_of(const struct replicator *r, uint64_t next, uint64_t offset)
{
    struct token_end end = {
        .next = next, .offset = offset, .region = r->engine.region->header->hash_seed};
    struct replica_ids ids;
    replica_ids(r->sh, &ids);
    memcpy(end.id, ids.id, sizeof end.id);
    return end;
}

/* A server that starts with exactly these log records resumes the stream at this offset. So the two
 * must match, or it would run the commands of a later record twice. Keepalives add no record, so
 * they do not change the file: after a start the server receives them again. */
bool
token_store_save_end(struct replicator *r, const struct fsync_offset *s)
{
    struct token_file f = stored(r);
    struct replica_ids ids;
    replica_ids(r->sh, &ids);
    bool same = strcmp(f.end.id, ids.id) == 0;
    if (s->offset == 0 || (same && (f.end.offset >= s->offset || f.end.next == s->next)))
        return true;
    f.end = end_of(r, s->next, s->offset);
    f.end.has_db = true;
    f.end.db = (uint32_t)s->db;
    return store(r, &f);
}

static void
publish_list(struct replicator *r, const struct member_list *list)
{
    config_enter(&r->engine);
    votes_of(r)->list = *list;
    config_leave(&r->engine);
}

bool
token_store_save_list(struct replicator *r, const struct member_list *list)
{
    struct token_file f = stored(r);
    if (f.list.version.token == 0 && list->version.token == 0)
        return true;
    f.list = *list;
    if (!r->has_token || !store(r, &f))
        return false;
    SHM_POINT();
    publish_list(r, list);
    return true;
}

void
token_store_watch(struct replicator *r)
{
    const struct votes_sh *v = votes_of(r);
    uint64_t primary_token = atomic_load(&v->primary_token);
    struct token_file f = stored(r);
    if (!token_store_is_durable(r)) {
        token_store_clear_end(r);
        return;
    }
    if (!votes_on(&r->engine) || primary_token == 0 || atomic_load(&v->data) != primary_token ||
        f.end.next != 0)
        return;
    /* Read ticket and offset together: a server that starts with exactly these log records has the
     * stream up to this offset. It cannot resume there, as only the persister knows the database. */
    struct shm_stream_place place = shm_stream_place(&r->sh->stream);
    if (place.mark == UINT64_MAX) /* the persister does not write the stream yet */
        return;
    f.end = end_of(r, place.mark + 1, place.end);
    write_file(r, &f);
}

/* If the file cannot be written, the ID lasts as long as the region. The file's former ID does no
 * harm: the primary acknowledges no write until that one has left the list. */
void
token_store_renew_node_id(struct replicator *r)
{
    if (r->engine.cluster || !managed_on(&r->engine))
        return;
    struct token_file f = stored(r);
    replica_draw_id(f.node);
    memcpy(managed_of(r)->awaited.node, f.node, sizeof f.node);
    if (r->has_token)
        write_file(r, &f);
}

static void
ensure_node_id(struct replicator *r)
{
    if (!in_sync_is_id(managed_of(r)->awaited.node))
        token_store_renew_node_id(r);
}

/* Outside a group the data change without a token, so the stored token becomes invalid. That of a
 * restored backup stays: it counts when sentinels begin to manage the server. */
static void
forget_data(struct replicator *r)
{
    if (votes_needs_lease(&r->engine) || stored(r).data == 0 || stored(r).restored)
        return;
    struct token_file f = stored(r);
    f.data = f.from = f.last_primary_token = 0;
    write_file(r, &f);
}

void
token_store_open(struct replicator *r)
{
    struct votes_sh *v = votes_of(r);
    char dir[PARAM_TEXT_MAX];
    if (atomic_load(&v->acked_ns) == 0) /* not known: it may have been a moment ago */
        atomic_store(&v->acked_ns, clock_boot_ns());
    if (load_promise(r)) {
        const struct token_file f = stored(r);
        publish_list(r, &f.list); /* the previous replicator may have died before this step */
        forget_data(r);
        ensure_node_id(r);
        token_store_clear_end(r);
        return;
    }
    int error = errno;
    config_read_text(&r->engine, PARAM_DIR, dir);
    log_warning("%s/kvstash.token cannot be read: %s; this server cannot vote without it. Check "
                "its permissions; if it is damaged, delete it while another server is the primary",
        dir, strerror(error));
}

bool
token_store_promise(struct replicator *r, uint64_t token)
{
    struct votes_sh *v = votes_of(r);
    if (!load_promise(r))
        return false;
    if (token <= atomic_load(&v->promised))
        return true;
    struct token_file f = stored(r);
    f.promised = token;
    f.managed = atomic_load(&managed_of(r)->on);
    memcpy(f.group, managed_of(r)->group, sizeof f.group);
    if (!store(r, &f))
        return false;
    SHM_POINT();
    atomic_store(&v->promised, token);
    return true;
}

/* A shard without a primary still lists a node as in sync that has left it. If that node returns,
 * it has the data of another shard, or none. It may also still load a full sync from there.
 * Under sentinels it returns with a new ID. */
static void
enter_shard(struct replicator *r)
{
    const struct votes_store s = token_store_handle(r);
    /* a shard follows its primary's setting, whatever this node has */
    const bool had_list = atomic_load(&managed_of(r)->awaited.now) != 0;
    if (!r->engine.cluster || (!had_list && !quorum_wants_list(&r->engine)))
        return;
    r->sh->upstream.copy.token = 0;
    r->sh->upstream.copy.whole = false;
    if (data_token_is_outside(&s))
        data_token_drop_outside(&s);
}

/* Stores a promise for a sentinel's token, and turns management on or off. False: the server has
 * promised a higher token, or cannot read or write the file. */
static bool
manage(struct replicator *r, const struct managed_order *by, bool on)
{
    struct votes_sh *v = votes_of(r);
    const struct managed_sh *m = managed_of(r);
    if (!load_promise(r) || by->token < atomic_load(&v->promised))
        return false;
    if (on && !atomic_load(&m->on))
        enter_shard(r);
    struct token_file f = {0}; /* outside a group the data have no token */
    if (on)
        f = stored(r);
    f.promised = by->token;
    f.managed = on;
    memcpy(f.group, by->group, on ? sizeof f.group : 0);
    if (by->token == atomic_load(&v->promised) && atomic_load(&m->on) == on &&
        strcmp(f.group, m->group) == 0)
        return true;
    if (!store(r, &f))
        return false;
    SHM_POINT();
    if (r->engine.cluster && atomic_load(&m->on) && strcmp(f.group, m->group) != 0)
        lost_writes_leave_shard(r);
    if (on && !atomic_load(&m->on))
        log_notice("kvstash-sentinel now manages this server's role");
    atomic_store(&v->promised, by->token);
    publish_managed(r, &f);
    ensure_node_id(r);
    return true;
}

bool
token_store_accept_order(struct replicator *r, const struct managed_order *by)
{
    if (by->token == 0)
        return !managed_on(&r->engine);
    return !votes_on(&r->engine) && manage(r, by, true);
}

struct votes_store
token_store_handle(struct replicator *r)
{
    return (struct votes_store){.sh = votes_of(r),
        .file = current_file(r),
        .offset = replica_role(r->sh).host[0] ? r->sh->upstream.applied : replica_offset(r->sh),
        .write = write_file,
        .arg = r};
}

void
token_store_drop_backup(struct replicator *r)
{
    const struct votes_store s = token_store_handle(r);
    if (data_token_backup(&s) == 0)
        return;
    data_token_drop_backup(&s);
    if (r->engine.cluster) {
        log_warning("the backup restored here will be replaced by the primary's data, because this "
                    "node is a replica now. To send the backup's keys to the nodes that serve "
                    "their slots, run kvstash-cli import --cluster --replace");
        return;
    }
    log_warning("the backup restored here will be replaced by the data of the group's primary. To "
                "restore it, run kvstash-cli restore");
}

/* Makes a primary stop serving clients, so that another server can be promoted. False: not done
 * yet. */
static bool
has_stepped_down(struct replicator *r)
{
    return replica_role(r->sh).host[0] || (upstream_settle(r->upstream) && role_step_down(r));
}

/* Closes all replication links, so that a primary with a lower token gets no more acknowledgements,
 * and replicas get no more data. */
static void
close_links(struct replicator *r)
{
    if (replica_role(r->sh).host[0])
        upstream_reconnect(r->upstream);
    downstream_close_all(r, "this server has voted for another candidate");
}

/* Stores what sentinels will want to read back (KVSTASH ENGINE, GROUP). If the write fails, they
 * use the copies on the other servers. */
static void
save_group_memory(struct replicator *r)
{
    struct managed_sh *m = managed_of(r);
    uint64_t told = atomic_load(&m->told);
    if (told == r->memory_told || !votes_needs_lease(&r->engine) || !load_promise(r))
        return;
    struct token_file f = stored(r);
    config_enter(&r->engine);
    const struct token_memory now = managed_memory(m);
    config_leave(&r->engine);
    r->memory_told = told;
    if (token_memory_is_same(&now, &f.memory))
        return;
    f.memory = now;
    write_file(r, &f);
}

/* Makes the promise that a candidate has asked for. False: it could not be stored. */
static bool
vote_for_candidate(struct replicator *r)
{
    struct votes_sh *v = votes_of(r);
    uint64_t token = atomic_load(&v->asked);
    bool yields = promise_yields(v);
    close_links(r);
    bool stored = token_store_promise(r, token);
    candidate_vote(r->candidate, yields);
    return stored;
}

/* Returns control of the role to the administrator. A primary continues without a token. */
static bool
end_management(struct replicator *r, const struct managed_order *by)
{
    if (!manage(r, by, false))
        return false;
    managed_unbind_etcd(&r->engine);
    awaited_forget(&r->engine);
    atomic_store(&votes_of(r)->last_primary_token,
        0); /* its next group's last primary may have the same token */
    atomic_store(&votes_of(r)->primary_token, 0);
    atomic_store(&votes_of(r)->began, 0);
    log_notice("kvstash-sentinel no longer manages this server");
    return true;
}

/* Handles a sentinel's order to make a promise, or to end management. False: not done yet. */
static bool
obey_sentinel(struct replicator *r, struct order_sh *o)
{
    struct managed_sh *m = managed_of(r);
    config_enter(&r->engine);
    const struct order_last last = order_last(o);
    const struct managed_order by = m->hold;
    config_leave(&r->engine);
    if (last.what == MANAGED_FREES) {
        order_answer(o, last.number, !end_management(r, &by));
        return true;
    }
    if (upstream_is_ahead(r->upstream))
        return false;
    bool news = by.token > atomic_load(&votes_of(r)->promised), stored = manage(r, &by, true);
    if (stored && news) {
        atomic_store(&m->held, by.token);
        close_links(r);
        upstream_await_order(r->upstream);
    }
    /* A primary with this token got the order before its promotion, so this is a duplicate. */
    if (stored && atomic_load(&votes_of(r)->primary_token) != by.token && !has_stepped_down(r))
        return false;
    order_answer(o, last.number, !stored);
    return true;
}

/* A backup's token is meant for sentinels. Among members that vote it would outrank newer data. */
static void
drop_backup_token(struct replicator *r)
{
    if (!r->has_token || !r->token.restored || !votes_on(&r->engine) ||
        atomic_load(&votes_of(r)->primary_token) != 0)
        return;
    const struct votes_store s = token_store_handle(r);
    data_token_drop_backup(&s);
    if (!r->token.restored) /* else the next turn tries again */
        log_warning("this server has restored a backup without quorum-members, or with an older "
                    "version: its keys can found a group, but do not replace a group's data. For "
                    "that, run kvstash-cli restore");
}

bool
token_store_turn(struct replicator *r)
{
    const struct votes_sh *v = votes_of(r);
    struct order_sh *o = order_of(r->engine.control, ORDER_HOLD);
    uint64_t primary_token = atomic_load(&v->primary_token);
    save_group_memory(r);
    drop_backup_token(r);
    bool ordered = order_is_open(o);
    if (ordered && !votes_on(&r->engine))
        return !obey_sentinel(r, o);
    bool ends = promise_is_deposed(v) ||
        (managed_on(&r->engine) && lease_state_expire(votes_of(r), clock_boot_ns()));
    if (!ordered && !ends)
        return false;
    if (primary_token != 0 && !(upstream_settle(r->upstream) && role_step_down(r)))
        return true;
    if (ordered) {
        struct order_last last = order_last(o);
        order_answer(o, last.number, !vote_for_candidate(r));
    }
    return false;
}
