/* type_json.c - JSON documents: how they lie, and changes of them (see type_json.h).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "lib/format/rdb_read.h"
#include "lib/json/json_print.h"
#include "runtime/value/type_elements.h"
#include "runtime/value/type_entry.h"
#include "types/json/type_json_index.h"
#include "types/json/type_json_parts.h"
#include "runtime/value/type_root.h"

#define ROOM_PART 8u     /* a document in an entry that grows gets an eighth more than it needs */
#define REST (64u << 10) /* bytes of tokens between two signs of life */
#define TEXT_PER_BYTE_MAX 6u /* a control character becomes \u0001, and false has a comma */

static bool
is_large(const struct type_json *j)
{
    return shm_entry_encoding(j->at->entry) != TYPE_JSON_RUN;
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
    if (shm_entry_encoding(v->entry) == TYPE_JSON_INDEXED) {
        j->index = j->seq.sh + 1;
        j->doc.member = type_json_index_find;
    }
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
fits_files(struct type_json *j, uint64_t text)
{
    if (text <= RDB_STRING_MAX)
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
        (fits_files(j, j->text) &&
            shm_tx_write(
                j->at->tx, words + offsetof(struct type_json_sh, text), &j->text, sizeof j->text));
}

/* ---- making ---------------------------------------------------------------------------------- */

uint64_t
type_json_text_length(const struct shm_region *r, const uint8_t *run, size_t used)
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

/* Its objects have no indexes yet. */
static bool
make_large(struct type_at *v, const uint8_t *run, size_t used, uint64_t text)
{
    struct type_json j = {.at = v, .text = text};
    struct type_json_sh words = {.text = j.text};
    if (fits_files(&j, text))
        words.root = type_root_new(v->tx, v->shard, TYPE_JSON_SEQUENCES);
    if (!words.root || !v->grow(v, TYPE_JSON_INDEXED, sizeof words))
        return false;
    memcpy(shm_entry_value(v->entry), &words, sizeof words); /* a fresh block */
    open_large(&j);
    return type_json_seq_fill(&j.seq, run, used);
}

static bool
index_all(struct type_at *v)
{
    struct type_json j;
    type_json_open(&j, v);
    return type_json_index_values(&j, 0, 0, j.doc.tokens);
}

bool
type_json_make(struct type_at *v, const uint8_t *run, size_t used)
{
    return type_json_make_again(v, run, used,
        used > TYPE_ELEMENTS_ENTRY_MAX ? type_json_text_length(v->region, run, used) : 0);
}

bool
type_json_make_again(struct type_at *v, const uint8_t *run, size_t used, uint64_t text)
{
    if (used > TYPE_ELEMENTS_ENTRY_MAX)
        return make_large(v, run, used, text) && index_all(v);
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

void
type_json_go(struct type_json *j, const struct json_place *place, struct json_at *at)
{
    json_at_root(at, &j->doc);
    if (j->spliced)
        json_match_go(place, at);
    else
        json_match_jump(place, at);
}

/* Puts a run in the place of `gone` tokens, and opens the document anew. */
static bool
splice(
    struct type_json *j, const struct json_at *at, uint32_t gone, const uint8_t *run, size_t used)
{
    size_t old = 0;
    j->spliced = true;
    if (is_large(j))
        return type_json_seq_splice(j, at, gone, run, used);
    for (; gone > 0; gone--)
        old += json_token_size(json_at_token(at) + old);
    if (!splice_run(j, at->byte, old, run, used))
        return false;
    bool changed = j->changed;
    type_json_open(j, j->at);
    j->changed = changed && is_large(j);
    j->spliced = true;
    return true;
}

/* Bytes of the text of so many tokens. */
static uint64_t
text_of(struct json_at at, uint32_t tokens)
{
    uint64_t text = 0;
    for (; tokens > 0; tokens--) {
        text += json_print_length(json_at_token(&at), json_token_size(json_at_token(&at)));
        if (tokens > 1)
            json_at_step(&at);
    }
    return text;
}

/* A container has other tokens below it, and other members. `inside`: a token of the member that
 * has changed, or the first new one. */
static bool
recount(struct type_json *j, const struct json_place *p, uint32_t inside, int64_t tokens,
    int64_t members, bool with_index)
{
    uint8_t head[JSON_INDEXED_HEAD_MAX];
    struct json_at at;
    struct json_token t;
    type_json_go(j, p, &at);
    json_token_read(json_at_token(&at), &t);
    uint32_t id = with_index ? json_token_index_id(json_at_token(&at)) : 0;
    uint32_t below = (uint32_t)(t.below + tokens), count = (uint32_t)(t.count + members);
    uint32_t size = id ? json_token_write_indexed_head(head, below, count, id)
                       : json_token_write_head(head, t.kind, below, count, t.size >= JSON_HEAD_MAX);
    if (is_large(j) && members) {
        j->text += json_print_length(head, size) - json_print_length(json_at_token(&at), t.size);
        j->changed = true;
    }
    if (!splice(j, &at, 1, head, size))
        return false;
    bool is_concerned = id || (with_index && t.kind == JSON_OBJECT && count >= TYPE_JSON_INDEX_MIN);
    return !is_concerned || type_json_index_recounted(j, p, inside, tokens, members);
}

/* This container and those around it count anew, from the inside out. */
static bool
recount_around(struct type_json *j, const struct json_matches *m, uint32_t container,
    uint32_t inside, int64_t tokens, int64_t members, bool with_index)
{
    while ((tokens || members) && container != JSON_NOWHERE) {
        const struct json_place *p = json_match_place(m, container);
        if (!recount(j, p, inside, tokens, members, with_index))
            return false;
        members = 0;
        inside = p->index;
        container = p->parent;
    }
    return true;
}

/* Changes what is in a container. A document that becomes large on the way gets its indexes at the
 * end, when its heads count right again. */
static bool
change(struct type_json *j, const struct json_matches *m, uint32_t container,
    const struct json_at *at, uint32_t gone, const uint8_t *run, size_t used, int64_t members)
{
    uint32_t added = json_run_tokens(run, used);
    int64_t more = (int64_t)added - gone;
    bool with_index = j->index != NULL;
    if (j->doc.tokens + more > TYPE_JSON_TOKENS_MAX) { /* it will never fit */
        j->at->tx->want = SHM_WANT_LIMIT;
        j->at->tx->too_long = true;
        return false;
    }
    shm_region_progress(j->at->region);
    if (is_large(j)) {
        j->text += type_json_text_length(j->at->region, run, used) - text_of(*at, gone);
        j->changed = true;
    }
    if ((with_index && !type_json_index_drop_values(j, at, gone)) ||
        !splice(j, at, gone, run, used) ||
        (with_index && !type_json_index_values(j, at->index, at->depth, added)) ||
        !recount_around(j, m, container, at->index, more, members, with_index))
        return false;
    return with_index || !j->index || type_json_index_values(j, 0, 0, j->doc.tokens);
}

/* ---- values ---------------------------------------------------------------------------------- */

static uint32_t
tokens_of(const struct json_at *value)
{
    return 1 + json_token_below(json_at_token(value));
}

uint64_t
type_json_bytes(const struct type_json *j)
{
    return is_large(j) ? j->text : shm_entry_vlen(j->at->entry);
}

uint64_t
type_json_text_at(struct type_json *j, const struct json_place *place)
{
    struct json_at at;
    type_json_go(j, place, &at);
    return text_of(at, tokens_of(&at));
}

bool
type_json_surely_fits(const struct type_json *j, uint64_t bytes)
{
    return type_json_bytes(j) * (is_large(j) ? 1 : TEXT_PER_BYTE_MAX) + bytes <= RDB_STRING_MAX;
}

bool
type_json_may_grow(struct type_json *j, uint64_t bytes)
{
    struct json_at root;
    json_at_root(&root, &j->doc);
    return type_json_surely_fits(j, bytes) ||
        fits_files(j, (is_large(j) ? j->text : text_of(root, j->doc.tokens)) + bytes);
}

bool
type_json_replace(struct type_json *j, const struct json_matches *m, const struct json_place *place,
    const uint8_t *run, size_t used)
{
    struct json_at at;
    type_json_go(j, place, &at);
    return change(j, m, place->parent, &at, tokens_of(&at), run, used, 0);
}

/* A string of one token is written anew. Of a long one only the last part is, with those that are
 * new; its head counts them as a container's does. */
bool
type_json_append_string(
    struct type_json *j, const struct json_matches *m, uint32_t string, const char *bytes, size_t n)
{
    const struct json_place *place = json_match_place(m, string);
    struct buf text = {0}, run = {0};
    struct json_at at;
    struct json_token last;
    type_json_go(j, place, &at);
    uint32_t below = json_token_below(json_at_token(&at));
    if (below > 0)
        json_at_go(&at, at.index + below - 1, at.depth + 1);
    json_token_read(json_at_token(&at), &last);
    buf_append(&text, last.bytes, last.count);
    buf_append(&text, bytes, n);
    if (below > 0)
        json_token_put_parts(&run, text.data, text.len);
    else
        json_token_put_string(&run, JSON_STRING, text.data, text.len);
    bool ok = !buf_failed(&text) && !buf_failed(&run);
    if (!ok)
        j->at->tx->want = SHM_WANT_HEAP;
    ok = ok &&
        change(j, m, below > 0 ? string : place->parent, &at, 1, (const uint8_t *)run.data, run.len,
            below > 0 ? (int64_t)n : 0);
    buf_destroy(&text);
    buf_destroy(&run);
    return ok;
}

bool
type_json_remove(struct type_json *j, const struct json_matches *m, const struct json_place *place)
{
    struct json_at at;
    json_at_root(&at, &j->doc);
    json_at_go(&at, place->member, place->depth);
    struct json_at value = at;
    json_match_go(place, &value);
    uint32_t gone = place->index - place->member + tokens_of(&value);
    if (j->index && place->member != place->index &&
        !type_json_index_remove(j, json_match_place(m, place->parent), &at, gone))
        return false;
    return change(j, m, place->parent, &at, gone, NULL, 0, -1);
}

/* Moves to the token that begins member i of a container, or to its end mark. */
static void
go_to_member(
    struct type_json *j, const struct json_place *container, uint32_t i, struct json_at *at)
{
    struct json_token t;
    type_json_go(j, container, at);
    json_token_read(json_at_token(at), &t);
    if (i >= t.count || !json_at_child(at, t.kind == JSON_OBJECT ? 2 * i : i))
        json_at_go(at, container->index + t.below, container->depth + 1);
}

bool
type_json_insert(struct type_json *j, const struct json_matches *m, uint32_t container, uint32_t i,
    const uint8_t *run, size_t used, uint32_t members)
{
    struct json_at at;
    go_to_member(j, json_match_place(m, container), i, &at);
    return change(j, m, container, &at, 0, run, used, members);
}

bool
type_json_cut(
    struct type_json *j, const struct json_matches *m, uint32_t container, uint32_t i, uint32_t n)
{
    struct json_at from, to;
    if (n == 0)
        return true;
    go_to_member(j, json_match_place(m, container), i, &from);
    go_to_member(j, json_match_place(m, container), i + n, &to);
    return change(j, m, container, &from, to.index - from.index, NULL, 0, -(int64_t)n);
}
