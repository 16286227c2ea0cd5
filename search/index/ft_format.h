/* ft_format.h - the layout of a segment, and the cursors that read it where it lies.
 *
 *   head | arrays by document | keys | table of keys | term index | dictionary | postings |
 *   positions | columns
 *
 * Numbers in arrays are aligned, so none lies in two leaves. All else is read as a stream of bytes
 * and varints (LEB128).
 *
 * stamps      of each document; then the lowest one of each FT_STAMP_BLOCK documents
 * key table   see ft_key_slot
 * term        a kind, for tags and missing fields the field's number in 2 bytes, and the text
 * dictionary  the terms in order, in blocks of FT_TERM_BLOCK. A block begins with the offsets of
 *             its postings and positions. A term has: own bytes << 4 | bytes shared with the term
 *             before it, where FT_MANY_SHARED says that this number follows; its own bytes; and the
 *             sizes of its list (ft_sizes_pack)
 * term index  of each block the first 8 bytes as a big-endian number; then each block's offset
 * postings    of a tag the gap to the last document. Of text the gap << 1, and then a code:
 *             frequency << 4 | FT_ONE_POSITION | the TEXT field's number, where FT_MANY_FIELDS says
 *             that a mask follows in two halves. With 1 added to the gap no code follows: it is the
 *             block's last usual one (ft_code_is_usual). A list of more than FT_POSTING_BLOCK has
 *             in front of each block: the gap to its last document, its bytes, and the bytes of its
 *             positions
 * positions   for each posting of text: the gaps between its positions; in front of them their
 *             bytes, unless there is only one
 * columns     a struct ft_column for each field
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_FORMAT_H
#define KVSTASH_SEARCH_INDEX_FT_FORMAT_H

#include <endian.h>

#include "lib/base/xassert.h"
#include "search/base/ft_words.h"
#include "search/index/ft_segment.h"

#define FT_STAMP_BLOCK 64u
#define FT_TERM_BLOCK 16u
#define FT_POSTING_BLOCK 128u
#define FT_MANY_SHARED 15u
#define FT_MANY_FIELDS 7u
#define FT_ONE_POSITION 8u
#define FT_TAG_HEAD 3u /* bytes of a term in front of a tag's text */
#define FT_TERM_MAX (FT_TAG_HEAD + FT_WORD_MAX)
#define FT_SLACK 32 /* bytes behind a buffer's content, so that a short copy needs no loop */

typedef unsigned __int128 ft_mask; /* a bit for each TEXT field, by its text_number */
#define FT_ALL_FIELDS (~(ft_mask)0)

enum ft_term_kind { FT_TERM_WORD, FT_TERM_STEM, FT_TERM_TAG, FT_TERM_MISSING, FT_TERM_SOUND };

static inline bool
ft_term_is_text(struct ft_text term)
{
    return *term.bytes != FT_TERM_TAG && *term.bytes != FT_TERM_MISSING;
}

/* Writes what stands in front of a term's text. Returns its length. */
static inline size_t
ft_term_begin(char *term, enum ft_term_kind kind, const struct ft_field *field)
{
    term[0] = (char)kind;
    if (ft_term_is_text((struct ft_text){term, 1}))
        return 1;
    term[1] = (char)(field->number >> 8);
    term[2] = (char)field->number;
    return FT_TAG_HEAD;
}

/* Its first 8 bytes, as a number that orders like them. It reads 8 bytes, also of a shorter term. */
static inline uint64_t
ft_term_prefix(struct ft_text term)
{
    return be64toh(bytes_load8(term.bytes)) & ~(term.len < 8 ? UINT64_MAX >> 8 * term.len : 0);
}

/* Writes the term of a tag, as it stands in a document or a query. Returns its length. */
size_t ft_term_of_tag(char term[FT_TERM_MAX], const struct ft_field *field, struct ft_text tag);

/* Item i of the array at an offset. */
#define FT_ITEM(segment, type, offset, i)                                                          \
    (*(const type *)(const void *)ft_segment_at(segment, (offset) + (i) * (uint32_t)sizeof(type)))

void ft_segment_copy(const struct ft_segment *s, uint32_t offset, size_t len, void *to);
/* The bytes where they lie, or else a copy in the work's memory. */
bool ft_segment_text(const struct ft_segment *s, uint32_t offset, uint32_t len,
    struct ft_text *text, struct ft_work *w);

