/* change_stream.c - see change_stream.h. */
#include "command/change_stream.h"

#include <stdio.h>
#include <stdlib.h>

#include "command/change_value.h"
#include "lib/base/log/log.h"
#include "runtime/exec/change_events.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_headroom.h"
#include "types/stream/cmd_stream_args.h"

#define WORD(text)                                                                                 \
    {                                                                                              \
        text, sizeof text - 1                                                                      \
    }
#define HEAD_WORDS 9      /* XADD STREAM ID n NUMBER event NAME key KEY */
#define HEAD_BYTES 128u   /* of an entry's strings without key and detail, at most */
#define TRIM_SLACK 100u   /* entries in a node by default; only whole nodes are removed */
#define TRIM_LIMIT 10000u /* bounds one transaction's work after MAXLEN was lowered */
#define KEPT_BYTES 4096u

/* ---- events that only this part can describe ---- */

static void
note_expiry(struct cmd *c, const struct key_ref *key)
{
    struct engine *e = c->engine;
    struct buf value = {0};
    const struct change_cover cover = change_events_cover(
        e, key->db, key->name, key->name_len, KEYSPACE_EXPIRED);
    if (!cover.streams || !change_events_are_own(e))
        return;
    if (cover.values)
        change_value_copy(e->region, key, &value);
    const struct change_event event = {.name = "expired",
        .key_len = key->name_len,
        .detail_len = value.len,
        .streams = cover.streams,
        .detailed = cover.values,
        .is_urgent = c->tx->urgent};
    if (buf_failed(&value))
        c->tx->want = SHM_WANT_HEAP;
    else
        change_events_append(e, &event, key->name, value.data);
    buf_destroy(&value);
}

/* The stream's facts; zeros if there is no such stream. */
static struct type_stream_facts
facts_of(struct engine *e, const struct change_target *target)
{
    const struct shm_tree tree = shm_tree_of_db(e->region, target->shard, target->db);
    struct shm_place place;
    struct type_stream stream;
    struct type_at at;
    if (!shm_table_find(&tree, target->position, target->name.data, target->name.len, &place) ||
        !shm_entry_is(place.entry, SHM_TYPE_STREAM))
        return (struct type_stream_facts){0};
    type_at_open(&at, e->region, target->shard, place.entry);
    type_stream_open(&stream, &at);
    return stream.facts;
}

/* The shard's streams are about to leave the database, so the event's detail keeps their facts. */
static bool
note_database(struct engine *e, unsigned shard, unsigned db, const char *name)
{
    const struct change_events *all = e->exec.change_events;
    if (shard == PART_ALL || !change_events_are_on(e) || !change_events_are_own(e))
        return true;
    for (unsigned i = 0; i < all->nstreams; i++) {
        if (all->streams[i].shard != shard || all->streams[i].db != db)
            continue;
        const struct type_stream_facts facts = facts_of(e, &all->streams[i]);
        const struct change_event event = {.name = name,
            .detail_len = sizeof facts,
            .streams = (uint8_t)(1u << i),
            .is_urgent = true,
            .is_of_database = true};
        change_events_append(e, &event, "", &facts);
    }
    return e->tx.want == SHM_WANT_NOTHING;
}

static bool
note_flush(struct engine *e, unsigned shard, unsigned db)
{
    return note_database(e, shard, db, "flush");
}

static bool
note_swap(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    return note_database(c->engine, shard, a, "swapdb") &&
        note_database(c->engine, shard, b, "swapdb");
}

/* ---- entries ---- */

/* One stream, while a transaction adds its entries. */
struct writer {
    struct cmd *c;
    struct change_target *target;
    unsigned bit;          /* the stream's, in sets of streams */
    struct stream_key key; /* open if `is_usable` and the key is there */
    bool is_usable;        /* the key is absent or a stream */
    bool has_jumped;       /* entries-added has risen by more than the log's XADDs will raise it */
    uint64_t added, dropped;
};

