/* cmd_array_read.c - the commands that reply with elements or sizes of an array (cmd_array.h). */
#include "types/array/cmd_array.h"

#define REPLY_ITEMS_MAX 1000000u /* Redis's limit for replies that have a null for each gap */

/* ---- single elements ---- */

static bool
out_element(struct cmd *c, const struct type_at *array, uint64_t index)
{
    struct array_item item;
    if (type_array_get(array, index, &item))
        return cmd_array_out_value(c, &item);
    resp_out_null(c->out);
    return cmd_step(c, 1);
}

void
cmd_arget(struct cmd *c)
{
    struct array_key key;
    uint64_t index;
    if (cmd_array_open(c, false, &key) && cmd_array_arg_index(c, 2, &index))
        out_element(c, &key.value, index);
}

void
cmd_armget(struct cmd *c)
{
    struct array_key key;
    if (!cmd_array_open(c, false, &key) || !cmd_array_check_indexes(c, 1))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc; i++)
        if (!out_element(c, &key.value, cmd_array_checked_index(c, i)))
            return;
}

/* ---- ranges ---- */

static bool
out_nulls(struct cmd *c, uint64_t n)
{
    for (; n > 0; n--) {
        if (!cmd_step(c, 1))
            return false;
        resp_out_null(c->out);
    }
    return true;
}

/* Replies for each of the n indexes from `low` on, with a null for an empty one. */
static bool
out_positions(struct cmd *c, const struct type_at *array, uint64_t low, uint64_t n, bool back)
{
    struct type_array_walk walk;
    struct array_item item;
    const uint64_t high = low + n - 1;
    uint64_t done = 0;
    if (n == 0)
        return true;
    type_array_walk_begin(&walk, array, back ? high : low, back ? low : high);
    while (type_array_walk_next(&walk, &item)) {
        const uint64_t position = back ? high - item.index : item.index - low;
        if (!out_nulls(c, position - done) || !cmd_array_out_value(c, &item))
            return false;
        done = position + 1;
    }
    return out_nulls(c, n - done);
}

void
cmd_argetrange(struct cmd *c)
{
    struct array_key key;
    uint64_t first, last;
    if (!cmd_array_arg_index(c, 2, &first) || !cmd_array_arg_index(c, 3, &last) ||
        !cmd_array_open(c, false, &key))
        return;
    const bool back = last < first;
    const uint64_t n = (back ? first - last : last - first) + 1;
    if (n > REPLY_ITEMS_MAX) {
        cmd_error(c, "ERR range exceeds maximum of %u items", REPLY_ITEMS_MAX);
        return;
    }
    resp_out_array(c->out, n);
    out_positions(c, &key.value, back ? last : first, n, back);
}

/* Checks for an optional last word at argument i, with so many values. Redis calls any other number
 * of arguments an error of arity. */
static bool
check_last_option(struct cmd *c, int i, const char *word, int values)
{
    if (c->argc == i || (c->argc == i + 1 + values && cmd_arg_is(c, i, word)))
        return true;
    (c->argc == i + 1 + values ? cmd_error_syntax : cmd_error_arity)(c);
    return false;
}

/* As in Redis 8.12. Redis 8.8 stops after as many positions as there are elements, so it misses
 * some after a gap, and it begins at the cursor even if that lies beyond the end. */
static void
out_last_items(struct cmd *c, const struct type_at *array, uint64_t wanted, bool newest_first)
{
    const uint64_t length = type_array_length(array), cursor = type_array_cursor(array);
    const uint64_t n = wanted < length ? wanted : length;
    if (n > REPLY_ITEMS_MAX && n > type_array_count(array)) {
        cmd_error(c, "ERR count exceeds maximum of %u items", REPLY_ITEMS_MAX);
        return;
    }
    const uint64_t end = cursor > 0 && cursor < length ? cursor : length;
    const uint64_t newer = n < end ? n : end, older = n - newer;
    resp_out_array(c->out, n);
    if (newest_first && !out_positions(c, array, end - newer, newer, true))
        return;
    if (out_positions(c, array, length - older, older, newest_first) && !newest_first)
        out_positions(c, array, end - newer, newer, false);
}

void
cmd_arlastitems(struct cmd *c)
{
    struct array_key key;
    int64_t wanted;
    if (!cmd_arg_int_range(c, 2, INT64_MIN, INT64_MAX, &wanted, "ERR invalid COUNT"))
        return;
    if (wanted <= 0)
        resp_out_array(c->out, 0);
    else if (check_last_option(c, 3, "rev", 0) && cmd_array_open(c, false, &key))
        out_last_items(c, &key.value, (uint64_t)wanted, c->argc > 3);
}

