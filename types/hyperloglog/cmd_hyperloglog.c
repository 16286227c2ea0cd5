/* cmd_hyperloglog.c - PFADD, PFCOUNT, PFMERGE and what looks into HyperLogLogs (type_hyperloglog.h).
 *
 * They are strings. A dense one is changed where it lies, three bytes an element; a sparse one is at most some
 * kilobytes long, is changed in private memory and stored as a whole. So a damaged one is found before anything
 * was changed.
 *
 * Process: workers. Locks: exec took those of the keys. Crash: changes are the transaction's.
 */
#include <math.h>

#include "types/hyperloglog/cmd_hyperloglog.h"
#include "types/string/cmd_string.h"
#include "runtime/server/control.h"
#include "types/hyperloglog/type_hyperloglog.h"

static void
error_damaged(struct cmd *c)
{
    cmd_error(c, "INVALIDOBJ Corrupted HLL object detected");
}

/* The key's value; an absent key has an empty one. False: it is something else, and the error was replied. */
static bool
view_value(struct cmd *c, const struct key_ref *ref, struct string_view *v)
{
    if (!keyspace_type_ok(c, ref, SHM_TYPE_STRING))
        return false;
    cmd_string_view(c, ref, v);
    if (!keyspace_found(ref) || type_hyperloglog_is_one(v))
        return true;
    cmd_error(c, "WRONGTYPE Key is not a valid HyperLogLog string value.");
    return false;
}

static bool
copy_value(struct cmd *c, const struct string_view *v, struct hyperloglog *h)
{
    if (type_hyperloglog_read(h, v))
        return true;
    error_damaged(c);
    return false;
}

/* Did SET or RESTORE store it as a short string? Whoever looks at it makes it raw, as in Redis. */
static bool
is_embstr(const struct key_ref *ref)
{
    return shm_entry_encoding(ref->place.entry) == TYPE_STRING_EMBSTR;
}

/* The first key's value, to be changed. False: an error was replied, or tx->want. */
static bool
open_value(struct cmd *c, struct key_ref *ref, struct string_view *v)
{
    bool found = keyspace_write(c, 0, ref);
    if (!view_value(c, ref, v))
        return false;
    if (found && is_embstr(ref)) {
        if (!cmd_string_write(c, ref, 0, "H", 1)) /* the byte that it begins with */
            return false;
        cmd_string_view(c, ref, v);
    }
    return true;
}

static bool
store(struct cmd *c, struct key_ref *ref, const struct hyperloglog *h)
{
    struct string_plan plan;
    type_string_plan_raw(&plan, h->bytes, h->len, type_string_key_part(ref->name_len));
    return cmd_string_store(c, ref, &plan, cmd_string_expiry(ref));
}

static bool
store_count(struct cmd *c, struct key_ref *ref, uint64_t count)
{
    return cmd_string_write(c, ref, TYPE_HYPERLOGLOG_COUNT, (const char *)&count, sizeof count);
}

static size_t
sparse_max(const struct cmd *c)
{
    return (size_t)config_number(c->engine, PARAM_HLL_SPARSE_MAX_BYTES);
}

/* ---- PFADD ------------------------------------------------------------------------------------------------- */

static struct hyperloglog_mark
mark_of_arg(const struct cmd *c, int i)
{
    return type_hyperloglog_mark(cmd_arg(c, i), cmd_arg_len(c, i));
}

/* Gives one register of a dense value a rank. False: tx->want. */
static bool
raise_in_place(struct cmd *c, struct key_ref *ref, struct hyperloglog_mark mark, uint64_t *raised)
{
    struct string_view v;
    size_t at = type_hyperloglog_group_at(mark.at);
    char group[TYPE_HYPERLOGLOG_GROUP];
    cmd_string_view(c, ref, &v);
    type_string_copy(&v, at, group, sizeof group);
    if (!type_hyperloglog_group_raise(group, mark))
        return true;
    *raised += 1;
    return cmd_string_write(c, ref, at, group, sizeof group);
}

static bool
add_to_dense(struct cmd *c, struct key_ref *ref, const struct string_view *v, uint64_t *raised)
{
    uint64_t count = type_hyperloglog_stored_count(v);
    for (int i = 2; i < c->argc; i++)
        if (!raise_in_place(c, ref, mark_of_arg(c, i), raised))
            return false;
    return *raised == 0 || (count & TYPE_HYPERLOGLOG_OUTDATED) ||
        store_count(c, ref, count | TYPE_HYPERLOGLOG_OUTDATED);
}

