/* cmd_json_merge.c - JSON.MERGE: a patch of RFC 7396 is applied where the document lies.
 *
 * An object in the patch is merged with the object that it meets, member by member; null takes a member away;
 * anything else replaces what it meets. So only what differs is written. As in RedisJSON, a patch that
 * makes a new document, or a new member at the path's end, is stored as it is, with its nulls.
 *
 * Process: workers. Locks: exec took the key's. Crash: changes are the transaction's.
 */
#include "types/json/cmd_json.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/sort_steps.h"
#include "types/json/json_log.h"

#define NAMES_PER_PROGRESS 4096u
#define PASSED_PER_LOOKUP 16u     /* members that take as long to pass as one to find in an index */
#define STEPS_PER_PATCH_TOKEN 16u /* of json_work.h */

static bool apply(struct json_call *j, uint32_t place, const struct json_at *patch);

static bool
no_memory(struct json_call *j)
{
    json_call_no_memory(j->c);
    return false;
}

/* ---- where nothing was ----------------------------------------------------------------------- */

/* Appends what a patch makes where nothing was: itself, without the nulls of its objects. Returns how many
 * tokens. Depth: the patch's, which the parser bounds. */
static uint32_t
put_new(const struct json_at *patch, struct buf *run)
{
    static const uint8_t room[JSON_HEAD_MAX];
    uint8_t head[JSON_HEAD_MAX];
    struct json_token t;
    size_t from = run->len;
    uint32_t below = 0, members = 0;
    json_token_read(json_at_token(patch), &t);
    if (t.kind != JSON_OBJECT) {
        json_at_copy(patch, run, NULL);
        return 1 + t.below;
    }
    buf_append(run, room, sizeof room);
    struct json_at key = *patch;
    json_at_step(&key);
    for (uint32_t i = 0; i < t.count; i++) {
        struct json_at value = key;
        json_at_pass(&value);
        if (json_at_kind(&value) != JSON_NULL) {
            json_at_copy(&key, run, NULL);
            below += 1 + json_token_below(json_at_token(&key));
            below += put_new(&value, run);
            members++;
        }
        key = value;
        json_at_pass(&key);
    }
    json_token_put_end(run, JSON_OBJECT);
    if (buf_failed(run))
        return 0;
    uint32_t size = json_token_write_head(head, JSON_OBJECT, ++below, members, false);
    char *to = run->data + from;
    memcpy(to, head, size);
    memmove(to + size, to + sizeof head, run->len - from - sizeof head);
    run->len -= sizeof head - size;
    return 1 + below;
}

/* Appends a member, unless it is null. Returns how many. */
static uint32_t
put_member(const struct json_at *key, const struct json_at *value, struct buf *run)
{
    if (json_at_kind(value) == JSON_NULL)
        return 0;
    json_at_copy(key, run, NULL);
    put_new(value, run);
    return 1;
}

/* Puts new members in front of the object's end. */
static bool
add_members(struct json_call *j, uint32_t object, const struct buf *run, uint32_t members)
{
    if (buf_failed(run))
        return no_memory(j);
    return members == 0 ||
        type_json_insert(
            &j->doc, j->found, object, UINT32_MAX, (const uint8_t *)run->data, run->len, members);
}

static bool
replace(struct json_call *j, uint32_t place, const struct json_at *patch)
{
    struct buf run = {0};
    struct json_place p = *json_match_place(j->found, place);
    put_new(patch, &run);
    bool ok = buf_failed(&run)
        ? no_memory(j)
        : type_json_replace(&j->doc, j->found, &p, (const uint8_t *)run.data, run.len);
    buf_destroy(&run);
    return ok;
}

/* ---- where something is ---------------------------------------------------------------------- */

/* A member of the patch, and the one of the same name that it meets. */
struct pair {
    uint64_t hash;         /* of the name */
    uint32_t index, byte;  /* of the key in the patch, which lies in one piece */
    struct json_place met; /* index JSON_NOWHERE: it is new */
};

/* Two objects on their way to one. */
struct meeting {
    struct json_call *j;
    const struct json_at *patch;
    struct buf pairs, table; /* table: uint32_t, a pair's number and 1, by its hash */
    struct buf text[2];      /* of names that lie in parts */
    uint32_t n, slots;       /* pairs; a power of two */
};

static struct pair *
pairs_of(const struct meeting *m)
{
    return (struct pair *)(void *)m->pairs.data;
}

static void
go_to_key(const struct meeting *m, const struct pair *p, struct json_at *key)
{
    *key = *m->patch;
    key->index = p->index;
    key->byte = p->byte;
}

