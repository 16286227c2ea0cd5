/* rdb_array.c - reads and writes arrays (see rdb_array.h). */
#include "lib/format/rdb_array.h"

#include <math.h>
#include <string.h>

#include "lib/base/grisu.h"
#include "lib/format/rdb_out.h"
#include "lib/format/rdb_value_parts.h"

enum element_tag { TAG_STRING, TAG_INTEGER, TAG_DOUBLE, TAG_SHORT };

/* Redis keeps these values in a word, two bits of which it needs for the tag. */
#define SHORT_MAX 7u
#define INTEGER_END (INT64_C(1) << 61)
#define TAG_BITS 3u

#define DOUBLE_CHARS (REAL_CHARS + 2)

/* Whole numbers end with ".0", or they would have been stored as integers. */
static size_t
write_double(double number, char text[DOUBLE_CHARS])
{
    size_t n = grisu_write(number, text);
    if (isfinite(number) && !memchr(text, '.', n) && !memchr(text, 'e', n)) {
        text[n++] = '.';
        text[n++] = '0';
    }
    return n;
}

bool
rdb_array_is_double(const char *bytes, size_t n, double *number)
{
    char text[DOUBLE_CHARS];
    uint64_t bits;
    if (n == 0 || n > RDB_ARRAY_OUT_MAX || bytes[0] > '9' || !memchr(bytes, '.', n) ||
        memchr(bytes, 'e', n) || !real_read(bytes, n, number))
        return false;
    memcpy(&bits, number, sizeof bits);
    return !(bits & TAG_BITS) && write_double(*number, text) == n && memcmp(text, bytes, n) == 0;
}

/* ---- writing ---- */

void
rdb_array_out_head(struct buf *out, uint64_t count, uint64_t cursor)
{
    rdb_out_length(out, count);
    rdb_out_length(out, cursor > 0);
    if (cursor > 0)
        rdb_out_length(out, cursor - 1);
}

bool
rdb_array_out_element(struct buf *out, uint64_t index, const char *bytes, size_t n)
{
    int64_t integer;
    double real;
    rdb_out_length(out, index);
    if (decimal_read(bytes, n, &integer) && integer >= -INTEGER_END && integer < INTEGER_END) {
        rdb_out_length(out, TAG_INTEGER);
        buf_append(out, &integer, sizeof integer);
    } else if (rdb_array_is_double(bytes, n, &real)) {
        rdb_out_length(out, TAG_DOUBLE);
        buf_append(out, &real, sizeof real);
    } else if (n <= SHORT_MAX) {
        rdb_out_length(out, TAG_SHORT);
        rdb_out_string(out, bytes, n, RDB_PLAIN);
    } else {
        rdb_out_length(out, TAG_STRING);
        return false;
    }
    return true;
}

/* ---- reading ---- */

static bool
read_index(struct rdb_read *r, uint64_t least, uint64_t *index)
{
    const size_t at = r->at;
    if (!rdb_read_length(r, index))
        return false;
    return (*index >= least && *index <= RDB_ARRAY_INDEX_MAX) ||
        rdb_read_fail_at(r, at, "an array's index is out of order or out of range");
}

static bool
read_cursor(struct rdb_read *r, uint64_t *cursor)
{
    uint64_t has_inserted, last = 0;
    if (!rdb_read_length(r, &has_inserted))
        return false;
    if (has_inserted > 1)
        return rdb_read_fail_at(r, r->at - 1, "an array's cursor is damaged");
    if (has_inserted && !read_index(r, 0, &last))
        return false;
    *cursor = last + has_inserted;
    return true;
}

/* Sets v->piece.value, which may then lie in `text`. */
static bool
read_value(struct rdb_value *v, struct rdb_read *r, char text[DOUBLE_CHARS])
{
    uint64_t tag, bits;
    double real;
    if (!rdb_read_length(r, &tag))
        return false;
    if (tag > TAG_SHORT)
        return rdb_read_fail_at(r, r->at - 1, "unknown array element type");
    if (tag == TAG_STRING || tag == TAG_SHORT)
        return rdb_value_walks(v) ? rdb_read_string(r, &v->piece.value, &v->scratch[1])
                                  : rdb_read_skip_string(r);
    if (!rdb_read_u64(r, &bits))
        return false;
    memcpy(&real, &bits, sizeof real);
    if (v->fn && tag == TAG_INTEGER)
        rdb_string_set_int(&v->piece.value, (int64_t)bits);
    else if (v->fn)
        rdb_string_set(&v->piece.value, text, write_double(real, text));
    return true;
}

bool
rdb_array_read(struct rdb_value *v, struct rdb_read *r)
{
    char text[DOUBLE_CHARS];
    uint64_t count, least = 0;
    bool ok = rdb_read_length(r, &count) && read_cursor(r, &v->piece.count) &&
        rdb_value_emit(v, RDB_PIECE_CURSOR);
    /* each takes some bytes, so the loop ends with the data */
    for (; ok && v->count < count; v->count++) {
        ok = read_index(r, least, &v->piece.count) && read_value(v, r, text) &&
            rdb_value_emit(v, RDB_PIECE_INDEXED);
        least = v->piece.count + 1;
    }
    rdb_string_set(&v->piece.value, "", 0); /* `text` ends here */
    return ok;
}
