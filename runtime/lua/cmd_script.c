/* cmd_script.c - EVAL, EVALSHA and SCRIPT.
 *
 * Process: workers, loaders. Locks: script_run.c takes those of the commands. Crash: the
 * transaction's.
 */
#include "runtime/lua/cmd_script.h"

#include <string.h>

#include "runtime/lua/script_run.h"

static const char no_script[] = "NOSCRIPT No matching script. Please use EVAL.";

static void
lower_sha(const char *text, char sha[SCRIPT_SHA])
{
    for (size_t i = 0; i < SCRIPT_SHA; i++)
        sha[i] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] | 0x20 : text[i]);
}

/* NULL: an error was replied, or tx->want. */
static struct script_compiled *
find_script(struct cmd *c, struct script_engine *s, bool by_sha, char sha[SCRIPT_SHA])
{
    const char *text = cmd_arg(c, 1);
    size_t n = cmd_arg_len(c, 1);
    if (!by_sha) {
        script_shas_find(&s->shas, text, n, sha);
        return script_engine_compile(c, s, sha, text, n);
    }
    lower_sha(text, sha);
    struct script_compiled *found = script_engine_find(c, s, sha);
    if (!found && c->tx->want == SHM_WANT_NOTHING && !c->failed)
        cmd_error(c, "%s", no_script);
    return found;
}

/* Lets other workers know the text, in the script's own transaction. */
static void
store_script(struct cmd *c, const char sha[SCRIPT_SHA])
{
    if (c->tx->active || shm_tx_begin(c->tx))
        (void)script_store_put(
            c->engine, sha, cmd_arg(c, 1), cmd_arg_len(c, 1)); /* tx->want reports a failure */
}

static void
run_eval(struct cmd *c, bool by_sha, bool read_only)
{
    struct script_invocation what = {.eval = true, .read_only = read_only};
    if (c->session->flags & SESSION_DEBUGS) {
        cmd_error(c,
            "ERR there is no debugger, so the script did not run (SCRIPT DEBUG NO runs scripts "
            "again)");
        return;
    }
    if (by_sha && cmd_arg_len(c, 1) != SCRIPT_SHA) {
        cmd_error(c, "%s", no_script);
        return;
    }
    if (!script_read_keys(c, &what, NULL))
        return;
    struct script_engine *s = script_engine_of(c);
    struct script_compiled *script = s ? find_script(c, s, by_sha, what.name) : NULL;
    if (!script)
        return;
    what.flags = script->flags;
    what.vm = script->vm;
    what.function = script->function;
    bool shared = by_sha || script_is_shared(c, script);
    bool ran = script_run(c, s, &what);
    if (!shared && (ran || c->tx->want == SHM_WANT_NOTHING))
        store_script(c, what.name);
}

void
cmd_eval(struct cmd *c)
{
    run_eval(c, false, false);
}

void
cmd_eval_ro(struct cmd *c)
{
    run_eval(c, false, true);
}

void
cmd_evalsha(struct cmd *c)
{
    run_eval(c, true, false);
}

void
cmd_evalsha_ro(struct cmd *c)
{
    run_eval(c, true, true);
}

/* The text stays known: a library that has sent it once goes on with EVALSHA, and inside MULTI it
 * does not recover from NOSCRIPT. */
void
cmd_eval_remains(struct cmd *c)
{
    char sha[SCRIPT_SHA];
    struct script_engine *s = script_engine_of(c);
    struct script_compiled *script = s ? find_script(c, s, false, sha) : NULL;
    if (script && !script_is_shared(c, script))
        store_script(c, sha);
}

/* ---- before they run ------------------------------------------------------------------------- */

/* Only a script with a first line of "#!" declares whether it writes. */
static uint64_t
declared_by_flags(uint32_t flags)
{
    return flags & SCRIPT_COMPAT ? 0 : flags & SCRIPT_NO_WRITES ? CMD_READONLY : CMD_WRITE;
}

