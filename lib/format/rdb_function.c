/* rdb_function.c - see rdb_function.h. */
#include "lib/format/rdb_function.h"

/* Appends a string between two texts. */
static bool
read_string_between(struct rdb_read *r, const char *before, const char *after, struct buf *text)
{
    struct rdb_scratch scratch = {0};
    struct rdb_string s;
    bool ok = rdb_read_string(r, &s, &scratch);
    if (ok) {
        buf_append_str(text, before);
        buf_append(text, rdb_string_bytes(&s), s.len);
        buf_append_str(text, after);
    }
    rdb_scratch_free(&scratch);
    return ok;
}

/* The first line names the script language before the library. */
static bool
read_pre_ga(struct rdb_read *r, struct buf *text)
{
    struct buf name;
    uint64_t has_description;
    buf_init(&name);
    bool ok = read_string_between(r, " name=", "\n", &name) &&
        read_string_between(r, "#!", "", text) && rdb_read_length(r, &has_description) &&
        (!has_description || rdb_read_skip_string(r));
    if (ok)
        buf_append(text, buf_head(&name), buf_pending(&name));
    text->failed |= buf_failed(&name);
    buf_destroy(&name);
    return ok && read_string_between(r, "", "", text);
}

bool
rdb_function_read(struct rdb_read *r, unsigned opcode, struct buf *text)
{
    return opcode == RDB_OP_FUNCTION2 ? read_string_between(r, "", "", text) : read_pre_ga(r, text);
}

void
rdb_function_write(struct buf *out, const char *text, size_t n, enum rdb_compress compress)
{
    rdb_out_byte(out, RDB_OP_FUNCTION2);
    rdb_out_string(out, text, n, compress);
}