/* Hashes the patch's names. */
static bool
list_pairs(struct meeting *m)
{
    struct json_at at = *m->patch;
    json_at_step(&at);
    for (m->slots = 4; m->slots < 2 * (uint64_t)m->n;)
        m->slots *= 2;
    if (!buf_reserve(&m->table, m->slots * sizeof(uint32_t)))
        return false;
    uint32_t *slot = (uint32_t *)(void *)m->table.data;
    memset(slot, 0, m->slots * sizeof *slot);
    for (uint32_t i = 0; i < m->n; i++) {
        size_t n;
        const char *name = json_at_string(&at, &m->text[0], &n);
        if (i % NAMES_PER_PROGRESS == NAMES_PER_PROGRESS - 1)
            cmd_progress(m->j->c);
        if (!name)
            return false;
        struct pair p = {.hash = XXH3_64bits_withSeed(name, n, (uintptr_t)m),
            .index = at.index,
            .byte = at.byte,
            .met = {.index = JSON_NOWHERE}};
        buf_append(&m->pairs, &p, sizeof p);
        uint32_t k = p.hash & (m->slots - 1);
        while (slot[k])
            k = (k + 1) & (m->slots - 1);
        slot[k] = i + 1;
        json_at_pass(&at);
        json_at_pass(&at);
    }
    return !buf_failed(&m->pairs);
}

/* The pair of the key's name, NULL: the patch has none. False: no memory. */
static bool
find_pair(struct meeting *m, const struct json_at *key, struct pair **found)
{
    const uint32_t *slot = (const uint32_t *)(const void *)m->table.data;
    size_t n, k;
    const char *name = json_at_string(key, &m->text[0], &n);
    uint64_t hash = name ? XXH3_64bits_withSeed(name, n, (uintptr_t)m) : 0;
    *found = NULL;
    for (uint32_t i = hash & (m->slots - 1); name && slot[i]; i = (i + 1) & (m->slots - 1)) {
        struct pair *p = &pairs_of(m)[slot[i] - 1];
        struct json_at other;
        if (p->hash != hash)
            continue;
        go_to_key(m, p, &other);
        const char *same = json_at_string(&other, &m->text[1], &k);
        if (!same)
            return false;
        if (k == n && memcmp(same, name, n) == 0) {
            *found = p;
            return true;
        }
    }
    return name != NULL;
}

/* Looks each name of the patch up in the object's index. */
static bool
meet_by_index(struct meeting *m, uint32_t object, const struct json_at *head)
{
    for (struct pair *p = pairs_of(m); p < pairs_of(m) + m->n; p++) {
        struct json_at at = *head, patched;
        uint32_t key;
        size_t n;
        go_to_key(m, p, &patched);
        const char *name = json_at_string(&patched, &m->text[0], &n);
        if (!name)
            return false;
        if (json_at_member(&at, name, n, &key))
            p->met = (struct json_place){at.index, key, object, at.depth, at.byte};
    }
    return true;
}

/* Looks through the object once, for all names of the patch, unless its index is faster. */
static bool
meet(struct meeting *m, uint32_t object, uint32_t members)
{
    struct json_at at;
    type_json_go(&m->j->doc, json_match_place(m->j->found, object), &at);
    if (json_at_is_indexed(&at) && m->n < members / PASSED_PER_LOOKUP)
        return meet_by_index(m, object, &at);
    uint32_t depth = at.depth + 1;
    json_at_step(&at);
    for (uint32_t i = 0; i < members; i++) {
        struct pair *p;
        uint32_t key = at.index;
        if (!find_pair(m, &at, &p))
            return false;
        json_at_pass(&at);
        if (p)
            p->met = (struct json_place){at.index, key, object, depth, at.byte};
        json_at_pass(&at);
    }
    return true;
}

static int
compare_pairs(const void *a, const void *b, void *unused)
{
    (void)unused;
    uint32_t x = ((const struct pair *)a)->met.index, y = ((const struct pair *)b)->met.index;
    return (x < y) - (x > y);
}

static bool
merge_pair(struct meeting *m, const struct pair *p)
{
    struct json_matches *found = m->j->found;
    struct json_at value;
    size_t mark = found->places.len;
    go_to_key(m, p, &value);
    json_at_pass(&value);
    bool ok = json_at_kind(&value) == JSON_NULL ? type_json_remove(&m->j->doc, found, &p->met)
        : json_match_add(found, &p->met)
        ? apply(m->j, (uint32_t)(mark / sizeof(struct json_place)), &value)
        : no_memory(m->j);
    buf_truncate(&found->places, mark);
    return ok;
}

