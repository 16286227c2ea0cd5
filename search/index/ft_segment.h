/* ft_segment.h - an index of some documents that never changes: build it, merge it, look into it.
 *
 * A segment is a run of bytes without pointers (ft_format.h), which the caller may store as a blob
 * of the region. Documents have the numbers 0 to documents - 1. The one thing that changes later
 * is each document's state word:
 *
 *     generation of its death : 48 | its length in words : 16          generation 0: it lives
 *
 * Readers load that word atomically, and need no lock. The caller keeps the memory alive.
 * Segments are trusted: they never come from outside.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_SEGMENT_H
#define KVSTASH_SEARCH_INDEX_FT_SEGMENT_H

#include "lib/base/buf.h"
#include "search/index/ft_batch.h"

/* Changes with the layout of segments, and with the way in which values become terms. It is the
 * lower half of an index's format (struct ft_schema). */
#define FT_SEGMENT_FORMAT 5u
#define FT_SEGMENT_MAX (512u << 20) /* bytes; a build or merge that needs more fails */
#define FT_LEAF 8192u
#define FT_FANOUT 512u
#define FT_NO_DOCUMENT UINT32_MAX

/* Where a segment's bytes lie: in one piece, or as the leaves of a blob without holes. Each piece
 * is aligned to 8. An index block has an array of FT_FANOUT offsets from `base`. */
struct ft_storage {
    char *root;               /* levels 0: the bytes. Else the topmost index block */
    uint32_t levels;          /* of index blocks: 0, 1 or 2 */
    uint32_t children_offset; /* of the array in an index block, in bytes */
    char *base;
};

/* The beginning of a segment. Offsets count bytes from there; 0: the part is absent. */
struct ft_head {
    uint32_t format, size;                          /* FT_SEGMENT_FORMAT; bytes */
    uint32_t documents, terms;                      /* dead documents count, too */
    uint64_t length_sum;                            /* of all its documents */
    uint64_t records;                               /* postings and numbers */
    uint64_t seed;                                  /* of the hash table of keys */
    int64_t first_expiry_ms, first_field_expiry_ms; /* the earliest of any document; 0: none */
    uint32_t field_count, key_slots;
    uint32_t states, stamps, fingerprints, expiries, field_expiries, scores, top_frequencies;
    uint32_t key_ends, keys, key_table, term_index, dictionary, postings, positions, columns;
    uint32_t lengths; /* as in the state words; scores read a quarter of the memory so */
};

/* An open segment; it may be copied, and needs no closing. */
struct ft_segment {
    struct ft_storage storage;
    struct ft_head head;
    /* Set by the caller: documents that count as dead although their state does not say so.
     * Ascending, each once. */
    const uint32_t *hidden;
    uint32_t hidden_count;
    bool all_live; /* the caller may set it if no document has died by its generation */
};

/* Replaces the content of `out` by a segment of the batch's documents that fit and are not
 * skipped, numbered in their order. There may be none. */
bool ft_segment_build(const struct ft_batch *batch, struct buf *out, struct ft_work *w);

/* Replaces the content of `out` by a segment of those documents of the sources that live at this
 * generation and are not hidden; in it they all live. (*numbers)[i][d] is the new number of
 * document d of source i, or FT_NO_DOCUMENT; by these the caller carries later deaths over. They
 * lie in the work's memory. The result is hardly larger than the sum of its sources. */
bool ft_segment_merge(const struct ft_schema *schema, const struct ft_segment *sources, uint32_t n,
    uint64_t generation, struct buf *out, uint32_t ***numbers, struct ft_work *w);

/* Copies the head, and hides nothing. The format is FT_SEGMENT_FORMAT. */
void ft_segment_open(struct ft_segment *s, struct ft_storage storage);

/* The byte at an offset, and those behind it up to the next multiple of FT_LEAF. */
static inline char *
ft_segment_at(const struct ft_segment *s, uint32_t offset)
{
    const struct ft_storage *t = &s->storage;
    if (t->levels == 0)
        return t->root + offset;
    uint32_t leaf = offset / FT_LEAF;
    const uint64_t *children = (const void *)(t->root + t->children_offset);
    if (t->levels == 2)
        children = (const void *)(t->base + children[leaf / FT_FANOUT] + t->children_offset);
    return t->base + children[leaf % FT_FANOUT] + offset % FT_LEAF;
}

/* ---- the state word ---- */

/* Its offset in the segment, and its address: for the caller that writes it. */
static inline uint32_t
ft_segment_state_offset(const struct ft_segment *s, uint32_t document)
{
    return s->head.states + document * 8;
}

static inline uint64_t *
ft_segment_state_word(const struct ft_segment *s, uint32_t document)
{
    return (void *)ft_segment_at(s, ft_segment_state_offset(s, document));
}

/* Relaxed: a reader gets its generation from the manifest, and ignores all later deaths. */
static inline uint64_t
ft_segment_state(const struct ft_segment *s, uint32_t document)
{
    return __atomic_load_n(ft_segment_state_word(s, document), __ATOMIC_RELAXED);
}

static inline uint32_t
ft_state_length(uint64_t state)
{
    return state & 0xffff;
}

static inline uint64_t
ft_state_death(uint64_t state)
{
    return state >> 16;
}

/* The state of the same document once it has died in this generation, which is above 0. */
static inline uint64_t
ft_state_died(uint64_t state, uint64_t generation)
{
    return generation << 16 | ft_state_length(state);
}

static inline bool
ft_state_lives(uint64_t state, uint64_t generation)
{
    return ft_state_death(state) == 0 || ft_state_death(state) > generation;
}

/* ---- documents ---- */

/* The document of this key, be it dead or hidden; a segment has a key once. Or FT_NO_DOCUMENT. */
uint32_t ft_segment_find(const struct ft_segment *s, struct ft_text key);
/* The key lies in the segment or in the work's memory. */
bool ft_segment_key(
    const struct ft_segment *s, uint32_t document, struct ft_text *key, struct ft_work *w);
struct ft_facts ft_segment_facts(const struct ft_segment *s, uint32_t document);
/* The first document from number `from` on, be it dead, with an indexed field whose time is over
 * (now_ms > field_expiry_ms). Or FT_NO_DOCUMENT; that takes no time if the segment has none. */
uint32_t ft_segment_next_stale(const struct ft_segment *s, uint32_t from, int64_t now_ms);

#endif
