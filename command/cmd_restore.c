/* cmd_restore.c - see cmd_restore.h. */
#include "command/cmd_restore.h"

#include <stdlib.h>

#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "lib/format/restore_mark.h"
#include "replication/replica/cmd_handshake.h"
#include "replication/replica/votes.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/cmd_client_options.h"
#include "runtime/clients/waiting_copy.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/events.h"
#include "runtime/exec/keyspace_flush.h"
#include "runtime/lua/function_store.h"
#include "runtime/memory/cold_share.h"
#include "runtime/server/moving.h"
#include "runtime/server/restoring.h"
#include "runtime/value/type_dictionary.h"
#include "runtime/watch/interest.h"

/* ---- connections ----------------------------------------------------------------------------- */

static bool
read_run(struct cmd *c, uint64_t *run)
{
    int64_t n;
    if (!cmd_arg_int_range(c, 3, 1, INT64_MAX, &n, "ERR The run must be a positive integer"))
        return false;
    *run = (uint64_t)n;
    return true;
}

/* A tool that has stood still must not go on writing when the next run has ended. False: there is
 * no private memory. */
static bool
close_earlier_run(struct cmd *c)
{
    size_t n;
    struct client_view *all = clients_all(c->engine, &n);
    if (!all)
        return false;
    for (size_t i = 0; i < n; i++)
        if (all[i].copy.id != c->session->id &&
            restoring_admits(c->engine->control, all[i].copy.id))
            clients_kill(c->engine, &all[i]);
    free(all);
    return true;
}

/* False: another run goes on, and only_if_idle. */
static bool
take_run(struct cmd *c, uint64_t run, bool only_if_idle)
{
    struct restoring_sh *r = restoring_shared(c->engine->control);
    config_enter(c->engine);
    const bool takes = !only_if_idle || r->run == run || !restoring_runs(c->engine->control);
    if (takes) {
        r->run = run;
        r->cleared_by = 0;
    }
    for (unsigned i = 0; i < RESTORING_CLIENTS && takes; i++) {
        atomic_store(&r->client[i], i == 0 ? c->session->id : 0);
        atomic_store(&r->building[i], 0);
    }
    config_leave(c->engine);
    return takes;
}

/* A request of the tool holds a whole value, which may exceed maxmemory-clients. The loss of any
 * of its connections would leave the data incomplete. */
static void
spare_client(struct cmd *c)
{
    c->session->flags |= SESSION_NO_EVICT;
    clients_update(c->engine, c->session);
}

static void
restore_begin(struct cmd *c, bool only_if_idle)
{
    uint64_t run;
    if (!c->session->awaits) {
        if (!read_run(c, &run) || !cmd_others_answer(c))
            return;
        if (moving_is_on(c->engine->control) &&
            !moving_admits(c->engine->control, c->session->id)) {
            cmd_error(c, MOVING_TEXT);
            return;
        }
        if (!only_if_idle && !close_earlier_run(c)) {
            cmd_error(c, "ERR out of process memory");
            return;
        }
        if (!take_run(c, run, only_if_idle)) {
            cmd_error(c, "TRYAGAIN Another restore is running");
            return;
        }
        spare_client(c);
        if (c->engine->cluster) /* a replica without the mark would bring old data back */
            cmd_client_options_await_replicas(c);
        log_notice("a restore begins: other clients get LOADING");
    }
    if (!cmd_await_others(c))
        return;
    waiting_copy_unblock_all(c->engine);
    resp_out_int(c->out, restoring_is_marked(c->engine->control));
}

static void
refuse_stranger(struct cmd *c)
{
    cmd_error(c,
        "ERR This connection belongs to no running restore: another one has begun, or the server "
        "has restarted");
}

static void
restore_join(struct cmd *c)
{
    struct restoring_sh *r = restoring_shared(c->engine->control);
    uint64_t run;
    unsigned i = 1;
    if (!read_run(c, &run))
        return;
    config_enter(c->engine);
    bool is_current = r->run == run && atomic_load(&r->client[0]) != 0;
    while (i < RESTORING_CLIENTS && atomic_load(&r->client[i]) != 0)
        i++;
    if (is_current && i < RESTORING_CLIENTS)
        atomic_store(&r->client[i], c->session->id);
    config_leave(c->engine);
    if (!is_current) {
        refuse_stranger(c);
    } else if (i == RESTORING_CLIENTS) {
        cmd_error(c, "ERR A restore can have at most %u connections", RESTORING_CLIENTS);
    } else {
        if (moving_admits(c->engine->control, c->session->id))
            c->session->flags |= SESSION_FILLS;
        spare_client(c);
        resp_out_ok(c->out);
    }
}

/* ---- data ------------------------------------------------------------------------------------ */

