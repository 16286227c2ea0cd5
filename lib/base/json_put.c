/* json_put.c - see json_put.h. */
#include "lib/base/json_put.h"

static int
append_to_buf(const char *text, size_t n, void *to)
{
    buf_append(to, text, n);
    return 0;
}

void
json_put(struct buf *to, json_t *value, size_t flags)
{
    if (!value || json_dump_callback(value, append_to_buf, to, JSON_ENCODE_ANY | flags))
        to->failed = true;
    json_decref(value);
}