/* ---- streams ---- */

struct ft_stream {
    const struct ft_segment *segment;
    const uint8_t *at, *end; /* the unread bytes of the current leaf */
    uint32_t next;           /* the offset of `end` */
};

/* The offset is at most the segment's size. */
static inline struct ft_stream
ft_stream_at(const struct ft_segment *s, uint32_t offset)
{
    const uint32_t leaf_end = (offset / FT_LEAF + 1) * FT_LEAF;
    const uint32_t next = leaf_end < s->head.size ? leaf_end : s->head.size;
    const uint8_t *at = (const uint8_t *)(offset < next ? ft_segment_at(s, offset) : "");
    return (struct ft_stream){s, at, at + (next - offset), next};
}

static inline uint32_t
ft_stream_offset(const struct ft_stream *s)
{
    return s->next - (uint32_t)(s->end - s->at);
}

/* Moves to the next leaf, once the current one is used up. */
static inline void
ft_stream_fill(struct ft_stream *s)
{
    xassert(s->next < s->segment->head.size);
    *s = ft_stream_at(s->segment, s->next);
}

void ft_stream_read(struct ft_stream *s, size_t len, void *to);
uint64_t ft_stream_long_varint(struct ft_stream *s);

/* Without a branch between one byte and two, which the processor could not predict. */
static inline uint64_t
ft_stream_varint(struct ft_stream *s)
{
    if (__builtin_expect(s->end - s->at >= 2 && (s->at[0] & s->at[1]) < 0x80, 1)) {
        const uint32_t first = s->at[0], second = s->at[1], has_second = first >> 7;
        s->at += 1 + has_second;
        return (first & 0x7f) | (second << 7 & -has_second);
    }
    struct ft_stream copy = *s; /* so that the caller's stream can stay in registers */
    const uint64_t value = ft_stream_long_varint(&copy);
    *s = copy;
    return value;
}

/* For numbers that are mostly below 128. */
static inline uint64_t
ft_stream_small_varint(struct ft_stream *s)
{
    return __builtin_expect(s->at != s->end && *s->at < 0x80, 1) ? *s->at++ : ft_stream_varint(s);
}

/* As ft_stream_read, but it may write FT_SLACK bytes more. */
static inline void
ft_stream_read_short(struct ft_stream *s, size_t len, char *to)
{
    if (len > FT_SLACK || s->end - s->at < FT_SLACK) {
        ft_stream_read(s, len, to);
    } else {
        memcpy(to, s->at, FT_SLACK);
        s->at += len;
    }
}

/* ---- terms ---- */

/* The postings of a term in one segment. */
struct ft_list {
    uint32_t count;               /* documents, dead ones too; 0: the segment lacks the term */
    uint32_t postings, positions; /* offsets; positions is 0 unless the term is text */
    uint32_t positions_end;
};

/* Most lists are so short that one byte has their three sizes: 2 bits for the documents, 3 for the
 * bytes that their postings have beyond one each, and 3 for the bytes of positions. For other lists
 * the byte is 0, and three varints follow. */
static inline uint8_t
ft_sizes_pack(uint32_t count, size_t postings, size_t positions)
{
    const bool fits = (count < 4) & (postings - count < 8) & (positions < 8);
    return fits ? (uint8_t)(count << 6 | (postings - count) << 3 | positions) : 0;
}

struct ft_terms {
    struct ft_stream stream;
    uint32_t number; /* of the next term */
    uint32_t next_postings, next_positions;
    struct ft_list list;
    uint32_t len;    /* of the term; 0: the cursor is behind the last one */
    uint64_t prefix; /* ft_term_prefix */
    char bytes[FT_TERM_MAX + FT_SLACK];
};

static inline struct ft_text
ft_terms_text(const struct ft_terms *t)
{
    return (struct ft_text){t->bytes, t->len};
}

/* Moves to the first term that is not less than `from`. */
void ft_terms_seek(struct ft_terms *t, const struct ft_segment *s, struct ft_text from);
void ft_terms_next(struct ft_terms *t);
struct ft_list ft_segment_list(const struct ft_segment *s, struct ft_text term);

