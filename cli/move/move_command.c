/* move_command.c - see move_command.h. */
#include "cli/move/move_command.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <sys/param.h>

#include "cli/transfer/command_reach.h"
#include "cli/transfer/import_request.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/keyslot.h"
#include "lib/base/xassert.h"

#define NAME_SHOWN 40u
#define RESTORE_WORDS_MAX 12
#define FLUSHES_MS 20000 /* FLUSHDBs that follow each other so soon count as one */

/* One command on its way. */
struct route {
    struct move_follow *f;
    unsigned source;
    const struct item *item;
    unsigned keys, by_value; /* counts */
    unsigned slot;           /* of the first key */
    bool spans_slots;
};

static bool
is(const struct item *item, const char *name)
{
    return item_word_is(&item->argv[0], name);
}

static bool
refuse(const struct route *r, enum move_fault_kind kind, const char *why)
{
    const struct resp_arg *name = &r->item->argv[0];
    return move_fail(r->f->fault, kind, "the source has run %.*s%s",
        (int)MIN(name->len, NAME_SHOWN), name->data, why);
}

/* ---- values ---------------------------------------------------------------------------------- */

/* A payload that the tool cannot read is the target's to judge. */
static struct resp_arg
payload_for_target(struct move_follow *f, struct resp_arg dump)
{
    struct item item = {0};
    const struct resp_arg made = move_payload_read(&f->payload, dump, &item)
        ? move_payload_make(&f->payload, &item, f->to->product)
        : (struct resp_arg){0};
    return made.len > 0 ? made : dump;
}

static bool
has_database(struct move_follow *f, uint64_t db)
{
    return db == 0 || !move_side_is_cluster(f->to) ||
        move_fail(f->fault, MOVE_FAULT_FINAL,
            "the source has written to database %" PRIu64 ", and a cluster has only database 0: "
            "empty that database, and use --replace",
            db);
}

bool
move_command_put_value(struct move_follow *f, const struct move_value *v)
{
    const struct set_key *key = v->key;
    const unsigned slot = keyslot_of(key->name.data, key->name.len);
    const unsigned shard = move_side_owner(f->to, slot);
    char expires[24];
    xassert(v->state != MOVE_VALUE_UNREAD);
    if (!has_database(f, key->db))
        return false;
    if (v->state == MOVE_VALUE_ABSENT) {
        move_batch_add(
            &f->batch, shard, slot, key->db, 2, (struct resp_arg[]){import_text("DEL"), key->name});
        return true;
    }
    snprintf(expires, sizeof expires, "%" PRId64, MAX(v->expires_ms, 0));
    move_batch_add(&f->batch, shard, slot, key->db, 6,
        (struct resp_arg[]){import_text("RESTORE"), key->name, import_text(expires),
            payload_for_target(f, move_value_dump(v)), import_text("ABSTTL"),
            import_text("REPLACE")});
    return true;
}

/* ---- libraries ------------------------------------------------------------------------------- */

static void
load_libraries(struct move_follow *f, unsigned shard, const struct resp_value *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct resp_arg code = move_side_code_of(&list->child[i]);
        if (code.len > 0 && reserved_of_code(code.data, code.len) == RESERVED_NONE)
            move_batch_add(&f->batch, shard, MOVE_NO_SLOT, 0, 4,
                (struct resp_arg[]){
                    import_text("FUNCTION"), import_text("LOAD"), import_text("REPLACE"), code});
    }
}

bool
move_command_copy_libraries(struct move_follow *f)
{
    const unsigned targets = move_side_count(f->to);
    move_batch_set_transaction(&f->batch, true);
    f->record.state = MOVE_FOLLOWING;
    f->record.count = 0;
    for (unsigned t = 0; t < targets; t++)
        move_batch_flush_libraries(&f->batch, t, &f->record);
    for (unsigned s = 0; s < move_side_count(f->from); s++) {
        struct resp_value *list = move_side_ask(
            f->from, s, RESTORE_WORDS("FUNCTION", "LIST", "WITHCODE"));
        if (!list)
            return false;
        if (list->type != RESP_ARRAY) { /* the late reply to an earlier question */
            resp_value_destroy(list);
            return move_fail(f->fault, MOVE_FAULT_PASSING, "the source has answered too late");
        }
        for (unsigned t = 0; t < targets; t++)
            load_libraries(f, t, list);
        resp_value_destroy(list);
    }
    move_batch_set_transaction(&f->batch, false);
    f->has_new_libraries = false;
    return true;
}