/* To a sparse value, or to none yet. False: an error was replied, or tx->want. */
static bool
add_to_sparse(struct cmd *c, struct key_ref *ref, const struct string_view *v, uint64_t *raised)
{
    struct hyperloglog h;
    *raised = !keyspace_found(ref);
    if (*raised)
        type_hyperloglog_init(&h);
    else if (!copy_value(c, v, &h))
        return false;
    for (int i = 2; i < c->argc; i++) {
        enum hyperloglog_change change = type_hyperloglog_raise(
            &h, mark_of_arg(c, i), sparse_max(c));
        if (change == HYPERLOGLOG_DAMAGED) {
            error_damaged(c);
            return false;
        }
        *raised += change == HYPERLOGLOG_RAISED;
    }
    type_hyperloglog_outdate(&h);
    return *raised == 0 || store(c, ref, &h);
}

void
cmd_pfadd(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    uint64_t raised = 0;
    if (!open_value(c, &ref, &v))
        return;
    bool dense = keyspace_found(&ref) && type_hyperloglog_is_dense(&v);
    if (!(dense ? add_to_dense(c, &ref, &v, &raised) : add_to_sparse(c, &ref, &v, &raised)))
        return;
    if (raised > 0)
        keyspace_changed(c, &ref, KEYSPACE_STRING, "pfadd", raised);
    resp_out_int(c->out, raised > 0);
}

/* ---- PFCOUNT, PFMERGE --------------------------------------------------------------------------------------- */

/* Counts the value anew and stores the count in it. */
static bool
refresh_count(struct cmd *c, struct key_ref *ref, const struct string_view *v, uint64_t *count)
{
    struct hyperloglog h;
    if (!copy_value(c, v, &h))
        return false;
    if (!type_hyperloglog_count(&h, count)) {
        error_damaged(c);
        return false;
    }
    keyspace_changed(c, ref, KEYSPACE_STRING, NULL, 1);
    return store_count(c, ref, *count);
}

/* The stored count while it is good, for which no transaction is needed. */
static void
count_one(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    if (c->tx->active) {
        if (!open_value(c, &ref, &v))
            return;
        if (!c->changes_after_all)
            keyspace_count(c, keyspace_found(&ref));
    } else {
        keyspace_read(c, 0, &ref);
        if (!view_value(c, &ref, &v))
            return;
    }
    uint64_t count = keyspace_found(&ref) ? type_hyperloglog_stored_count(&v) : 0;
    bool outdated = count & TYPE_HYPERLOGLOG_OUTDATED;
    if (!c->tx->active && keyspace_found(&ref) && (outdated || is_embstr(&ref)))
        c->changes_after_all = true;
    else if (!outdated || refresh_count(c, &ref, &v, &count))
        resp_out_int(c->out, (int64_t)count);
}

/* Raises ranks to those of all keys' values. *dense: one of them is. */
static bool
join_keys(struct cmd *c, uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS], bool *dense)
{
    *dense = false;
    memset(ranks, 0, TYPE_HYPERLOGLOG_REGISTERS);
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        struct string_view v;
        bool found = keyspace_read(c, k, &ref);
        if (!view_value(c, &ref, &v))
            return false;
        if (!found)
            continue;
        *dense |= type_hyperloglog_is_dense(&v);
        if (!type_hyperloglog_join_string(&v, ranks)) {
            error_damaged(c);
            return false;
        }
        cmd_progress(c);
    }
    return true;
}

void
cmd_pfcount(struct cmd *c)
{
    uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS];
    bool dense;
    if (c->nkeys == 1)
        count_one(c);
    else if (join_keys(c, ranks, &dense))
        resp_out_int(c->out, (int64_t)type_hyperloglog_count_ranks(ranks));
}

/* The target keeps its form and what it has, as long as no source is dense: its bytes show in which order it grew. */
void
cmd_pfmerge(struct cmd *c)
{
    uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS];
    struct key_ref ref;
    struct string_view v;
    struct hyperloglog h;
    bool dense;
    if (!join_keys(c, ranks, &dense) || !open_value(c, &ref, &v))
        return;
    if (!keyspace_found(&ref))
        type_hyperloglog_init(&h);
    else if (!copy_value(c, &v, &h))
        return;
    if (dense)
        type_hyperloglog_make_dense(&h);
    type_hyperloglog_raise_all(&h, ranks, sparse_max(c));
    type_hyperloglog_outdate(&h);
    if (!store(c, &ref, &h))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "pfadd", 1);
    resp_out_ok(c->out);
}

/* ---- looking inside -------------------------------------------------------------------------------------------- */

