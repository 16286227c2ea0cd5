/* ft_property.h - the values of a match that a request names: from the index, or from the key. */
#ifndef KVSTASH_SEARCH_QUERY_FT_PROPERTY_H
#define KVSTASH_SEARCH_QUERY_FT_PROPERTY_H

#include "search/query/ft_matches.h"

/* By its name: a distance of the query, else a field of the schema, else a field of the hash or a
 * JSON path. An "@" in front of the name is dropped. */
bool ft_property_find(
    struct ft_property *p, const struct ft_query *q, struct ft_text name, struct ft_work *w);
/* Is it __key, the name of the key? */
bool ft_property_is_key(const struct ft_property *p);
/* Is it a distance, or does a column have it? */
bool ft_property_is_indexed(const struct ft_property *p);

/* Reads one indexed property of match after match. The caller sets the first three fields. */
struct ft_reader {
    const struct ft_property *property;
    const struct ft_query *query;
    const struct ft_view *view;
    const struct ft_segment *segment; /* whose column is at hand */
    struct ft_column column;
};

/* FT_ABSENT if the match has none. A string may lie in the segment. */
bool ft_reader_read(
    struct ft_reader *r, const struct ft_match *match, struct ft_value *value, struct ft_work *w);

/* Reads a property from the key, as ft_source_load does; that of a NUMERIC field is a number. */
bool ft_property_load(const struct ft_property *p, const struct ft_source *source, bool all_matches,
    struct ft_value *value, struct ft_work *w);
/* Calls `read` under the lock of the match's key, if that is still there. */
bool ft_match_read_key(const struct ft_view *v, const struct ft_match *match, ft_read_fn *read,
    void *arg, struct ft_work *w);
/* Has the key the indexed values with which it matched? Also false if the work has stopped. */
bool ft_match_is_current(const struct ft_view *v, const struct ft_match *match,
    const struct ft_source *source, struct ft_work *w);
/* The same for a value that ft_property_load has read from the key before. */
bool ft_property_is_current(const struct ft_property *p, const struct ft_source *source,
    bool all_matches, const struct ft_value *value, struct ft_work *w);

#endif