/* ---- commands with keys ---------------------------------------------------------------------- */

static void
note_key(void *arg, struct resp_arg key)
{
    struct route *r = arg;
    struct move_follow *f = r->f;
    const unsigned slot = keyslot_of(key.data, key.len);
    r->slot = r->keys++ == 0 ? slot : r->slot;
    r->spans_slots |= slot != r->slot;
    if (f->notes_keys) {
        key_set_add(&f->written, r->item->db, key);
        key_set_add(&f->written, command_reach(r->item).db[1], key);
    }
    if (move_slots_is_by_value(&f->slots, r->source, slot)) {
        move_slots_note_change(&f->slots, r->source, slot);
        key_set_add(&f->unread, r->item->db, key);
        r->by_value++;
    }
}

/* After a resume, a shard of the target may have the command already. */
static void
add_unless_applied(const struct route *r, int argc, const struct resp_arg *argv)
{
    struct move_follow *f = r->f;
    const unsigned shard = move_side_owner(f->to, r->slot);
    const struct move_record *resumed = &f->to->shard[shard].record;
    if (resumed->count == 0 || r->item->place > resumed->position[r->source].offset)
        move_batch_add(&f->batch, shard, r->slot, r->item->db, argc, argv);
}

static bool
add_command(const struct route *r)
{
    const struct item *item = r->item;
    struct resp_arg words[RESTORE_WORDS_MAX];
    if (!has_database(r->f, item->db))
        return false;
    const bool restores = (is(item, "restore") || is(item, "restore-asking")) && item->argc >= 4 &&
        item->argc < RESTORE_WORDS_MAX && !item_word_is(&item->argv[item->argc - 1], "append");
    if (!restores) {
        add_unless_applied(r, item->argc, item->argv);
        return true;
    }
    memcpy(words, item->argv, (size_t)item->argc * sizeof *words);
    words[0] = import_text("RESTORE");
    words[3] = payload_for_target(r->f, words[3]);
    words[item->argc] = import_text("REPLACE"); /* the key may have been away in another shard */
    add_unless_applied(r, item->argc + 1, words);
    return true;
}

static bool
split_command(const struct route *whole)
{
    const struct item *item = whole->item;
    const bool sets = is(item, "mset") || is(item, "msetnx");
    if (!sets && !is(item, "del") && !is(item, "unlink"))
        return refuse(whole, whole->by_value > 0 ? MOVE_FAULT_STALE : MOVE_FAULT_FINAL,
            " with keys of several slots, which a cluster refuses: give these keys one hash tag in "
            "the application, and use --replace");
    const int step = sets ? 2 : 1;
    for (int i = 1; i + step <= item->argc; i += step) {
        const struct resp_arg words[] = {
            sets ? import_text("SET") : item->argv[0], item->argv[i], item->argv[i + step - 1]};
        const struct item piece = {
            .db = item->db, .place = item->place, .argc = 1 + step, .argv = words};
        struct route r = {.f = whole->f, .source = whole->source, .item = &piece};
        note_key(&r, words[1]);
        if (r.by_value == 0 && !add_command(&r))
            return false;
    }
    return true;
}

/* ---- commands without keys ------------------------------------------------------------------- */

/* *is_small: the FLUSHDB leaves half of the target's keys. Earlier ones count too, because a script
 * may flush one database after another. */
