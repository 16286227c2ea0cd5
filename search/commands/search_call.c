/* search_call.c - see search_call.h. */
#include "search/commands/search_call.h"

#include "lib/base/clock.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/replay.h"
#include "runtime/long/exec_threshold.h"
#include "runtime/server/order.h"
#include "search/commands/search_cluster.h"
#include "search/commands/search_fanout.h"
#include "search/store/search_changes.h"
#include "search/store/search_graph.h"
#include "search/store/search_key.h"
#include "search/store/search_upkeep.h"
#include "shm/tx/shm_gate.h"
#include "shm/alloc/shm_headroom.h"

#define UNLOCKED_TRIES 2
#define STALE_TRIES 3 /* for one batch: another process may publish keys of its shards first */
/* A command that has done much would lose it if it ran again, so it waits longer for a lock. */
#define LONG_PATIENCE_US 100000u
#define SAME_WAIT_NS 10000000000LL    /* a parked command comes again far sooner */
#define STALLED_WALK_NS 10000000000LL /* as long as a write waits for memory */
#define SHUTDOWN_PATIENCE_NS 500000000LL

static bool
holds_shards(const struct search_call *call)
{
    return call->cmd->tx->nlocked > 0;
}

/* The index has changed. Exec undoes the command and runs it again, as it does for a busy lock. */
static bool
come_again(struct search_call *call)
{
    if (call->cmd->tx->want == SHM_WANT_NOTHING)
        call->cmd->tx->want = SHM_WANT_LOCK;
    return ft_fail_owner(&call->work);
}

struct ft_settings
search_call_settings(const struct search_call *call)
{
    const struct engine *e = call->cmd->engine;
    if (call->part) {
        struct ft_settings settings = call->asked.settings;
        settings.profile = call->profile;
        return settings;
    }
    /* A limit of -1 becomes the largest number. */
    return (struct ft_settings){.dialect = (unsigned)config_number(e, PARAM_SEARCH_DEFAULT_DIALECT),
        .scorer = (unsigned)config_number(e, PARAM_SEARCH_DEFAULT_SCORER),
        .prefix_min = (uint64_t)config_number(e, PARAM_SEARCH_MIN_PREFIX),
        .expansions_max = (uint64_t)config_number(e, PARAM_SEARCH_MAX_PREFIX_EXPANSIONS),
        .search_rows_max = (uint64_t)config_number(e, PARAM_SEARCH_MAX_SEARCH_RESULTS),
        .aggregate_rows_max = (uint64_t)config_number(e, PARAM_SEARCH_MAX_AGGREGATE_RESULTS),
        .profile = call->profile};
}

/* ---- steps and time ---- */

static bool
is_over(const struct search_call *call)
{
    if (call->timeout_ms == 0 || (clock_ns() - call->began_ns) / 1000000 < call->timeout_ms)
        return false;
    atomic_fetch_add(&search_shared(call->cmd->engine)->timeouts, 1);
    return true;
}

/* The server's end waits for each command, and a query may have no time-out. */
static bool
holds_up_shutdown(const struct search_call *call)
{
    return order_is_open(order_of(call->cmd->engine->control, ORDER_SHUTDOWN)) &&
        clock_ns() - call->began_ns > SHUTDOWN_PATIENCE_NS && !replay_is(call->cmd);
}

static bool
search_call_report(void *arg, uint64_t steps)
{
    struct search_call *call = arg;
    struct cmd *c = call->cmd;
    if (!cmd_step(c, steps / SEARCH_STEPS_A_MICROSECOND))
        return false;
    if (!holds_shards(call) && !shm_gate_is_open(c->engine->region)) {
        c->tx->want = SHM_WANT_LOCK; /* a load waits for the view's pin */
        return false;
    }
    if (holds_up_shutdown(call))
        return ft_fail(&call->work, "ERR the search was stopped: the server is shutting down");
    return !is_over(call) || ft_fail(&call->work, "Timeout limit was reached");
}

/* ---- locks ---- */

static bool
check_index(struct search_call *call, unsigned held_shard)
{
    return (search_catalog_refresh(call->cmd->engine, held_shard) && call->index->sh) ||
        come_again(call);
}