/* Reads the next of the events that go to the writer's stream. */
static bool
next_event(const struct writer *w, size_t *at, struct change_event *event, const char **key)
{
    while (change_events_next(w->c->engine, at, event, key))
        if (event->streams & w->bit)
            return true;
    return false;
}

/* After a flush or a swap, ids and numbers go on from those of the stream that has left. So a
 * reader's last id stays valid. */
static void
continue_old_stream(struct writer *w)
{
    struct type_stream_facts *facts = &w->key.stream.facts, old;
    struct change_event event;
    const char *detail;
    for (size_t at = 0; next_event(w, &at, &event, &detail);) {
        if (!event.is_of_database)
            continue;
        memcpy(&old, detail, sizeof old);
        if (type_stream_id_compare(old.last, TYPE_STREAM_ID_MAX) == 0 || old.added >= INT64_MAX)
            continue; /* it could take no more entries, so the new one starts over */
        if (type_stream_id_compare(old.last, facts->last) > 0)
            facts->last = old.last;
        w->has_jumped |= old.added > facts->added;
        facts->added = old.added > facts->added ? old.added : facts->added;
    }
}

/* Splits a detail into words. Returns their number; `words` may be NULL. */
static size_t
split_detail(const char *detail, size_t len, struct shm_effect_arg *words)
{
    size_t n = 0;
    for (size_t at = 0, word_len; at < len; at += sizeof word_len + word_len, n++) {
        memcpy(&word_len, detail + at, sizeof word_len);
        if (words)
            words[n] = (struct shm_effect_arg){detail + at + sizeof word_len, word_len};
    }
    return n;
}

/* Runs and logs the XADD that these words spell. */
static void
add_words(struct writer *w, struct rdb_id id, const struct shm_effect_arg *words, size_t n)
{
    struct buf *scratch = &w->c->engine->exec.change_events->scratch;
    struct type_stream_fields fields = {.run = *scratch};
    for (size_t i = 3; i < n; i += 2)
        type_stream_fields_add(
            &fields, words[i].data, words[i].len, words[i + 1].data, words[i + 1].len);
    if (buf_failed(&fields.run))
        w->c->tx->want = SHM_WANT_HEAP;
    else if (type_stream_add(&w->key.stream, id, &fields))
        shm_tx_effect(w->c->tx, w->target->db, (int)n, words);
    *scratch = fields.run;
    buf_clear(scratch, KEPT_BYTES);
}

static struct rdb_id
next_id(struct cmd *c, struct rdb_id last)
{
    if ((uint64_t)cmd_now(c) > last.ms)
        return (struct rdb_id){(uint64_t)cmd_now(c), 0};
    type_stream_id_next(&last);
    return last;
}

static void
add_entry(struct writer *w, const struct change_event *event, const char *key, size_t detail_len)
{
    const struct type_stream_facts *facts = &w->key.stream.facts;
    const struct rdb_id id = next_id(w->c, facts->last);
    char id_text[TYPE_STREAM_ID_TEXT], number[TYPE_STRING_DIGITS];
    const struct shm_effect_arg head[HEAD_WORDS] = {WORD("XADD"),
        {w->target->name.data, w->target->name.len},
        {id_text, shm_tx_logging(w->c->tx) ? type_stream_id_write(id, id_text) : 0}, WORD("n"),
        {number, type_string_render_int((int64_t)facts->added + 1, number)}, WORD("event"),
        {event->name, strlen(event->name)}, WORD("key"), {key, event->key_len}};
    w->added++;
    if (detail_len == 0) {
        add_words(w, id, head, HEAD_WORDS);
        return;
    }
    const char *detail = key + event->key_len;
    const size_t n = HEAD_WORDS + split_detail(detail, detail_len, NULL);
    struct shm_effect_arg *words = malloc(n * sizeof *words);
    if (!words) {
        w->c->tx->want = SHM_WANT_HEAP;
        return;
    }
    memcpy(words, head, sizeof head);
    split_detail(detail, detail_len, words + HEAD_WORDS);
    add_words(w, id, words, n);
    free(words);
}

