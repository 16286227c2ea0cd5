/* probe.c - see probe.h. */
#include "telemetry/exporter/probe.h"

#include <string.h>

#include "lib/base/xassert.h"
#include "replication/cluster/cluster.h"
#include "runtime/acl/acl_users.h"
#include "runtime/call/command_table.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/exec/refusal_text.h"
#include "runtime/exec/write_hold.h"
#include "runtime/long/script_busy.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/moving.h"
#include "runtime/server/restoring.h"

/* A row without any member is a check that judges the client or its request, not the server. */
struct probe_row {
    /* The check's own function, if that changes nothing; and what its refusal means. */
    bool (*refuses)(const struct check_request *q);
    struct reason reason;
    /* For a check that evicts, counts or waits: this asks only the condition that decides it. */
    void (*judge)(struct engine *e, struct verdict *v);
};

/* ---- memory and disk ------------------------------------------------------------------------- */

static void
judge_limit(struct engine *e, struct verdict *v, enum refusal_limit limit)
{
    char text[REFUSAL_TEXT_MAX];
    if (!refusal_is_met(e, limit))
        return;
    refusal_text(e, limit, text);
    char *advice = strstr(text, "; ");
    xassert(advice);
    *advice = '\0';
    v->limits |= 1u << limit;
    verdict_add(v,
        (struct reason){
            .effect = EFFECT_NO_WRITES, .cause = text, .advice = advice + strlen("; ")});
}

static void
judge_database(struct engine *e, struct verdict *v)
{
    judge_limit(e, v, REFUSAL_DATABASE);
}

static void
judge_memory(struct engine *e, struct verdict *v)
{
    judge_limit(e, v, REFUSAL_MAXMEMORY);
}

static void
judge_saves(struct engine *e, struct verdict *v)
{
    judge_limit(e, v, REFUSAL_SNAPSHOT);
}

static void
judge_log(struct engine *e, struct verdict *v)
{
    judge_limit(e, v, REFUSAL_LOG);
}

/* A write that has passed all checks may still find no memory when it runs. */
static void
judge_allocation(struct engine *e, struct verdict *v)
{
    judge_limit(e, v, REFUSAL_REGION);
    judge_limit(e, v, REFUSAL_FILE_SYSTEM);
    judge_limit(e, v, REFUSAL_PROCESS);
}

/* ---- roles, slots and scripts ---------------------------------------------------------------- */

/* The node stays ready: otherwise one lost shard would take all nodes out of service. */
static void
judge_slots(struct engine *e, struct verdict *v)
{
    struct reason r = {.effect = EFFECT_SOME_REFUSED,
        .cause = "some slots have no working primary",
        .advice = "find the failed or missing node with CLUSTER NODES, and start it"};
    if (cluster_is_down(e)) {
        r.effect = config_yes(e, PARAM_CLUSTER_ALLOW_READS_WHEN_DOWN) ? EFFECT_NO_WRITES
                                                                      : EFFECT_OUTAGE;
        r.cause = "the cluster is down";
        r.advice = "see CLUSTER INFO, CLUSTER NODES and the server log";
    } else if (e->map->assigned == CLUSTER_SLOTS && e->map->fail == 0) {
        return;
    }
    verdict_add(v, r);
}

const struct reason probe_without_lease = {.effect = EFFECT_OUTAGE,
    .takes_out = true,
    .cause = "this primary has no lease, so it is not serving clients",
    .advice = "if that lasts, start the missing members or sentinels, and see the server log"};

static void
judge_lease(struct engine *e, struct verdict *v)
{
    if (lease_is_missing(e))
        verdict_add(v, probe_without_lease);
}

/* With the default busy-scope no check refuses: a request gets BUSY when it meets the locks. */
static void
judge_slow_script(struct engine *e, struct verdict *v, struct reason busy)
{
    busy.effect = EFFECT_SOME_REFUSED;
    if (script_busy_anywhere(e))
        verdict_add(v, busy);
}

/* ---- the rows -------------------------------------------------------------------------------- */