static uint64_t
declared_by(const char *text, size_t n)
{
    struct script_head head;
    char error[256];
    return script_read_shebang(text, n, &head, error) ? 0 : declared_by_flags(head.flags);
}

uint64_t
cmd_eval_declared(struct engine *e, int argc, const struct resp_arg *argv)
{
    (void)e;
    (void)argc;
    return declared_by(argv[1].data, argv[1].len);
}

uint64_t
cmd_evalsha_declared(struct engine *e, int argc, const struct resp_arg *argv)
{
    char sha[SCRIPT_SHA];
    struct buf text;
    (void)argc;
    if (argv[1].len != SCRIPT_SHA)
        return 0;
    lower_sha(argv[1].data, sha);
    /* A replica asks at each call, and the store has one lock for all workers. */
    const struct script_compiled *known = script_engine_peek(e, sha);
    if (known)
        return declared_by_flags(known->flags);
    buf_init(&text);
    bool found = script_store_find(e, sha, &text) && !buf_failed(&text);
    const uint64_t declared = found ? declared_by(buf_head(&text), buf_pending(&text)) : 0;
    buf_destroy(&text);
    return declared;
}

/* ---- SCRIPT ---------------------------------------------------------------------------------- */

void
cmd_script_load(struct cmd *c)
{
    char sha[SCRIPT_SHA];
    struct script_engine *s = script_engine_of(c);
    script_sha(cmd_arg(c, 2), cmd_arg_len(c, 2), sha);
    if (!s || !script_engine_compile(c, s, sha, cmd_arg(c, 2), cmd_arg_len(c, 2)))
        return;
    if ((c->tx->active || shm_tx_begin(c->tx)) &&
        script_store_put(c->engine, sha, cmd_arg(c, 2), cmd_arg_len(c, 2)))
        resp_out_bulk(c->out, sha, SCRIPT_SHA);
}

void
cmd_script_exists(struct cmd *c)
{
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++)
        resp_out_int(c->out,
            cmd_arg_len(c, i) == SCRIPT_SHA && script_store_find(c->engine, cmd_arg(c, i), NULL));
}

void
cmd_script_show(struct cmd *c)
{
    char sha[SCRIPT_SHA];
    struct buf text;
    buf_init(&text);
    bool found = cmd_arg_len(c, 2) == SCRIPT_SHA;
    if (found) {
        lower_sha(cmd_arg(c, 2), sha);
        found = script_store_find(c->engine, sha, &text);
    }
    if (buf_failed(&text))
        cmd_error(c, "ERR out of process memory for the script");
    else if (found)
        resp_out_bulk(c->out, buf_pending(&text) ? buf_head(&text) : "", buf_pending(&text));
    else
        cmd_error(c, "NOSCRIPT No matching script.");
    buf_destroy(&text);
}

void
cmd_script_flush(struct cmd *c)
{
    if (c->argc > 3 || (c->argc == 3 && !cmd_arg_is(c, 2, "sync") && !cmd_arg_is(c, 2, "async"))) {
        cmd_error(c, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    if ((c->tx->active || shm_tx_begin(c->tx)) && script_store_flush(c->engine))
        resp_out_ok(c->out);
}

void
cmd_script_kill(struct cmd *c)
{
    script_kill(c, true);
}

/* A client that asks for the debugger expects its next scripts to be trials that can be undone.
 * redis-cli --ldb ignores the refusal, so those scripts are refused too. */
void
cmd_script_debug(struct cmd *c)
{
    bool on = cmd_arg_is(c, 2, "yes") || cmd_arg_is(c, 2, "sync");
    if (!on && !cmd_arg_is(c, 2, "no")) {
        cmd_error(c, "ERR Use SCRIPT DEBUG YES/SYNC/NO");
        return;
    }
    c->session->flags &= ~(uint64_t)SESSION_DEBUGS;
    if (!on) {
        resp_out_ok(c->out);
        return;
    }
    c->session->flags |= SESSION_DEBUGS;
    cmd_error(c, "ERR the script debugger is not supported");
}
