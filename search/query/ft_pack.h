/* ft_pack.h - texts, values and matches in the parts that the nodes of a cluster exchange.
 *
 * A part is input from outside. Unpacked texts point into it. Damage fails the reader
 * (lib/base/pack.h), and ft_unpack_end then stops the work.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_PACK_H
#define KVSTASH_SEARCH_QUERY_FT_PACK_H

#include "lib/base/pack.h"
#include "search/base/ft_value.h"
#include "search/query/ft_matches.h"

static inline void
ft_pack_text(struct buf *out, struct ft_text text)
{
    pack_string(out, text.bytes, text.len);
}

/* An optional text. */
struct ft_text ft_unpack_optional(struct unpack *in);
/* One that is never absent. */
struct ft_text ft_unpack_text(struct unpack *in);

/* Fails once the part is larger than FT_MEMORY_MAX. */
bool ft_pack_value(struct buf *out, const struct ft_value *value, struct ft_work *w);
bool ft_unpack_value(struct unpack *in, struct ft_value *value, struct ft_work *w);

/* Its key, score and distance. */
void ft_pack_match(struct buf *out, const struct ft_match *match);
struct ft_match ft_unpack_match(struct unpack *in);

/* For FT.PROFILE; nothing without it. Unpacking adds to the query's costs. */
void ft_pack_costs(struct buf *out, const struct ft_query *q);
void ft_unpack_costs(struct unpack *in, const struct ft_query *q);

/* Fails unless exactly the whole part was read. */
bool ft_unpack_end(const struct unpack *in, struct ft_work *w);

#endif
