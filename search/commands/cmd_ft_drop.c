/* cmd_ft_drop.c - FT.DROPINDEX and the older FT.DROP, which can delete the index's keys too.
 *
 * DD deletes the keys that a view has, each in a transaction of its own, and drops the index last.
 * So other clients go on meanwhile, and after a death the command can run again. The log gets a DEL
 * for each key and a plain FT.DROPINDEX, because a replica's index may be behind.
 *
 * Process: workers, replicator, loaders. Locks: one shard at a time, then all. Crash: as told.
 */
#include "lib/acl/acl_user.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/replay.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/commands/search_cluster.h"
#include "search/commands/search_fanout.h"
#include "search/store/search_key.h"

#define KEY_STEPS 2u /* of cmd_step */

static bool
drop(struct search_call *call)
{
    struct cmd *c = call->cmd;
    const struct resp_arg name = {.data = call->index->name.bytes, .len = call->index->name.len};
    if (call->part) /* the coordinator drops it, when all shards have deleted their keys */
        return true;
    if (!search_call_begin(call, true))
        return false;
    if (search_cluster_decides(c))
        return search_cluster_propose(c, "FT.DROPINDEX", name, NULL, 0);
    if (!search_catalog_drop(c->engine, call->index))
        return false;
    c->dirty++;
    cmd_effectf(c, "FT.DROPINDEX %b", call->index->name.bytes, call->index->name.len);
    resp_out_ok(c->out);
    return true;
}

/* With the key's shard. Since the view was taken, the key may have got another type. */
static bool
delete_locked(struct search_call *call, struct ft_text name, unsigned shard)
{
    struct cmd *c = call->cmd;
    struct key_ref key;
    if (!search_catalog_refresh(c->engine, shard))
        return false;
    if (!call->index->sh) {
        c->tx->want = SHM_WANT_LOCK; /* the command runs again, and looks its index up anew */
        return false;
    }
    if (!keyspace_find(c, c->db, name.bytes, name.len, true, &key) ||
        keyspace_type(&key) != search_index_type(call->index))
        return c->tx->want == SHM_WANT_NOTHING;
    if (!keyspace_delete(c, &key))
        return false;
    keyspace_log_delete(c, c->db, name.bytes, name.len);
    keyspace_changed(c, &key, KEYSPACE_GENERIC, "del", 1);
    return c->tx->want == SHM_WANT_NOTHING;
}

static bool
delete_key(struct search_call *call, struct ft_text name)
{
    struct cmd *c = call->cmd;
    const unsigned shard = shm_region_shard(
        c->engine->region, search_key_position(c->engine, name));
    if (shm_tx_holds(c->tx, shard))
        return delete_locked(call, name, shard);
    if (!cmd_begin(c, shard) || !delete_locked(call, name, shard) || !cmd_commit(c))
        return false;
    c->engine->exec.changes += c->dirty; /* also if the command has to run again */
    c->dirty = 0;
    return true;
}

static bool
delete_documents(struct search_call *call, const struct ft_segment *s)
{
    uint32_t hidden = 0;
    for (uint32_t d = 0; d < s->head.documents; d++) {
        struct ft_text name;
        if (hidden < s->hidden_count && s->hidden[hidden] == d) {
            hidden++;
            continue;
        }
        if (ft_state_lives(ft_segment_state(s, d), call->view.ft.generation) &&
            !(ft_segment_key(s, d, &name, &call->work) && cmd_step(call->cmd, KEY_STEPS) &&
                delete_key(call, name)))
            return false;
    }
    return true;
}

static bool
drop_with_keys(struct search_call *call)
{
    const struct ft_view *view = &call->view.ft;
    struct fanout_parts parts;
    if (search_cluster_decides(call->cmd) && !call->may_wait)
        return drop(call); /* it refuses a transaction, before any key is deleted */
    if (search_fanout_coordinates(call))
        return search_fanout_gather(
                   call, (struct fanout_request){.kind = FANOUT_WRITE}, false, &parts) &&
            drop(call);
    if (!search_call_view(call, NULL, 0) || !cmd_step(call->cmd, KEY_STEPS * view->documents))
        return false;
    for (uint32_t i = 0; i < view->segment_count; i++)
        if (!delete_documents(call, &view->segments[i]))
            return false;
    return drop(call);
}

/* FT.DROPINDEX deletes the keys with DD, and FT.DROP (`is_old`) unless it has KEEPDOCS. Old
 * versions of redis-py send an empty word for no option; Redis sends _FORCEKEEPDOCS to replicas. */
static void
drop_index(struct cmd *c, enum search_missing missing, bool is_old)
{
    const bool is_plain = c->argc == 2 || cmd_arg_len(c, 2) == 0;
    const bool has_option = !is_plain && cmd_arg_is(c, 2, is_old ? "keepdocs" : "dd");
    if (c->argc > 3) {
        cmd_error_arity(c);
    } else if (is_old ? is_plain : has_option) {
        /* A command of a log is one transaction, with which the place in the log is noted. */
        search_call_run(
            c, &(struct search_target){1, missing, replay_is(c), ACL_KEY_WRITE}, drop_with_keys);
    } else if (is_plain || has_option || cmd_arg_is(c, 2, "_forcekeepdocs")) {
        search_call_run(c, &(struct search_target){1, missing, .defines = true}, drop);
    } else {
        cmd_error(c, "Unknown argument `%.*s`: %s", FT_SHOW(search_text(&c->argv[2])),
            is_old ? "FT.DROP takes only KEEPDOCS" : "FT.DROPINDEX takes only DD");
    }
}

void
cmd_ft_dropindex(struct cmd *c)
{
    drop_index(c, SEARCH_UNKNOWN_TO_DROP, false);
}

void
cmd_ft_dropindex_if_there(struct cmd *c)
{
    drop_index(c, SEARCH_MISSING_IS_FINE, false);
}

void
cmd_ft_drop(struct cmd *c)
{
    drop_index(c, SEARCH_UNKNOWN_TO_DROP, true);
}
