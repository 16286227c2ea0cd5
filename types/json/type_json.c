/* type_json.c - JSON documents: how they lie, and changes of them (see type_json.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "lib/format/rdb_read.h"
#include "lib/json/json_print.h"
#include "runtime/value/type_elements.h"
#include "runtime/value/type_entry.h"
#include "types/json/type_json_parts.h"
#include "runtime/value/type_root.h"

#define ROOM_PART 8u     /* a document in an entry that grows gets an eighth more than it needs */
#define REST (64u << 10) /* bytes of tokens between two signs of life */

static bool
is_large(const struct type_json *j)
{
    return shm_entry_encoding(j->at->entry) == TYPE_JSON_SEQ;
}

static void
open_large(struct type_json *j)
{
    struct type_at *v = j->at;
    struct type_json_sh words;
    memcpy(&words, shm_entry_value(v->entry), sizeof words);
    struct type_root_sh *root = shm_at(v->region, words.root);
    j->text = words.text;
    j->seq = (struct shm_seq){.region = v->region,
        .tx = v->tx,
        .shard = v->shard,
        .sh = type_root_sequences(root),
        .keep = shm_keep_of(v->region, &root->members)};
    j->doc = (struct json_doc){.tokens = (uint32_t)j->seq.sh->count, .find = type_json_seq_find};
}

void
type_json_open(struct type_json *j, struct type_at *v)
{
    *j = (struct type_json){.at = v};
    if (is_large(j))
        open_large(j);
    else
        json_doc_whole(&j->doc, (const uint8_t *)shm_entry_value(v->entry));
}

/* Files have the text as one string. */
static bool
fits_files(struct type_json *j)
{
    if (j->text <= RDB_STRING_MAX)
        return true;
    j->at->tx->want = SHM_WANT_LIMIT;
    j->at->tx->too_long = true; /* it will never fit */
    return false;
}

bool
type_json_close(struct type_json *j)
{
    char *words = j->changed ? shm_entry_value(j->at->entry) : NULL;
    j->changed = false;
    return !words ||
        (fits_files(j) &&
            shm_tx_write(
                j->at->tx, words + offsetof(struct type_json_sh, text), &j->text, sizeof j->text));
}

/* ---- making ---------------------------------------------------------------------------------- */

/* As long as it takes to print the tokens. */
static uint64_t
text_length(const struct shm_region *r, const uint8_t *run, size_t used)
{
    uint64_t length = 0;
    for (size_t from = 0, at = 0; from < used; from = at) {
        while (at < used && at - from < REST)
            at += json_token_size(run + at);
        length += json_print_length(run + from, at - from);
        shm_region_progress(r);
    }
    return length;
}

static bool
make_large(struct type_at *v, const uint8_t *run, size_t used, uint64_t text)
{
    struct type_json j = {.at = v, .text = text};
    struct type_json_sh words = {.text = j.text};
    if (fits_files(&j))
        words.root = type_root_new(v->tx, v->shard, 1);
    if (!words.root || !v->grow(v, TYPE_JSON_SEQ, sizeof words))
        return false;
    memcpy(shm_entry_value(v->entry), &words, sizeof words); /* a fresh block */
    open_large(&j);
    return type_json_seq_fill(&j.seq, run, used);
}

bool
type_json_make(struct type_at *v, const uint8_t *run, size_t used)
{
    return type_json_make_again(
        v, run, used, used > TYPE_ELEMENTS_ENTRY_MAX ? text_length(v->region, run, used) : 0);
}

