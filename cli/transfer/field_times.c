/* field_times.c - writes a hash or set anew (see field_times.h).
 *
 * The value is read twice: for its earliest time, which stands in front in Redis's form, and to be
 * written. Forms: format/rdb.h and format/rdb_form.c.
 */
#include "cli/transfer/field_times.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "lib/format/rdb_out.h"

#define NAMED_MAX 3u /* fields that are told; more are only counted */

struct making {
    enum field_times_reader reader;
    bool is_set;
    struct buf *to;
    uint64_t timed;
    int64_t least_ms; /* of the fields that have a time */
    char *told;
    size_t said;
};

bool
field_times_in(unsigned form)
{
    return form == RDB_FORM_HASH_METADATA || form == RDB_FORM_HASH_METADATA_PRE_GA ||
        form == RDB_FORM_HASH_LISTPACK_EX || form == RDB_FORM_HASH_LISTPACK_EX_PRE_GA ||
        form == RDB_FORM_HASH_VALKEY || form == RDB_FORM_SET_LISTPACK_EX ||
        form == RDB_FORM_SET_METADATA || form == RDB_FORM_DRAGONFLY_HASH ||
        form == RDB_FORM_DRAGONFLY_SET;
}

static void
say(struct making *m, const struct rdb_piece *p)
{
    const struct rdb_string *name = m->is_set ? &p->value : &p->name;
    char when[32] = "";
    time_t at = (time_t)(p->expires_ms / 1000);
    struct tm tm;
    if (gmtime_r(&at, &tm))
        strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &tm);
    int n = snprintf(m->told + m->said, FIELD_TIMES_TOLD_MAX - m->said, "%s'%.*s' (%s)",
        m->said > 0 ? ", " : "", (int)(name->len < 40 ? name->len : 40), rdb_string_bytes(name),
        when);
    m->said += (size_t)n;
}

static bool
look(void *arg, const struct rdb_piece *p)
{
    struct making *m = arg;
    if (p->expires_ms < 0)
        return true;
    if (m->timed == 0 || p->expires_ms < m->least_ms)
        m->least_ms = p->expires_ms;
    if (++m->timed <= NAMED_MAX)
        say(m, p);
    return true;
}

/* Redis has a field's time in front of it, less the earliest and plus 1, or 0 for none; Valkey behind
 * it, or -1. */
static bool
write_field(void *arg, const struct rdb_piece *p)
{
    struct making *m = arg;
    if (m->reader == FIELD_TIMES_REDIS)
        rdb_out_length(m->to, p->expires_ms < 0 ? 0 : (uint64_t)(p->expires_ms - m->least_ms + 1));
    if (!m->is_set)
        rdb_out_string(m->to, rdb_string_bytes(&p->name), p->name.len, false);
    rdb_out_string(m->to, rdb_string_bytes(&p->value), p->value.len, false);
    if (m->reader == FIELD_TIMES_VALKEY)
        buf_append(m->to, &p->expires_ms, sizeof p->expires_ms);
    return !buf_failed(m->to);
}

static bool
read_with(struct field_times *t, const struct item *item, rdb_value_fn *fn, struct making *m)
{
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    t->read.fn = fn;
    t->read.arg = m;
    return rdb_value_read(&t->read, item->form, &r);
}

bool
field_times_make(struct field_times *t, const struct item *item, enum field_times_reader reader,
    struct item *made, char told[FIELD_TIMES_TOLD_MAX])
{
    static const unsigned forms[] = {[FIELD_TIMES_UNKNOWN] = RDB_FORM_HASH,
        [FIELD_TIMES_REDIS] = RDB_FORM_HASH_METADATA,
        [FIELD_TIMES_VALKEY] = RDB_FORM_HASH_VALKEY};
    struct making m = {
        .is_set = rdb_form(item->form)->family == RDB_SET, .to = &t->value, .told = told};
    told[0] = '\0';
    buf_clear(&t->value, 1 << 20);
    bool ok = read_with(t, item, look, &m);
    if (m.timed > NAMED_MAX)
        snprintf(told + m.said, FIELD_TIMES_TOLD_MAX - m.said, " and %" PRIu64 " more",
            m.timed - NAMED_MAX);
    m.reader = m.timed > 0 ? reader : FIELD_TIMES_UNKNOWN;
    if (m.reader == FIELD_TIMES_REDIS)
        buf_append(&t->value, &m.least_ms, sizeof m.least_ms);
    rdb_out_length(&t->value, t->read.count);
    if (!ok || !read_with(t, item, write_field, &m) || buf_failed(&t->value)) {
        snprintf(told, FIELD_TIMES_TOLD_MAX, "cannot read its value: damaged, or out of memory");
        return false;
    }
    *made = *item;
    made->form = forms[m.reader];
    if (m.is_set)
        made->form = m.reader == FIELD_TIMES_REDIS ? RDB_FORM_SET_METADATA : RDB_FORM_SET;
    made->value = (struct resp_arg){.data = buf_head(&t->value), .len = buf_pending(&t->value)};
    return true;
}

void
field_times_free(struct field_times *t)
{
    buf_destroy(&t->value);
    rdb_value_free(&t->read);
}