/* Walks over the terms of several segments that begin with a prefix: in order, each term once. */
struct ft_walk {
    struct ft_terms *cursors;
    struct ft_list *lists; /* of the current term, by segment */
    uint32_t count;
    uint32_t *holders, holder_count; /* the segments that have it, in their order */
    struct ft_text prefix, term;
};

/* The walk lies in the work's scratch memory. */
bool ft_walk_begin(struct ft_walk *walk, const struct ft_segment *segments, uint32_t count,
    struct ft_text prefix, struct ft_work *w);
/* False: the terms have ended. */
bool ft_walk_next(struct ft_walk *walk);

/* ---- postings ---- */

/* Most postings of a list have the same such code, which fits into one byte. */
static inline bool
ft_code_is_usual(uint32_t code)
{
    return (code < 0x80) & ((code & FT_ONE_POSITION) != 0) & ((code & 7) != FT_MANY_FIELDS);
}

/* It decodes a block at a time. */
struct ft_postings {
    uint32_t document;  /* FT_NO_DOCUMENT: the cursor is behind the last one */
    uint32_t at, count; /* its place in the block; postings of the block */
    uint32_t left;      /* postings behind the block */
    bool is_text, has_blocks;
    struct ft_stream stream, positions;
    uint32_t positions_at; /* the posting in front of whose positions that stream stands */
    uint32_t block_last, next_positions; /* the latter is where the block's positions end */
    uint32_t positions_end;              /* of the list */
    uint32_t documents[FT_POSTING_BLOCK], codes[FT_POSTING_BLOCK];
    ft_mask masks[FT_POSTING_BLOCK]; /* only where the code has FT_MANY_FIELDS */
};

/* Moves to the first posting whose block has a document that is not below `from`. */
void ft_postings_open(
    struct ft_postings *p, const struct ft_segment *s, struct ft_list list, uint32_t from);
/* The same among the blocks behind this one. */
void ft_postings_next_block(struct ft_postings *p, uint32_t from);
/* Moves p->positions forward to those of posting i of the block; with p->count, behind all. */
void ft_postings_skip_positions(struct ft_postings *p, uint32_t i);

/* Of posting i of the block. A tag has the frequency 1, and the first field. */
static inline uint32_t
ft_postings_frequency(const struct ft_postings *p, uint32_t i)
{
    return p->is_text ? p->codes[i] >> 4 : 1;
}

static inline ft_mask
ft_postings_fields(const struct ft_postings *p, uint32_t i)
{
    const uint32_t field = p->is_text ? p->codes[i] & 7 : 0;
    return field == FT_MANY_FIELDS ? p->masks[i] : 1u << field;
}

/* For ft_postings_positions: the bytes of the varint at which the stream stands. */
uint32_t ft_stream_peek_bytes(struct ft_stream s);

/* Moves p->positions to the gaps of the current posting, which the caller then reads, all of them.
 * Returns their bytes. */
static inline uint32_t
ft_postings_positions(struct ft_postings *p)
{
    if (p->positions_at != p->at)
        ft_postings_skip_positions(p, p->at);
    struct ft_stream *in = &p->positions;
    if (!(p->codes[p->positions_at++] & FT_ONE_POSITION))
        return (uint32_t)ft_stream_small_varint(in);
    return in->at != in->end && *in->at < 0x80 ? 1 : ft_stream_peek_bytes(*in);
}

static inline void
ft_postings_next(struct ft_postings *p)
{
    if (++p->at < p->count)
        p->document = p->documents[p->at];
    else
        ft_postings_next_block(p, 0);
}

/* Moves forward to the first posting whose document is not below this one. */
static inline void
ft_postings_seek(struct ft_postings *p, uint32_t document)
{
    if (p->document < document && p->block_last < document)
        ft_postings_next_block(p, document);
    uint32_t at = p->at;
    while (p->document < document)
        p->document = p->documents[++at];
    p->at = at;
}

/* ---- columns ---- */

/* The values of one field, by document. An item is a double (NUMERIC, GEO), a vector, the hash of
 * a vector that has a code, or a byte: TAG and SORTABLE TEXT have an enum ft_text_form, and then
 * the text by which the document sorts. GEOSHAPE has the doubles of ft_shape.h, without `order`. */
