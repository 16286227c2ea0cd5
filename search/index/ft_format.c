/* ft_format.c - cursors over the terms, postings and columns of a segment (see ft_format.h). */
#include "search/index/ft_format.h"

#include "lib/base/xassert.h"
#include "search/index/ft_vector.h"

uint64_t
ft_term_prefix(struct ft_text term)
{
    uint64_t prefix = 0;
    for (size_t i = 0; i < sizeof prefix; i++)
        prefix = prefix << 8 | (i < term.len ? (uint8_t)term.bytes[i] : 0);
    return prefix;
}

size_t
ft_term_of_tag(char term[FT_TERM_MAX], const struct ft_field *field, struct ft_text tag)
{
    size_t n = ft_term_begin(term, FT_TERM_TAG, field);
    if (!field->case_sensitive)
        return n + ft_lower(tag, term + n, FT_WORD_MAX);
    size_t len = tag.len < FT_WORD_MAX ? tag.len : FT_WORD_MAX;
    memcpy(term + n, tag.bytes, len);
    return n + len;
}

/* ---- streams ---- */

void
ft_stream_fill(struct ft_stream *s)
{
    uint32_t size = s->segment->head.size, len = FT_LEAF - s->next % FT_LEAF;
    xassert(s->next < size);
    len = len < size - s->next ? len : size - s->next;
    s->at = (const uint8_t *)ft_segment_at(s->segment, s->next);
    s->end = s->at + len;
    s->next += len;
}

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

static void
stream_skip(struct ft_stream *s, uint32_t len)
{
    if (len < s->end - s->at)
        s->at += len;
    else if (len)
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

void
ft_terms_next(struct ft_terms *t)
{
    struct ft_stream *in = &t->stream;
    const struct ft_head *head = &in->segment->head;
    if (t->number == head->terms) {
        t->len = 0;
        return;
    }
    if (t->number++ % FT_TERM_BLOCK == 0) {
        t->next_postings = head->postings + (uint32_t)ft_stream_varint(in);
        t->next_positions = head->positions + (uint32_t)ft_stream_varint(in);
    }
    uint32_t shared = (uint32_t)ft_stream_varint(in);
    t->len = shared + (uint32_t)ft_stream_varint(in);
    xassert(shared < t->len && t->len <= FT_TERM_MAX);
    ft_stream_read(in, t->len - shared, t->bytes + shared);
    t->list.count = (uint32_t)ft_stream_varint(in);
    t->list.postings = t->next_postings;
    t->list.positions = ft_term_is_text(ft_terms_text(t)) ? t->next_positions : 0;
    t->next_postings += (uint32_t)ft_stream_varint(in);
    t->next_positions += (uint32_t)ft_stream_varint(in);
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
    uint64_t sought = ft_term_prefix(from);
    uint32_t low = 0, high = term_blocks(s);
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        uint64_t prefix = FT_ITEM(s, uint64_t, s->head.term_index, middle);
        bool before = prefix < sought;
        if (prefix == sought) {
            terms_enter_block(t, s, middle);
            before = ft_text_compare(ft_terms_text(t), from) <= 0;
        }
        *(before ? &low : &high) = middle;
    }
    terms_enter_block(t, s, low);
    while (t->len && ft_text_compare(ft_terms_text(t), from) < 0)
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
        .prefix = prefix};
    if (!walk->cursors || !walk->lists)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        ft_terms_seek(&walk->cursors[i], &segments[i], prefix);
        walk->lists[i] = (struct ft_list){0};
    }
    return ft_step(w, 64 * (uint64_t)count);
}

bool
ft_walk_next(struct ft_walk *walk)
{
    uint32_t first = walk->count; /* of the cursors that have the least term */
    for (uint32_t i = 0; i < walk->count; i++) {
        struct ft_terms *t = &walk->cursors[i];
        if (walk->lists[i].count)
            ft_terms_next(t);
        int order = !t->len        ? 1
            : first == walk->count ? -1
                                   : ft_text_compare(ft_terms_text(t), walk->term);
        if (order < 0) {
            first = i;
            walk->term = ft_terms_text(t);
        }
        walk->lists[i] = order <= 0 ? t->list : (struct ft_list){0};
    }
    for (uint32_t i = 0; i < first; i++)
        walk->lists[i] = (struct ft_list){0};
    return first < walk->count && ft_text_begins(walk->term, walk->prefix);
}

/* ---- postings ---- */

void
ft_postings_open(struct ft_postings *p, const struct ft_segment *s, struct ft_list list)
{
    *p = (struct ft_postings){.frequency = 1,
        .fields = FT_ALL_FIELDS,
        .stream = ft_stream_at(s, list.postings),
        .is_text = list.positions != 0,
        .has_blocks = list.count > FT_POSTING_BLOCK,
        .left = list.count,
        .block_end = list.postings,
        .next_positions = list.positions};
    ft_postings_next(p);
}

bool
ft_postings_next_block(struct ft_postings *p, uint32_t from)
{
    while (p->left) {
        p->left_in_block = p->left < FT_POSTING_BLOCK ? p->left : FT_POSTING_BLOCK;
        p->left -= p->left_in_block;
        p->positions = ft_stream_at(p->stream.segment, p->next_positions);
        p->positions_behind = 0;
        if (!p->has_blocks) {
            p->block_last = FT_NO_DOCUMENT;
            return true;
        }
        stream_skip(&p->stream, p->block_end - ft_stream_offset(&p->stream));
        p->document = p->block_last;
        p->block_last += (uint32_t)ft_stream_varint(&p->stream);
        uint32_t bytes = (uint32_t)ft_stream_varint(&p->stream);
        p->next_positions += (uint32_t)ft_stream_varint(&p->stream);
        p->block_end = ft_stream_offset(&p->stream) + bytes;
        if (p->block_last >= from)
            return true;
    }
    p->left_in_block = 0;
    p->document = FT_NO_DOCUMENT;
    return false;
}

uint32_t
ft_postings_positions(struct ft_postings *p)
{
    xassert(p->positions_behind > 0);
    while (--p->positions_behind)
        stream_skip(&p->positions, (uint32_t)ft_stream_varint(&p->positions));
    return (uint32_t)ft_stream_varint(&p->positions);
}

/* ---- columns ---- */

uint32_t
ft_column_item_bytes(const struct ft_field *field)
{
    if (!field->sortable && (field->noindex || field->type == FT_TYPE_TEXT))
        return 0;
    if (field->type == FT_TYPE_VECTOR)
        return ft_vector_bytes(&field->vector);
    return field->type == FT_TYPE_NUMERIC || field->type == FT_TYPE_GEO ? sizeof(double) : 1;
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
