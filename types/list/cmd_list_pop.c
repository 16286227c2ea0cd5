/* cmd_list_pop.c - the list commands that take elements away and those that hand them on, with their waiting forms (on
 * lists.h and clients/waiting.h).
 *
 * Process: workers. Locks: exec.c took the keys' shards. Crash: changes are the transaction's.
 */
#include <limits.h>

#include "runtime/clients/waiting.h"
#include "types/list/cmd_list.h"
#include "types/list/lists.h"

/* ---- LPOP, RPOP ---------------------------------------------------------------------------------------------- */

static void
pop(struct cmd *c, enum lists_end where)
{
    struct lists_key key;
    int64_t count = 1;
    bool several = c->argc == 3;
    if (c->argc > 3) {
        cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
        return;
    }
    if ((several &&
            !cmd_arg_int_range(
                c, 2, 0, LONG_MAX, &count, "ERR value is out of range, must be positive")) ||
        !lists_open(c, 0, true, &key))
        return;
    uint64_t length = lists_length(&key), n = (uint64_t)count < length ? (uint64_t)count : length;
    if (length == 0) {
        (several ? resp_out_null_array : resp_out_null)(c->out);
        return;
    }
    if (several)
        resp_out_array(c->out, n);
    if (n > 0)
        lists_pop(c, &key, where, n);
}

void
cmd_lpop(struct cmd *c)
{
    pop(c, LISTS_LEFT);
}

void
cmd_rpop(struct cmd *c)
{
    pop(c, LISTS_RIGHT);
}

/* ---- from the first list that has any -------------------------------------------------------------------------- */

/* Pops from the first of the command's keys that is there: with a count as LMPOP replies, with 0 one element as BLPOP does. False:
 * there was none, and no reply. */
static bool
pop_first(struct cmd *c, enum lists_end where, uint64_t count)
{
    const char *name = where == LISTS_LEFT ? "LPOP" : "RPOP";
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct lists_key key;
        if (!lists_open(c, k, true, &key))
            return true;
        if (!key.list.entry)
            continue;
        uint64_t length = lists_length(&key), n = count < length ? count : length;
        resp_out_array(c->out, 2);
        resp_out_bulk(c->out, key.ref.name, key.ref.name_len);
        if (count)
            resp_out_array(c->out, n);
        if (!lists_pop(c, &key, where, count ? n : 1))
            return true;
        c->popped = where == LISTS_LEFT ? CMD_POPPED_LEFT : CMD_POPPED_RIGHT;
        if (count)
            cmd_effectf(c, "%s %b %l", name, key.ref.name, key.ref.name_len, (int64_t)n);
        else
            cmd_effectf(c, "%s %b", name, key.ref.name, key.ref.name_len);
        return true;
    }
    return false;
}

/* LMPOP's arguments from the number of keys on. */
static bool
mpop_options(struct cmd *c, int i, enum lists_end *where, int64_t *count)
{
    int64_t keys;
    if (!cmd_arg_int_range(c, i, 1, LONG_MAX, &keys, "ERR numkeys should be greater than 0"))
        return false;
    if (keys >= c->argc - i - 1) {
        cmd_error_syntax(c);
        return false;
    }
    i += (int)keys + 1;
    if (!lists_arg_end(c, i, where))
        return false;
    *count = 0;
    while (++i < c->argc) {
        if (*count || !cmd_arg_is(c, i, "count") || i + 1 == c->argc) {
            cmd_error_syntax(c);
            return false;
        }
        if (!cmd_arg_int_range(c, ++i, 1, LONG_MAX, count, "ERR count should be greater than 0"))
            return false;
    }
    *count += *count == 0;
    return true;
}

void
cmd_lmpop(struct cmd *c)
{
    enum lists_end where;
    int64_t count;
    if (mpop_options(c, 1, &where, &count) && !pop_first(c, where, (uint64_t)count))
        resp_out_null_array(c->out);
}

void
cmd_blmpop(struct cmd *c)
{
    enum lists_end where;
    int64_t count, timeout_ms;
    if (!mpop_options(c, 2, &where, &count) || !cmd_arg_timeout(c, 1, &timeout_ms) ||
        pop_first(c, where, (uint64_t)count))
        return;
    if (!waiting_begin(c, timeout_ms)) {
        resp_out_null_array(c->out);
        return;
    }
    for (unsigned k = 0; k < c->nkeys; k++)
        waiting_for(c, k, SHM_TYPE_LIST, "BLMPOP 0 1 %b %s COUNT %l",
            cmd_arg(c, (int)c->keys[k].arg), cmd_arg_len(c, (int)c->keys[k].arg),
            where == LISTS_LEFT ? "LEFT" : "RIGHT", count);
}