/* Takes all locks for the connection that has begun the run. False: return at once. */
static bool
enter_as_owner(struct cmd *c)
{
    if (atomic_load(&restoring_shared(c->engine->control)->client[0]) == c->session->id)
        return function_store_enter(c);
    refuse_stranger(c);
    return false;
}

static void
log_mark(struct cmd *c)
{
    cmd_effectf(c, "FUNCTION LOAD REPLACE %s", RESTORE_MARK_CODE);
}

static void
restore_mark(struct cmd *c)
{
    if (!enter_as_owner(c) || !function_store_put_mark(c))
        return;
    log_mark(c);
    c->dirty++;
    resp_out_ok(c->out);
}

static bool
flush_keys(struct cmd *c)
{
    const struct shm_region *r = c->engine->region;
    for (unsigned shard = 0; shard < r->nshards; shard++)
        if (!keyspace_flush(c, shard, 0, r->databases))
            return false;
    if (c->engine->exec.events & EVENTS_TRACKED)
        interest_invalidate_all(c->engine, c->session->id);
    return type_dictionary_flush(c->tx);
}

static void
restore_clear(struct cmd *c)
{
    if (!enter_as_owner(c))
        return;
    if (!restoring_is_marked(c->engine->control)) {
        cmd_error(c, "ERR KVSTASH RESTORE MARK must come before CLEAR");
        return;
    }
    if (!flush_keys(c) || !function_store_flush(c) ||
        !shm_tx_set64(c->tx, &restoring_shared(c->engine->control)->cleared_by, c->session->id))
        return;
    xassert(restoring_is_marked(c->engine->control));
    cmd_effectf(c, "FLUSHALL");
    cmd_effectf(c, "FUNCTION FLUSH");
    log_mark(c); /* Redis and earlier versions have flushed it */
    c->dirty++;
    resp_out_ok(c->out);
}

static void
restore_dictionary(struct cmd *c)
{
    const struct resp_arg dictionary = {.data = cmd_arg(c, 3), .len = cmd_arg_len(c, 3)};
    if (enter_as_owner(c) && cold_share_put(c, dictionary))
        resp_out_ok(c->out);
}

static void
restore_building(struct cmd *c)
{
    const struct engine *e = c->engine;
    const bool has_key = c->argc == 4;
    const uint64_t position = has_key
        ? shm_table_position(e->region, cmd_arg(c, 3), cmd_arg_len(c, 3), e->cluster)
        : 0;
    if (restoring_set_building(
            e->control, c->session->id, c->session->db, has_key ? &position : NULL))
        resp_out_ok(c->out);
    else
        refuse_stranger(c);
}

/* Reads the three numbers behind the step. False: an error was replied. */
static bool
read_receipt(struct cmd *c, struct restore_receipt *receipt)
{
    int64_t n[3];
    for (int i = 0; i < 3; i++)
        if (!cmd_arg_int(c, 3 + i, &n[i]))
            return false;
    *receipt = (struct restore_receipt){(uint64_t)n[0], (uint64_t)n[1], (uint64_t)n[2]};
    if (receipt->id != 0 && receipt->argument != 0)
        return true;
    cmd_error(c, "ERR The ID and the argument of a receipt must not be 0");
    return false;
}

static bool
add_receipt(struct cmd *c, struct restore_receipt receipt)
{
    struct restore_receipts all;
    char code[RESTORE_RECEIPTS_TEXT];
    if (!function_store_get_receipts(c, &all))
        return false;
    restore_receipts_add(&all, receipt);
    if (!function_store_put_receipts(c, &all))
        return false;
    xassert(restoring_receipt(c->engine->control) == all.all[0].id);
    atomic_fetch_and(&restoring_shared(c->engine->control)->awaited, ~RESTORING_ANNOUNCED);
    restore_receipts_write(&all, code);
    cmd_effectf(c, "FUNCTION LOAD REPLACE %s", code);
    return true;
}

/* A receipt beside the mark would keep members from finishing that restore. */
static void
restore_receipt(struct cmd *c)
{
    struct restore_receipt receipt;
    if (!read_receipt(c, &receipt) || !function_store_enter(c))
        return;
    if (restoring_runs(c->engine->control) || restoring_is_marked(c->engine->control)) {
        cmd_error(c, "TRYAGAIN A restore has not finished");
    } else if (add_receipt(c, receipt)) {
        c->dirty++;
        resp_out_ok(c->out);
    }
}