/* An urgent command may use the region's last spans, but its entries leave them to the journals
 * of deletions. The first entry of a new stream is needed for the log to create it. */
static bool
lacks_room(const struct writer *w, const struct change_event *event, bool is_new)
{
    const struct shm_tx *tx = w->c->tx;
    const enum shm_rank rank = tx->undo_end > SHM_TX_LONG_UNDO ? SHM_RANK_CLIENT
                                                               : SHM_RANK_BORROWER;
    return event->is_urgent && !event->is_of_database && !(is_new && w->added == 0) &&
        !shm_headroom_admits(tx->region, rank);
}

static void
write_event(struct writer *w, const struct change_event *event, const char *key, bool is_new)
{
    struct type_stream_facts *facts = &w->key.stream.facts;
    const size_t detail_len = event->detailed & w->bit ? event->detail_len : 0;
    if (!w->is_usable || facts->added >= INT64_MAX ||
        type_stream_id_compare(facts->last, TYPE_STREAM_ID_MAX) == 0) {
        w->target->is_unusable = true;
        w->dropped++;
    } else if (lacks_room(w, event, is_new) ||
        event->key_len + detail_len > TYPE_STREAM_FIELDS_MAX - HEAD_BYTES) {
        facts->added++;
        w->has_jumped = true;
        w->dropped++;
    } else {
        w->c->tx->urgent = event->is_urgent;
        add_entry(w, event, key, detail_len);
    }
}

/* False: tx->want. */
static bool
trim(struct writer *w)
{
    struct type_stream *s = &w->key.stream;
    const uint64_t most = w->target->max_length;
    if (s->facts.length <= most + (most / 8 < TRIM_SLACK ? most / 8 : TRIM_SLACK))
        return true;
    const struct type_stream_trim how = {
        .whole_nodes = true, .max_length = most, .limit = w->added + TRIM_LIMIT};
    const int64_t gone = type_stream_trim(s, &how);
    if (gone <= 0)
        return gone == 0;
    char length[TYPE_STRING_DIGITS];
    const struct shm_effect_arg words[] = {WORD("XTRIM"),
        {w->target->name.data, w->target->name.len}, WORD("MAXLEN"),
        {length, type_string_render_int((int64_t)s->facts.length, length)}};
    shm_tx_effect(w->c->tx, w->target->db, 4, words);
    return true;
}

static void
log_jump(const struct writer *w)
{
    const struct type_stream_facts *facts = &w->key.stream.facts;
    char last[TYPE_STREAM_ID_TEXT], added[TYPE_STRING_DIGITS];
    const struct shm_effect_arg words[] = {WORD("XSETID"),
        {w->target->name.data, w->target->name.len},
        {last, type_stream_id_write(facts->last, last)}, WORD("ENTRIESADDED"),
        {added, type_string_render_int((int64_t)facts->added, added)}};
    shm_tx_effect(w->c->tx, w->target->db, 5, words);
}

/* Opens the stream, or creates it. Returns true if it is new. A failure stands in tx->want. */
static bool
open_stream(struct writer *w)
{
    struct stream_key *key = &w->key;
    const struct param_arg name = w->target->name;
    const bool found = keyspace_find(w->c, w->target->db, name.data, name.len, true, &key->ref);
    w->is_usable = !found || keyspace_type(&key->ref) == SHM_TYPE_STREAM;
    if (w->c->tx->want != SHM_WANT_NOTHING || !w->is_usable)
        return false;
    keyspace_value(w->c, &key->ref, SHM_TYPE_STREAM, &key->at);
    if (found)
        type_stream_open(&key->stream, &key->at);
    else if (!type_stream_create(&key->stream, &key->at))
        return false;
    continue_old_stream(w);
    return !found;
}

