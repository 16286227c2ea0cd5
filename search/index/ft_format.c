/* ft_format.c - cursors over the terms, postings and columns of a segment (see ft_format.h). */
#include "search/index/ft_format.h"

#include "search/index/ft_vector.h"

size_t
ft_term_of_tag(char term[FT_TERM_MAX], const struct ft_field *field, struct ft_text tag)
{
    size_t n = ft_term_begin(term, FT_TERM_TAG, field);
    if (!field->case_sensitive)
        return n + ft_tag_fold(tag, term + n);
    size_t len = tag.len < FT_WORD_MAX ? tag.len : FT_WORD_MAX;
    memcpy(term + n, tag.bytes, len);
    return n + len;
}

/* ---- streams ---- */

void
ft_stream_read(struct ft_stream *s, size_t len, void *to)
{
    for (size_t done = 0; done < len;) {
        if (s->at == s->end)
            ft_stream_fill(s);
        size_t n = (size_t)(s->end - s->at) < len - done ? (size_t)(s->end - s->at) : len - done;
        memcpy((char *)to + done, s->at, n);
        s->at += n;
        done += n;
    }
}

uint64_t
ft_stream_long_varint(struct ft_stream *s)
{
    uint64_t value = 0;
    for (unsigned shift = 0;; shift += 7) {
        if (s->at == s->end)
            ft_stream_fill(s);
        uint8_t byte = *s->at++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return value;
    }
}

uint32_t
ft_stream_peek_bytes(struct ft_stream s)
{
    const uint32_t first = ft_stream_offset(&s);
    ft_stream_varint(&s);
    return ft_stream_offset(&s) - first;
}

static void
stream_skip(struct ft_stream *s, uint32_t len)
{
    if (len <= s->end - s->at)
        s->at += len;
    else
        *s = ft_stream_at(s->segment, ft_stream_offset(s) + len);
}

void
ft_segment_copy(const struct ft_segment *s, uint32_t offset, size_t len, void *to)
{
    struct ft_stream stream = ft_stream_at(s, offset);
    ft_stream_read(&stream, len, to);
}

bool
ft_segment_text(const struct ft_segment *s, uint32_t offset, uint32_t len, struct ft_text *text,
    struct ft_work *w)
{
    if (!len || !s->storage.levels || offset % FT_LEAF + len <= FT_LEAF) {
        *text = (struct ft_text){len ? ft_segment_at(s, offset) : "", len};
        return true;
    }
    char *copy = ft_alloc_raw(w, len, 1);
    if (copy)
        ft_segment_copy(s, offset, len, copy);
    *text = (struct ft_text){copy, len};
    return copy != NULL;
}

/* ---- terms ---- */

static uint32_t
term_blocks(const struct ft_segment *s)
{
    return (s->head.terms + FT_TERM_BLOCK - 1) / FT_TERM_BLOCK;
}

static void
read_sizes(struct ft_terms *t)
{
    struct ft_stream *in = &t->stream;
    if (in->at == in->end)
        ft_stream_fill(in);
    const uint32_t packed = *in->at++;
    uint32_t count = packed >> 6, postings = count + (packed >> 3 & 7), positions = packed & 7;
    if (!packed) {
        count = (uint32_t)ft_stream_varint(in);
        postings = (uint32_t)ft_stream_varint(in);
        positions = (uint32_t)ft_stream_varint(in);
    }
    t->list = (struct ft_list){
        count, t->next_postings, positions ? t->next_positions : 0, t->next_positions + positions};
    t->next_postings += postings;
    t->next_positions += positions;
}

void
ft_terms_next(struct ft_terms *t)
{
    struct ft_stream *in = &t->stream;
    const struct ft_head *head = &in->segment->head;
    if (t->number == head->terms) {
        t->len = 0;
        t->prefix = UINT64_MAX; /* no term begins with this byte */
        return;
    }
    if (t->number++ % FT_TERM_BLOCK == 0) {
        t->next_postings = head->postings + (uint32_t)ft_stream_long_varint(in);
        t->next_positions = head->positions + (uint32_t)ft_stream_long_varint(in);
    }
    const uint32_t lengths = (uint32_t)ft_stream_varint(in);
    uint32_t shared = lengths & FT_MANY_SHARED;
    if (shared == FT_MANY_SHARED)
        shared = (uint32_t)ft_stream_varint(in);
    t->len = shared + (lengths >> 4);
    xassert(shared < t->len && t->len <= FT_TERM_MAX);
    ft_stream_read_short(in, t->len - shared, t->bytes + shared);
    read_sizes(t);
    t->prefix = ft_term_prefix(ft_terms_text(t));
}

/* As ft_text_compare, for a cursor's term and another one with this prefix. */
static int
terms_compare(const struct ft_terms *t, struct ft_text other, uint64_t prefix)
{
    if (t->prefix != prefix)
        return t->prefix < prefix ? -1 : 1;
    if (t->len <= sizeof prefix && t->len == other.len)
        return 0;
    return ft_text_compare(ft_terms_text(t), other);
}

