/* sort_pattern.c - names made of patterns and elements (see sort_pattern.h). */
#include "command/sort_pattern.h"

#include "runtime/exec/exec_tx.h"
#include "runtime/memory/expire_fields.h"
#include "runtime/value/type_hash.h"

/* As Redis reads patterns: up to a NUL they say what they are, but their names go on behind it. */
struct sort_pattern
sort_pattern_of(const struct resp_arg *a)
{
    struct sort_pattern p = {.kind = SORT_PATTERN_NOTHING};
    size_t shown = strnlen(a->data, a->len);
    const char *star = memchr(a->data, '*', shown), *end = a->data + a->len;
    if (shown == 1 && a->data[0] == '#')
        p.kind = SORT_PATTERN_ELEMENT;
    if (!star)
        return p;
    const char *arrow = memmem(star + 1, shown - (size_t)(star + 1 - a->data), "->", 2); /* GNU */
    if (arrow && arrow + 2 < a->data + shown) {
        p.field = (struct resp_arg){.data = arrow + 2, .len = (size_t)(end - arrow - 2)};
        end = arrow;
    }
    p.kind = SORT_PATTERN_KEY;
    p.before = (struct resp_arg){.data = a->data, .len = (size_t)(star - a->data)};
    p.behind = (struct resp_arg){.data = star + 1, .len = (size_t)(end - star - 1)};
    return p;
}

static void
make_name(const struct sort_pattern *p, const char *element, size_t n, struct buf *name)
{
    buf_clear(name, SIZE_MAX);
    buf_append(name, p->before.data, p->before.len);
    buf_append(name, element, n);
    buf_append(name, p->behind.data, p->behind.len);
}

bool
sort_pattern_reach(
    struct cmd *c, const struct sort_pattern *p, const char *element, size_t n, struct buf *name)
{
    if (p->kind != SORT_PATTERN_KEY || c->tx->bare)
        return true;
    make_name(p, element, n, name);
    uint64_t position = shm_table_position(
        c->engine->region, buf_head(name), name->len, c->engine->cluster);
    unsigned shard = shm_region_shard(c->engine->region, position);
    if (shm_tx_holds(c->tx, shard))
        return true;
    exec_tx_need_shard(c->engine, shard);
    return false;
}

bool
sort_pattern_find(struct cmd *c, const struct sort_pattern *p, const char *element, size_t n,
    struct buf *name, struct string_view *value)
{
    struct key_ref ref;
    struct type_at v;
    if (p->kind == SORT_PATTERN_ELEMENT)
        type_string_view_bytes(value, element, n);
    if (p->kind != SORT_PATTERN_KEY)
        return p->kind == SORT_PATTERN_ELEMENT;
    make_name(p, element, n, name);
    if (!keyspace_count(c, keyspace_find(c, c->db, buf_head(name), name->len, false, &ref)) ||
        shm_entry_type(ref.place.entry) != (p->field.len ? SHM_TYPE_HASH : SHM_TYPE_STRING))
        return false;
    if (p->field.len == 0) {
        type_string_view(value, c->engine->region, ref.place.entry);
        return true;
    }
    keyspace_value(c, &ref, SHM_TYPE_HASH, &v); /* hides what has expired */
    return expire_field_read(c, &ref, &v, p->field.data, p->field.len) && v.entry &&
        type_hash_get(&v, p->field.data, p->field.len, value);
}
