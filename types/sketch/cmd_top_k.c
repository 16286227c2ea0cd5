/* cmd_top_k.c - commands on the most frequent items (type_top_k.h).
 *
 * Replies are RedisBloom's, as Redis 8 has it. TOPK.INCRBY counts the items in front of a bad
 * increment, and ends its reply with the error.
 *
 * Process: workers. Locks: exec took the key's. Crash: changes are the transaction's.
 */
#include "types/sketch/cmd_top_k.h"

#include "runtime/exec/keyspace.h"
#include "types/sketch/type_top_k.h"

#define INCREMENT_MAX 100000
#define DECAY_DEFAULT 0.9

/* The key's list. False: there is none, as was replied. */
static bool
open_there(struct cmd *c, bool for_write, struct key_ref *ref, struct type_at *v)
{
    return keyspace_open_there(c, 0, SHM_TYPE_TOP_K, for_write, "TopK: key does not exist", ref, v);
}

/* ---- TOPK.RESERVE ---------------------------------------------------------------------------- */

static bool
read_measure(struct cmd *c, int arg, const char *name, uint32_t *n)
{
    int64_t value;
    if (decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), &value) && value > 0 &&
        value <= UINT32_MAX) {
        *n = (uint32_t)value;
        return true;
    }
    cmd_error(c, "TopK: invalid %s", name);
    return false;
}

static bool
read_reserve(struct cmd *c, struct type_top_k *t)
{
    long double decay;
    if (!read_measure(c, 2, "k", &t->k))
        return false;
    if (c->argc == 3)
        return true;
    if (!read_measure(c, 3, "width", &t->width) || !read_measure(c, 4, "depth", &t->depth))
        return false;
    if (cmd_parse_long_double(cmd_arg(c, 5), cmd_arg_len(c, 5), &decay)) {
        t->decay = (double)decay;
        if (t->decay > 0 && t->decay <= 1)
            return true;
    }
    cmd_error(c, "TopK: invalid decay value. must be '<= 1' & '> 0'");
    return false;
}

void
cmd_topk_reserve(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct type_top_k t = {.width = 8, .depth = 7, .decay = DECAY_DEFAULT};
    if (c->argc != 3 && c->argc != 6) {
        cmd_error_arity(c);
        return;
    }
    if (keyspace_write(c, 0, &ref)) {
        cmd_error(c, "TopK: key already exists");
        return;
    }
    if (!read_reserve(c, &t))
        return;
    if (!type_top_k_fits(&t)) {
        cmd_error(c,
            "ERR Insufficient memory to create topk data structure: it can take at most 512 MiB; "
            "lower k, the width or the depth");
        return;
    }
    keyspace_value(c, &ref, SHM_TYPE_TOP_K, &v);
    if (!type_top_k_make(&v, &t))
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    resp_out_ok(c->out);
}

/* ---- TOPK.ADD, TOPK.INCRBY ------------------------------------------------------------------- */

static bool
read_increment(const struct cmd *c, int arg, int64_t *n)
{
    return decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), n) && *n >= 0 && *n <= INCREMENT_MAX;
}

/* Each item is followed by `step` - 1 arguments, of which the first is its number. Answers who left
 * the list. */
