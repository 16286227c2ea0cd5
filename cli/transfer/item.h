/* item.h - what export and import carry: keys with their values as RDB has them, libraries of functions, search indexes, commands of a log.
 *
 * Everything an item points to belongs to its source and is good until the next one is asked for.
 */
#ifndef KVSTASH_CLI_ITEM_H
#define KVSTASH_CLI_ITEM_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_bitmap.h"
#include "lib/format/rdb_compact.h"
#include "lib/format/rdb_out.h"
#include "lib/format/rdb_form.h"
#include "lib/format/reserved.h"
#include "lib/resp/resp_parse.h"

enum item_kind { ITEM_KEY, ITEM_FUNCTION, ITEM_INDEX, ITEM_COMMAND };

struct item {
    enum item_kind kind;
    uint64_t db;
    uint64_t place;         /* behind the item in its source: where an import goes on */

    struct resp_arg key;    /* KEY */
    int64_t expires_ms;     /* KEY: since 1970; -1: never */
    unsigned form;          /* KEY: enum rdb_form */
    struct resp_arg value;  /* KEY: as RDB has it, behind type and key; FUNCTION: the code; INDEX: its FT.* commands in RESP */

    int argc;               /* COMMAND; SELECT is none, it only changes db */
    const struct resp_arg *argv;
    bool multi;             /* it is MULTI, EXEC or between them: not to be torn apart */
};

/* Is a command's word this one, in letters of either case? */
static inline bool
item_word_is(const struct resp_arg *word, const char *text)
{
    return word->len == strlen(text) && strncasecmp(word->data, text, word->len) == 0;
}

/* The reserved library that it is, or that it loads or deletes as a command of a log. */
static inline enum reserved_id
item_reserved(const struct item *item)
{
    if (item->kind == ITEM_FUNCTION)
        return reserved_of_code(item->value.data, item->value.len);
    if (item->kind != ITEM_COMMAND || item->argc < 3 || !item_word_is(item->argv, "function"))
        return RESERVED_NONE;
    const struct resp_arg *last = &item->argv[item->argc - 1];
    return (item_word_is(&item->argv[1], "delete") ? reserved_of_name : reserved_of_code)(last->data, last->len);
}

static inline bool
item_expand_bitmap(struct rdb_read *r, struct buf *room)
{
    struct rdb_scratch bits = {0};
    struct rdb_string s;
    const bool ok = rdb_bitmap_read(r, &s, &bits);
    if (ok)
        rdb_out_string(room, s.bytes, s.len, RDB_COMPRESS_FAST);
    rdb_scratch_free(&bits);
    return ok && (!buf_failed(room) || rdb_read_fail(r, rdb_no_memory));
}

/* Turns a compact hash into a usual one, a roaring bitmap into a string, and Dragonfly's JSON into Redis's. The result lies in
 * `room`; sinks know no other. r: at the key's value. False: r->wrong. */
static inline bool
item_expand(struct item *item, struct rdb_read *r, struct buf *room)
{
    const bool is_bitmap = item->form == RDB_FORM_BITMAP, is_json = item->form == RDB_FORM_DRAGONFLY_JSON;
    if (!is_bitmap && !is_json && !rdb_compact_is(item->form))
        return true;
    buf_clear(room, SIZE_MAX);
    if (is_bitmap ? !item_expand_bitmap(r, room) : is_json ? !rdb_dragonfly_expand_json(r, room) : !rdb_compact_expand(r, item->form, room))
        return false;
    item->form = is_bitmap ? RDB_FORM_STRING : is_json ? RDB_FORM_MODULE_2 : RDB_FORM_HASH;
    item->value = (struct resp_arg){ .data = room->data, .len = room->len };
    return true;
}

/* Is it a key whose value is a time series? */
static inline bool
item_is_series(const struct item *item)
{
    uint64_t id;
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    return item->kind == ITEM_KEY && item->form == RDB_FORM_MODULE_2 && rdb_read_length(&r, &id) &&
        id == rdb_form_module_id("TSDB-TYPE", RDB_MODULE_VERSION(id));
}

/* Is a restore unfinished after this item of a file, if `was` says so for the items before it? */
static inline bool
item_leaves_mark(const struct item *item, bool was)
{
    if (item_reserved(item) != RESERVED_MARK)
        return was;
    return item->kind == ITEM_FUNCTION || !item_word_is(&item->argv[1], "delete");
}
#define ITEM_MARK_TEXT "the file ends in the middle of a restore, so its data are incomplete"

#endif
