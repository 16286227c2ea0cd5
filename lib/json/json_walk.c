/* json_walk.c - places in a document (see json_walk.h).
 */
#include "lib/json/json_walk.h"

#include "lib/base/xassert.h"

#define STEPS_PER_PIECE 24u /* to find one */
#define STEPS_PER_PRINTED_TOKEN 6u
#define PRINTED_BYTES_PER_STEP 2u
#define COMPARED_BYTES_PER_STEP 32u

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

/* From one mark to the next there are two to the power of this many tokens. */
static unsigned
mark_shift(const struct json_piece *p)
{
    return 32 - (unsigned)__builtin_clz(p->count / JSON_MARKS | 1);
}

uint32_t
json_piece_measure(struct json_piece *p, uint16_t marks[JSON_MARKS])
{
    uint32_t depth = p->depth, least = UINT32_MAX, starts = 0, shift = mark_shift(p);
    const uint8_t *token = p->bytes;
    for (uint32_t i = 0; i < p->count; i++, token = json_token_next(token)) {
        if (i % (1u << shift) == 0 && marks)
            marks[i >> shift] = (uint16_t)(token - p->bytes);
        if (json_token_ends(token)) {
            depth--;
            continue;
        }
        if (depth < least) {
            least = depth;
            starts = 0;
        }
        starts += depth == least;
        depth += json_token_opens(token);
    }
    p->least = least;
    p->starts = starts;
    return depth;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static bool
has_token(const struct json_piece *p, uint32_t index)
{
    return index - p->first < p->count;
}

static void
enter_piece(struct json_at *a, uint32_t index)
{
    a->doc->find(a->doc, index, &a->piece);
    a->doc->walked += STEPS_PER_PIECE;
}

static const uint8_t *
pass_tokens(const uint8_t *token, uint32_t n)
{
    while (n-- > 0)
        token = json_token_next(token);
    return token;
}

/* Moves to the last mark in front of this token of the piece, if that is a way forward. */
static void
skip_to_mark(struct json_at *a, uint32_t index)
{
    unsigned shift = mark_shift(&a->piece);
    uint32_t mark = (index - a->piece.first) >> shift, marked = a->piece.first + (mark << shift);
    if (marked > a->index) {
        a->index = marked;
        a->byte = a->piece.marks[mark];
    }
}

void
json_at_go(struct json_at *a, uint32_t index, uint32_t depth)
{
    bool here = has_token(&a->piece, index);
    if (!here)
        enter_piece(a, index);
    if (!here || index < a->index) {
        a->index = a->piece.first;
        a->byte = 0;
    }
    if (a->piece.marks)
        skip_to_mark(a, index);
    a->doc->walked += index - a->index;
    a->byte = (uint32_t)(pass_tokens(json_at_token(a), index - a->index) - a->piece.bytes);
    a->index = index;
    a->depth = depth;
}

void
json_at_jump(struct json_at *a, uint32_t index, uint32_t byte, uint32_t depth)
{
    if (!has_token(&a->piece, index))
        enter_piece(a, index);
    a->index = index;
    a->byte = byte;
    a->depth = depth;
}

void
json_at_root(struct json_at *a, struct json_doc *d)
{
    *a = (struct json_at){.doc = d, .piece = d->whole};
    if (a->piece.count == 0)
        enter_piece(a, 0);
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
    if (next == a->index + 1 && next - a->piece.first < a->piece.count) { /* the usual case */
        a->byte += json_token_size(token);
        a->index = next;
        a->doc->walked++;
    } else if (next < a->doc->tokens) {
        json_at_go(a, next, a->depth);
    } else {
        a->index = next;
    }
}

/* The next child begins after this piece, and the caller seeks the i-th from there. Skips the
 * pieces that do not have it, then moves to the first token of this depth, or to `end`. */
static void
skip_pieces(struct json_at *a, uint32_t end, uint32_t *i)
{
    do {
        a->index = a->piece.first + a->piece.count;
        if (a->index >= end)
            return;
        enter_piece(a, a->index);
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
        a->doc->walked++;
    }
}

/* Passes up to n values, as long as the next one begins in the same piece. Returns how many. Works on
 * copies, because most of a path's time is spent here. */
static uint32_t
pass_within_piece(struct json_at *a, uint32_t n)
{
    const uint8_t *token = json_at_token(a);
    uint32_t here = a->piece.first + a->piece.count - a->index, tokens = 0, passed = 0;
    for (; passed < n; passed++) {
        uint32_t size = 1 + json_token_below(token);
        if (size >= here - tokens)
            break;
        token = pass_tokens(token, size);
        tokens += size;
    }
    a->byte = (uint32_t)(token - a->piece.bytes);
    a->index += tokens;
    a->doc->walked += tokens;
    return passed;
}

uint32_t
json_at_count_before(struct json_at *a, uint32_t end)
{
    uint32_t left = UINT32_MAX; /* skip_pieces counts down */
    while (a->index < end) {
        left--;
        if (has_token(&a->piece, a->index + 1 + json_token_below(json_at_token(a))))
            json_at_pass(a);
        else
            skip_pieces(a, end, &left);
    }
    return UINT32_MAX - left;
}

bool
json_at_child(struct json_at *a, uint32_t i)
{
    struct json_token head;
    json_token_read(json_at_token(a), &head);
    uint32_t end = a->index + head.below;
    if (i >= (uint64_t)head.count * (head.kind == JSON_OBJECT ? 2 : 1))
        return false;
    json_at_step(a);
    a->depth++;
    while ((i -= pass_within_piece(a, i)) > 0) {
        i--;
        skip_pieces(a, end, &i);
    }
    return true;
}

/* ---- strings --------------------------------------------------------------------------------- */

void
json_parts_begin(struct json_parts *p, const struct json_at *string)
{
    struct json_token t;
    json_token_read(json_at_token(string), &t);
    p->bytes = t.bytes;
    p->n = t.bytes ? t.count : 0;
    p->left = t.count;
    p->at = *string;
}

bool
json_parts_fill(struct json_parts *p)
{
    struct json_token t;
    while (p->n == 0 && p->left > 0) {
        json_at_step(&p->at);
        json_token_read(json_at_token(&p->at), &t);
        xassert(t.kind == JSON_PART && t.count <= p->left);
        p->bytes = t.bytes;
        p->n = t.count;
    }
    return p->left > 0;
}

static bool
is_text(const struct json_at *at, const char *bytes, size_t n)
{
    struct json_parts p;
    json_parts_begin(&p, at);
    if (p.left != n)
        return false;
    for (; json_parts_fill(&p); json_parts_take(&p, p.n)) {
        at->doc->walked += p.n / COMPARED_BYTES_PER_STEP;
        if (memcmp(p.bytes, bytes + n - p.left, p.n) != 0)
            return false;
    }
    return true;
}

const char *
json_at_string(const struct json_at *a, struct buf *whole, size_t *n)
{
    struct json_parts p;
    json_parts_begin(&p, a);
    *n = p.left;
    if (p.bytes)
        return p.bytes;
    a->doc->walked += p.left / COMPARED_BYTES_PER_STEP;
    buf_truncate(whole, 0);
    for (; json_parts_fill(&p); json_parts_take(&p, p.n))
        buf_append(whole, p.bytes, p.n);
    return buf_failed(whole) ? NULL : whole->data;
}

/* A key of less than 64 bytes has its length in its first byte (json_token.h). */
#define KEY_SHORT 0x40u
#define KEY_SHORT_MAX 63u

bool
json_at_is_name(const struct json_at *key, const char *name, size_t n)
{
    const uint8_t *token = json_at_token(key);
    if (n > KEY_SHORT_MAX)
        return is_text(key, name, n);
    return *token == KEY_SHORT + n && (n == 0 || token[n] == (uint8_t)name[n - 1]) &&
        memcmp(token + 1, name, n) == 0;
}

/* Skips members with another name whose key and value are one token each, as long as the next one
 * begins in the same piece and before `end`. A search in a large object spends its time here. */
static void
pass_other_names(struct json_at *a, uint32_t end, const char *name, size_t n)
{
    const uint8_t *key = json_at_token(a);
    uint32_t stop = a->piece.first + a->piece.count - 1, index = a->index;
    stop = stop < end ? stop : end;
    uint8_t code = (uint8_t)(KEY_SHORT + n), last = (uint8_t)name[n - 1];
    for (; index + 2 <= stop && *key - KEY_SHORT <= KEY_SHORT_MAX; index += 2) {
        const uint8_t *value = key + 1 + (*key - KEY_SHORT);
        if (json_token_opens(value) ||
            (*key == code && key[n] == last && memcmp(key + 1, name, n) == 0))
            break;
        key = value + json_token_size(value);
    }
    a->doc->walked += index - a->index;
    a->byte = (uint32_t)(key - a->piece.bytes);
    a->index = index;
}

bool
json_at_member(struct json_at *a, const char *name, size_t n, uint32_t *key)
{
    if (json_at_is_indexed(a))
        return a->doc->member(a, name, n, key);
    uint32_t end = a->index + json_token_below(json_at_token(a));
    json_at_step(a);
    a->depth++;
    while (true) {
        if (n > 0 && n <= KEY_SHORT_MAX)
            pass_other_names(a, end, name, n);
        if (a->index >= end)
            return false;
        bool same = json_at_is_name(a, name, n);
        *key = a->index;
        json_at_pass(a);
        if (same)
            return true;
        json_at_pass(a);
    }
}

/* ---- whole values ---------------------------------------------------------------------------- */

bool
json_at_copy(const struct json_at *a, struct buf *to, struct json_work *work)
{
    struct json_at at = *a;
    uint32_t left = 1 + json_token_below(json_at_token(a));
    while (true) {
        const uint8_t *from = json_at_token(&at);
        uint32_t here = at.piece.first + at.piece.count - at.index, n = left < here ? left : here;
        size_t size = n == here && at.piece.used ? at.piece.used - at.byte
                                                 : (size_t)(pass_tokens(from, n) - from);
        if (to)
            buf_append(to, from, size);
        if (work &&
            !json_at_count(a, work, n * STEPS_PER_PRINTED_TOKEN + size / PRINTED_BYTES_PER_STEP))
            return false;
        left -= n;
        if (left == 0)
            return true;
        json_at_go(&at, at.index + n, 0);
    }
}