static void
add_items(struct cmd *c, int step)
{
    struct key_ref ref;
    struct type_at v;
    struct buf out;
    int64_t n = 1;
    bool ok = true;
    if (!open_there(c, true, &ref, &v))
        return;
    int end = step == 2 ? 2 : c->argc; /* of the items that have good increments */
    while (end < c->argc && read_increment(c, end + 1, &n))
        end += step;
    bool has_bad = end < c->argc;
    buf_init(&out);
    resp_out_array(c->out, (size_t)(end - 2) / (size_t)step + has_bad);
    for (int i = 2; i < end && ok; i += step) {
        bool is_out;
        if (step == 2)
            read_increment(c, i + 1, &n);
        buf_truncate(&out, 0);
        ok = cmd_step(c, type_top_k_steps(&v, cmd_arg_len(c, i), (uint32_t)n)) &&
            type_top_k_add(&v, cmd_arg(c, i), cmd_arg_len(c, i), (uint32_t)n, &out, &is_out);
        if (ok && is_out)
            resp_out_bulk(c->out, out.data, out.len);
        else if (ok)
            resp_out_null(c->out);
    }
    c->out->buf->failed |= buf_failed(&out);
    buf_destroy(&out);
    if (ok && has_bad)
        resp_out_error(c->out,
            "TopK: increment must be an integer greater or equal to 0 and smaller or "
            "equal to 100,000");
    if (!ok || end == 2)
        return;
    keyspace_changed(c, &ref, KEYSPACE_MODULE, NULL, 1);
    if (has_bad) /* a replica would report the error */
        cmd_effect(c, end, (const struct shm_effect_arg *)(const void *)c->argv);
}

void
cmd_topk_add(struct cmd *c)
{
    add_items(c, 1);
}

void
cmd_topk_incrby(struct cmd *c)
{
    if (c->argc % 2 == 0)
        add_items(c, 2);
    else
        cmd_error_arity(c);
}

/* ---- questions ------------------------------------------------------------------------------- */

void
cmd_topk_query(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    if (!open_there(c, false, &ref, &v))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc && cmd_step(c, type_top_k_steps(&v, cmd_arg_len(c, i), 0)); i++)
        resp_out_bool(c->out, type_top_k_has(&v, cmd_arg(c, i), cmd_arg_len(c, i)));
}

void
cmd_topk_count(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    if (!open_there(c, false, &ref, &v))
        return;
    resp_out_array(c->out, (size_t)c->argc - 2);
    for (int i = 2; i < c->argc && cmd_step(c, type_top_k_steps(&v, cmd_arg_len(c, i), 0)); i++)
        resp_out_int(c->out, type_top_k_count(&v, cmd_arg(c, i), cmd_arg_len(c, i)));
}

static void
reply_list(struct cmd *c, const struct type_at *v, const struct buf *items, bool counts)
{
    const struct type_top_k_item *item = (const void *)items->data;
    struct string_view value;
    size_t n = items->len / sizeof *item;
    type_string_view(&value, v->region, v->entry);
    resp_out_array(c->out, counts ? n * 2 : n);
    for (size_t i = 0; i < n && cmd_step(c, 1); i++) {
        if (item[i].len)
            cmd_out_view_range(c, &value, item[i].at, item[i].len);
        else
            resp_out_bulk(c->out, "", 0);
        if (counts)
            resp_out_int(c->out, item[i].count);
    }
}

void
cmd_topk_list(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    struct buf items;
    if (c->argc > 3) {
        cmd_error_arity(c);
        return;
    }
    if (c->argc == 3 && !cmd_arg_is(c, 2, "withcount")) {
        cmd_error(c, "WITHCOUNT keyword expected");
        return;
    }
    if (!open_there(c, false, &ref, &v) || !cmd_step(c, type_top_k_info(&v).k))
        return;
    buf_init(&items);
    type_top_k_list(&v, &items);
    if (buf_failed(&items))
        c->out->buf->failed = true;
    else
        reply_list(c, &v, &items, c->argc == 3);
    buf_destroy(&items);
}

void
cmd_topk_info(struct cmd *c)
{
    struct key_ref ref;
    struct type_at v;
    if (!open_there(c, false, &ref, &v))
        return;
    struct type_top_k t = type_top_k_info(&v);
    resp_out_map(c->out, 4);
    resp_out_simple(c->out, "k");
    resp_out_int(c->out, t.k);
    resp_out_simple(c->out, "width");
    resp_out_int(c->out, t.width);
    resp_out_simple(c->out, "depth");
    resp_out_int(c->out, t.depth);
    resp_out_simple(c->out, "decay");
    resp_out_double(c->out, t.decay);
}