bool
search_call_lock(struct search_call *call, const struct search_shards *set, bool *taken)
{
    struct engine *e = call->cmd->engine;
    const uint32_t patience_us = e->exec.patience_us;
    const bool is_long = call->cmd->steps >= EXEC_LONG_ELEMENTS;
    *taken = !holds_shards(call);
    if (!*taken)
        return true;
    e->exec.patience_us = is_long ? LONG_PATIENCE_US : patience_us;
    if (!search_lock(e, set))
        return ft_fail_owner(&call->work);
    e->exec.patience_us = patience_us;
    if (!call->index || check_index(call, e->tx.locked[0]))
        return true;
    search_unlock(e);
    return false;
}

void
search_call_unlock(struct search_call *call, bool taken)
{
    if (taken)
        search_unlock(call->cmd->engine);
}

bool
search_call_begin(struct search_call *call, bool all_shards)
{
    struct cmd *c = call->cmd;
    if (!holds_shards(call) && !(all_shards ? cmd_enter_all(c) : cmd_begin(c, SHM_SEARCH_HOME)))
        return ft_fail_owner(&call->work);
    search_view_close(&call->view); /* until the lock is held, its pin covers a cursor's upload */
    return !call->index || check_index(call, SHM_SEARCH_HOME);
}

/* ---- the view ---- */

static bool
search_call_read_key(void *arg, struct ft_text name, ft_read_fn *read, void *read_arg)
{
    struct search_call *call = arg;
    const struct engine *e = call->cmd->engine;
    const uint64_t position = search_key_position(e, name);
    const int64_t now_ms = call->view.ft.now_ms;
    const unsigned shard = shm_region_shard(e->region, position);
    struct search_shards set = {0};
    struct search_key key;
    bool taken, ok = true;
    search_shards_add(&set, shard);
    if (!search_call_lock(call, &set, &taken))
        return false;
    if (search_key_open(&key, e, call->index, name, position, now_ms, &call->work)) {
        key.source.may_be_newer = taken && search_view_is_behind(&call->view, shard);
        ok = (key.expiry_ms != 0 && now_ms > key.expiry_ms) || read(read_arg, &key.source);
        search_key_close(&key);
    } else if (taken && call->part && call->part->has_leaving) {
        ok = ft_view_fail_outdated(&call->view.ft, &call->work); /* it may be on another node now */
    }
    search_call_unlock(call, taken);
    return ok && call->work.stop == FT_STOP_NONE;
}

static bool
search_call_is_current(void *arg, struct ft_text key, uint32_t segment, uint32_t document)
{
    const struct search_call *call = arg;
    return search_view_is_current(
        &call->view, search_key_position(call->cmd->engine, key), segment, document);
}

/* Opens the graph under the home shard, which stays locked. */
static bool
lock_graph(
    struct search_call *call, const struct ft_field *field, struct search_graph *g, bool *taken)
{
    if (!search_call_lock(call, SEARCH_HOME_ONLY, taken))
        return false;
    if (search_graph_open(g, call->cmd->engine, call->index->sh, field) &&
        g->sh->horizon <= call->view.ft.generation)
        return true;
    search_call_unlock(call, *taken);
    return ft_view_fail_outdated(&call->view.ft, &call->work);
}

static bool
search_call_find_members(void *arg, struct ft_members *members)
{
    struct search_call *call = arg;
    struct search_graph g;
    bool taken;
    if (!lock_graph(call, members->field, &g, &taken))
        return false;
    search_call_unlock(call, taken);
    if (!search_graph_search(&g, members, &call->work) ||
        !lock_graph(call, members->field, &g, &taken))
        return false;
    const bool ok = search_graph_name_found(&g, members, &call->work);
    search_call_unlock(call, taken);
    return ok;
}

struct progress {
    bool walking;
    uint32_t whole_fields;
    double share;
};

static bool
find_progress(struct search_call *call, struct progress *p)
{
    bool taken;
    if (!search_call_lock(call, SEARCH_HOME_ONLY, &taken))
        return false;
    const struct shm_search_index_sh *sh = call->index->sh;
    *p = (struct progress){sh->walking, (uint32_t)sh->whole_fields, search_walk_progress(sh)};
    if (sh->format != call->index->schema->format)
        *p = (struct progress){.walking = true};
    search_call_unlock(call, taken);
    return true;
}

