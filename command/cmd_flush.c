/* cmd_flush.c - commands on whole databases: FLUSHDB, FLUSHALL, SWAPDB.
 *
 * A database is a table root in each shard, so emptying it and exchanging two cost the same at any number of keys: the
 * roots are set to nothing (the housekeeper frees what hung there) or exchanged, under all locks.
 *
 * Process: workers. Locks: all shards. Crash: changes are the transaction's.
 */
#include <string.h>

#include "runtime/value/type_dictionary.h"
#include "search/commands/search_cluster.h"
#include "shm/alloc/shm_account.h"
#include "shm/index/shm_search.h"
#include "types/common/cmd_rows.h"
#include "command/cmd_save.h"
#include "replication/cluster/handover.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/events.h"
#include "runtime/watch/interest.h"
#include "runtime/exec/keyspace_flush.h"
#include "runtime/exec/ttl_rule.h"
#include "runtime/long/long_read.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/shm_keep.h"
#include "shm/index/shm_timed.h"

/* ---- flushing -------------------------------------------------------------------------------------------------- */

/* A redis-server with the same rename-command knows only the new name, but --restore-until looks
 * for the usual one. So in the file a PING with the usual name follows a renamed flush. */
static void
log_flush(struct cmd *c)
{
    const struct shm_effect_arg ping[] = {{"PING", 4}, {c->row->name, strlen(c->row->name)}};
    cmd_effect(c, c->argc, (const struct shm_effect_arg *)(const void *)c->argv);
    if (!cmd_arg_is(c, 0, c->row->name) && shm_tx_logging(c->tx))
        shm_tx_effect(c->tx, c->db | SHM_EFFECT_NOT_STREAM, 2, ping);
}

/* True: done, and to be committed. */
static bool
flush(struct cmd *c, unsigned from, unsigned to)
{
    if (c->argc > 2 || (c->argc == 2 && !cmd_arg_is(c, 1, "sync") && !cmd_arg_is(c, 1, "async"))) {
        cmd_error_syntax(c);
        return false;
    }
    if (!cmd_enter_all(c))
        return false;
    if (c->engine->cluster)
        handover_note_flush(c->engine);
    uint64_t before = c->dirty;
    for (unsigned shard = 0; shard < c->engine->region->nshards; shard++)
        if (!keyspace_flush(c, shard, from, to))
            return false;
    if (!type_dictionary_flush(c->tx))
        return false;
    if (c->argc == 2 ? cmd_arg_is(c, 1, "async") : config_yes(c->engine, PARAM_LAZYFREE_LAZY_USER_FLUSH))
        c->freed_lazily += c->dirty - before;
    if (c->engine->exec.events & EVENTS_TRACKED)
        interest_invalidate_all(c->engine, c->session->id);
    /* of empty ones too: Redis logs the command whatever it found */
    log_flush(c);
    return true;
}

/* For a command that waits afterwards. */
static bool
flush_and_commit(struct cmd *c, unsigned from, unsigned to)
{
    if (!flush(c, from, to) || !cmd_commit(c))
        return false;
    c->engine->exec.changes += c->dirty;
    c->engine->exec.freed_lazily += c->freed_lazily;
    engine_publish(c->engine);
    c->session->awaits_reply = cmd_needs_others(c) ? (int64_t)c->engine->exec.led : 0;
    return true;
}

static void
end_flush(struct cmd *c)
{
    if (!search_cluster_flushed(c))
        return;
    persist_waited(c, (uint64_t)c->session->awaits_reply);
    resp_out_ok(c->out);
}

void
cmd_flushdb(struct cmd *c)
{
    bool has_indexes = search_cluster_is_asked(c) || shm_search_count(c->engine->region) > 0;
    if (c->inside || !has_indexes || !search_cluster_decides(c)) {
        if (flush(c, c->db, c->db + 1))
            resp_out_ok(c->out);
    } else if (c->session->awaits || flush_and_commit(c, c->db, c->db + 1)) {
        end_flush(c);
    }
}

void
cmd_flushall(struct cmd *c)
{
    /* a log is loaded: files are not its business; or EXEC does the rest when it has committed */
    if (c->tx->bare || c->inside) {
        if (flush(c, 0, c->engine->region->databases))
            resp_out_ok(c->out);
        return;
    }
    if (!c->session->awaits && !flush_and_commit(c, 0, c->engine->region->databases))
        return;
    if (search_cluster_is_asked(c) || cmd_save_emptied(c))
        end_flush(c);
}

/* ---- SWAPDB ------------------------------------------------------------------------------------------------------- */

static bool
swap_roots(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    struct shm_dbroot_sh *ra = shm_region_dbroot(c->engine->region, shard, a);
    struct shm_dbroot_sh *rb = shm_region_dbroot(c->engine->region, shard, b);
    struct shm_dbroot_sh was = *ra;
    uint64_t timed_a = shm_timed_word(c->engine->region, shard, a), timed_b = shm_timed_word(c->engine->region, shard, b);
    if (long_read_refuses_all(c->engine, shard, a) || long_read_refuses_all(c->engine, shard, b))
        return false;
    if (!parts_dbs_swapped(c, shard, a, b) || !shm_account_swap(c->tx, shard, a, b))
        return false;
    return shm_tx_write(c->tx, ra, rb, sizeof *ra) && shm_tx_write(c->tx, rb, &was, sizeof was) &&
        shm_keep_moved(c->tx, ra) && shm_keep_moved(c->tx, rb) && shm_timed_set(c->tx, shard, a, timed_b) &&
        shm_timed_set(c->tx, shard, b, timed_a);
}

void
cmd_swapdb(struct cmd *c)
{
    int64_t a, b, databases = c->engine->region->databases;
    if (c->engine->cluster) {
        cmd_error(c, "ERR SWAPDB is not allowed in cluster mode");
        return;
    }
    if (!cmd_arg_int_range(c, 1, INT32_MIN, INT32_MAX, &a, "ERR invalid first DB index") ||
        !cmd_arg_int_range(c, 2, INT32_MIN, INT32_MAX, &b, "ERR invalid second DB index"))
        return;
    if (a < 0 || b < 0 || a >= databases || b >= databases) {
        cmd_error(c, "ERR DB index is out of range");
        return;
    }
    if (!cmd_enter_all(c))
        return;
    ttl_rule_apply(c); /* the keys that MULTI or a script has written are still in their databases */
    if (c->tx->want != SHM_WANT_NOTHING)
        return;
    for (unsigned shard = 0; shard < c->engine->region->nshards && a != b; shard++)
        if (!swap_roots(c, shard, (unsigned)a, (unsigned)b))
            return;
    c->dirty++;
    resp_out_ok(c->out);
}
