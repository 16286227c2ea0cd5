/* rdb_dragonfly.c - see rdb_dragonfly.h. */
#include "lib/format/rdb_dragonfly.h"

#include "lib/format/rdb_out.h"

#define EXPIRY_BASE_S 1675209600u /* 2023-02-01 */
#define JSON_AS_TEXT 3u           /* the version of RedisJSON's encoding */
#define FILE_BLOCK_BYTES 4096u

enum { OP_ZSTD = 201, OP_LZ4 = 202, OP_KEY_FLAGS = 220 };
enum { KEY_IS_STICKY = 1, KEY_HAS_MEMCACHED_FLAGS = 2 };

/* ---- values ---- */

bool
rdb_dragonfly_read_expiry(struct rdb_read *r, uint64_t *ms)
{
    struct rdb_scratch scratch = {0};
    struct rdb_string text;
    const size_t at = r->at;
    int64_t seconds = -1;
    const bool ok = rdb_read_string(r, &text, &scratch) &&
        ((rdb_string_int(&text, &seconds) && seconds >= -1 && seconds <= UINT32_MAX) ||
            rdb_read_fail_at(r, at, "the expiry of a field or member is invalid"));
    rdb_scratch_free(&scratch);
    *ms = seconds < 0 ? 0 : ((uint64_t)seconds + EXPIRY_BASE_S) * 1000;
    return ok;
}

uint64_t
rdb_dragonfly_json_id(void)
{
    return rdb_form_module_id("ReJSON-RL", JSON_AS_TEXT);
}

bool
rdb_dragonfly_expand_json(struct rdb_read *r, struct buf *out)
{
    const size_t at = r->at;
    if (!rdb_read_skip_string(r))
        return false;
    rdb_out_length(out, rdb_dragonfly_json_id());
    rdb_out_length(out, RDB_MODULE_STRING);
    buf_append(out, r->bytes + at, r->at - at);
    rdb_out_length(out, RDB_MODULE_EOF);
    return !buf_failed(out) || rdb_read_fail(r, rdb_no_memory);
}

/* ---- sketches: each turn of a loop takes a byte at least, so the data end it ---- */

/* Reads n lengths, and keeps the last one. */
static bool
read_lengths(struct rdb_read *r, unsigned n, uint64_t *last)
{
    while (n > 0 && rdb_read_length(r, last))
        n--;
    return n == 0;
}

static bool
skip_bytes(struct rdb_read *r, uint64_t n)
{
    const uint8_t *bytes;
    return rdb_read_bytes(r, n, &bytes);
}

static bool
skip_options(struct rdb_read *r)
{
    uint64_t options;
    return rdb_read_length(r, &options) &&
        (options == 0 || rdb_read_fail(r, "a sketch of Dragonfly has unknown options"));
}

static bool
skip_chunks(struct rdb_read *r)
{
    uint64_t left, n = 0;
    bool ok = rdb_read_length(r, &left);
    for (; ok && left > 0; left -= n)
        ok = rdb_read_length(r, &n) &&
            (n <= left ? skip_bytes(r, n) : rdb_read_fail(r, "a chunk is longer than its filter"));
    return ok;
}

static bool
skip_bloom(struct rdb_read *r, bool has_chunks)
{
    uint64_t filters, hashes;
    bool ok = skip_options(r) && skip_bytes(r, 2 * sizeof(double)) && read_lengths(r, 4, &filters);
    for (; ok && filters > 0; filters--)
        ok = rdb_read_length(r, &hashes) && (has_chunks ? skip_chunks(r) : rdb_read_skip_string(r));
    return ok;
}

static bool
skip_count_min(struct rdb_read *r)
{
    uint64_t width, depth, total, n;
    if (!rdb_read_length(r, &width) || !rdb_read_length(r, &depth) || !rdb_read_length(r, &total))
        return false;
    if (__builtin_mul_overflow(width, depth, &n) || __builtin_mul_overflow(n, sizeof total, &n))
        return rdb_read_fail(r, "a count-min sketch is longer than the data");
    return skip_bytes(r, n);
}