/* A view holds its locks while it copies, so a query first indexes most of a backlog in batches. It
 * does as many as it found, because writers may be adding more. */
static bool
reduce_backlog(struct search_call *call, uint64_t noted)
{
    for (bool published = true; published && noted > SEARCH_BATCH_KEYS;
         noted -= SEARCH_BATCH_KEYS) {
        struct ft_work work;
        ft_work_begin(&work, search_call_report, call);
        published = search_catch_up(call->cmd->engine, call->index, SIZE_MAX, &work);
        ft_work_end(&work);
    }
    return (call->cmd->tx->want == SHM_WANT_NOTHING && call->work.stop == FT_STOP_NONE) ||
        ft_fail_owner(&call->work);
}

static bool
publish_stale(struct search_call *call, struct search_stale *stale, size_t count)
{
    struct search_view view;
    struct ft_work work;
    ft_work_begin(&work, search_call_report, call);
    search_view_open(&view, call->cmd->engine, call->index, cmd_now(call->cmd), &work);
    const bool done = search_view_take_stale(&view, stale, count) && search_view_publish(&view);
    search_view_close(&view);
    ft_work_end(&work);
    return done;
}

/* Likewise for many hashes whose fields have expired. In a full region the next view takes them. */
static bool
reduce_stale(struct search_call *call, struct search_stale *stale, size_t count)
{
    for (size_t at = 0; at < count; at += SEARCH_BATCH_KEYS) {
        const size_t n = count - at < SEARCH_BATCH_KEYS ? count - at : SEARCH_BATCH_KEYS;
        for (int i = 0; i < STALE_TRIES && !publish_stale(call, stale + at, n); i++) {
            if (call->cmd->tx->want != SHM_WANT_NOTHING || call->work.stop != FT_STOP_NONE)
                return ft_fail_owner(&call->work);
            if (!call->index->sh || search_is_starved(call->cmd->engine))
                return true;
        }
    }
    return true;
}

static bool
take_view(struct search_call *call, uint64_t backlog_max, size_t stale_max)
{
    struct search_view *v = &call->view;
    search_view_open(v, call->cmd->engine, call->index, cmd_now(call->cmd), &call->work);
    v->ft.read_key = search_call_read_key;
    v->ft.is_current = search_call_is_current;
    v->ft.find_members = search_call_find_members;
    v->ft.arg = call;
    v->ft.is_outdated = holds_shards(call) ? NULL : &call->keys_changed;
    v->ft.has_renewed = holds_shards(call) ? NULL : &call->has_renewed;
    if (!search_view_take(v, backlog_max, stale_max)) {
        if (call->work.stop != FT_STOP_NONE)
            return v->outdated && come_again(call);
        search_view_close(v);
        if (v->stale_count > stale_max)
            return reduce_stale(call, v->stale, v->stale_count) &&
                take_view(call, SEARCH_BATCH_KEYS, SIZE_MAX);
        return reduce_backlog(call, v->backlog) && take_view(call, UINT64_MAX, stale_max);
    }
    if (!holds_shards(call))
        search_view_publish(v);
    return !call->part || search_fanout_narrow(call);
}

/* The time-out counts from the first try, which the session remembers. A command without one, such
 * as FT.DROPINDEX with DD, gives up if the walk stands still for lack of memory. */