static void
debug_registers(struct cmd *c, const struct hyperloglog *h)
{
    uint8_t ranks[TYPE_HYPERLOGLOG_REGISTERS] = {0};
    type_hyperloglog_join(h, ranks);
    resp_out_array(c->out, sizeof ranks);
    for (size_t i = 0; i < sizeof ranks; i++)
        resp_out_int(c->out, ranks[i]);
}

/* "Z:n" and "z:n": a long and a short run without elements; "v:rank,n": one with a rank. */
static void
debug_runs(struct cmd *c, const struct hyperloglog *h)
{
    struct buf text;
    buf_init(&text);
    for (size_t at = TYPE_HYPERLOGLOG_HEAD, next; at < h->len; at = next) {
        struct hyperloglog_run run;
        next = type_hyperloglog_run(h, at, &run);
        const char *blank = text.len ? " " : "";
        if (run.rank)
            buf_printf(&text, "%sv:%u,%u", blank, run.rank, run.count);
        else
            buf_printf(&text, "%s%c:%u", blank, next - at > 1 ? 'Z' : 'z', run.count);
    }
    resp_out_bulk(c->out, text.data, text.len);
    buf_destroy(&text);
}

/* Makes the value dense, if it is not. */
static bool
debug_make_dense(struct cmd *c, struct key_ref *ref, struct hyperloglog *h, bool dense)
{
    if (dense)
        return true;
    if (!type_hyperloglog_make_dense(h)) {
        error_damaged(c);
        return false;
    }
    c->dirty++;
    return store(c, ref, h);
}

void
cmd_pfdebug(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    struct hyperloglog h;
    if (!open_value(c, &ref, &v))
        return;
    if (!keyspace_found(&ref)) {
        cmd_error(c, "ERR The specified key does not exist");
        return;
    }
    if (!copy_value(c, &v, &h))
        return;
    bool dense = type_hyperloglog_is_dense(&v);
    if (cmd_arg_is(c, 1, "getreg")) {
        if (debug_make_dense(c, &ref, &h, dense))
            debug_registers(c, &h);
    } else if (cmd_arg_is(c, 1, "decode")) {
        if (dense)
            cmd_error(c, "ERR HLL encoding is not sparse");
        else
            debug_runs(c, &h);
    } else if (cmd_arg_is(c, 1, "encoding")) {
        resp_out_simple(c->out, dense ? "dense" : "sparse");
    } else if (cmd_arg_is(c, 1, "todense")) {
        if (debug_make_dense(c, &ref, &h, dense))
            resp_out_int(c->out, !dense);
    } else {
        cmd_error(c, "ERR Unknown PFDEBUG subcommand '%.*s'",
            (int)strnlen(cmd_arg(c, 1), cmd_arg_len(c, 1)), cmd_arg(c, 1));
    }
}

#define SELFTEST_ELEMENTS 1000000u
#define SELFTEST_ERROR (6 * 1.04 / 128) /* six times the usual one with 16384 registers */

/* Do both forms give one count, and is it near the true one? Else the error reply. */
static bool
selftest_count(
    struct cmd *c, const struct hyperloglog *a, const struct hyperloglog *b, uint64_t truth)
{
    uint64_t count, other;
    if (!type_hyperloglog_count(a, &count) || !type_hyperloglog_count(b, &other) ||
        count != other) {
        cmd_error(c, "ERR TESTFAILED dense/sparse disagree");
        return false;
    }
    uint64_t off = count > truth ? count - truth : truth - count;
    if (off <= ceil(SELFTEST_ERROR * (double)truth))
        return true;
    cmd_error(c, "ERR TESTFAILED Too big error. card:%lu abserr:%lu", (unsigned long)truth,
        (unsigned long)off);
    return false;
}

void
cmd_pfselftest(struct cmd *c)
{
    struct hyperloglog sparse, dense;
    uint64_t seed = rand_next(&c->engine->exec.random), look_at = 1;
    type_hyperloglog_init(&sparse);
    type_hyperloglog_init(&dense);
    type_hyperloglog_make_dense(&dense);
    for (uint64_t n = 1; n <= SELFTEST_ELEMENTS; n++) {
        uint64_t element = n ^ seed;
        struct hyperloglog_mark mark = type_hyperloglog_mark(
            (const char *)&element, sizeof element);
        type_hyperloglog_raise(&sparse, mark, sparse_max(c));
        type_hyperloglog_raise(&dense, mark, 0);
        if (n < look_at)
            continue;
        if (!selftest_count(c, &sparse, &dense, n))
            return;
        cmd_progress(c);
        look_at *= 10;
    }
    resp_out_ok(c->out);
}
