/* cmd_precheck.c - see cmd_precheck.h. */
#include "command/cmd_precheck.h"

#include <stdio.h>

#include "command/cmd_dump.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/load_foreign.h"
#include "runtime/memory/db_usage.h"
#include "runtime/server/control.h"
#include "runtime/server/master_request.h"
#include "runtime/server/limit.h"
#include "runtime/server/usage.h"
#include "runtime/value/type_rdb.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/alloc/shm_span.h"

static void
reply_disk(struct cmd *c)
{
    struct buf text = {0};
    char numbers[48];
    long long bytes[2];
    int error;
    if (master_request_run(c, MASTER_REQUEST_FREE_DISK, &text, &error)) {
        const int len = error ? 0 : (int)buf_pending(&text);
        snprintf(numbers, sizeof numbers, "%.*s", len, len ? buf_head(&text) : "");
        const int count = sscanf(numbers, "%lld %lld", &bytes[0], &bytes[1]);
        if (count < 1)
            cmd_error(c, "ERR Cannot ask the disk: %s", master_request_error_text(error));
        else
            resp_out_array(c->out, (size_t)count);
        for (int i = 0; i < count; i++)
            resp_out_int(c->out, bytes[i]);
    }
    buf_destroy(&text);
}

/* Would a client's write find no room, even when the former data are freed? */
static bool
region_is_full(const struct shm_region *r)
{
    const uint64_t spans = shm_span_available(r) + shm_reclaim_expected(r) / SHM_SPAN_BYTES;
    return spans <= shm_headroom_floor(r, SHM_RANK_CLIENT);
}

static void
reply_limits(struct cmd *c)
{
    static const char by_region[] = "what region-size leaves for keys";
    struct engine *e = c->engine;
    const struct database_limits *limits = db_usage_limits(e);
    char name[48] = "";
    for (const struct database_limit *l = limits->at; l < limits->at + limits->n; l++)
        if (l->bytes != 0 && shm_account_live(e->region, l->db) > l->bytes)
            snprintf(name, sizeof name, "the database-limit of database %u", l->db);
    if (usage_counted(e) > limit_bytes(e))
        resp_out_simple(c->out, limit_is_from_region(e) ? by_region : "maxmemory");
    else if (name[0])
        resp_out_simple(c->out, name);
    else if (region_is_full(e->region))
        resp_out_simple(c->out, by_region);
    else
        resp_out_null(c->out);
}

/* Builds the value under the empty name. False: tx->want, and the command comes again. */
static bool
weigh(struct cmd *c, struct type_rdb *d, size_t *bytes)
{
    struct engine *e = c->engine;
    const uint64_t position = shm_table_position(e->region, "", 0, e->cluster);
    const uint16_t shard = (uint16_t)shm_region_shard(e->region, position);
    struct type_take take = {0};
    struct key_ref ref;
    if (!exec_tx_begin(e))
        return false;
    exec_tx_enter(e, &shard, 1);
    if (c->tx->want == SHM_WANT_NOTHING) {
        keyspace_find_at(c, 0, position, "", 0, &ref);
        keyspace_new_value(c, &ref, d->type, &take.at);
        if (type_rdb_build(&take, &d->value, d->form, &d->r) == TYPE_RDB_OK)
            *bytes = type_value_memory(e->region, ref.place.entry, 0);
    }
    shm_tx_abort(c->tx);
    if (c->tx->want == SHM_WANT_LOCK || c->tx->want == SHM_WANT_POOL)
        return false;
    c->tx->want = SHM_WANT_NOTHING; /* a question must not evict keys */
    return true;
}

/* The loader judges a RESTORE of a log in the same way. */
static void
reply_foreign(struct cmd *c)
{
    struct resp_arg words[] = {[0] = {.data = "RESTORE", .len = 7}, [3] = c->argv[3]};
    struct load_foreign f;
    char modules[PARAM_TEXT_MAX], why[sizeof f.why + sizeof f.type + 16];
    if (!load_foreign_restore(&(struct resp_request){.argc = 4, .argv = words}, &f)) {
        cmd_error(c, "ERR Bad data format");
        return;
    }
    snprintf(why, sizeof why, "%s (type %s)", f.why, f.type);
    config_read_text(c->engine, PARAM_RDB_SKIP_MODULES, modules);
    if (config_yes(c->engine, PARAM_RDB_SKIP_UNKNOWN) || load_foreign_is_named(&f, modules))
        resp_out_simple(c->out, why);
    else
        cmd_error(c, "ERR %s: leave such keys out with rdb-skip-modules %s", why, f.module);
}

static void
reply_value(struct cmd *c, bool weighs)
{
    struct engine *e = c->engine;
    struct type_rdb d;
    size_t bytes = 0;
    if (!type_rdb_verify(cmd_arg(c, 3), cmd_arg_len(c, 3), true)) {
        cmd_error(c, "ERR DUMP payload version or checksum are wrong");
        return;
    }
    weighs = weighs && !e->exec.follows && !config_yes(e, PARAM_COLD_COMPRESSION);
    const enum type_rdb_check check = cmd_dump_checks_deeply(e) ? TYPE_RDB_CHECK_DEEP
                                                                : TYPE_RDB_CHECK_HEADS;
    switch (type_rdb_open(&d, cmd_arg(c, 3), cmd_arg_len(c, 3), check)) {
    case TYPE_RDB_OK:
        if (!weighs || weigh(c, &d, &bytes))
            resp_out_int(c->out, (int64_t)bytes);
        break;
    case TYPE_RDB_NO_MEMORY:
        cmd_error(c, "ERR out of process memory");
        break;
    case TYPE_RDB_UNKNOWN:
        reply_foreign(c);
        break;
    case TYPE_RDB_EMPTY:
    case TYPE_RDB_BAD:
        cmd_error(c, "ERR Bad data format");
        break;
    }
    type_rdb_close(&d);
}

void
cmd_kvstash_precheck(struct cmd *c)
{
    if (c->argc == 3 && cmd_arg_is(c, 2, "disk"))
        reply_disk(c);
    else if (c->argc == 3 && cmd_arg_is(c, 2, "limits"))
        reply_limits(c);
    else if (c->argc == 4 && (cmd_arg_is(c, 2, "type") || cmd_arg_is(c, 2, "size")))
        reply_value(c, cmd_arg_is(c, 2, "size"));
    else
        cmd_error_syntax(c);
}