static void
terms_enter_block(struct ft_terms *t, const struct ft_segment *s, uint32_t block)
{
    uint32_t offsets = s->head.term_index + term_blocks(s) * (uint32_t)sizeof(uint64_t);
    uint32_t offset = s->head.terms ? FT_ITEM(s, uint32_t, offsets, block) : 0;
    t->stream = ft_stream_at(s, s->head.dictionary + offset);
    t->number = block * FT_TERM_BLOCK;
    ft_terms_next(t);
}

void
ft_terms_seek(struct ft_terms *t, const struct ft_segment *s, struct ft_text from)
{
    char padded[8] = {0};
    memcpy(padded, from.bytes, from.len < sizeof padded ? from.len : sizeof padded);
    uint64_t sought = ft_term_prefix((struct ft_text){padded, sizeof padded});
    uint32_t low = 0, high = term_blocks(s);
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        uint64_t prefix = FT_ITEM(s, uint64_t, s->head.term_index, middle);
        bool before = prefix < sought;
        if (prefix == sought) {
            terms_enter_block(t, s, middle);
            before = ft_text_compare(ft_terms_text(t), from) <= 0;
        }
        low = before ? middle : low;
        high = before ? high : middle;
    }
    terms_enter_block(t, s, low);
    while (terms_compare(t, from, sought) < 0)
        ft_terms_next(t);
}

struct ft_list
ft_segment_list(const struct ft_segment *s, struct ft_text term)
{
    struct ft_terms t;
    ft_terms_seek(&t, s, term);
    return t.len && ft_text_equal(ft_terms_text(&t), term) ? t.list : (struct ft_list){0};
}

bool
ft_walk_begin(struct ft_walk *walk, const struct ft_segment *segments, uint32_t count,
    struct ft_text prefix, struct ft_work *w)
{
    *walk = (struct ft_walk){.cursors = ft_scratch(w, count, sizeof *walk->cursors),
        .lists = ft_scratch(w, count, sizeof *walk->lists),
        .count = count,
        .holders = ft_scratch(w, count, sizeof *walk->holders),
        .prefix = prefix};
    if (!walk->cursors || !walk->lists || !walk->holders)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        ft_terms_seek(&walk->cursors[i], &segments[i], prefix);
        walk->lists[i] = (struct ft_list){0};
    }
    return ft_step(w, 64 * (uint64_t)count);
}

/* Makes the cursors with the least prefix the holders. Which ones these are is as good as random,
 * so it uses no branch on that. */
static void
find_least_prefix(struct ft_walk *walk)
{
    const struct ft_terms *cursors = walk->cursors;
    const uint32_t count = walk->count;
    uint64_t least = UINT64_MAX;
    uint32_t *holders = walk->holders, n = 0;
    for (uint32_t i = 0; i < count; i++)
        least = cursors[i].prefix < least ? cursors[i].prefix : least;
    for (uint32_t i = 0; i < count; i++) {
        holders[n] = i;
        n += cursors[i].prefix == least;
    }
    walk->holder_count = least == UINT64_MAX ? 0 : n;
}

/* Keeps those of the holders whose whole term is the least. */
static void
find_least_term(struct ft_walk *walk)
{
    uint32_t n = 1;
    for (uint32_t i = 1; i < walk->holder_count; i++) {
        const struct ft_terms *least = &walk->cursors[walk->holders[0]];
        const int order = terms_compare(
            &walk->cursors[walk->holders[i]], ft_terms_text(least), least->prefix);
        n = order < 0 ? 0 : n;
        if (order <= 0)
            walk->holders[n++] = walk->holders[i];
    }
    walk->holder_count = n;
}

bool
ft_walk_next(struct ft_walk *walk)
{
    for (uint32_t i = 0; i < walk->holder_count; i++) {
        ft_terms_next(&walk->cursors[walk->holders[i]]);
        walk->lists[walk->holders[i]].count = 0;
    }
    find_least_prefix(walk);
    if (walk->holder_count == 0)
        return false;
    find_least_term(walk);
    for (uint32_t i = 0; i < walk->holder_count; i++)
        walk->lists[walk->holders[i]] = walk->cursors[walk->holders[i]].list;
    walk->term = ft_terms_text(&walk->cursors[walk->holders[0]]);
    return !walk->prefix.len || ft_text_begins(walk->term, walk->prefix);
}

/* ---- postings ---- */

void
ft_postings_open(
    struct ft_postings *p, const struct ft_segment *s, struct ft_list list, uint32_t from)
{
    p->left = list.count;
    p->is_text = list.positions != 0;
    p->has_blocks = list.count > FT_POSTING_BLOCK;
    p->stream = ft_stream_at(s, list.postings);
    p->block_last = 0;
    p->next_positions = list.positions;
    p->positions_end = list.positions_end;
    ft_postings_next_block(p, from);
}

