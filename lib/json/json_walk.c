/* json_walk.c - places in a document (see json_walk.h).
 */
#include "lib/json/json_walk.h"

#include "lib/base/xassert.h"

/* ---- pieces ---------------------------------------------------------------------------------- */

static void
find_whole(struct json_doc *d, uint32_t token, struct json_piece *piece)
{
    (void)token;
    *piece = d->whole;
}

void
json_doc_whole(struct json_doc *d, const uint8_t *run)
{
    uint32_t n = 1 + json_token_below(run);
    *d = (struct json_doc){.tokens = n,
        .find = find_whole,
        .whole = {.bytes = run, .count = n, .least = 0, .starts = 1}};
}

uint32_t
json_piece_measure(struct json_piece *p)
{
    uint32_t depth = p->depth;
    const uint8_t *token = p->bytes;
    p->least = UINT32_MAX;
    p->starts = 0;
    for (uint32_t i = 0; i < p->count; i++, token += json_token_size(token)) {
        if (json_token_ends(token)) {
            depth--;
            continue;
        }
        if (depth < p->least) {
            p->least = depth;
            p->starts = 0;
        }
        p->starts += depth == p->least;
        depth += json_token_opens(token);
    }
    return depth;
}

/* ---- steps ----------------------------------------------------------------------------------- */

void
json_at_go(struct json_at *a, uint32_t index, uint32_t depth)
{
    if (index < a->piece.first || index - a->piece.first >= a->piece.count || index < a->index) {
        if (index < a->piece.first || index - a->piece.first >= a->piece.count)
            a->doc->find(a->doc, index, &a->piece);
        a->index = a->piece.first;
        a->byte = 0;
    }
    for (; a->index < index; a->index++)
        a->byte += json_token_size(json_at_token(a));
    a->depth = depth;
}

void
json_at_root(struct json_at *a, struct json_doc *d)
{
    *a = (struct json_at){.doc = d};
    json_at_go(a, 0, 0);
}

void
json_at_step(struct json_at *a)
{
    a->byte += json_token_size(json_at_token(a));
    a->index++;
    if (a->index - a->piece.first == a->piece.count && a->index < a->doc->tokens)
        json_at_go(a, a->index, a->depth);
}

void
json_at_pass(struct json_at *a)
{
    const uint8_t *token = json_at_token(a);
    uint32_t next = a->index + 1 + json_token_below(token);
    if (next == a->index + 1 && next - a->piece.first < a->piece.count) { /* most are */
        a->byte += json_token_size(token);
        a->index = next;
    } else if (next < a->doc->tokens) {
        json_at_go(a, next, a->depth);
    } else {
        a->index = next;
    }
}

/* The next child begins behind this piece, the i-th from there is sought: passes over pieces that do not
 * have it. Then to the first token of this depth, or to `end`. */
static void
skip_pieces(struct json_at *a, uint32_t end, uint32_t *i)
{
    do {
        a->index = a->piece.first + a->piece.count;
        if (a->index >= end)
            return;
        a->doc->find(a->doc, a->index, &a->piece);
        if (a->piece.least == a->depth && *i >= a->piece.starts &&
            end - a->piece.first >= a->piece.count)
            *i -= a->piece.starts;
        else if (a->piece.least <= a->depth)
            break;
    } while (true);
    uint32_t depth = a->piece.depth;
    for (a->byte = 0; a->index < end; a->index++) {
        const uint8_t *token = json_at_token(a);
        bool ends = json_token_ends(token);
        if (depth == a->depth && !ends)
            return;
        depth = depth + json_token_opens(token) - ends;
        a->byte += json_token_size(token);
    }
}

bool
json_at_child(struct json_at *a, uint32_t i)
{
    uint32_t end = a->index + json_token_below(json_at_token(a));
    json_at_step(a);
    a->depth++;
    while (a->index < end) {
        if (i == 0)
            return true;
        uint32_t next = a->index + 1 + json_token_below(json_at_token(a));
        i--;
        if (next - a->piece.first < a->piece.count)
            json_at_go(a, next, a->depth);
        else
            skip_pieces(a, end, &i);
    }
    return false;
}

/* ---- strings --------------------------------------------------------------------------------- */

/* Parts behind the token, whose text is compared or copied. */
static bool
is_text(const struct json_at *at, const char *bytes, size_t n)
{
    struct json_token t;
    json_token_read(json_at_token(at), &t);
    if (t.count != n)
        return false;
    if (t.bytes)
        return memcmp(t.bytes, bytes, n) == 0;
    struct json_at part = *at;
    for (size_t done = 0; done < n; done += t.count) {
        json_at_step(&part);
        json_token_read(json_at_token(&part), &t);
        if (memcmp(t.bytes, bytes + done, t.count) != 0)
            return false;
    }
    return true;
}

