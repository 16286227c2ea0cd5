/* search_cluster.c - see search_cluster.h. */
#include "search/commands/search_cluster.h"

#include "lib/base/clock.h"
#include "lib/resp/definitions.h"
#include "runtime/acl/acl_permit.h"
#include "runtime/call/command_table.h"
#include "runtime/config/config.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/fanout.h"
#include "runtime/exec/replay.h"
#include "runtime/server/control.h"
#include "runtime/server/moving.h"
#include "search/store/search_catalog.h"
#include "search/store/search_shared.h"

/* Of the process's copy. */
static uint64_t
digest_of(const struct engine *e)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < e->search->count; i++)
        digest += e->search->indexes[i]->digest;
    return digest;
}

/* ---- proposals ---- */

bool
search_cluster_decides(const struct cmd *c)
{
    /* A slot move brings definitions that the cluster has; kvstash-cli move brings new ones. */
    const bool is_moved_in = cmd_fills(c) && moving_admits(c->engine->control, c->session->id);
    return c->engine->cluster && config_yes(c->engine, PARAM_CLUSTER_AGENT) &&
        (!replay_is(c) || is_moved_in) && c->row->run != cmd_kvstash_define;
}

bool
search_cluster_is_joining(const struct cmd *c)
{
    return search_cluster_decides(c) && !fanout_of(c)->has_catalog(c->engine);
}

bool
search_cluster_propose(struct cmd *c, const char *command, struct resp_arg subject,
    const struct resp_arg *words, size_t n)
{
    struct buf text = {0};
    struct resp_out out = {.buf = &text, .version = 2};
    if (!cmd_commit(c))
        return false;
    resp_out_array(&out, 2 + n);
    resp_out_bulk_str(&out, command);
    resp_out_bulk(&out, subject.data, subject.len);
    for (size_t i = 0; i < n; i++)
        resp_out_bulk(&out, words[i].data, words[i].len);
    fanout_of(c)->end(c->session);
    fanout_of(c)->change(c, digest_of(c->engine), &text);
    buf_destroy(&text);
    return c->tx->want == SHM_WANT_NOTHING;
}

bool
search_cluster_awaits(struct cmd *c)
{
    if (!c->session->awaits || !search_cluster_decides(c))
        return false;
    fanout_of(c)->await_change(c);
    return true;
}

bool
search_cluster_is_asked(const struct cmd *c)
{
    const struct search_wait *wait = part_session_peek(c->session, PART_search);
    return wait && wait->reports_flush;
}

bool
search_cluster_flushed(struct cmd *c)
{
    struct engine *e = c->engine;
    const size_t mark = c->out->buf->len;
    if (!search_cluster_is_asked(c) &&
        (!search_cluster_decides(c) || !shm_search_count(e->region) || !fanout_of(c)->has_slots(e)))
        return true;
    struct search_wait *wait = part_session(c->session, PART_search);
    if (!wait)
        return true;
    if (wait->reports_flush) {
        fanout_of(c)->await_change(c);
    } else {
        atomic_store(&search_shared(e)->flushed_ms, clock_ms());
        fanout_of(c)->change(c, 0, NULL);
    }
    /* The keys are gone even if the agent fails, which it logs. */
    buf_truncate(c->out->buf, mark);
    c->failed = false;
    wait->reports_flush = c->again;
    return !c->again;
}

/* ---- the agent's commands ---- */

static void
reply_definitions(struct cmd *c)
{
    const struct engine *e = c->engine;
    struct buf text = {0};
    for (size_t i = 0; i < e->search->count; i++)
        if (!search_definition_export(e->region, e->search->indexes[i]->sh, &text))
            c->tx->want = SHM_WANT_HEAP;
    resp_out_bulk(c->out, text.data ?: "", text.len);
    buf_destroy(&text);
}

static void
reply_digest(struct cmd *c)
{
    const int64_t flushed_ms = atomic_load(&search_shared(c->engine)->flushed_ms);
    resp_out_array(c->out, 2);
    resp_out_int(c->out, (int64_t)digest_of(c->engine));
    resp_out_int(c->out, flushed_ms ? clock_ms() - flushed_ms : -1);
}

void
cmd_kvstash_catalog(struct cmd *c)
{
    if (c->argc > 3 || (c->argc == 3 && !cmd_arg_is(c, 2, "text"))) {
        cmd_error_syntax(c);
        return;
    }
    if (!cmd_enter_read(c, SHM_SEARCH_HOME))
        return;
    if (c->tx->want == SHM_WANT_NOTHING && search_catalog_refresh(c->engine, SHM_SEARCH_HOME))
        (c->argc == 3 ? reply_definitions : reply_digest)(c);
    cmd_leave_read(c);
}

/* Returns false, so that only the first command runs. */
static bool
run_definition(void *cmd, int argc, const struct resp_arg *argv)
{
    struct cmd *c = cmd;
    const struct resp_arg *own = c->argv;
    const struct command_row *row = command_find_row(argv[0].data, argv[0].len);
    c->argc = argc;
    c->argv = argv;
    if (row && (row->arity < 0 ? argc >= -row->arity : argc == row->arity))
        row->run(c);
    else
        cmd_error_arity(c);
    c->argc = 3;
    c->argv = own;
    return false;
}

void
cmd_kvstash_define(struct cmd *c)
{
    const struct ft_text text = search_text(&c->argv[2]);
    const size_t mark = c->out->buf->len;
    if (!acl_permit_node(c))
        return;
    if (!c->engine->cluster)
        cmd_error(c, "ERR This instance has cluster support disabled");
    else if (text.len == 0 || definitions_first(text.bytes, text.len) != text.len)
        cmd_error(c, "ERR expected one command in RESP that defines or drops a search index");
    else
        search_commands_each(text, run_definition, c);
    if (c->out->buf->len == mark && c->tx->want == SHM_WANT_NOTHING)
        c->tx->want = SHM_WANT_HEAP;
}
