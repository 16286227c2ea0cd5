/* series_reply.c - see series_reply.h. */
#include "types/series/series_reply.h"

#include <math.h>

#include "lib/base/real.h"

void
series_reply_value(struct resp_out *out, double value)
{
    char *line = resp_out_room(out, 1 + REAL_CHARS + 2);
    if (!line)
        return;
    char *end = line + 1;
    line[0] = out->version == 2 ? '+' : ',';
    if (isnan(value))
        end = mempcpy(end, out->version == 2 ? "NaN" : "nan", 3);
    else
        end += real_write_short(value, end);
    end = mempcpy(end, "\r\n", 2);
    out->buf->len += (size_t)(end - line);
}

void
series_reply_sample(struct resp_out *out, const struct sample *sample)
{
    resp_out_array(out, sample ? 2 : 0);
    if (!sample)
        return;
    resp_out_int(out, sample->time);
    series_reply_value(out, sample->value);
}

bool
series_reply_rows(struct cmd *c, const struct series_rows *rows, bool reverse)
{
    size_t n = series_rows_count(rows);
    resp_out_array(c->out, n);
    for (size_t i = 0; i < n; i++) {
        const struct series_row *row = series_rows_at(rows, i, reverse);
        if (i % 4 == 0 && !cmd_step(c, rows->width))
            return false;
        resp_out_array(c->out, 1 + rows->width);
        resp_out_int(c->out, row->time);
        for (unsigned v = 0; v < rows->width; v++)
            series_reply_value(c->out, row->values[v]);
    }
    return true;
}

void
series_reply_entries(struct resp_out *out, size_t n)
{
    if (out->version == 2)
        resp_out_array(out, n);
    else
        resp_out_map(out, n);
}

void
series_reply_label(struct resp_out *out, struct series_label label)
{
    if (out->version == 2)
        resp_out_array(out, 2);
    series_reply_text(out, label.name);
    if (label.value.bytes)
        series_reply_text(out, label.value);
    else
        resp_out_null(out);
}

void
series_reply_labels(struct resp_out *out, struct series_text labels)
{
    series_reply_entries(out, series_count_labels(labels));
    for (struct series_label label; series_next_label(&labels, &label);)
        series_reply_label(out, label);
}

bool
series_reply_check(struct cmd *c, enum series_rows_result result, size_t mark)
{
    if (result != SERIES_ROWS_TOO_MANY)
        return result == SERIES_ROWS_DONE;
    buf_truncate(c->out->buf, mark);
    return series_error(
        c, "EMPTY would add more than 64 MiB of buckets; use COUNT, or longer buckets");
}
