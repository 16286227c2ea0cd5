/* series_key.c - see series_key.h. */
#include "types/series/series_key.h"

#include <math.h>
#include <strings.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"

bool
series_has_memory(struct cmd *c, const struct buf *b)
{
    if (buf_failed(b) && !series_failed(c))
        c->tx->want = SHM_WANT_HEAP;
    return !buf_failed(b);
}

/* ---- keys ------------------------------------------------------------------------------------ */

bool
series_key_attach(struct cmd *c, struct series_key *key)
{
    if (keyspace_type(&key->ref) != SHM_TYPE_SERIES || series_failed(c))
        return false;
    keyspace_value(c, &key->ref, SHM_TYPE_SERIES, &key->at);
    series_open(&key->series, &key->at);
    return true;
}

bool
series_key_look(struct cmd *c, unsigned k, bool for_write, struct series_key *key)
{
    if (for_write)
        keyspace_write(c, k, &key->ref);
    else
        keyspace_read(c, k, &key->ref);
    return series_key_attach(c, key);
}

bool
series_key_open(struct cmd *c, unsigned k, bool for_write, struct series_key *key)
{
    if (series_key_look(c, k, for_write, key))
        return true;
    if (series_failed(c))
        return false;
    return keyspace_found(&key->ref) ? series_error_wrong_type(c)
                                     : series_error(c, "the key does not exist");
}

void
series_key_refresh(struct cmd *c, struct key_ref *ref)
{
    keyspace_find_at(c, ref->db, ref->position, ref->name, ref->name_len, ref);
}

/* ---- arguments ------------------------------------------------------------------------------- */

static bool
is_nan(struct series_text text)
{
    size_t sign = text.len == 4 && (text.bytes[0] == '-' || text.bytes[0] == '+');
    return text.len == sign + 3 && strncasecmp(text.bytes + sign, "nan", 3) == 0;
}

bool
series_read_value(struct series_text text, double *value)
{
    if (is_nan(text)) {
        *value = NAN;
        return true;
    }
    return real_read(text.bytes, text.len, value) && isfinite(*value) &&
        !memchr(text.bytes, 'x', text.len) && !memchr(text.bytes, 'X', text.len);
}

static bool
read_end(const struct cmd *c, int i, const char *open, int64_t utmost, int64_t *time)
{
    *time = utmost;
    return cmd_arg_is(c, i, open) ||
        (decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), time) && *time >= 0);
}

bool
series_read_range(struct cmd *c, int i, int64_t *from, int64_t *to)
{
    if (!read_end(c, i, "-", 0, from))
        return series_error(c, "wrong fromTimestamp");
    return read_end(c, i + 1, "+", SAMPLE_TIME_MAX, to) || series_error(c, "wrong toTimestamp");
}

bool
series_read_duration(struct cmd *c, int i, int64_t *ms)
{
    if (i >= c->argc || !decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), ms))
        return series_error(c, "Couldn't parse AGGREGATION");
    return *ms > 0 || series_error(c, "bucketDuration must be greater than zero");
}
