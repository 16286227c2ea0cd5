/* ft_writer.h - writes the bytes of a segment (ft_format.h), for a build and for a merge.
 *
 * Documents come in the order of their numbers, terms in their order, and each term's postings by
 * document. Each part grows in a buffer of its own, and ft_writer_finish joins them. A failed
 * allocation is sticky, and shows there.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_WRITER_H
#define KVSTASH_SEARCH_INDEX_FT_WRITER_H

#include "search/index/ft_format.h"

struct ft_column_writer {
    struct buf starts, items, codes, scales;
    bool uneven; /* some document has not exactly one item */
};

struct ft_writer {
    const struct ft_schema *schema;
    struct ft_work *work;
    struct ft_head head;
    struct buf states, stamps, fingerprints, expiries, field_expiries, scores, top_frequencies;
    struct buf key_ends, keys, prefixes, block_offsets, dictionary, postings, positions;
    struct buf block;     /* the postings of the current block */
    struct buf last_term; /* for the bytes that the next one shares with it */
    bool has_scores, has_top_frequencies;
    /* the current term */
    uint32_t count, last_document, block_last;
    size_t term_postings, term_positions, block_positions;
    struct ft_column_writer *columns; /* by field; the caller appends to items, codes and scales */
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
/* With `fields` 0 it is the posting of a tag. Of text the caller appends the positions next. */
void ft_writer_posting(struct ft_writer *wr, uint32_t document, uint32_t frequency, ft_mask fields);
/* Ends a term; one without postings is left out. */
void ft_writer_term(struct ft_writer *wr, struct ft_text term);
bool ft_writer_finish(struct ft_writer *wr, struct buf *out);

static inline void
ft_put_varint(struct buf *to, uint64_t value)
{
    if (to->cap - to->len < 10 && !buf_reserve(to, 10))
        return;
    for (; value >= 0x80; value >>= 7)
        to->data[to->len++] = (char)(value | 0x80);
    to->data[to->len++] = (char)value;
}

#endif