struct ft_column {
    uint32_t count;  /* items */
    uint32_t starts; /* the first item of each document, and the count; 0: each has `width` items */
    uint32_t width;  /* above 1 only for bytes */
    uint32_t items;
    uint32_t order, owners; /* doubles: the items by value; with `starts`, each item's document */
    uint32_t codes, scales; /* vectors: see ft_vector.h */
    uint32_t linked;        /* vectors: see ft_graph.h; it may rise at any time */
    /* Vectors with a graph. `hashes` has the hash of each item, ascending, and `owners` the
     * document of each hash. `buckets` has where each ft_column_bucket begins, and the count. */
    uint32_t hashes, buckets;
    uint32_t different; /* hashes; also the number of buckets */
};

static inline uint32_t
ft_column_bucket(const struct ft_column *c, uint64_t hash)
{
    return (uint32_t)((hash >> 32) * c->different >> 32);
}

enum ft_text_form {
    FT_TEXT_INLINE,
    /* 4 bytes have the number of a term with this text. A long tag, such as an id, would otherwise
     * be stored twice. */
    FT_TEXT_IN_TERM,
    FT_TEXT_BOOLEAN, /* "true" or "false", inline, from a boolean of JSON */
};
#define FT_INLINE_TAG_MAX 15u /* bytes; a longer one may be FT_TEXT_IN_TERM, unless SORTABLE */

/* The bytes of an item; 0: the field has no column. */
uint32_t ft_column_item_bytes(const struct ft_field *field);
/* Of a field that is newer than the segment it is empty. */
struct ft_column ft_segment_column(const struct ft_segment *s, const struct ft_field *field);

struct ft_span {
    uint32_t first, end;
};

/* The items of a document. */
static inline struct ft_span
ft_column_span(const struct ft_segment *s, const struct ft_column *c, uint32_t document)
{
    if (!c->starts)
        return (struct ft_span){document * c->width, (document + 1) * c->width};
    return (struct ft_span){
        FT_ITEM(s, uint32_t, c->starts, document), FT_ITEM(s, uint32_t, c->starts, document + 1)};
}

/* The text of a document that has these items, where it lies or in the work's memory. */
bool ft_column_text(const struct ft_segment *s, const struct ft_column *c, struct ft_span items,
    struct ft_text *text, struct ft_work *w);

/* ---- documents ---- */

/* The table of keys is probed linearly from this slot. An entry is 0, or has 1 more than a
 * document's number below FT_KEY_CHECK, and there some bits of its key's hash. */
#define FT_KEY_CHECK 0xff000000u
static inline uint32_t
ft_key_slot(const struct ft_head *h, uint64_t hash)
{
    return (uint32_t)((hash >> 32) * h->key_slots >> 32);
}

static inline float
ft_segment_score(const struct ft_segment *s, uint32_t document)
{
    return s->head.scores ? FT_ITEM(s, float, s->head.scores, document) : 1;
}

static inline uint32_t
ft_segment_length(const struct ft_segment *s, uint32_t document)
{
    return FT_ITEM(s, uint16_t, s->head.lengths, document);
}

static inline uint64_t
ft_segment_stamp(const struct ft_segment *s, uint32_t document)
{
    return FT_ITEM(s, uint64_t, s->head.stamps, document);
}

/* At most the document's stamp, from an array that is small enough to stay in the cache. */
static inline uint64_t
ft_segment_stamp_bound(const struct ft_segment *s, uint32_t document)
{
    return ft_segment_stamp(s, s->head.documents + document / FT_STAMP_BLOCK);
}

/* The highest frequency of any word; at least 1. */
static inline uint32_t
ft_segment_top_frequency(const struct ft_segment *s, uint32_t document)
{
    return s->head.top_frequencies ? FT_ITEM(s, uint16_t, s->head.top_frequencies, document) : 1;
}

/* The bytes of its key, counted from head.keys. */
static inline struct ft_span
ft_segment_key_span(const struct ft_segment *s, uint32_t document)
{
    return (struct ft_span){document ? FT_ITEM(s, uint32_t, s->head.key_ends, document - 1) : 0,
        FT_ITEM(s, uint32_t, s->head.key_ends, document)};
}

bool ft_segment_hides(const struct ft_segment *s, uint32_t document);

#endif