/* What is new comes behind all others; then these change, the last one first, so that none moves before its
 * turn. */
static bool
merge_pairs(struct meeting *m, uint32_t object)
{
    struct buf run = {0};
    struct pair *p = pairs_of(m);
    uint32_t members = 0;
    for (uint32_t i = 0; i < m->n; i++) {
        struct json_at key, value;
        if (p[i].met.index != JSON_NOWHERE)
            continue;
        go_to_key(m, &p[i], &key);
        value = key;
        json_at_pass(&value);
        members += put_member(&key, &value, &run);
    }
    bool ok = add_members(m->j, object, &run, members);
    buf_destroy(&run);
    if (ok)
        sort_steps(p, m->n, sizeof *p, compare_pairs, NULL, cmd_progress_callback, m->j->c);
    for (uint32_t i = 0; ok && i < m->n; i++)
        ok = p[i].met.index == JSON_NOWHERE || merge_pair(m, &p[i]);
    return ok;
}

static bool
merge_objects(struct json_call *j, uint32_t object, uint32_t members, const struct json_at *patch,
    uint32_t patched)
{
    struct meeting m = {.j = j, .patch = patch, .n = patched};
    bool ok = patched == 0 ||
        (list_pairs(&m) && meet(&m, object, members) ? merge_pairs(&m, object) : no_memory(j));
    buf_destroy(&m.pairs);
    buf_destroy(&m.table);
    buf_destroy(&m.text[0]);
    buf_destroy(&m.text[1]);
    return ok;
}

/* Depth: the patch's, which the parser bounds. */
static bool
apply(struct json_call *j, uint32_t place, const struct json_at *patch)
{
    struct json_at at;
    struct json_token t, was;
    json_token_read(json_at_token(patch), &t);
    type_json_go(&j->doc, json_match_place(j->found, place), &at);
    json_token_read(json_at_token(&at), &was);
    return t.kind == JSON_OBJECT && was.kind == JSON_OBJECT && was.count > 0
        ? merge_objects(j, place, was.count, patch, t.count)
        : replace(j, place, patch);
}

/* What became of it: whether anything changed, and whether anything could not. */
struct merged {
    bool changed, refused;
    bool created; /* the patch has become a new document or member */
};

static bool
has_null(const struct buf *run)
{
    const uint8_t *tokens = (const uint8_t *)run->data;
    for (size_t at = 0; at < run->len; at += json_token_size(tokens + at))
        if (json_token_kind(tokens + at) == JSON_NULL)
            return true;
    return false;
}

/* Appends the value of a new document or member. Release 0.4.0 left its nulls out (json_legacy.h). */
static void
put_created(const struct json_call *j, const struct json_at *patch, struct buf *run)
{
    if (j->work.legacy)
        put_new(patch, run);
    else
        json_at_copy(patch, run, NULL);
}

static bool
make_document(struct json_call *j, const struct json_at *patch)
{
    struct buf run = {0};
    put_created(j, patch, &run);
    bool ok = buf_failed(&run) ? no_memory(j)
                               : type_json_make(&j->at, (const uint8_t *)run.data, run.len);
    buf_destroy(&run);
    if (ok)
        type_json_open(&j->doc, &j->at);
    return ok;
}

/* Where the path leads nowhere, its last step is a new member, as with JSON.SET. */
static bool
make_place(struct json_call *j, const struct json_at *patch, uint32_t height, struct merged *m)
{
    struct buf run = {0};
    const char *bytes;
    size_t n;
    m->refused = true;
    if (!j->path->fixed || !json_path_split(j->path, &bytes, &n)) {
        cmd_error(j->c, j->path->fixed ? "ERR path not an object" : "ERR wrong static path");
        return false;
    }
    json_token_put_string(&run, JSON_KEY, bytes, n);
    put_created(j, patch, &run);
    bool ok = json_call_match(j);
    if (ok && j->found->n == 1) {
        struct json_at at;
        json_call_go(j, 0, &at);
        m->refused = json_at_kind(&at) != JSON_OBJECT || at.depth + 1 + height > JSON_DEPTH_MAX;
        m->changed = m->created = !m->refused;
        if (m->created) {
            json_log_locate(j, json_match_at(j->found, 0));
            json_log_locate_member(j, bytes, n);
            json_log_command(j, "JSON.SET", 1, json_log_words(j->c, 3));
        }
        bool left_out = j->work.legacy && json_at_kind(patch) == JSON_NULL;
        ok = m->refused || left_out || add_members(j, j->found->first, &run, 1);
    }
    buf_destroy(&run);
    return ok;
}

