/* ft_source.h - how the library reads a key: a hash or a JSON document that its caller has locked.
 *
 * The library keeps no pointer into a source after the call that got it.
 */
#ifndef KVSTASH_SEARCH_INDEX_FT_SOURCE_H
#define KVSTASH_SEARCH_INDEX_FT_SOURCE_H

#include "lib/json/json_match.h"
#include "search/base/ft_value.h"
#include "search/index/ft_schema.h"

/* Gets a field of a hash. False ends the walk. */
typedef bool ft_field_fn(void *arg, struct ft_text name, struct ft_text value);

struct ft_source {
    struct json_doc *json; /* for an index on JSON; the rest is for one on hashes */
    /* False: the hash has no such field, or its time is over. *value is good until the next call.
     * *expiry_ms is 0 before the call; the function sets it if the field has an expiry. */
    bool (*field)(void *arg, struct ft_text name, struct ft_text *value, int64_t *expiry_ms);
    /* Calls visit for each field whose time is not over. */
    void (*each_field)(void *arg, ft_field_fn *visit, void *visit_arg);
    void *arg;
    bool may_be_newer; /* than the view of the query that reads it */
};

/* Compiles the locator's identifier for an index on JSON; the path lasts as long as the work.
 * An identifier that is no path leaves it NULL, and is no failure. */
bool ft_locator_compile(struct ft_locator *l, struct ft_work *w);

/* Finds the matches of a path. The caller frees them with json_match_free. */
bool ft_source_match(const struct ft_source *source, const struct json_path *path,
    struct json_matches *matches, struct ft_work *w);

/* The value, in the work's memory; FT_ABSENT if the key has none. A hash has strings. Of JSON it is
 * the first match: null, a string, a number that is shown with its own digits, 1 for true, 0 for
 * false, or the text of an array or object. With `all_matches` (dialect 3) an array gives its first
 * element, and the value is shown as a JSON array of all matches. */
bool ft_source_load(const struct ft_source *source, const struct ft_locator *locator,
    bool all_matches, struct ft_value *value, struct ft_work *w);

#endif
