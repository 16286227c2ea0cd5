/* fuzz_search.c - all parsers of search, and what runs behind them. Line 1 is a schema; each
 * further one begins with a letter that says what it is: a key (k), a merge (m), FT.ALTER (f),
 * FT.SYNUPDATE (y), FT.SEARCH and FT.EXPLAIN (s), FT.AGGREGATE or FT.HYBRID (a). For the words of
 * a line see search_store.h. */
#include <stdlib.h>

#include "tests/lib/search_store.h"

#define STEPS_MAX 1000000u /* keeps each run short */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
run_line(struct store *store, char kind, const char *line)
{
    if (kind == 'k')
        store_put(store, line, 0);
    else if (kind == 'm')
        store_merge(store, 4);
    else if (kind == 'f')
        store_alter(store, line);
    else if (kind == 'y')
        store_add_synonyms(store, line);
    else if (kind == 'a')
        store_aggregate(store, line);
    else if (*store_explain(store, line) != '-')
        store_search(store, line);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), *rest = text;
    struct store *store = text ? store_open(strsep(&rest, "\n")) : NULL;
    if (store) {
        store_limit_steps(store, STEPS_MAX);
        for (const char *line; (line = strsep(&rest, "\n"));)
            if (*line)
                run_line(store, *line, line + 1);
        store_close(store);
    }
    free(text);
    return 0;
}
