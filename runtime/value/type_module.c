/* type_module.c - values of modules: ids and parts (see type_module.h).
 *
 * Process: any. Locks: the value's, for views. Fails: see the header.
 */
#include "runtime/value/type_module.h"

#include "lib/format/rdb_module.h"
#include <string.h>

#include "runtime/value/type_save.h"

/* ---- ids ------------------------------------------------------------------------------------- */

uint64_t
type_module_id(const struct type_at *v)
{
    const struct type_ops *row = type_row(v->entry);
    return rdb_form_module_id(
        row->module.id, row->module.version ? row->module.version(v) : row->module.writes);
}

unsigned
type_module_of(uint64_t id)
{
    char name[RDB_MODULE_NAME];
    rdb_form_module_name(id, name);
    for (unsigned type = SHM_TYPE_JSON; type < SHM_TYPES; type++) {
        const struct type_ops *row = type_row_of(type);
        if (row && row->module.id && strcmp(row->module.id, name) == 0)
            return rdb_module_is_loadable(id) ? type : SHM_TYPE_MODULE;
    }
    return SHM_TYPE_MODULE;
}

/* ---- parts ----------------------------------------------------------------------------------- */

static bool
give(struct type_sink *to, const struct rdb_piece *p)
{
    return to->piece(to->arg, p);
}

bool
type_module_give_number(struct type_sink *to, uint64_t n)
{
    return give(
        to, &(struct rdb_piece){.kind = RDB_PIECE_PART, .part = RDB_MODULE_UINT, .count = n});
}

bool
type_module_give_signed(struct type_sink *to, int64_t n)
{
    return give(to,
        &(struct rdb_piece){.kind = RDB_PIECE_PART, .part = RDB_MODULE_SINT, .count = (uint64_t)n});
}

bool
type_module_give_double(struct type_sink *to, double n)
{
    return give(
        to, &(struct rdb_piece){.kind = RDB_PIECE_PART, .part = RDB_MODULE_DOUBLE, .score = n});
}

bool
type_module_give_string(struct type_sink *to, const char *bytes, size_t n)
{
    struct rdb_piece p = {.kind = RDB_PIECE_PART, .part = RDB_MODULE_STRING};
    rdb_string_set(&p.value, bytes, n);
    return give(to, &p);
}

bool
type_module_give_view(struct type_sink *to, const struct string_view *v)
{
    const char *bytes = type_string_whole(v, &to->whole[0]);
    return bytes && type_module_give_string(to, bytes, v->len);
}

/* ---- what is written ------------------------------------------------------------------------- */

bool
type_module_save_piece(void *raw, const struct rdb_piece *p)
{
    return type_module_save_watched(raw, p, NULL);
}

bool
type_module_save_watched(
    struct buf *raw, const struct rdb_piece *p, const struct shm_region *region)
{
    float narrow = (float)p->score;
    type_save_length(raw, p->part);
    switch (p->part) {
    case RDB_MODULE_EOF:
        break;
    case RDB_MODULE_SINT:
    case RDB_MODULE_UINT:
        type_save_number(raw, p->count);
        break;
    case RDB_MODULE_FLOAT:
        type_save_bytes(raw, &narrow, sizeof narrow);
        break;
    case RDB_MODULE_DOUBLE:
        type_save_bytes(raw, &p->score, sizeof p->score);
        break;
    case RDB_MODULE_STRING:
        type_save_string_watched(raw, rdb_string_bytes(&p->value), p->value.len, region);
        break;
    }
    return !buf_failed(raw);
}

bool
type_module_write_piece(void *out, const struct rdb_piece *p)
{
    struct buf raw;
    buf_init(&raw);
    bool ok = type_module_save_piece(&raw, p);
    if (ok)
        type_save_write(out, raw.data, raw.len, RDB_PLAIN);
    buf_destroy(&raw);
    return ok && !buf_failed(out);
}
