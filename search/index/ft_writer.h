/* ft_writer.h - writes the bytes of a segment (ft_format.h), for a build and for a merge.
 *
 * Documents come in the order of their numbers, terms in their order, and each term's postings by
 * document. Each part grows in a buffer of its own, and ft_writer_finish joins them. A failed
 * allocation is sticky, and shows there.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_WRITER_H
#define KVSTASH_SEARCH_INDEX_FT_WRITER_H

#include "search/index/ft_format.h"

#define FT_VARINT_MAX ((size_t)11) /* bytes that ft_varint_write touches */

struct ft_column_writer {
    struct buf starts, items, codes, scales;
    uint32_t width; /* see struct ft_column */
    bool uneven;    /* some document has not that many items */
};

struct ft_writer {
    const struct ft_schema *schema;
    struct ft_work *work;
    struct ft_head head;
    struct buf states, stamps, fingerprints, expiries, field_expiries, scores, top_frequencies;
    struct buf lengths, key_ends, keys, prefixes, block_offsets, dictionary, postings, positions;
    bool has_scores, has_top_frequencies;
    /* the current term */
    uint32_t count, last_document, block_last, usual_code;
    struct buf tagged; /* its documents, if it is no text */
    size_t term_postings, term_positions, block_postings, block_positions;
    struct ft_column_writer *columns; /* by field; the caller appends to items, codes and scales */
    char *last_term;                  /* for the bytes that the next one shares with it */
    size_t last_len;
};

struct ft_entry {
    struct ft_facts facts;
    uint32_t length, top_frequency; /* both are cut to 16 bits */
    float score;
};

/* ft_writer_end follows, also after a failure. */
bool ft_writer_begin(struct ft_writer *wr, const struct ft_schema *schema, struct ft_work *w);
void ft_writer_end(struct ft_writer *wr);

/* Ends a document: the caller has appended its key to wr->keys, and its items to the columns. */
void ft_writer_document(struct ft_writer *wr, const struct ft_entry *entry);
/* Ends a term, behind whose bytes FT_SLACK more can be read. One without postings is left out. */
void ft_writer_term(struct ft_writer *wr, struct ft_text term);
bool ft_writer_finish(struct ft_writer *wr, struct buf *out);

/* ---- for each posting, and therefore inline ---- */

/* Where n bytes can be appended. NULL: the buffer has failed. */
static inline char *
ft_room(struct buf *b, size_t n)
{
    return b->cap - b->len >= n || buf_reserve(b, n) ? b->data + b->len : NULL;
}

/* Returns the end of what it has written: at most FT_VARINT_MAX bytes. */
static inline char *
ft_varint_write(char *to, uint64_t value)
{
    for (; value >= 1u << 14; value >>= 7)
        *to++ = (char)(value | 0x80);
    const unsigned has_second = value >= 0x80;
    to[0] = (char)(value | has_second << 7);
    to[1] = (char)(value >> 7);
    return to + 1 + has_second;
}

static inline void
ft_put_varint(struct buf *b, uint64_t value)
{
    char *to = ft_room(b, FT_VARINT_MAX);
    if (to)
        b->len = (size_t)(ft_varint_write(to, value) - b->data);
}

static inline uint32_t
ft_varint_bytes(uint32_t value)
{
    return (uint32_t)(38 - __builtin_clz(value | 1)) / 7;
}

/* ft_writer_text_postings' own: puts the header in front of the current block of postings. */
void ft_writer_end_block(struct ft_writer *wr);

/* The posting of a tag, or of a missing field. */
void ft_writer_tag_posting(struct ft_writer *wr, uint32_t document);

/* How many postings the next call of ft_writer_text_postings may have: they lie in one block. */
static inline uint32_t
ft_writer_block_room(const struct ft_writer *wr)
{
    return FT_POSTING_BLOCK - wr->count % FT_POSTING_BLOCK;
}

/* Postings of a word, whose positions the caller appends next. A mask counts only where the code
 * has FT_MANY_FIELDS. */
static inline void
ft_writer_text_postings(struct ft_writer *wr, const uint32_t *documents, const uint32_t *codes,
    const ft_mask *masks, uint32_t count)
{
    if (wr->count % FT_POSTING_BLOCK == 0 && wr->count)
        ft_writer_end_block(wr);
    char *to = ft_room(&wr->postings, 4 * FT_VARINT_MAX * count);
    uint32_t last = wr->last_document, usual = wr->usual_code;
    if (!to)
        return;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t document = documents[i], code = codes[i];
        const bool is_usual = code == usual;
        to = ft_varint_write(to, (document - last) << 1 | is_usual);
        to = ft_varint_write(to, code) - is_usual; /* a usual code has one byte: take it back */
        if ((code & 7) == FT_MANY_FIELDS) {
            to = ft_varint_write(to, (uint64_t)masks[i]);
            to = ft_varint_write(to, (uint64_t)(masks[i] >> 64));
        }
        usual = ft_code_is_usual(code) ? code : usual;
        last = document;
    }
    wr->postings.len = (size_t)(to - wr->postings.data);
    wr->last_document = last;
    wr->usual_code = usual;
    wr->count += count;
}

#endif