static bool
wait_for_walk(struct search_call *call, double share)
{
    struct search_wait *wait = call->may_wait ? part_session(call->cmd->session, PART_search)
                                              : NULL;
    const bool is_full = !shm_headroom_admits(call->cmd->engine->region, SHM_RANK_BORROWER);
    /* Not search_is_starved: a little free memory does not end the wait until the indexer has
     * published with it. */
    const bool is_starved = atomic_load(&search_shared(call->cmd->engine)->starved) != 0;
    if (wait) {
        if (wait->since_ns == 0 || call->began_ns - wait->tried_ns > SAME_WAIT_NS) {
            wait->since_ns = wait->moved_ns = call->began_ns;
            search_wake_indexer(call->cmd->engine, call->index->ordinal);
        }
        if (share != wait->share || !(is_full || is_starved))
            wait->moved_ns = call->began_ns;
        wait->share = share;
        wait->tried_ns = call->began_ns;
        const bool is_stalled = wait->tried_ns - wait->moved_ns > STALLED_WALK_NS;
        call->began_ns = wait->since_ns;
        call->cmd->again = call->timeout_ms == 0 ? !is_stalled : !is_over(call);
        if (call->cmd->again)
            return ft_fail_owner(&call->work);
    }
    return ft_fail(&call->work, "%s: the index is still being built, and has %d%% of the keys; %s",
        wait ? "Timeout limit was reached" : "Index is not ready", (int)(100 * share),
        is_full          ? "the region is full: raise region-size, or delete keys"
            : is_starved ? "the region is full, or the indexer has failed: see the server's log. "
                           "For a full region, raise region-size or delete keys"
            : wait       ? "try again, or give a longer TIMEOUT"
                         : "a transaction or a script cannot wait for it");
}

bool
search_call_view(struct search_call *call, const struct ft_request *request, int64_t timeout_ms)
{
    struct progress p;
    timeout_ms = call->part ? call->asked.timeout_ms : timeout_ms;
    call->timeout_ms = timeout_ms >= 0 ? timeout_ms
                                       : config_number(call->cmd->engine, PARAM_SEARCH_TIMEOUT);
    if (!find_progress(call, &p))
        return false;
    if (p.walking &&
        (p.whole_fields == 0 || !request || ft_request_uses_fields_from(request, p.whole_fields)))
        return wait_for_walk(call, p.share);
    return search_call_view_now(call);
}

bool
search_call_view_now(struct search_call *call)
{
    return take_view(call, SEARCH_BATCH_KEYS, SEARCH_BATCH_KEYS);
}

/* ---- finding the index ---- */

bool
search_call_is_permitted(const struct cmd *c, const struct ft_schema *schema, uint32_t rights)
{
    for (uint32_t i = 0; i < schema->prefix_count; i++) {
        const struct acl_keys keys = {.name = schema->prefixes[i].bytes,
            .len = schema->prefixes[i].len,
            .is_prefix = true,
            .rights = ACL_KEY_READ | rights};
        if (!acl_permit_keys(c, &keys))
            return false;
    }
    return true;
}

bool
search_call_permit(const struct cmd *c, int arg, const struct ft_schema *schema, uint32_t rights)
{
    /* The node that the client asked has checked what the agent applies. */
    if (c->row->run == cmd_kvstash_define || search_call_is_permitted(c, schema, rights))
        return true;
    acl_permit_log_key(c, cmd_arg(c, arg), cmd_arg_len(c, arg));
    return false;
}

/* Leaves call->index NULL if there is none. */
static bool
find_index(struct search_call *call, const struct search_target *target)
{
    struct cmd *c = call->cmd;
    const struct ft_text name = search_text(&c->argv[target->arg]);
    bool taken;
    if ((target->defines && !search_call_begin(call, true)) ||
        !search_call_lock(call, SEARCH_HOME_ONLY, &taken))
        return false;
    const bool ok = search_catalog_refresh(c->engine, SHM_SEARCH_HOME);
    search_call_unlock(call, taken);
    if (!ok)
        return ft_fail_owner(&call->work);
    call->index = search_catalog_find(c->engine, c->db, name);
    if (!call->index)
        call->index = search_catalog_find_alias(c->engine, c->db, name);
    if (call->index)
        search_index_retain(call->index);
    return true;
}

static bool
answer_missing(struct search_call *call, const struct search_target *target)
{
    const struct ft_text name = search_text(&call->cmd->argv[target->arg]);
    if (search_cluster_is_joining(call->cmd))
        return ft_fail(&call->work, SEARCH_JOINING);
    switch (target->missing) {
    case SEARCH_NO_SUCH_INDEX:
        return ft_fail(&call->work, "%.*s: no such index", FT_SHOW(name));
    case SEARCH_UNKNOWN_INDEX:
        return ft_fail(&call->work, "Unknown index name");
    case SEARCH_UNKNOWN_TO_DROP:
        return ft_fail(&call->work, "Unknown Index name");
    case SEARCH_NOT_FOUND:
        return ft_fail(&call->work, SEARCH_NOT_FOUND_TEXT, FT_SHOW(name));
    case SEARCH_MISSING_IS_FINE:
        break;
    }
    resp_out_ok(call->cmd->out);
    return true;
}

