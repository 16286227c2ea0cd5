/* type_row.c - the table of types, and what their rows' functions share (see type_row.h).
 *
 * Process: all that touch values. Locks: the shard's. Crash: nothing of its own. Fails: lack of
 * private memory is returned.
 */
#include "runtime/value/type_row.h"

#include "lib/base/apart.h"

static const struct type_ops *const rows[SHM_TYPES] = {
    [SHM_TYPE_STRING] = &type_string_ops,
    [SHM_TYPE_LIST] = &type_list_ops,
    [SHM_TYPE_SET] = &type_set_ops,
    [SHM_TYPE_HASH] = &type_hash_ops,
    [SHM_TYPE_STREAM] = &type_stream_ops,
    [SHM_TYPE_ZSET] = &type_zset_ops,
    [SHM_TYPE_FIELD] = &type_string_ops,
    [SHM_TYPE_JSON] = &type_json_ops,
    [SHM_TYPE_VECTORS] = &type_vectors_ops,
    [SHM_TYPE_BLOOM] = &type_bloom_ops,
    [SHM_TYPE_CUCKOO] = &type_cuckoo_ops,
    [SHM_TYPE_COUNT_MIN] = &type_count_min_ops,
    [SHM_TYPE_TOP_K] = &type_top_k_ops,
    [SHM_TYPE_T_DIGEST] = &type_t_digest_ops,
    [SHM_TYPE_SERIES] = &type_series_ops,
    [SHM_TYPE_ARRAY] = &type_array_ops,
};

const struct type_ops *
type_row_of(unsigned type)
{
    return type < SHM_TYPES ? rows[type] : NULL;
}

/* It is not inlined, so that GET and SET do not pay for further types: only entries without a row
 * come here. */
static APART enum type_body
further_body(const struct shm_entry_sh *e, unsigned encoding)
{
    const struct type_ops *row = type_row(e);
    return row ? (enum type_body)row->encoding[encoding].body : TYPE_BODY_NONE;
}

static inline enum type_body
body_of(const struct shm_entry_sh *e, unsigned encoding)
{
    const struct type_ops *row = rows[e->type];
    return __builtin_expect(row != NULL, 1) ? (enum type_body)row->encoding[encoding].body
                                            : further_body(e, encoding);
}

enum type_body
type_body(const struct shm_entry_sh *e)
{
    return body_of(e, shm_entry_encoding(e));
}

bool
type_is_flat(const struct shm_entry_sh *e)
{
    return e->type == SHM_TYPE_STRING || body_of(e, TYPE_STRING_BLOB) == TYPE_BODY_BLOB;
}

bool
type_sink_string(
    struct type_sink *to, unsigned which, struct rdb_string *s, const struct string_view *v)
{
    const char *bytes = type_string_whole(v, &to->whole[which]);
    if (bytes)
        rdb_string_set(s, bytes, v->len);
    return bytes != NULL;
}

void
type_sink_free(struct type_sink *to)
{
    buf_destroy(&to->whole[0]);
    buf_destroy(&to->whole[1]);
}

void
type_take_limits(struct type_take *t)
{
    if (t->packed)
        t->at.limits.value = INT64_MAX;
    if (t->count > (uint64_t)t->at.limits.entries)
        t->at.limits.entries = 0;
}
