/* type_stream_id.c - ids of stream entries as text (see type_stream_id.h). */
#include "types/stream/type_stream_id.h"

#include "lib/base/decimal.h"

size_t
type_stream_id_write(struct rdb_id id, char text[TYPE_STREAM_ID_TEXT])
{
    _Static_assert(TYPE_STREAM_ID_TEXT >= 2 * DECIMAL_CHARS_MAX + 2, "two numbers have room");
    size_t n = decimal_write_unsigned(id.ms, text);
    text[n++] = '-';
    n += decimal_write_unsigned(id.seq, text + n);
    text[n] = '\0';
    return n;
}
