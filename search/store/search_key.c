/* search_key.c - see search_key.h. */
#include "search/store/search_key.h"

#include "runtime/value/type_cold.h"
#include "runtime/value/type_hash_timed.h"

static bool
make_whole(
    struct search_key *key, const struct string_view *view, struct buf *copy, struct ft_text *text)
{
    *text = (struct ft_text){view->len ? type_string_whole(view, copy) : "", view->len};
    return text->bytes || ft_fail_memory(key->work);
}

/* A damaged value is taken for an empty one. A query then fails, but an index must go on, and so
 * must the command that this work may be a part of. */
static bool
make_value(struct search_key *key, const struct string_view *view, struct ft_text *text)
{
    if (!type_string_view_is_cold(view))
        return make_whole(key, view, &key->value_copy, text);
    const unsigned failed_before = type_cold.news & TYPE_COLD_FAILED;
    type_cold.news = 0;
    const bool is_whole = make_whole(key, view, &key->value_copy, text);
    const enum cold_unpacked result = type_cold_take_failure();
    type_cold.news = result == COLD_DAMAGED && !key->is_for_index ? TYPE_COLD_FAILED
                                                                  : failed_before;
    if (result != COLD_UNPACKED)
        *text = (struct ft_text){"", 0};
    return result == COLD_NO_MEMORY ? ft_fail_memory(key->work) : is_whole;
}

static bool
read_field(void *arg, struct ft_text name, struct ft_text *value, int64_t *expiry_ms)
{
    struct search_key *key = arg;
    if (!type_hash_get(&key->value, name.bytes, name.len, &key->field))
        return false;
    if (type_hash_is_timed(key->value.entry)) {
        const int64_t until_ms = type_hash_expiry(&key->value, name.bytes, name.len);
        *expiry_ms = until_ms > 0 ? until_ms : 0;
    }
    return make_value(key, &key->field, value);
}

struct visitor {
    struct search_key *key;
    ft_field_fn *visit;
    void *arg;
};

static bool
visit_field(void *arg, const struct string_view *field, const struct string_view *value)
{
    const struct visitor *v = arg;
    struct ft_text name, text;
    return make_whole(v->key, field, &v->key->name_copy, &name) &&
        make_value(v->key, value, &text) && v->visit(v->arg, name, text);
}

static void
each_field(void *arg, ft_field_fn *visit, void *visit_arg)
{
    struct visitor visitor = {arg, visit, visit_arg};
    type_hash_each(&visitor.key->value, visit_field, &visitor);
}

uint64_t
search_key_position(const struct engine *e, struct ft_text name)
{
    return shm_table_position(e->region, name.bytes, name.len, e->cluster);
}

struct shm_entry_sh *
search_key_find(const struct engine *e, const struct search_index *index, struct ft_text name,
    uint64_t position)
{
    const unsigned shard = shm_region_shard(e->region, position);
    const struct shm_tree tree = shm_tree_of_db(e->region, shard, index->db);
    struct shm_place place;
    xassert(shm_tx_holds(&e->tx, shard));
    return shm_table_find(&tree, position, name.bytes, name.len, &place) &&
            shm_entry_is(place.entry, search_index_type(index))
        ? place.entry
        : NULL;
}

bool
search_key_open(struct search_key *key, const struct engine *e, const struct search_index *index,
    struct ft_text name, uint64_t position, int64_t now_ms, struct ft_work *w)
{
    struct shm_entry_sh *entry = search_key_find(e, index, name, position);
    if (!entry)
        return false;
    const int64_t expiry_ms = shm_entry_expiry(entry);
    key->expiry_ms = expiry_ms == -1 ? 0 : expiry_ms > 0 ? expiry_ms : 1;
    key->is_for_index = false;
    key->work = w;
    key->name_copy = key->value_copy = (struct buf){0};
    type_at_open(&key->value, e->region, shm_region_shard(e->region, position), entry);
    key->value.now_ms = now_ms;
    if (index->schema->on_json) {
        type_json_open(&key->json, &key->value);
        key->source = (struct ft_source){.json = &key->json.doc};
    } else {
        key->source = (struct ft_source){.field = read_field, .each_field = each_field, .arg = key};
    }
    return true;
}

void
search_key_close(struct search_key *key)
{
    buf_destroy(&key->name_copy);
    buf_destroy(&key->value_copy);
}