static bool
answer(struct search_call *call, const struct search_target *target, search_call_fn *fn)
{
    if (!find_index(call, target))
        return false;
    if (call->part)
        return search_fanout_answer(call, fn);
    if (!call->index)
        return answer_missing(call, target);
    if (!search_call_permit(call->cmd, target->arg, call->index->schema, target->rights))
        return ft_fail(&call->work, SEARCH_NOPERM);
    return fn(call);
}

/* False: keys have changed under the view, and nothing was replied. */
static bool
try_once(struct search_call *call, const struct search_target *target, search_call_fn *fn)
{
    struct cmd *c = call->cmd;
    const size_t mark = c->out->buf->len;
    ft_work_begin(&call->work, search_call_report, call);
    if (!answer(call, target, fn)) {
        buf_truncate(c->out->buf, mark);
        if (!call->keys_changed)
            search_call_reply_stop(c, &call->work);
    }
    search_view_close(&call->view);
    ft_work_end(&call->work);
    if (call->index)
        search_index_release(call->index);
    return !call->keys_changed;
}

void
search_call_run(struct cmd *c, const struct search_target *target, search_call_fn *fn)
{
    if (search_cluster_awaits(c))
        return;
    const struct search_call first = {.cmd = c,
        .part = fanout_part(c),
        .words = c->argv + target->arg + 1,
        .word_count = (size_t)(c->argc - target->arg - 1),
        .may_wait = c->tx->nlocked == 0 && !target->defines,
        .began_ns = clock_ns()};
    struct search_call call = first;
    bool done = try_once(&call, target, fn);
    for (int tries = 1; !done && tries < UNLOCKED_TRIES; tries++) {
        call = first;
        done = try_once(&call, target, fn);
    }
    if (!done && cmd_enter_all_read(c)) {
        call = first;
        done = c->tx->want != SHM_WANT_NOTHING || try_once(&call, target, fn);
        xassert(done);
        cmd_leave_read(c);
    }
    struct search_wait *wait = part_session_peek(c->session, PART_search);
    if (wait && !c->again && c->tx->want == SHM_WANT_NOTHING)
        wait->since_ns = 0;
    fanout_end(c);
}

/* ---- replies ---- */

void
search_call_reply_stop(struct cmd *c, const struct ft_work *w)
{
    if (c->again || c->tx->want != SHM_WANT_NOTHING)
        return;
    if (w->stop == FT_STOP_MEMORY)
        c->tx->want = SHM_WANT_HEAP;
    else
        cmd_error(c, "%s", w->error);
}

void
search_call_reply_word(struct resp_out *out, struct ft_text text)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((unsigned char)text.bytes[i] < ' ' || (unsigned char)text.bytes[i] > '~') {
            resp_out_bulk(out, text.bytes, text.len);
            return;
        }
    }
    resp_out_raw(out, "+", 1);
    resp_out_raw(out, text.bytes, text.len);
    resp_out_raw(out, "\r\n", 2);
}

void
search_call_reply_head(struct resp_out *out, uint64_t total, size_t rows, size_t items)
{
    if (out->version == 2) {
        resp_out_array(out, 1 + items);
        resp_out_int(out, (int64_t)total);
        return;
    }
    resp_out_map(out, 5);
    resp_out_simple(out, "attributes");
    resp_out_array(out, 0);
    resp_out_simple(out, "format");
    resp_out_simple(out, "STRING");
    resp_out_simple(out, "results");
    resp_out_array(out, rows);
}

void
search_call_reply_tail(struct resp_out *out, uint64_t total)
{
    if (out->version == 2)
        return;
    resp_out_simple(out, "total_results");
    resp_out_int(out, (int64_t)total);
    resp_out_simple(out, "warning");
    resp_out_array(out, 0);
}