const char *
json_at_string(const struct json_at *a, struct buf *whole, size_t *n)
{
    struct json_token t;
    json_token_read(json_at_token(a), &t);
    *n = t.count;
    if (t.bytes)
        return t.bytes;
    struct json_at part = *a;
    buf_truncate(whole, 0);
    for (uint32_t below = t.below; below > 1; below--) {
        json_at_step(&part);
        json_token_read(json_at_token(&part), &t);
        buf_append(whole, t.bytes, t.count);
    }
    return buf_failed(whole) ? NULL : whole->data;
}

#define KEY_SHORT                                                                                  \
    0x40u /* json_token.h: a key of less than 64 bytes has its length in its first one */
#define KEY_SHORT_MAX 63u

static bool
is_name(const struct json_at *key, const char *name, size_t n)
{
    const uint8_t *token = json_at_token(key);
    if (n > KEY_SHORT_MAX)
        return is_text(key, name, n);
    return *token == KEY_SHORT + n && memcmp(token + 1, name, n) == 0;
}

uint32_t
json_at_member(struct json_at *a, const char *name, size_t n, uint32_t *key)
{
    uint32_t end = a->index + json_token_below(json_at_token(a));
    json_at_step(a);
    a->depth++;
    for (uint32_t member = 1; a->index < end; member++) {
        bool same = is_name(a, name, n);
        *key = a->index;
        json_at_pass(a);
        if (same)
            return member;
        json_at_pass(a);
    }
    return 0;
}

/* ---- whole values ---------------------------------------------------------------------------- */

void
json_at_copy(const struct json_at *a, struct buf *to)
{
    struct json_at at = *a;
    uint32_t left = 1 + json_token_below(json_at_token(a));
    while (left > 0) {
        uint32_t from = at.byte, here = at.piece.first + at.piece.count - at.index;
        uint32_t n = left < here ? left : here;
        if (n == here && at.piece.used)
            at.byte = at.piece.used;
        else
            for (uint32_t i = 0; i < n; i++)
                at.byte += json_token_size(json_at_token(&at));
        buf_append(to, at.piece.bytes + from, at.byte - from);
        at.index += n;
        left -= n;
        if (left > 0)
            json_at_go(&at, at.index, 0);
    }
}

static bool
equal_texts(const struct json_at *a, const struct json_at *b)
{
    struct buf whole = {0};
    size_t n;
    const char *text = json_at_string(b, &whole, &n);
    bool same = text && is_text(a, text, n);
    buf_destroy(&whole);
    return same;
}

/* Most equal objects have their members in the same order; in another one each name is looked for. */
static bool
equal_objects(const struct json_at *a, const struct json_at *b, uint32_t count, bool strict)
{
    struct buf whole = {0};
    struct json_at key = *a, beside = *b;
    bool same = true;
    json_at_step(&key);
    json_at_step(&beside);
    for (uint32_t i = 0; same && i < count; i++) {
        struct json_at other = *b;
        size_t n;
        uint32_t at;
        const char *name = json_at_string(&key, &whole, &n);
        bool in_order = name && is_text(&beside, name, n);
        json_at_pass(&beside);
        same = name && (in_order || json_at_member(&other, name, n, &at));
        json_at_pass(&key);
        same = same && json_at_equal(&key, in_order ? &beside : &other, strict);
        if (i + 1 < count) {
            json_at_pass(&key);
            json_at_pass(&beside);
        }
    }
    buf_destroy(&whole);
    return same;
}

/* Depth is bounded by JSON_DEPTH_MAX. */
bool
json_at_equal(const struct json_at *a, const struct json_at *b, bool strict)
{
    struct json_token x, y;
    json_token_read(json_at_token(a), &x);
    json_token_read(json_at_token(b), &y);
    if (json_token_is_number(&x) && json_token_is_number(&y) && !(strict && x.kind != y.kind))
        return x.kind == y.kind ? x.big == y.big || (x.kind == JSON_DOUBLE && x.real == y.real)
                                : json_token_real(&x) == json_token_real(&y);
    if (x.kind != y.kind || x.count != y.count)
        return false;
    if (x.kind == JSON_STRING)
        return equal_texts(a, b);
    if (x.kind == JSON_OBJECT)
        return equal_objects(a, b, x.count, strict);
    if (x.kind != JSON_ARRAY || x.count == 0)
        return true;
    struct json_at v = *a, w = *b;
    json_at_step(&v);
    json_at_step(&w);
    for (uint32_t i = 0; i < x.count; i++) {
        if (!json_at_equal(&v, &w, strict))
            return false;
        if (i + 1 < x.count) {
            json_at_pass(&v);
            json_at_pass(&w);
        }
    }
    return true;
}