bool
type_json_make_again(struct type_at *v, const uint8_t *run, size_t used, uint64_t text)
{
    if (used > TYPE_ELEMENTS_ENTRY_MAX)
        return make_large(v, run, used, text);
    if (!v->grow(v, TYPE_JSON_RUN, used))
        return false;
    memcpy(shm_entry_value(v->entry), run, used);
    return true;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

/* In a document that lies in its entry: where it is, if there is room; or in a new entry, of its own kind or
 * large. */
static bool
splice_run(struct type_json *j, size_t at, size_t old, const uint8_t *run, size_t used)
{
    struct type_at *v = j->at;
    const uint8_t *all = (const uint8_t *)shm_entry_value(v->entry); /* stays until the commit */
    size_t was = shm_entry_vlen(v->entry), now = was - old + used, behind = was - at - old;
    if (now <= TYPE_ELEMENTS_ENTRY_MAX && type_entry_fits(v->region, v->entry, now)) {
        uint8_t *to = (uint8_t *)shm_entry_value(v->entry) + at;
        if (!shm_tx_note_value(v->tx, to, used == old ? old : was - at) ||
            !type_entry_set_shape(v->tx, v->entry, TYPE_JSON_RUN, now))
            return false;
        memmove(to + used, to + old, behind);
        if (used)
            memcpy(to, run, used);
        return true;
    }
    struct buf whole = {0};
    buf_append(&whole, all, at);
    buf_append(&whole, run, used);
    buf_append(&whole, all + at + old, behind);
    bool ok = !buf_failed(&whole);
    if (!ok) {
        v->tx->want = SHM_WANT_HEAP;
    } else if (now > TYPE_ELEMENTS_ENTRY_MAX) {
        const uint8_t *all_now = (const uint8_t *)whole.data;
        ok = make_large(v, all_now, now, json_print_length(all_now, now));
    } else {
        size_t room = now + now / ROOM_PART;
        room = room > TYPE_ELEMENTS_ENTRY_MAX ? TYPE_ELEMENTS_ENTRY_MAX : room;
        ok = v->grow(v, TYPE_JSON_RUN, room) != NULL;
        if (ok)
            memcpy(shm_entry_value(v->entry), whole.data, now);
        ok = ok && type_entry_set_shape(v->tx, v->entry, TYPE_JSON_RUN, now);
    }
    buf_destroy(&whole);
    return ok;
}

/* Puts a run in the place of `gone` tokens, and opens the document anew. */
static bool
splice(struct type_json *j, uint32_t index, uint32_t gone, const uint8_t *run, size_t used,
    uint32_t depth)
{
    if (is_large(j))
        return type_json_seq_splice(j, index, gone, run, used, depth);
    struct json_at at;
    json_at_root(&at, &j->doc);
    json_at_go(&at, index, depth);
    uint32_t from = at.byte;
    for (; gone > 0; gone--)
        at.byte += json_token_size(json_at_token(&at));
    if (!splice_run(j, from, at.byte - from, run, used))
        return false;
    bool changed = j->changed;
    type_json_open(j, j->at);
    j->changed = changed && is_large(j);
    return true;
}

/* Text of tokens that go. */
static uint64_t
text_of(struct type_json *j, uint32_t index, uint32_t gone, uint32_t depth)
{
    struct json_at at;
    uint64_t text = 0;
    json_at_root(&at, &j->doc);
    for (json_at_go(&at, index, depth); gone > 0; gone--) {
        text += json_print_length(json_at_token(&at), json_token_size(json_at_token(&at)));
        if (gone > 1)
            json_at_step(&at);
    }
    return text;
}

/* A container has other tokens below it, and other members. */
static bool
recount(struct type_json *j, const struct json_place *p, int64_t tokens, int64_t members)
{
    uint8_t head[JSON_HEAD_MAX];
    struct json_at at;
    struct json_token t;
    json_at_root(&at, &j->doc);
    json_match_go(p, &at);
    json_token_read(json_at_token(&at), &t);
    uint32_t size = json_token_write_head(head, t.kind, (uint32_t)(t.below + tokens),
        (uint32_t)(t.count + members), t.size == JSON_HEAD_MAX);
    if (is_large(j) && members) {
        j->text += json_print_length(head, size) - json_print_length(json_at_token(&at), t.size);
        j->changed = true;
    }
    return splice(j, p->index, 1, head, size, p->depth);
}

/* Changes what is in a container: this place and those around it count anew, from the inside out. */
static bool
change(struct type_json *j, const struct json_matches *m, uint32_t container, uint32_t index,
    uint32_t gone, const uint8_t *run, size_t used, int64_t members)
{
    int64_t more = (int64_t)json_run_tokens(run, used) - gone;
    if (j->doc.tokens + more > TYPE_JSON_TOKENS_MAX) { /* it will never fit */
        j->at->tx->want = SHM_WANT_LIMIT;
        j->at->tx->too_long = true;
        return false;
    }
    uint32_t depth = container == JSON_NOWHERE ? 0 : json_match_place(m, container)->depth + 1;
    if (is_large(j)) {
        j->text += text_length(j->at->region, run, used) - text_of(j, index, gone, depth);
        j->changed = true;
    }
    if (!splice(j, index, gone, run, used, depth))
        return false;
    while ((more || members) && container != JSON_NOWHERE) {
        const struct json_place *p = json_match_place(m, container);
        if (!recount(j, p, more, members))
            return false;
        members = 0;
        container = p->parent;
    }
    return true;
}

/* ---- values ---------------------------------------------------------------------------------- */

/* Tokens of the value at this place, or from its key on. */
static uint32_t
tokens_of(struct type_json *j, const struct json_place *p, uint32_t from)
{
    struct json_at at;
    json_at_root(&at, &j->doc);
    json_match_go(p, &at);
    return p->index - from + 1 + json_token_below(json_at_token(&at));
}

bool
type_json_replace(struct type_json *j, const struct json_matches *m, const struct json_place *place,
    const uint8_t *run, size_t used)
{
    return change(
        j, m, place->parent, place->index, tokens_of(j, place, place->index), run, used, 0);
}

bool
type_json_remove(struct type_json *j, const struct json_matches *m, const struct json_place *place)
{
    return change(
        j, m, place->parent, place->member, tokens_of(j, place, place->member), NULL, 0, -1);
}

/* The number of the token that begins member i of a container, or of its end mark. */
static uint32_t
member_at(struct type_json *j, const struct json_place *container, uint32_t i)
{
    struct json_at at;
    struct json_token t;
    json_at_root(&at, &j->doc);
    json_match_go(container, &at);
    json_token_read(json_at_token(&at), &t);
    if (i >= t.count || !json_at_child(&at, t.kind == JSON_OBJECT ? 2 * i : i))
        return container->index + t.below;
    return at.index;
}

bool
type_json_insert(struct type_json *j, const struct json_matches *m, uint32_t container, uint32_t i,
    const uint8_t *run, size_t used, uint32_t members)
{
    uint32_t index = member_at(j, json_match_place(m, container), i);
    return change(j, m, container, index, 0, run, used, members);
}

bool
type_json_cut(
    struct type_json *j, const struct json_matches *m, uint32_t container, uint32_t i, uint32_t n)
{
    const struct json_place *p = json_match_place(m, container);
    uint32_t from = member_at(j, p, i), to = member_at(j, p, i + n);
    return n == 0 || change(j, m, container, from, to - from, NULL, 0, -(int64_t)n);
}
