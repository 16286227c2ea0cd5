/* catalog_log.c - see catalog_log.h. */
#include "sentinel/node/catalog_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/base/base64.h"
#include "lib/base/log/log.h"
#include "lib/resp/definitions.h"
#include "sentinel/need.h"

#define HEAD_KEY "catalog"
#define TEXT_KEYS "definitions/"
#define BASE_KEY TEXT_KEYS "base"
#define CHANGE_KEYS TEXT_KEYS "change/"
#define CHANGES_MAX 256u /* etcd looks at each key for each heartbeat */

void
catalog_log_clear(struct catalog_log *log)
{
    buf_destroy(&log->text);
    *log = (struct catalog_log){0};
}

/* ---- reading ---- */

static void
take_head(struct catalog_log *log, const struct store_item *item)
{
    log->newest = item->revision;
    log->time_s = store_number(item->value, "time");
    log->is_inline = !item->value || json_object_get(item->value, "text");
    snprintf(log->task, sizeof log->task, "%s",
        json_string_value(json_object_get(item->value, "task")) ?: "");
}

/* False: the item is damaged, or memory is short. */
static bool
apply_item(struct catalog_log *log, const struct store_item *item, bool is_change)
{
    const char *encoded = json_string_value(json_object_get(item->value, "text"));
    struct buf change = {0}, next = {0};
    bool good = encoded && (!is_change || store_number(item->value, "after") == log->revision) &&
        (!encoded[0] || base64_decode(encoded, strlen(encoded), is_change ? &change : &next));
    if (good && is_change)
        definitions_apply(&log->text, &change, &next);
    good = good && !buf_failed(&change) && !buf_failed(&next);
    buf_destroy(good ? &log->text : &next);
    if (good) {
        log->text = next;
        log->revision = item->revision;
        log->changes = is_change ? log->changes + 1 : 0;
        log->change_bytes = is_change ? log->change_bytes + change.len : 0;
    }
    buf_destroy(&change);
    return good;
}

bool
catalog_log_take(struct catalog_log *log, const struct store_item *item)
{
    const bool is_head = strcmp(item->key, HEAD_KEY) == 0 && item->revision > log->newest;
    const bool is_change = strncmp(item->key, CHANGE_KEYS, strlen(CHANGE_KEYS)) == 0;
    if (is_head)
        take_head(log, item);
    const bool has_text = is_head ? log->is_inline : is_change || strcmp(item->key, BASE_KEY) == 0;
    if (!has_text || item->revision <= log->revision || item->revision > log->newest)
        return false;
    if (!apply_item(log, item, is_change) && item->revision == log->newest)
        log_warning("the search indexes in etcd are damaged: delete the key '" HEAD_KEY
                    "', and the nodes will write them again");
    if (log->revision != log->newest)
        return false;
    log->digest = definitions_digest(log->text.data, log->text.len);
    return true;
}

void
catalog_log_read(const struct catalog_log *log, struct store_txn *t)
{
    store_read(t, HEAD_KEY, 0);
    store_read(t, TEXT_KEYS, log->revision + 1);
}

bool
catalog_log_is_deleted(const struct catalog_log *log, const struct store_answer *a)
{
    return log->newest > 0 && a->revision >= log->newest &&
        (a->count == 0 || strcmp(a->items[0].key, HEAD_KEY) != 0);
}

/* ---- writing ---- */

static json_t *
encode_text(const struct buf *text)
{
    struct buf encoded = {0};
    if (text->len > 0)
        base64_encode(&encoded, text->data, text->len);
    json_t *value = buf_failed(&encoded) ? NULL : json_stringn(encoded.data ?: "", encoded.len);
    buf_destroy(&encoded);
    return needed(value);
}

static bool
may_append(const struct catalog_log *log, const struct buf *change)
{
    return change && log->revision > 0 && !log->is_inline && log->changes < CHANGES_MAX &&
        log->change_bytes + change->len <= CATALOG_BYTES_MAX;
}

void
catalog_log_write(
    const struct catalog_log *log, struct store_txn *t, const struct catalog_edit *edit)
{
    json_t *head = needed(
        json_pack("{s:s, s:I}", "task", edit->task, "time", (json_int_t)time(NULL)));
    store_if(t, HEAD_KEY, log->revision);
    if (may_append(log, edit->change)) {
        char key[sizeof CHANGE_KEYS + 20];
        snprintf(key, sizeof key, CHANGE_KEYS "%020" PRId64, log->revision);
        store_put(t, key,
            needed(json_pack("{s:o, s:I}", "text", encode_text(edit->change), "after",
                (json_int_t)log->revision)));
    } else {
        store_put(t, BASE_KEY, needed(json_pack("{s:o}", "text", encode_text(edit->text))));
        store_drop_all(t, CHANGE_KEYS);
    }
    store_put(t, HEAD_KEY, head);
}