/* BLPOP, BRPOP */
static void
pop_or_wait(struct cmd *c, enum lists_end where)
{
    int64_t timeout_ms;
    if (!cmd_arg_timeout(c, c->argc - 1, &timeout_ms) || pop_first(c, where, 0))
        return;
    if (!waiting_begin(c, timeout_ms)) {
        resp_out_null_array(c->out);
        return;
    }
    for (unsigned k = 0; k < c->nkeys; k++)
        waiting_for(c, k, SHM_TYPE_LIST, "%s %b 0", c->row->name, cmd_arg(c, (int)c->keys[k].arg),
            cmd_arg_len(c, (int)c->keys[k].arg));
}

void
cmd_blpop(struct cmd *c)
{
    pop_or_wait(c, LISTS_LEFT);
}

void
cmd_brpop(struct cmd *c)
{
    pop_or_wait(c, LISTS_RIGHT);
}

/* ---- from one list to another ------------------------------------------------------------------------------------- */

enum moved { MOVED, MOVED_NOT, MOVED_NOTHING };

/* NOTHING: the source is empty, and there is no reply. */
static enum moved
move(struct cmd *c, enum lists_end wherefrom, enum lists_end whereto)
{
    struct lists_key source;
    if (!lists_open(c, 0, true, &source))
        return MOVED_NOT;
    if (!source.list.entry)
        return MOVED_NOTHING;
    return lists_move(c, 0, wherefrom, 1, whereto) ? MOVED : MOVED_NOT;
}

void
cmd_rpoplpush(struct cmd *c)
{
    if (move(c, LISTS_RIGHT, LISTS_LEFT) == MOVED_NOTHING)
        resp_out_null(c->out);
}

void
cmd_brpoplpush(struct cmd *c)
{
    int64_t timeout_ms;
    if (!cmd_arg_timeout(c, 3, &timeout_ms))
        return;
    enum moved moved = move(c, LISTS_RIGHT, LISTS_LEFT);
    if (moved == MOVED)
        cmd_effectf(c, "RPOPLPUSH %b %b", cmd_arg(c, 1), cmd_arg_len(c, 1), cmd_arg(c, 2),
            cmd_arg_len(c, 2));
    if (moved != MOVED_NOTHING)
        return;
    if (waiting_begin(c, timeout_ms))
        waiting_for(c, 0, SHM_TYPE_LIST, "BRPOPLPUSH %b %b 0", cmd_arg(c, 1), cmd_arg_len(c, 1),
            cmd_arg(c, 2), cmd_arg_len(c, 2));
    else
        resp_out_null(c->out);
}

void
cmd_lmove(struct cmd *c)
{
    enum lists_end wherefrom, whereto;
    if (lists_arg_end(c, 3, &wherefrom) && lists_arg_end(c, 4, &whereto) &&
        move(c, wherefrom, whereto) == MOVED_NOTHING)
        resp_out_null(c->out);
}

void
cmd_blmove(struct cmd *c)
{
    enum lists_end wherefrom, whereto;
    int64_t timeout_ms;
    if (!lists_arg_end(c, 3, &wherefrom) || !lists_arg_end(c, 4, &whereto) ||
        !cmd_arg_timeout(c, 5, &timeout_ms))
        return;
    enum moved moved = move(c, wherefrom, whereto);
    if (moved == MOVED)
        cmd_effectf(c, "LMOVE %b %b %b %b", cmd_arg(c, 1), cmd_arg_len(c, 1), cmd_arg(c, 2),
            cmd_arg_len(c, 2), cmd_arg(c, 3), cmd_arg_len(c, 3), cmd_arg(c, 4), cmd_arg_len(c, 4));
    if (moved != MOVED_NOTHING)
        return;
    if (waiting_begin(c, timeout_ms))
        waiting_for(c, 0, SHM_TYPE_LIST, "BLMOVE %b %b %b %b 0", cmd_arg(c, 1), cmd_arg_len(c, 1),
            cmd_arg(c, 2), cmd_arg_len(c, 2), cmd_arg(c, 3), cmd_arg_len(c, 3), cmd_arg(c, 4),
            cmd_arg_len(c, 4));
    else
        resp_out_null(c->out);
}
