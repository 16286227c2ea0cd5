/* search_store.h - one index over keys in private memory, for the tests and the fuzzer of search.
 *
 * It does what the server does around the library: it keeps keys, turns the changed ones into
 * segments, marks deaths, and merges. Segments lie by turns in one piece, and in leaves under one
 * or two levels of index blocks.
 *
 * A line is words between blanks. Backquotes keep a word together, and \xNN is a byte.
 */
#ifndef KVSTASH_TESTS_LIB_SEARCH_STORE_H
#define KVSTASH_TESTS_LIB_SEARCH_STORE_H

#include "search/query/ft_view.h"

#define STORE_NOW_MS 1000

struct store;

/* From the words of FT.CREATE. NULL: store_error tells why not. */
struct store *store_open(const char *line);
const char *store_error(void);
void store_close(struct store *s);
/* FT.ALTER and FT.SYNUPDATE; false likewise. */
bool store_alter(struct store *s, const char *line);
bool store_add_synonyms(struct store *s, const char *line);

/* Replaces a key: "KEY FIELD VALUE ..." or "KEY JSON". A key alone deletes it. */
void store_put(struct store *s, const char *line, int64_t expiry_ms);
/* Turns the changed keys into a segment; each query does so first. */
void store_publish(struct store *s);
/* Merges the newest segments, at most so many. */
void store_merge(struct store *s, uint32_t count);
/* The view is good until the next change. */
struct ft_view store_view(struct store *s);
/* Makes queries fail once they have reported so many steps. */
void store_limit_steps(struct store *s, uint64_t steps);

/* Each gives its reply as one line, or "-" and the error; good until the next one.
 * SEARCH is: total, then of each hit: key, score, sort key, [name=value ...]. */
const char *store_search(struct store *s, const char *line);
/* Total, then [name=value ...] for each row; a list is (item ...).
 * A line that begins with SEARCH is FT.HYBRID. */
const char *store_aggregate(struct store *s, const char *line);
const char *store_explain(struct store *s, const char *line);

#endif