void
cmd_arscan(struct cmd *c)
{
    struct array_key key;
    struct type_array_walk walk;
    struct array_item item;
    uint64_t first, last;
    int64_t limit = INT64_MAX, found = 0;
    if (!cmd_array_arg_index(c, 2, &first) || !cmd_array_arg_index(c, 3, &last) ||
        !check_last_option(c, 4, "limit", 1) ||
        (c->argc > 4 && !cmd_array_arg_limit(c, 5, &limit)) || !cmd_array_open(c, false, &key))
        return;
    const struct resp_deferred head = resp_out_deferred_begin(c->out);
    type_array_walk_begin(&walk, &key.value, first, last);
    for (; found < limit && type_array_walk_next(&walk, &item); found++)
        if (!cmd_array_out_pair(c, &item))
            return;
    resp_out_deferred_array(c->out, head, (size_t)found);
}

/* ---- sizes ---- */

void
cmd_arcount(struct cmd *c)
{
    struct array_key key;
    if (cmd_array_open(c, false, &key))
        cmd_array_out_index(c, type_array_count(&key.value));
}

void
cmd_arlen(struct cmd *c)
{
    struct array_key key;
    if (cmd_array_open(c, false, &key))
        cmd_array_out_index(c, type_array_length(&key.value));
}

void
cmd_arnext(struct cmd *c)
{
    struct array_key key;
    if (!cmd_array_open(c, false, &key))
        return;
    if (type_array_cursor(&key.value) > TYPE_ARRAY_INDEX_MAX)
        resp_out_null(c->out);
    else
        cmd_array_out_index(c, type_array_cursor(&key.value));
}

static void
out_number_field(struct cmd *c, const char *name, uint64_t number)
{
    resp_out_bulk_str(c->out, name);
    cmd_array_out_index(c, number);
}

static void
out_mean_field(struct cmd *c, const char *name, uint64_t sum, uint64_t n)
{
    resp_out_bulk_str(c->out, name);
    resp_out_double(c->out, n ? (double)sum / (double)n : 0);
}

static void
out_pack_fields(struct cmd *c, const struct type_at *array)
{
    struct pack_sum {
        uint64_t packs, elements;
    } dense = {0}, sparse = {0};
    struct type_array_walk walk;
    type_array_walk_begin(&walk, array, 0, TYPE_ARRAY_INDEX_MAX);
    do {
        struct pack_sum *sum = walk.pack->index_bytes ? &sparse : &dense;
        sum->packs++;
        sum->elements += walk.pack->count;
        if (!cmd_step(c, 1))
            return;
    } while (type_array_walk_next_pack(&walk));
    out_number_field(c, "dense-slices", dense.packs);
    out_number_field(c, "sparse-slices", sparse.packs);
    out_mean_field(c, "avg-dense-size", dense.elements, dense.packs);
    out_mean_field(c, "avg-dense-fill", dense.packs, dense.packs); /* they have no gaps */
    out_mean_field(c, "avg-sparse-size", sparse.elements, sparse.packs);
}

/* The fields have Redis's names, which clients parse. A slice is a pack, the directory the tree. */
void
cmd_arinfo(struct cmd *c)
{
    struct array_key key;
    uint64_t packs, top_nodes;
    const bool is_full = c->argc == 3 && cmd_arg_is(c, 2, "full");
    if (c->argc > 2 && !is_full) {
        cmd_error_syntax(c);
        return;
    }
    if (!keyspace_open_there(c, 0, SHM_TYPE_ARRAY, false, "ERR no such key", &key.ref, &key.value))
        return;
    const uint64_t cursor = type_array_cursor(&key.value);
    type_array_shape(&key.value, &packs, &top_nodes);
    resp_out_map(c->out, is_full ? 12 : 7);
    out_number_field(c, "count", type_array_count(&key.value));
    out_number_field(c, "len", type_array_length(&key.value));
    out_number_field(c, "next-insert-index", cursor > TYPE_ARRAY_INDEX_MAX ? 0 : cursor);
    out_number_field(c, "slices", packs);
    out_number_field(c, "directory-size", packs);
    out_number_field(c, "super-dir-entries", top_nodes);
    out_number_field(c, "slice-size", ARRAY_PACK_COUNT_MAX);
    if (is_full)
        out_pack_fields(c, &key.value);
}