/* A replica that refuses writes, or redirects them, does its job. */
static const struct probe_row row_protected, row_login, row_no_multi, row_irreversible, row_rights,
    row_listening, row_monitoring, row_redirect, row_readonly;

static const struct probe_row row_slot = {.judge = judge_slots};
static const struct probe_row row_database = {.judge = judge_database};
static const struct probe_row row_memory = {.judge = judge_memory};
static const struct probe_row row_saves = {.judge = judge_saves};
static const struct probe_row row_log = {.judge = judge_log};
static const struct probe_row row_replicas = {.refuses = check_replicas,
    .reason = {.effect = EFFECT_NO_WRITES,
        .cause = "fewer replicas answer than min-replicas-to-write asks for",
        .advice = "start the missing replicas, or lower that setting"}};
static const struct probe_row row_unmanaged = {.refuses = check_unmanaged,
    .reason = {.effect = EFFECT_NO_WRITES,
        .cause = "no kvstash-sentinel has made this server the primary"}};
static const struct probe_row row_masterdown = {.refuses = check_masterdown,
    .reason = {.effect = EFFECT_OUTAGE,
        .takes_out = true,
        .cause = "this server has no link to a primary, so clients get MASTERDOWN",
        .advice = "start the primary or the missing members, and see the server log"}};
static const struct probe_row row_no_copy = {.refuses = check_no_copy,
    .reason = {.effect = EFFECT_OUTAGE,
        .takes_out = true,
        .cause = "this replica has no data until a full sync is done"}};
static const struct probe_row row_lease = {.judge = judge_lease};
static const struct probe_row row_loading = {.refuses = check_loading,
    .reason = {.effect = EFFECT_OUTAGE, .takes_out = true, .cause = "loading data"}};
static const struct probe_row row_restore = {.refuses = check_restore,
    .reason = {.effect = EFFECT_OUTAGE,
        .cause = "a restore has not finished, so clients get LOADING",
        .advice = "if it was interrupted, run kvstash-cli restore again"}};
static const struct probe_row row_move = {.refuses = check_move,
    .reason = {.effect = EFFECT_NO_WRITES,
        .cause = "kvstash-cli move copies to this server, or has moved its writes to another one"}};
static const struct probe_row row_busy = {.refuses = check_busy,
    .reason = {.effect = EFFECT_OUTAGE,
        .cause = "a script has run for longer than busy-reply-threshold",
        .advice = "wait for its end, or stop it with SCRIPT KILL or FUNCTION KILL"}};

static void
probe_ask(const struct probe_row *row, const struct check_request *q, struct verdict *v)
{
    if (row->judge)
        row->judge(q->engine, v);
    else if (row->refuses && row->refuses(q))
        verdict_add(v, row->reason);
}

static void
probe_request(struct engine *e, const char *command, int argc, struct verdict *v)
{
    const struct resp_arg argv[] = {
        {.data = command, .len = strlen(command)}, {.data = ""}, {.data = ""}};
    const struct command_row *row = command_find(command, strlen(command));
    struct session session = {0};
    struct buf replies;
    struct resp_out out = {.buf = &replies, .version = 2};
    xassert(row);
    const struct check_request *q = &(struct check_request){.engine = e,
        .session = &session,
        .row = row,
        .flags = row->flags,
        .argc = argc,
        .argv = argv,
        .out = &out};
    buf_init(&replies);
#define CHECK(name, when)                                                                          \
    if ((row_##name.judge || row_##name.refuses) && (when))                                        \
        probe_ask(&row_##name, q, v);
#define CHECK_EACH(name, when) CHECK(name, when)
#include "runtime/server/tbl_checks.h"
    buf_destroy(&replies);
}

void
probe_checks(struct engine *e, struct verdict *v)
{
    cluster_turn(e); /* as a worker begins its turn */
    persist_look(e);
    probe_request(e, "get", 2, v);
    probe_request(e, "set", 3, v);
    judge_allocation(e, v);
    judge_slow_script(e, v, row_busy.reason);
    e->map = NULL; /* the exporter has no turns, so this map would soon be rewritten */
}