static void
write_stream(struct cmd *c, unsigned i)
{
    struct writer w; /* not zeroed: the key is large */
    struct change_event event;
    const char *key;
    size_t at = 0;
    w.c = c;
    w.target = &c->engine->exec.change_events->streams[i];
    w.bit = 1u << i;
    w.has_jumped = false;
    w.added = w.dropped = 0;
    if (!next_event(&w, &at, &event, &key))
        return;
    c->tx->urgent = event.is_urgent;
    const bool is_new = open_stream(&w);
    for (bool more = true; more && c->tx->want == SHM_WANT_NOTHING;) {
        write_event(&w, &event, key, is_new);
        more = next_event(&w, &at, &event, &key);
        if (more)
            cmd_progress(c);
    }
    if (w.dropped > 0)
        change_events_count_dropped(c->engine, w.dropped);
    if (c->tx->want != SHM_WANT_NOTHING || !w.is_usable || !trim(&w) ||
        !type_stream_store(&w.key.stream))
        return;
    if (w.has_jumped)
        log_jump(&w);
    keyspace_changed(c, &w.key.ref, KEYSPACE_STREAM, w.added > 0 ? "xadd" : NULL, 0);
}

static void
write_streams(struct cmd *c)
{
    const bool urgent = c->tx->urgent;
    const unsigned n = c->engine->exec.change_events->nstreams;
    for (unsigned i = 0; i < n && c->tx->want == SHM_WANT_NOTHING; i++)
        write_stream(c, i);
    c->tx->urgent = urgent;
}

/* ---- a STREAM that cannot take entries ---- */

/* Logging is a system call, so it waits until no lock is held. */
static void
warn_of_unusable(struct engine *e)
{
    struct change_events *all = e->exec.change_events;
    for (unsigned i = 0; change_events_are_on(e) && i < all->nstreams; i++) {
        struct change_target *target = &all->streams[i];
        if (!target->is_unusable || target->has_warned)
            continue;
        target->has_warned = true;
        log_warning("change-stream drops entries: the key %.*s in database %u is not a stream, or "
                    "has used up its ids. Delete or rename the key",
            (int)target->name.len, target->name.data, target->db);
    }
}

static bool
has_other_type(struct cmd *c, const struct change_rule *rule)
{
    const struct shm_region *r = c->engine->region;
    const struct param_arg name = rule->stream;
    const unsigned shard = shm_region_shard(r, shm_table_position(r, name.data, name.len, false));
    struct key_ref key;
    if (!cmd_enter_read(c, shard))
        return false;
    const bool is_other = c->tx->want == SHM_WANT_NOTHING &&
        keyspace_find(c, rule->db, name.data, name.len, false, &key) &&
        keyspace_type(&key) != SHM_TYPE_STREAM;
    cmd_leave_read(c);
    return is_other;
}

bool
change_stream_keys_fit(struct cmd *c, const char *text, char error[PARAM_ERROR_MAX])
{
    struct change_rules rules;
    change_rule_read(text, &rules);
    if (c->engine->exec.gated) /* the keys are still being loaded */
        return true;
    for (unsigned i = 0; i < rules.n && c->tx->want == SHM_WANT_NOTHING; i++) {
        const struct change_rule *rule = &rules.at[i];
        if (!has_other_type(c, rule))
            continue;
        snprintf(error, PARAM_ERROR_MAX,
            "the key %.*s in database %u is not a stream: delete it, or choose another STREAM",
            rule->stream.len < 100 ? (int)rule->stream.len : 100, rule->stream.data, rule->db);
        return false;
    }
    return c->tx->want == SHM_WANT_NOTHING;
}

const struct part part_change_stream = {.name = "change_stream",
    .open = change_events_open,
    .close = change_events_close,
    .turn = warn_of_unusable,
    .undone = change_events_undone,
    .db_flushed = note_flush,
    .dbs_swapped = note_swap,
    .key_expires = note_expiry,
    .before_commit = write_streams};
