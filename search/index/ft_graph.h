/* ft_graph.h - what segments have to do with the graph of a vector field.
 *
 * The owner keeps the graph (search/store/search_graph.h). Each different vector is one member,
 * whose name is a hash of the vector, and each segment lists its documents by these hashes. So
 * copies of a vector take no links or candidates from other vectors, and a member stays right when
 * documents move. A member that no living document has is garbage, and queries pass over it.
 *
 * Each column counts its leading documents that are linked: all their vectors are members. The
 * owner raises that count, and queries scan the documents behind it.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_GRAPH_H
#define KVSTASH_SEARCH_INDEX_FT_GRAPH_H

#include "search/index/ft_format.h"

#define FT_GRAPH_DIM_MAX 16384u /* longer vectors are always scanned */
#define FT_GRAPH_EFFORT_MAX 2048u

static inline bool
ft_field_has_graph(const struct ft_field *f)
{
    return f->type == FT_TYPE_VECTOR && f->vector.algorithm != FT_FLAT && !f->noindex &&
        f->vector.dim <= FT_GRAPH_DIM_MAX;
}

/* The vectors of one field in one segment. */
struct ft_vectors {
    const struct ft_segment *segment;
    const struct ft_field *field;
    struct ft_column column;
    uint32_t linked; /* documents, when it was opened; all of them if none has a vector */
};

struct ft_vectors ft_vectors_open(const struct ft_segment *s, const struct ft_field *field);
/* The vector as the segment has it: exact, or from its code. */
void ft_vectors_read(const struct ft_vectors *v, uint32_t item, double *numbers);
/* Writes into the segment, without a lock. The graph's changes have been committed. */
void ft_vectors_set_linked(const struct ft_vectors *v, uint32_t documents);

/* The name of the item's member. */
uint64_t ft_graph_name(const struct ft_vectors *v, uint32_t item);
/* The places of the member's documents in this segment, for ft_graph_document. The documents
 * ascend; dead ones are among them, and one that has the vector twice comes twice. */
struct ft_span ft_graph_find(const struct ft_vectors *v, uint64_t name);

/* Has the processor fetch what ft_graph_find and ft_graph_document will read for these members. */
void ft_graph_prefetch(const struct ft_vectors *v, const uint64_t *names, uint32_t count);

static inline uint32_t
ft_graph_document(const struct ft_vectors *v, uint32_t place)
{
    return FT_ITEM(v->segment, uint32_t, v->column.owners, place);
}

/* Gives the result of a merge the counts of its sources. `numbers`: see ft_segment_merge. */
void ft_graph_carry_over(const struct ft_schema *schema, const struct ft_segment *sources,
    uint32_t n, uint32_t *const *numbers, struct buf *result);

#endif
