/* series_fanout.c - see series_fanout.h. */
#include "types/series/series_fanout.h"

#include "runtime/config/config.h"
#include "runtime/exec/fanout.h"
#include "runtime/server/control.h"
#include "types/series/series_filter.h"
#include "types/series/series_reply.h"

bool
series_fanout_coordinates(const struct cmd *c)
{
    const struct engine *e = c->engine;
    for (unsigned i = 0; e->cluster && i < SHM_KEYSLOTS / 64; i++)
        if (!e->exec.own_slots || e->exec.own_slots[i] != UINT64_MAX)
            return !fanout_part(c);
    return false;
}

void
series_fanout_pack(struct cmd *c, const struct series_query *q, enum series_wanted wanted,
    const struct series_matches *matches)
{
    struct buf *out = &fanout_part(c)->out;
    struct series_rows rows = {0};
    for (size_t i = 0; i < matches->count && cmd_step(c, 1); i++) {
        const struct series_match *m = &matches->all[i];
        pack_string(out, m->name.bytes, m->name.len);
        pack_string(out, m->labels.bytes, m->labels.len);
        if (wanted == SERIES_WANT_NEWEST) {
            pack_number(out, (uint64_t)m->newest.time);
            pack_double(out, m->newest.value);
        } else if (wanted == SERIES_WANT_EXCERPTS) {
            if (!series_reply_check(
                    c, series_rows_compute(c, q, &matches->store, &m->excerpt, &rows), 0))
                break;
            pack_string(out, rows.data.data ? buf_head(&rows.data) : "", buf_pending(&rows.data));
        }
        if (out->len > FANOUT_BYTES_MAX) {
            series_error(c, "the samples from all shards are limited to 512 MiB: ask for fewer");
            break;
        }
    }
    buf_destroy(&rows.data);
}

static unsigned
width_of(const struct series_query *q)
{
    return q->naggregators > 0 ? q->naggregators : 1;
}

static struct series_text
unpack_series_text(struct unpack *in)
{
    struct series_text text;
    text.bytes = unpack_string(in, &text.len) ?: "";
    return text;
}

static struct series_match
unpack_match(struct unpack *in, const struct series_query *q, enum series_wanted wanted)
{
    struct series_match m = {.name = unpack_series_text(in)};
    m.labels = unpack_series_text(in);
    if (wanted == SERIES_WANT_NEWEST) {
        m.newest.time = (int64_t)unpack_number(in);
        m.newest.value = unpack_double(in);
    } else if (wanted == SERIES_WANT_EXCERPTS) {
        m.rows = unpack_series_text(in);
        if (m.rows.len % series_rows_bytes(&(struct series_rows){.width = width_of(q)}) != 0)
            unpack_fail(in);
    }
    return m;
}

bool
series_fanout_gather(struct cmd *c, const struct series_query *q, enum series_wanted wanted,
    struct series_matches *matches)
{
    const struct fanout_request request = {
        .timeout_ms = config_number(c->engine, PARAM_SEARCH_TIMEOUT), .context = &(struct buf){0}};
    struct fanout_parts parts;
    struct buf all = {0};
    bool ok = fanout_of(c)->gather(c, &request, &parts);
    for (size_t i = 0; ok && i < parts.count; i++) {
        while (ok && parts.all[i].left > 0) {
            const struct series_match m = unpack_match(&parts.all[i], q, wanted);
            if (parts.all[i].failed)
                cmd_error(c, FANOUT_DAMAGED);
            else if (series_matches_permit(c, wanted, m.name))
                buf_append(&all, &m, sizeof m);
            ok = !c->failed && cmd_step(c, 1);
        }
    }
    *matches = (struct series_matches){.all = (void *)all.data, .are_gathered = true};
    if (!ok || !series_has_memory(c, &all))
        return false;
    matches->count = series_sort_unique(
        c, matches->all, all.len / sizeof *matches->all, sizeof *matches->all);
    return true;
}

bool
series_fanout_rows(struct cmd *c, const struct series_query *q, const struct series_match *m,
    struct series_rows *rows)
{
    rows->width = width_of(q);
    buf_clear(&rows->data, SIZE_MAX);
    buf_append(&rows->data, m->rows.bytes, m->rows.len);
    return series_has_memory(c, &rows->data) && cmd_step(c, 1 + m->rows.len / 1024);
}
