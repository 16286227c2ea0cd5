/* rdb_compact.c - reads the names and the values of a compact hash in step (see rdb_compact.h). */
#include "lib/format/rdb_compact.h"

#include <search.h>
#include <stdlib.h>

#include "lib/format/rdb_out.h"
#include "lib/format/rdb_pack.h"

enum { NAMES_PACKED, NAMES_PLAIN };

static const char damaged[] = "a compact hash is damaged";

/* The names or the values of a hash: a listpack, or a run of strings. */
struct column {
    uint64_t count; /* of the names */
    struct rdb_read run;
    struct rdb_pack pack; /* without bytes, it is a run */
    struct rdb_scratch scratch;
};

struct hash_template {
    uint64_t id, count;
    size_t from, to; /* of the names in the image */
};

/* Each string has a byte at least, so the loop ends with the data. */
static bool
skip_strings(struct rdb_read *r, uint64_t count)
{
    while (count > 0 && rdb_read_skip_string(r))
        count--;
    return count == 0;
}

/* ---- templates ---- */

static int
compare_template_ids(const void *p, const void *q)
{
    const struct hash_template *a = p, *b = q;
    return (a->id > b->id) - (a->id < b->id);
}

bool
rdb_templates_add(struct rdb_templates *templates, struct rdb_read *r)
{
    struct hash_template t;
    if (!rdb_read_length(r, &t.id) || !rdb_read_length(r, &t.count))
        return false;
    if (tfind(&t, &templates->tree, compare_template_ids))
        return rdb_read_fail(r, "two hash templates have the same id");
    t.from = r->at;
    if (!skip_strings(r, t.count))
        return false;
    t.to = r->at;
    struct hash_template *copy = malloc(sizeof t);
    if (copy && tsearch(memcpy(copy, &t, sizeof t), &templates->tree, compare_template_ids))
        return true;
    free(copy);
    return rdb_read_fail(r, rdb_no_memory);
}

void
rdb_templates_free(struct rdb_templates *templates)
{
    tdestroy(templates->tree, free);
    templates->tree = NULL;
}

static bool
open_template(struct rdb_read *r, uint64_t id, struct column *names)
{
    const struct hash_template wanted = {.id = id};
    struct hash_template **found = r->templates
        ? tfind(&wanted, &r->templates->tree, compare_template_ids)
        : NULL;
    if (!found)
        return rdb_read_fail(r, "the template of a compact hash is missing");
    names->count = (*found)->count;
    names->run = rdb_read_of(r->bytes, (*found)->from, (*found)->to);
    return true;
}

/* ---- columns ---- */

static bool
open_run(struct rdb_read *r, uint64_t count, struct column *c)
{
    c->run = *r;
    return skip_strings(r, count);
}

static bool
open_listpack(struct rdb_read *r, struct column *c)
{
    struct rdb_string s;
    if (!rdb_read_string(r, &s, &c->scratch))
        return false;
    return (s.bytes && rdb_pack_open(&c->pack, RDB_LISTPACK, (const uint8_t *)s.bytes, s.len)) ||
        rdb_read_fail(r, damaged);
}

static bool
column_next(struct rdb_read *r, struct column *c, struct rdb_string *s)
{
    if (c->pack.bytes)
        return rdb_pack_next(&c->pack, s) == 1 || rdb_read_fail(r, damaged);
    return rdb_read_string(&c->run, s, &c->scratch) || rdb_read_fail(r, c->run.wrong);
}

static bool
open_own_names(struct rdb_read *r, struct column *names)
{
    uint64_t kind;
    if (!rdb_read_length(r, &kind))
        return false;
    if (kind == NAMES_PLAIN)
        return rdb_read_length(r, &names->count) && open_run(r, names->count, names);
    if (kind != NAMES_PACKED || !open_listpack(r, names))
        return rdb_read_fail(r, damaged);
    struct rdb_pack walk = names->pack; /* the head of a long listpack has no count */
    struct rdb_string name;
    int got;
    while ((got = rdb_pack_next(&walk, &name)) == 1)
        names->count++;
    return got == 0 || rdb_read_fail(r, damaged);
}

static bool
open_packed_values(struct rdb_read *r, struct column *values, uint64_t *id)
{
    struct rdb_string first;
    int64_t number;
    if (!open_listpack(r, values) || !column_next(r, values, &first) ||
        !rdb_string_int(&first, &number))
        return rdb_read_fail(r, damaged);
    *id = (uint64_t)number;
    return true;
}

/* ---- hashes ---- */

struct compact_hash {
    struct column names, values;
};

/* Moves the cursor past the value. The caller closes the hash, also after a failure. */
static bool
compact_open(struct rdb_read *r, unsigned form, struct compact_hash *h)
{
    uint64_t id;
    *h = (struct compact_hash){0};
    switch (form) {
    case RDB_FORM_HASH_COMPACT_PACK:
        return open_own_names(r, &h->names) && open_packed_values(r, &h->values, &id);
    case RDB_FORM_HASH_COMPACT_PACK_REF:
        return open_packed_values(r, &h->values, &id) && open_template(r, id, &h->names);
    case RDB_FORM_HASH_COMPACT:
        return open_own_names(r, &h->names) && open_run(r, h->names.count, &h->values);
    default:
        return rdb_read_length(r, &id) && open_template(r, id, &h->names) &&
            open_run(r, h->names.count, &h->values);
    }
}

static void
compact_close(struct compact_hash *h)
{
    rdb_scratch_free(&h->names.scratch);
    rdb_scratch_free(&h->values.scratch);
}

static bool
compact_walk(struct rdb_read *r, struct compact_hash *h, rdb_compact_fn *visit, void *arg)
{
    struct rdb_string name, value;
    for (uint64_t i = 0; i < h->names.count; i++)
        if (!column_next(r, &h->names, &name) || !column_next(r, &h->values, &value) ||
            !visit(arg, &name, &value))
            return false;
    return !h->values.pack.bytes || rdb_pack_next(&h->values.pack, &value) == 0 ||
        rdb_read_fail(r, damaged);
}

bool
rdb_compact_each(struct rdb_read *r, unsigned form, rdb_compact_fn *visit, void *arg)
{
    struct compact_hash h;
    const bool ok = compact_open(r, form, &h) && compact_walk(r, &h, visit, arg);
    compact_close(&h);
    return ok;
}

bool
rdb_compact_skip(struct rdb_read *r, unsigned form)
{
    struct compact_hash h;
    if (form == RDB_FORM_HASH_COMPACT_PACK_REF) /* only the key's own loader decompresses it */
        return rdb_read_skip_string(r);
    const bool ok = compact_open(r, form, &h);
    compact_close(&h);
    return ok;
}

static bool
append_field(void *out, const struct rdb_string *name, const struct rdb_string *value)
{
    rdb_out_string(out, rdb_string_bytes(name), name->len, RDB_PLAIN);
    rdb_out_string(out, rdb_string_bytes(value), value->len, RDB_PLAIN);
    return true;
}

bool
rdb_compact_expand(struct rdb_read *r, unsigned form, struct buf *out)
{
    struct compact_hash h;
    bool ok = compact_open(r, form, &h);
    rdb_out_length(out, h.names.count);
    ok = ok && compact_walk(r, &h, append_field, out);
    compact_close(&h);
    return ok && (!buf_failed(out) || rdb_read_fail(r, rdb_no_memory));
}
