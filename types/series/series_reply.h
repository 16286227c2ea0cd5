/* series_reply.h - the parts of replies that commands on time series share.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_TYPES_SERIES_REPLY_H
#define KVSTASH_TYPES_SERIES_REPLY_H

#include "types/series/series_rows.h"

static inline void
series_reply_text(struct resp_out *out, struct series_text text)
{
    resp_out_bulk(out, text.bytes, text.len);
}

/* A sample's value: a status in RESP2, a double in RESP3. */
void series_reply_value(struct resp_out *out, double value);
/* [time value], or [] for NULL. */
void series_reply_sample(struct resp_out *out, const struct sample *sample);
/* An array of [time value...]. False: series_failed. */
bool series_reply_rows(struct cmd *c, const struct series_rows *rows, bool reverse);
/* Begins n entries: an array of them in RESP2, a map in RESP3. */
void series_reply_entries(struct resp_out *out, size_t n);
/* One of these entries. A value whose bytes are NULL is nil. */
void series_reply_label(struct resp_out *out, struct series_label label);
/* All packed labels. */
void series_reply_labels(struct resp_out *out, struct series_text labels);
/* True for SERIES_ROWS_DONE. Else the command is to return. For SERIES_ROWS_TOO_MANY an error
 * replaces the reply from `mark` on, which was c->out->buf->len. */
bool series_reply_check(struct cmd *c, enum series_rows_result result, size_t mark);

#endif
