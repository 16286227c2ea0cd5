/* cmd_zset_pop.c - ZPOPMIN, ZPOPMAX, ZMPOP and their waiting forms (clients/waiting.h).
 *
 * Process: workers. Locks: exec took the keys' shards. Crash: changes are the transaction's.
 */
#include "types/zset/cmd_zset_pop.h"

#include <limits.h>

#include "runtime/clients/waiting.h"
#include "types/zset/cmd_zset.h"
#include "runtime/long/stored.h"
#include "types/zset/type_zset.h"

#define PROGRESS_EVERY 4096u /* members */

static void
out_head(struct resp_out *out, const struct key_ref *ref, const struct zset_pop *how, uint64_t n)
{
    if (how->with_key) {
        resp_out_array(out, how->nested ? 2 : 2 * n + 1);
        resp_out_bulk(out, ref->name, ref->name_len);
    }
    if (how->nested || !how->with_key)
        resp_out_array(out, how->nested ? n : 2 * n);
}

static void
out_member(struct resp_out *out, const struct type_zset_walk *w)
{
    char *name = resp_out_bulk_begin(out, w->name.len);
    if (name)
        type_string_copy(&w->name, 0, name, w->name.len);
    resp_out_double(out, w->score);
}

uint64_t
zset_pop(struct cmd *c, struct key_ref *ref, struct type_at *z, const struct zset_pop *how,
    struct resp_out *out)
{
    struct type_zset_walk w;
    uint64_t all = type_zset_length(z), n = all;
    if ((uint64_t)how->count < n)
        n = (uint64_t)how->count;
    if (n < all && !stored_change(c, ref, z))
        return 0;
    out_head(out, ref, how, n);
    type_zset_walk_begin(&w, z, how->max ? all - 1 : 0, how->max);
    for (uint64_t i = 0; i < n && type_zset_walk_next(&w); i++) {
        if (how->nested)
            resp_out_array(out, 2);
        out_member(out, &w);
        if (i % PROGRESS_EVERY == PROGRESS_EVERY - 1)
            cmd_progress(c);
    }
    struct type_zset_ranks gone = {how->max ? all - n : 0, n};
    if (n == all ? !stored_changed(c, ref, NULL) || !keyspace_delete(c, ref)
                 : !type_zset_remove_ranks(z, gone) || !stored_changed(c, ref, z))
        return 0;
    keyspace_changed(c, ref, KEYSPACE_ZSET, how->max ? "zpopmax" : "zpopmin", n);
    if (n == all)
        keyspace_changed(c, ref, KEYSPACE_GENERIC, "del", 0);
    return n;
}

void
zset_pop_effect(struct cmd *c, const struct key_ref *ref, bool max, uint64_t count)
{
    const char *command = max ? "ZPOPMAX" : "ZPOPMIN";
    if (count)
        cmd_effectf(c, "%s %b %l", command, ref->name, ref->name_len, (int64_t)count);
    else
        cmd_effectf(c, "%s %b", command, ref->name, ref->name_len);
}

/* ---- one key ------------------------------------------------------------------------------------------- */

static void
pop_one_key(struct cmd *c, bool max)
{
    struct key_ref ref;
    struct type_at z;
    struct zset_pop how = {.max = max, .nested = c->argc == 3 && c->out->version > 2, .count = 1};
    if (c->argc > 3) {
        cmd_error_syntax(c);
        return;
    }
    if (c->argc == 3 &&
        !cmd_arg_int_range(
            c, 2, 0, LONG_MAX, &how.count, "ERR value is out of range, must be positive"))
        return;
    if (!keyspace_open(c, 0, SHM_TYPE_ZSET, true, &ref, &z))
        return;
    if (z.entry && how.count > 0)
        zset_pop(c, &ref, &z, &how, c->out);
    else
        resp_out_array(c->out, 0);
}

void
cmd_zpopmin(struct cmd *c)
{
    pop_one_key(c, false);
}

