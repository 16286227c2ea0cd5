/* cmd_array_write.c - the commands that set and delete elements, or move the cursor (cmd_array.h).
 *
 * They count their steps before the first change, so a long one moves with nothing to undo.
 */
#include "runtime/memory/room_command.h"
#include "types/array/cmd_array.h"

static bool
has_pairs(struct cmd *c)
{
    if (c->argc % 2 != 0)
        cmd_error_arity(c);
    return c->argc % 2 == 0;
}

/* Sets the arguments from number `first` to the last one, from this index on. */
static bool
set_run(struct cmd *c, struct type_at *array, uint64_t index, int first)
{
    struct type_array_writer w;
    type_array_writer_begin(&w, array, false);
    return cmd_step(c, (uint64_t)c->argc) &&
        cmd_array_write_args(c, &w, index, first, c->argc - first) && type_array_writer_flush(&w);
}

void
cmd_arset(struct cmd *c)
{
    struct array_key key;
    const uint64_t n = (uint64_t)c->argc - 3;
    uint64_t index;
    if (!cmd_array_arg_index(c, 2, &index))
        return;
    if (n > UINT64_MAX - index) {
        cmd_error(c, "ERR array index overflow");
        return;
    }
    if (!cmd_array_open(c, true, &key))
        return;
    const uint64_t before = type_array_count(&key.value);
    if (!set_run(c, &key.value, index, 3))
        return;
    resp_out_int(c->out, (int64_t)(type_array_count(&key.value) - before));
    keyspace_changed(c, &key.ref, KEYSPACE_ARRAY, "arset", n);
}

void
cmd_armset(struct cmd *c)
{
    struct array_key key;
    struct type_array_writer w;
    if (!has_pairs(c) || !cmd_array_check_indexes(c, 2) || !cmd_array_open(c, true, &key))
        return;
    const uint64_t before = type_array_count(&key.value);
    type_array_writer_begin(&w, &key.value, false);
    for (int i = 2; i < c->argc; i += 2)
        if (!cmd_array_write_args(c, &w, cmd_array_checked_index(c, i), i + 1, 1))
            return;
    if (!type_array_writer_flush(&w))
        return;
    resp_out_int(c->out, (int64_t)(type_array_count(&key.value) - before));
    keyspace_changed(c, &key.ref, KEYSPACE_ARRAY, "armset", (uint64_t)c->argc / 2 - 1);
}

void
cmd_arinsert(struct cmd *c)
{
    struct array_key key;
    if (!cmd_array_open(c, true, &key))
        return;
    const uint64_t n = (uint64_t)c->argc - 2, cursor = type_array_cursor(&key.value);
    if (n > UINT64_MAX - cursor) {
        cmd_error(c, "ERR insert index overflow");
        return;
    }
    if (!set_run(c, &key.value, cursor, 2) || !type_array_set_cursor(&key.value, cursor + n))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_ARRAY, "arinsert", n);
    cmd_array_out_index(c, cursor + n - 1);
}

void
cmd_arseek(struct cmd *c)
{
    struct array_key key;
    uint64_t cursor;
    if (!cmd_array_arg_cursor(c, 2, &cursor) || !cmd_array_open(c, true, &key))
        return;
    resp_out_int(c->out, key.value.entry != NULL);
    if (key.value.entry && type_array_set_cursor(&key.value, cursor))
        keyspace_changed(c, &key.ref, KEYSPACE_ARRAY, "arseek", 1);
}

/* Each range has `width` arguments: one index, or its two ends in any order. */
static void
delete_ranges(struct cmd *c, int width, const char *event)
{
    struct array_key key;
    if (!cmd_array_check_indexes(c, 1) || !cmd_array_open(c, true, &key))
        return;
    const uint64_t before = type_array_count(&key.value);
    room_command_limit_growth(c); /* a pack with a gap stores each index */
    for (int i = 2; i < c->argc; i += width) {
        const uint64_t a = cmd_array_checked_index(c, i);
        const uint64_t b = width == 1 ? a : cmd_array_checked_index(c, i + 1);
        if (!type_array_delete(&key.value, a < b ? a : b, a < b ? b : a))
            return;
        if (i % CMD_STEP_BATCH == 0)
            cmd_progress(c);
    }
    const uint64_t left = type_array_count(&key.value);
    resp_out_int(c->out, (int64_t)(before - left));
    if (left == before || (left == 0 && !keyspace_delete(c, &key.ref)))
        return;
    keyspace_changed(c, &key.ref, KEYSPACE_ARRAY, event, before - left);
    if (left == 0)
        keyspace_changed(c, &key.ref, KEYSPACE_GENERIC, "del", 0);
}

void
cmd_ardel(struct cmd *c)
{
    delete_ranges(c, 1, "ardel");
}

void
cmd_ardelrange(struct cmd *c)
{
    if (has_pairs(c))
        delete_ranges(c, 2, "ardelrange");
}