/* Other clients stay out until LEAVE, which the tool sends when all shards have confirmed this. */
static void
restore_end(struct cmd *c, bool force)
{
    struct restore_receipt receipt = {0};
    bool found;
    if (c->argc == 6 && !read_receipt(c, &receipt))
        return;
    if (!(force ? function_store_enter(c) : enter_as_owner(c)) ||
        !function_store_delete(c, RESTORE_MARK_NAME, strlen(RESTORE_MARK_NAME), &found))
        return;
    if (!found) {
        cmd_error(c, "ERR No restore is unfinished");
        return;
    }
    if (receipt.id != 0 && !add_receipt(c, receipt))
        return;
    cmd_effectf(c, "FUNCTION DELETE %s", RESTORE_MARK_NAME);
    c->dirty++;
    resp_out_ok(c->out);
}

/* The tool of a run may be lost, before or after its mark. Once its worker has closed it, it can
 * send no further step, and the run is over. */
static void
restore_force_end(struct cmd *c)
{
    const struct control_sh *control = c->engine->control;
    const uint64_t owner = atomic_load(&restoring_shared(control)->client[0]);
    const bool has_other_tool = owner != 0 && owner != c->session->id;
    if (has_other_tool && !close_earlier_run(c))
        cmd_error(c, "ERR out of process memory");
    else if (has_other_tool && !restoring_is_marked(control))
        resp_out_ok(c->out);
    else
        restore_end(c, true);
}

static void
restore_leave(struct cmd *c)
{
    restoring_forget(c->engine->control, c->session->id);
    resp_out_ok(c->out);
}

void
cmd_kvstash_restore(struct cmd *c)
{
    if (c->argc == 4 && cmd_arg_is(c, 2, "begin"))
        restore_begin(c, false);
    else if (c->argc == 5 && cmd_arg_is(c, 2, "begin") && cmd_arg_is(c, 4, "nx"))
        restore_begin(c, true);
    else if (c->argc == 4 && cmd_arg_is(c, 2, "join"))
        restore_join(c);
    else if (c->argc == 3 && cmd_arg_is(c, 2, "mark"))
        restore_mark(c);
    else if (c->argc == 3 && cmd_arg_is(c, 2, "clear"))
        restore_clear(c);
    else if (c->argc == 4 && cmd_arg_is(c, 2, "dictionary"))
        restore_dictionary(c);
    else if ((c->argc == 4 && cmd_arg_is(c, 2, "build")) ||
        (c->argc == 3 && cmd_arg_is(c, 2, "built")))
        restore_building(c);
    else if ((c->argc == 3 || c->argc == 6) && cmd_arg_is(c, 2, "end"))
        restore_end(c, false);
    else if (c->argc == 4 && cmd_arg_is(c, 2, "end") && cmd_arg_is(c, 3, "force"))
        restore_force_end(c);
    else if (c->argc == 3 && cmd_arg_is(c, 2, "leave"))
        restore_leave(c);
    else if (c->argc == 6 && cmd_arg_is(c, 2, "receipt"))
        restore_receipt(c);
    else
        cmd_error_syntax(c);
}

/* The receipts come last: a run that ends meanwhile then shows as running, or by its receipt. */
static void
reply_receipts(struct cmd *c, bool announces)
{
    struct engine *e = c->engine;
    struct restore_receipts receipts = {0};
    char code[RESTORE_RECEIPTS_TEXT] = "";
    if (announces && votes_on(e) && !votes_has_lease(e) && restoring_served_s(e->control) < 0)
        atomic_fetch_or(&restoring_shared(e->control)->awaited, RESTORING_ANNOUNCED);
    const bool serves = votes_on(e) && votes_has_lease(e) &&
        atomic_load(&e->region->header->state) == SHM_REGION_READY;
    resp_out_array(c->out, 7);
    resp_out_int(c->out, serves);
    resp_out_int(c->out, restoring_served_s(e->control));
    resp_out_int(c->out, (int64_t)atomic_load(&restoring_shared(e->control)->spent));
    resp_out_int(c->out, restoring_runs(e->control));
    resp_out_int(c->out, restoring_is_marked(e->control));
    if (serves)
        function_store_copy_receipts(e, &receipts);
    if (receipts.count > 0)
        restore_receipts_write(&receipts, code);
    resp_out_bulk_str(c->out, code);
    resp_out_int(c->out, serves ? (int64_t)atomic_load(&votes_shared(e->control)->ancestry) : 0);
}

void
cmd_kvstash_receipts(struct cmd *c)
{
    if (c->argc > 3 || (c->argc == 3 && !cmd_arg_is(c, 2, "announce")))
        cmd_error_syntax(c);
    else
        reply_receipts(c, c->argc == 3);
}

/* A user who may replicate reads the receipts with the data anyway, and can stop a primary by a
 * vote. */
void
cmd_replconf_or_receipts(struct cmd *c)
{
    if (c->argc != 3 || !votes_on(c->engine) || !cmd_arg_is(c, 1, "kvstash-receipts"))
        cmd_replconf(c);
    else if (acl_permit_node(c))
        reply_receipts(c, cmd_arg_is(c, 2, "announce"));
}