void
cmd_zpopmax(struct cmd *c)
{
    pop_one_key(c, true);
}

/* ---- the first key with members ------------------------------------------------------------------------ */

/* counted: the log tells the number. False: there is none, and no reply. */
static bool
pop_first_key(struct cmd *c, const struct zset_pop *how, bool counted)
{
    struct key_ref ref;
    struct type_at z;
    for (unsigned k = 0; k < c->nkeys; k++) {
        if (!keyspace_open(c, k, SHM_TYPE_ZSET, true, &ref, &z))
            return true;
        if (!z.entry)
            continue;
        uint64_t n = zset_pop(c, &ref, &z, how, c->out);
        c->popped = n ? CMD_POPPED_MEMBERS : CMD_POPPED_NOTHING;
        if (n)
            zset_pop_effect(c, &ref, how->max, counted ? n : 0);
        return true;
    }
    return false;
}

static void
pop_blocking(struct cmd *c, bool max)
{
    const struct zset_pop how = {.max = max, .with_key = true, .count = 1};
    int64_t timeout_ms;
    if (!cmd_arg_timeout(c, c->argc - 1, &timeout_ms) || pop_first_key(c, &how, false))
        return;
    if (!waiting_begin(c, timeout_ms)) {
        resp_out_null_array(c->out);
        return;
    }
    for (unsigned k = 0; k < c->nkeys; k++)
        waiting_for(c, k, SHM_TYPE_ZSET, "%s %b 0", c->row->name, cmd_arg(c, (int)c->keys[k].arg),
            cmd_arg_len(c, (int)c->keys[k].arg));
}

void
cmd_bzpopmin(struct cmd *c)
{
    pop_blocking(c, false);
}

void
cmd_bzpopmax(struct cmd *c)
{
    pop_blocking(c, true);
}

/* Reads numkeys, which is argument `at`, the end and COUNT. False: the error reply was written. */
static bool
read_many(struct cmd *c, int at, struct zset_pop *how)
{
    int64_t keys;
    *how = (struct zset_pop){.with_key = true, .nested = true, .count = 1};
    if (!cmd_arg_int_range(c, at, 1, LONG_MAX, &keys, "ERR numkeys should be greater than 0"))
        return false;
    int end = keys < c->argc ? at + (int)keys + 1 : c->argc, i = end + 1;
    how->max = end < c->argc && cmd_arg_is(c, end, "max");
    if (end >= c->argc || !(how->max || cmd_arg_is(c, end, "min"))) {
        cmd_error_syntax(c);
        return false;
    }
    if (i + 1 < c->argc && cmd_arg_is(c, i, "count")) {
        if (!cmd_arg_int_range(
                c, i + 1, 1, LONG_MAX, &how->count, "ERR count should be greater than 0"))
            return false;
        i += 2;
    }
    if (i < c->argc)
        cmd_error_syntax(c);
    return i >= c->argc;
}

void
cmd_zmpop(struct cmd *c)
{
    struct zset_pop how;
    if (read_many(c, 1, &how) && !pop_first_key(c, &how, true))
        resp_out_null_array(c->out);
}

void
cmd_bzmpop(struct cmd *c)
{
    struct zset_pop how;
    int64_t timeout_ms;
    if (!read_many(c, 2, &how) || !cmd_arg_timeout(c, 1, &timeout_ms) ||
        pop_first_key(c, &how, true))
        return;
    if (!waiting_begin(c, timeout_ms)) {
        resp_out_null_array(c->out);
        return;
    }
    for (unsigned k = 0; k < c->nkeys; k++)
        waiting_for(c, k, SHM_TYPE_ZSET, "BZMPOP 0 1 %b %s COUNT %l",
            cmd_arg(c, (int)c->keys[k].arg), cmd_arg_len(c, (int)c->keys[k].arg),
            how.max ? "MAX" : "MIN", how.count);
}