/* Without a branch on `is_usual`, which the processor could not predict. */
static inline uint32_t
read_code(struct ft_stream *in, uint32_t is_usual, uint32_t usual)
{
    const uint32_t next = in->at != in->end ? *in->at : 0x80;
    const uint32_t code = (usual & -is_usual) | (next & (is_usual - 1));
    if (__builtin_expect(code >= 0x80, 0))
        return (uint32_t)ft_stream_varint(in);
    in->at += !is_usual;
    return code;
}

static void
decode_block(struct ft_postings *p)
{
    struct ft_stream in = p->stream;
    uint32_t document = p->block_last, usual = 0;
    const uint32_t count = p->count;
    const bool is_text = p->is_text;
    for (uint32_t i = 0; !is_text && i < count; i++)
        p->documents[i] = document += (uint32_t)ft_stream_varint(&in);
    for (uint32_t i = 0; is_text && i < count; i++) {
        const uint32_t gap = (uint32_t)ft_stream_varint(&in);
        const uint32_t code = p->codes[i] = read_code(&in, gap & 1, usual);
        p->documents[i] = document += gap >> 1;
        usual = ft_code_is_usual(code) ? code : usual;
        if ((code & 7) == FT_MANY_FIELDS) {
            p->masks[i] = ft_stream_varint(&in);
            p->masks[i] |= (ft_mask)ft_stream_varint(&in) << 64;
        }
    }
    p->stream = in;
    p->block_last = document;
}

void
ft_postings_next_block(struct ft_postings *p, uint32_t from)
{
    p->at = p->positions_at = 0;
    p->document = FT_NO_DOCUMENT;
    while ((p->count = p->left < FT_POSTING_BLOCK ? p->left : FT_POSTING_BLOCK)) {
        const uint32_t positions = p->next_positions;
        p->left -= p->count;
        if (!p->has_blocks) {
            p->next_positions = p->positions_end;
        } else {
            const uint32_t last = p->block_last + (uint32_t)ft_stream_varint(&p->stream);
            const uint32_t bytes = (uint32_t)ft_stream_varint(&p->stream);
            p->next_positions += (uint32_t)ft_stream_varint(&p->stream);
            if (last < from) {
                p->block_last = last;
                stream_skip(&p->stream, bytes);
                continue;
            }
        }
        decode_block(p);
        if (p->block_last >= from) {
            p->positions = ft_stream_at(p->stream.segment, positions);
            p->document = p->documents[0];
            return;
        }
    }
}

void
ft_postings_skip_positions(struct ft_postings *p, uint32_t i)
{
    xassert(p->positions_at <= i && i <= p->count);
    if (i == p->count) {
        stream_skip(&p->positions, p->next_positions - ft_stream_offset(&p->positions));
        p->positions_at = i;
    }
    for (; p->positions_at < i; p->positions_at++) {
        const uint32_t first = (uint32_t)ft_stream_varint(&p->positions);
        stream_skip(&p->positions, p->codes[p->positions_at] & FT_ONE_POSITION ? 0 : first);
    }
}

/* ---- columns ---- */

uint32_t
ft_column_item_bytes(const struct ft_field *field)
{
    if (!field->sortable && (field->noindex || field->type == FT_TYPE_TEXT))
        return 0;
    if (field->type == FT_TYPE_VECTOR)
        return ft_code_bytes(&field->vector) ? sizeof(uint64_t) : ft_vector_bytes(&field->vector);
    return field->type == FT_TYPE_TEXT || field->type == FT_TYPE_TAG ? 1 : sizeof(double);
}

struct ft_column
ft_segment_column(const struct ft_segment *s, const struct ft_field *field)
{
    struct ft_column column = {0};
    if (field->number < s->head.field_count)
        ft_segment_copy(
            s, s->head.columns + field->number * (uint32_t)sizeof column, sizeof column, &column);
    return column;
}

static bool
copy_tag_of_term(
    const struct ft_segment *s, uint32_t number, struct ft_text *text, struct ft_work *w)
{
    struct ft_terms t;
    xassert(number < s->head.terms);
    terms_enter_block(&t, s, number / FT_TERM_BLOCK);
    while (t.number <= number)
        ft_terms_next(&t);
    *text = (struct ft_text){t.bytes + FT_TAG_HEAD, t.len - FT_TAG_HEAD};
    return ft_keep(w, text) && ft_step(w, 2 * FT_TERM_BLOCK);
}

bool
ft_column_text(const struct ft_segment *s, const struct ft_column *c, struct ft_span items,
    struct ft_text *text, struct ft_work *w)
{
    const uint32_t offset = c->items + items.first, len = items.end - items.first - 1;
    uint32_t number;
    if (*ft_segment_at(s, offset) != FT_TEXT_IN_TERM)
        return ft_segment_text(s, offset + 1, len, text, w) && ft_step(w, 2 + len / 64);
    ft_segment_copy(s, offset + 1, sizeof number, &number);
    return copy_tag_of_term(s, number, text, w);
}

bool
ft_segment_hides(const struct ft_segment *s, uint32_t document)
{
    uint32_t low = 0, high = s->hidden_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (s->hidden[middle] < document)
            low = middle + 1;
        else
            high = middle;
    }
    return low < s->hidden_count && s->hidden[low] == document;
}
