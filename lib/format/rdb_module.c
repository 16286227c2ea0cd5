/* rdb_module.c - the parts of a module's value (see rdb_value.h).
 *
 * Process: any. Locks: none. Fails: damaged input and want of private memory are told in the cursor.
 */
#include "lib/base/xassert.h"
#include "lib/format/rdb_value_parts.h"

static bool
read_binary(struct rdb_read *r, void *number, size_t n)
{
    const uint8_t *p;
    if (!rdb_read_bytes(r, n, &p))
        return false;
    memcpy(number, p, n);
    return true;
}

/* What stands behind a part's opcode. */
static bool
read_part(struct rdb_value *v, struct rdb_read *r)
{
    float narrow;
    switch (v->piece.part) {
    case RDB_MODULE_EOF:
        return true;
    case RDB_MODULE_SINT:
    case RDB_MODULE_UINT:
        return rdb_read_length(r, &v->piece.count);
    case RDB_MODULE_FLOAT:
        if (!read_binary(r, &narrow, sizeof narrow))
            return false;
        v->piece.score = narrow;
        return true;
    case RDB_MODULE_DOUBLE:
        return read_binary(r, &v->piece.score, sizeof v->piece.score);
    case RDB_MODULE_STRING:
        return rdb_read_string(r, &v->piece.value, &v->scratch[1]);
    }
    never_reached("an opcode that was looked at");
}

bool
rdb_module_read(struct rdb_value *v, unsigned form, struct rdb_read *r)
{
    uint64_t id, part;
    v->count = 1;
    if (!v->fn || form == RDB_FORM_MODULE_1)
        return rdb_form_skip(r, form);
    if (!rdb_read_length(r, &id))
        return false;
    do {
        if (!rdb_read_length(r, &part))
            return false;
        if (part > RDB_MODULE_STRING)
            return rdb_read_fail_at(r, r->at - 1, "this opcode of modules' data is not known");
        v->piece.part = (enum rdb_module_opcode)part;
        if (!read_part(v, r) || !rdb_value_emit(v, RDB_PIECE_PART))
            return false;
    } while (part != RDB_MODULE_EOF);
    return true;
}
