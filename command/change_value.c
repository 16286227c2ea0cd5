/* change_value.c - see change_value.h. */
#include "command/change_value.h"

#include "lib/json/json_print.h"
#include "runtime/exec/change_events.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_hash.h"
#include "types/json/type_json.h"

static void
add_value(struct buf *detail, const struct string_view *value)
{
    struct string_view none;
    if (value->len > CHANGE_VALUE_MAX)
        return;
    type_string_view_bytes(&none, "", 0);
    change_events_add_word(detail, "value", &none);
    change_events_add_word(detail, "", value);
}

static void
copy_document(struct type_at *at, struct buf *detail)
{
    struct type_json document;
    struct json_at root;
    struct string_view view;
    struct buf text = {0};
    type_json_open(&document, at);
    if (type_json_bytes(&document) > 2 * CHANGE_VALUE_MAX) /* an estimate; add_value decides */
        return;
    json_at_root(&root, &document.doc);
    json_print_value(&(struct json_print){.out = &text}, &root);
    detail->failed |= buf_failed(&text);
    type_string_view_bytes(&view, text.data, text.len);
    add_value(detail, &view);
    buf_destroy(&text);
}

struct hash_copy {
    struct buf *detail;
    size_t bytes;
};

static bool
copy_field(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct hash_copy *copy = arg;
    copy->bytes += field->len + value->len;
    if (copy->bytes > CHANGE_VALUE_MAX)
        return false;
    change_events_add_word(copy->detail, "field:", field);
    change_events_add_word(copy->detail, "", value);
    return true;
}

static void
copy_hash(struct type_at *at, struct buf *detail)
{
    at->now_ms = shm_entry_expiry(at->entry); /* hides the fields that expired before the key */
    if (type_hash_length(at) <= CHANGE_VALUE_MAX &&
        !type_hash_each(at, copy_field, &(struct hash_copy){.detail = detail}))
        buf_truncate(detail, 0);
}

static void
copy_value(struct shm_region *r, const struct key_ref *key, struct buf *detail)
{
    struct shm_entry_sh *entry = key->place.entry;
    struct string_view string;
    struct type_at at;
    xassert(entry && detail->len == 0);
    type_at_open(&at, r, key->shard, entry);
    if (shm_entry_is(entry, SHM_TYPE_STRING)) {
        type_string_view(&string, r, entry);
        add_value(detail, &string);
    } else if (shm_entry_is(entry, SHM_TYPE_HASH)) {
        copy_hash(&at, detail);
    } else if (shm_entry_is(entry, SHM_TYPE_JSON)) {
        copy_document(&at, detail);
    }
}

/* A damaged compressed value must not keep its key from expiring, nor fail the command that has
 * met the key. So the failure ends here, and the entry gets no value. */
void
change_value_copy(struct shm_region *r, const struct key_ref *key, struct buf *detail)
{
    const unsigned failed_before = type_cold.news & TYPE_COLD_FAILED;
    type_cold.news = 0;
    copy_value(r, key, detail);
    const enum cold_unpacked result = type_cold_take_failure();
    type_cold.news = failed_before;
    if (result != COLD_UNPACKED)
        buf_truncate(detail, 0);
    detail->failed |= result == COLD_NO_MEMORY;
}
