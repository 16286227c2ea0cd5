/* check_rdb.c - kvstash-cli check: RDB files (see check_rdb.h).
 *
 * Every record is read, every value's structure is looked into, then the checksum is compared. An RDB cannot be made whole by
 * cutting: what can be saved are the keys in front of the damage, by `kvstash-cli export --from`.
 */
#include "cli/check/check_rdb.h"

#include "cli/progress.h"
#include "lib/format/rdb_in.h"
#include "lib/format/rdb_module.h"
#include "lib/format/rdb_search.h"
#include "lib/format/rdb_verify.h"
#include "lib/format/reserved.h"

#define DAMAGES_TOLD 10u /* values, in words; more are only counted */

struct counts {
    uint64_t keys, expires, functions, damaged;
    bool marked;  /* it has the mark of an unfinished restore */
    bool is_base; /* of an append-only file, whose commands may finish that restore */
};

/* Looks into the value of the current key. */
static void
check_value(struct check *c, const char *path, const struct rdb_in *in, struct rdb_value *v, struct counts *n)
{
    struct buf key;
    struct rdb_read r = rdb_in_value(in);
    if (rdb_verdict_loads(rdb_verify(v, in->type, &r)))
        return;
    if (r.wrong == rdb_no_memory) {
        check_unreadable(c, "out of memory for a value");
        return;
    }
    if (++n->damaged > DAMAGES_TOLD)
        return;
    buf_init(&key);
    rdb_in_print_key(in, &key);
    check_wrong(c, path, "offset %zu: key %.*s in database %llu: %s", r.wrong_at, (int)buf_pending(&key),
                buf_failed(&key) ? "" : buf_head(&key), (unsigned long long)in->db, r.wrong);
    buf_destroy(&key);
}

/* Notes the module of a key or record that a start takes only with rdb-skip-modules. */
static void
note_foreign(struct check *c, const struct rdb_in *in, enum rdb_in_item item)
{
    const struct rdb_read record = rdb_read_of(in->r.bytes, in->from, in->to);
    char type[RDB_MODULE_NAME], word[RDB_MODULE_NAME + 16];
    const bool is_foreign = item == RDB_IN_KEY ? !rdb_module_has_type(in->type, in->module)
                                               : !rdb_module_aux_is_empty(record) && !rdb_search_each(record, NULL, NULL);
    if (!is_foreign)
        return;
    const size_t used = strlen(c->foreign);
    snprintf(word, sizeof word, " %s ", rdb_module_skipped_as(item == RDB_IN_KEY ? in->type : RDB_FORM_MODULE_2, in->module, type));
    if (!strstr(c->foreign, word) && used + strlen(word) < sizeof c->foreign)
        strcpy(c->foreign + (used ? used - 1 : 0), word);
}

static void
say_damage(struct check *c, const char *path, const struct rdb_in *in, const struct counts *n)
{
    struct buf text;
    buf_init(&text);
    rdb_in_complain(in, &text);
    check_wrong(c, path, "%.*s", (int)buf_pending(&text), buf_failed(&text) ? "" : buf_head(&text));
    check_say(path, "%llu keys before the damage can be recovered: kvstash-cli export --from", (unsigned long long)n->keys);
    buf_destroy(&text);
}

static enum rdb_in_item
read_records(struct check *c, const char *path, struct rdb_in *in, struct counts *n, struct progress *p)
{
    struct rdb_value v = { .depth = RDB_DEEP };
    enum rdb_in_item item;
    while ((item = rdb_in_next(in)) != RDB_IN_END && item != RDB_IN_WRONG) {
        if (item == RDB_IN_KEY)
            check_value(c, path, in, &v, n);
        if (item == RDB_IN_KEY || item == RDB_IN_MODULE_AUX)
            note_foreign(c, in, item);
        n->keys += item == RDB_IN_KEY;
        n->expires += item == RDB_IN_KEY && in->expires_ms >= 0;
        n->functions += item == RDB_IN_FUNCTION;
        if (item == RDB_IN_FUNCTION)
            n->marked |= reserved_of_code(rdb_string_bytes(&in->value), in->value.len) == RESERVED_MARK;
        if (item == RDB_IN_AUX && rdb_in_aux_is(in, "aof-base"))
            n->is_base = in->value.len == 1 && rdb_string_bytes(&in->value)[0] == '1';
        progress_at(p, in->r.at, NULL);
    }
    rdb_value_free(&v);
    return item;
}

/* Its records can be read: does its checksum fit? */
static bool
check_sum(struct check *c, const char *path, const struct rdb_in *in, const struct counts *n)
{
    if (!rdb_in_sum_fits(in)) {
        check_wrong(c, path, "offset %zu: the RDB checksum does not match: the file is damaged somewhere before this offset. All %llu keys can be read",
                    in->summed, (unsigned long long)n->keys);
        return false;
    }
    check_say(path, "RDB version %u: %llu keys, %llu with an expiry, %llu function libraries; %s", in->version,
              (unsigned long long)n->keys, (unsigned long long)n->expires, (unsigned long long)n->functions,
              in->sum != 0 ? "its checksum is correct" : "it has no checksum");
    return true;
}

bool
check_rdb(struct check *c, const char *path, const struct file_map *m, size_t *end)
{
    struct rdb_in in;
    struct progress p;
    struct counts n = { 0 };
    bool ok = false;
    progress_begin(&p, path, PROGRESS_BYTES, 0, m->n, c->o->quiet);
    enum rdb_in_item item = rdb_in_open(&in, m->bytes, m->n) ? read_records(c, path, &in, &n, &p) : RDB_IN_WRONG;
    progress_end(&p);
    if (n.damaged > 0)
        check_wrong(c, path, "%llu values are damaged; the others can be recovered: kvstash-cli export --from", (unsigned long long)n.damaged);
    if (n.marked && !n.is_base)
        check_wrong(c, path, "was saved during a restore and is incomplete: use another backup");
    if (item == RDB_IN_WRONG)
        say_damage(c, path, &in, &n);
    else
        ok = check_sum(c, path, &in, &n);
    *end = in.r.at;
    rdb_in_close(&in);
    return ok;
}