/* A match: where it is in the document, and its number among the places. */
struct target {
    uint32_t index, place;
};

static int
compare_targets(const void *a, const void *b, void *unused)
{
    const struct target *x = a, *y = b;
    (void)unused;
    return (x->index < y->index) - (x->index > y->index);
}

/* Each of the places reads the whole patch, and has at least what the patch makes of nothing. One
 * place alone takes no more memory than the request, and type_json_close judges it. */
static bool
may_merge(struct json_call *j, const struct json_at *patch, const struct target *t, uint32_t n)
{
    struct buf run = {0};
    uint64_t places = 1;
    for (uint32_t i = 1; i < n; i++)
        places += t[i].index != t[i - 1].index;
    if (places == 1)
        return true;
    put_new(patch, &run);
    bool ok = buf_failed(&run)
        ? no_memory(j)
        : json_call_may_write(j, places,
              type_json_text_length(j->at.region, (const uint8_t *)run.data, run.len), true);
    buf_destroy(&run);
    uint64_t steps = (uint64_t)patch->doc->tokens * STEPS_PER_PATCH_TOKEN + patch->piece.used / 8;
    return ok && (json_work_add(&j->work, places * steps) || json_call_stopped(j));
}

/* Merges the patch with each match once, the last one in the document first: so no change moves a match
 * that is still to come. */
static bool
merge_matches(struct json_call *j, const struct json_at *patch, uint32_t height, struct merged *m)
{
    struct buf order = {0};
    uint32_t n = j->found->n;
    for (uint32_t i = 0; i < n; i++) {
        struct target t = {json_match_at(j->found, i)->index, j->found->first + i};
        buf_append(&order, &t, sizeof t);
    }
    bool ok = !buf_failed(&order) || no_memory(j);
    struct target *t = (struct target *)(void *)order.data;
    if (ok)
        sort_steps(t, n, sizeof *t, compare_targets, NULL, cmd_progress_callback, j->c);
    ok = ok && may_merge(j, patch, t, n);
    for (uint32_t i = 0; ok && i < n; i++) {
        if (i > 0 && t[i].index == t[i - 1].index)
            continue; /* the path has led there twice */
        if (json_match_place(j->found, t[i].place)->depth + height > JSON_DEPTH_MAX) {
            m->refused = true;
            continue;
        }
        m->changed = true;
        json_log_locate(j, json_match_place(j->found, t[i].place));
        json_log_command(j, "JSON.MERGE", 1, json_log_words(j->c, 3));
        ok = apply(j, t[i].place, patch);
    }
    buf_destroy(&order);
    return ok;
}

static bool
merge(struct json_call *j, const struct json_at *patch, uint32_t height, struct merged *m)
{
    if (!j->at.entry && j->path->steps) {
        cmd_error(j->c, "ERR new objects must be created at the root");
        return false;
    }
    if (!j->at.entry) {
        m->changed = m->created = true;
        return make_document(j, patch);
    }
    if (!json_call_match(j))
        return false;
    json_log_begin(j);
    return j->found->n == 0 ? make_place(j, patch, height, m) : merge_matches(j, patch, height, m);
}

void
cmd_json_merge(struct cmd *c)
{
    struct json_call j;
    struct json_doc doc;
    struct json_at patch;
    struct merged m = {0};
    for (int i = 4; i < c->argc; i += 2) {
        if (!cmd_arg_is(c, i, "format")) {
            cmd_error_syntax(c);
            return;
        }
        if (!json_call_value_format(c, i + 1))
            return;
    }
    if (!json_call_path(&j, c, 2))
        return;
    const struct buf *run = cmd_prepare(c, json_call_parse_value);
    if (!run || !json_call_open(&j, 0, true))
        return;
    json_doc_whole(&doc, (const uint8_t *)run->data);
    doc.whole.used = (uint32_t)run->len;
    json_at_root(&patch, &doc);
    if (!merge(&j, &patch, json_run_height((const uint8_t *)run->data, run->len), &m) ||
        (m.changed && !json_call_changed(&j, "json.merge")) || !json_log_end(&j))
        return;
    if (m.created && !j.work.legacy && !c->effect_given &&
        has_null(run)) /* so all keep the nulls */
        cmd_effectf(c, "JSON.SET %b %b %b", cmd_arg(c, 1), cmd_arg_len(c, 1), j.text, j.len,
            cmd_arg(c, 3), cmd_arg_len(c, 3));
    if (c->argc > 4)
        json_log_value(c, cmd_arg(c, 3), cmd_arg_len(c, 3));
    if (m.refused)
        resp_out_null(c->out);
    else
        resp_out_ok(c->out);
}