static bool
skip_top_k(struct rdb_read *r)
{
    uint64_t items, n;
    bool ok = skip_options(r) && read_lengths(r, 3, &n) && skip_bytes(r, sizeof(double)) &&
        rdb_read_length(r, &items);
    for (; ok && items > 0; items--)
        ok = rdb_read_skip_string(r) && rdb_read_length(r, &n);
    return ok && rdb_read_length(r, &n) && skip_bytes(r, n);
}

static bool
skip_cuckoo(struct rdb_read *r)
{
    uint64_t filters;
    bool ok = read_lengths(r, 7, &filters);
    for (; ok && filters > 0; filters--)
        ok = skip_chunks(r);
    return ok;
}

bool
rdb_dragonfly_skip_sketch(struct rdb_read *r, unsigned form)
{
    if (form == RDB_FORM_DRAGONFLY_COUNT_MIN)
        return skip_count_min(r);
    if (form == RDB_FORM_DRAGONFLY_TOP_K)
        return skip_top_k(r);
    if (form == RDB_FORM_DRAGONFLY_CUCKOO)
        return skip_cuckoo(r);
    return skip_bloom(r, form == RDB_FORM_DRAGONFLY_BLOOM_CHUNKS);
}

/* ---- records ---- */

const char rdb_dragonfly_dfs[] = "this is a part of a Dragonfly .dfs snapshot, which cannot be "
                                 "read: send SAVE RDB to Dragonfly to get an .rdb file";

bool
rdb_dragonfly_is_dfs(const char *path, const void *bytes, size_t n)
{
    static const char head[] = "REDIS0009";
    const char *dot = strrchr(path, '.');
    return dot && strcmp(dot, ".dfs") == 0 && n >= strlen(head) &&
        memcmp(bytes, head, strlen(head)) == 0;
}

bool
rdb_dragonfly_take_aux(struct rdb_in *in)
{
    in->names_dragonfly |= rdb_in_aux_is(in, "df-ver");
    const bool is_part = rdb_in_aux_is(in, "shard-id") || rdb_in_aux_is(in, "shard-count");
    return !(in->names_dragonfly && is_part) || rdb_read_fail(&in->r, rdb_dragonfly_dfs);
}

bool
rdb_dragonfly_is_opcode(const struct rdb_in *in, unsigned byte)
{
    return in->version == RDB_VERSION_DRAGONFLY &&
        (byte == OP_ZSTD || byte == OP_LZ4 || byte == OP_KEY_FLAGS);
}

bool
rdb_dragonfly_read_record(struct rdb_in *in, unsigned opcode)
{
    const uint8_t *bytes;
    uint32_t flags;
    if (opcode != OP_KEY_FLAGS)
        return rdb_read_fail(&in->r, rdb_dragonfly_dfs);
    if (!rdb_read_bytes(&in->r, sizeof flags, &bytes))
        return false;
    memcpy(&flags, bytes, sizeof flags);
    if (flags > (KEY_IS_STICKY | KEY_HAS_MEMCACHED_FLAGS))
        return rdb_read_fail(&in->r, "a key of Dragonfly has unknown flags");
    in->protected_keys += flags & KEY_IS_STICKY;
    return !(flags & KEY_HAS_MEMCACHED_FLAGS) || skip_bytes(&in->r, sizeof flags);
}

/* Dragonfly writes no checksum, and names itself only since November 2024. Any other such file may
 * be an append-only file of Redis 5 or 6, whose commands follow. */
bool
rdb_dragonfly_read_end(struct rdb_in *in)
{
    struct rdb_read *r = &in->r;
    if (in->names_dragonfly && in->type_at == 0)
        return rdb_read_fail(r,
            "this file of Dragonfly has no keys, like the summary of a .dfs snapshot: send SAVE "
            "RDB to Dragonfly to get an .rdb file, or start without a file if it has no keys");
    const size_t left = rdb_read_left(r);
    const bool is_padding = in->version == RDB_VERSION_DRAGONFLY && in->sum == 0 && left > 0 &&
        left < FILE_BLOCK_BYTES && r->n % FILE_BLOCK_BYTES == 0 &&
        (in->names_dragonfly || r->bytes[r->at] != '*');
    return !is_padding || skip_bytes(r, left);
}