static bool
judge_flush(const struct route *r, bool *is_small)
{
    struct move_follow *f = r->f;
    struct resp_value *info = move_side_ask(f->to, 0, RESTORE_WORDS("INFO", "keyspace"));
    uint64_t db, keys, all = 0, left = 0;
    if (!info)
        return false;
    for (const char *at = info->text; at && move_side_next_database(&at, &db, &keys);) {
        all += keys;
        left += db != r->item->db ? keys : 0;
    }
    resp_value_destroy(info);
    f->unflushed_keys = MAX(clock_ms() - f->flushed_ms < FLUSHES_MS ? f->unflushed_keys : 0, all);
    f->flushed_ms = clock_ms();
    *is_small = !f->has_flushed && !move_rules_halves(left, f->unflushed_keys);
    f->has_flushed = true;
    return true;
}

/* Any other name may be that of a renamed FLUSHALL. */
static bool
is_known_keyless(const struct item *item)
{
    const struct resp_arg *name = &item->argv[0];
    return is(item, "flushdb") || is(item, "swapdb") ||
        (name->len > strlen("ft.") && strncasecmp(name->data, "ft.", strlen("ft.")) == 0);
}

static bool
take_keyless(const struct route *r)
{
    struct move_follow *f = r->f;
    bool is_sent = !move_side_is_cluster(f->from) && !move_side_is_cluster(f->to) &&
        is_known_keyless(r->item);
    if (is_sent && is(r->item, "flushdb") && !f->to->o.pass_flushdb &&
        !((f->batch.in_transaction || move_follow_store(f)) && judge_flush(r, &is_sent)))
        return false;
    if (!is_sent)
        return refuse(r, MOVE_FAULT_STALE, "");
    f->has_written_all = true;
    return add_command(r);
}

/* Messages are no data. A shard trims only slots that it has given away. */
static bool
changes_nothing(const struct item *item)
{
    static const char *const names[] = {
        "ping", "replconf", "publish", "spublish", "script", "trimslots"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (is(item, names[i]))
            return true;
    return item_reserved(item) != RESERVED_NONE ||
        (is(item, "cluster") && item->argc > 1 && item_word_is(&item->argv[1], "syncslots"));
}

static bool
take_write(struct route *r)
{
    struct move_follow *f = r->f;
    const bool has_cluster = move_side_is_cluster(f->from) || move_side_is_cluster(f->to);
    /* Between two servers the keys do not matter, and finding some takes a question. */
    if (!has_cluster && !f->notes_keys && command_filter_knows_keys(&f->commands, r->item))
        return add_command(r);
    /* A lost source could not answer the question for their keys. */
    if (is(r->item, "flushall") || is(r->item, "flushdb") || is(r->item, "swapdb"))
        return take_keyless(r);
    /* Each XREADGROUP causes an XGROUP, and the filter would ask the source for its key. */
    if (is(r->item, "xgroup") && r->item->argc > 2)
        note_key(r, r->item->argv[2]);
    else if (!command_filter_each_key(
                 &f->commands, &move_side_link(f->from, 0)->address, r->item, note_key, r))
        return move_fail_as(f->fault, f->commands.error);
    if (r->keys == 0)
        return take_keyless(r);
    if (r->by_value == r->keys)
        return true;
    const bool must_split = r->spans_slots && (move_side_is_cluster(f->to) || r->by_value > 0);
    return must_split ? split_command(r) : add_command(r);
}

bool
move_command_take(struct move_follow *f, unsigned shard, const struct item *item)
{
    struct route r = {.f = f, .source = shard, .item = item};
    int64_t db;
    /* Redis sends this last at a shutdown, and resumes only from the very end after its restart. */
    if (item->argc > 0 && is(item, "replconf"))
        f->stored_ms = 0;
    if (item->argc == 0 || changes_nothing(item))
        return true;
    if (is(item, "select")) {
        if (item->argc != 2 || !decimal_read(item->argv[1].data, item->argv[1].len, &db) || db < 0)
            return refuse(&r, MOVE_FAULT_FINAL, " without the number of a database");
        f->stream[shard].db = (uint64_t)db;
    } else if (filter_is_bracket(item)) {
        move_batch_set_transaction(&f->batch, is(item, "multi"));
    } else if (is(item, "function")) {
        f->has_new_libraries = true;
    } else {
        return take_write(&r);
    }
    return true;
}
