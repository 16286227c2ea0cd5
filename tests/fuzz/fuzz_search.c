/* fuzz_search.c - all parsers of search, and what runs behind them. Line 1 is a schema; each
 * further one begins with a letter that says what it is: a key (k), a merge (m), FT.ALTER (f),
 * FT.SYNUPDATE (y), FT.SEARCH and FT.EXPLAIN (s), FT.AGGREGATE or FT.HYBRID (a), a suggestion (g).
 * For the words of a line see search_store.h. */
#include <math.h>
#include <stdlib.h>

#include "lib/base/xassert.h"
#include "search/query/ft_suggestion.h"
#include "tests/lib/search_store.h"

#define STEPS_MAX 1000000u /* keeps each run short */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The line as an entry, with "|" for NUL. What is read is written, and must be read the same. */
static void
read_suggestion(const char *line)
{
    struct ft_work w;
    struct ft_suggestion s, again;
    struct ft_text entry = {line, strlen(line)};
    size_t name_len;
    ft_work_begin(&w, NULL, NULL);
    char *bytes = ft_alloc(&w, entry.len + 1, 1);
    for (size_t i = 0; bytes && i < entry.len; i++)
        bytes[i] = line[i] == '|' ? '\0' : line[i];
    if (bytes && ft_suggestion_read(&s, (struct ft_text){bytes, entry.len}) &&
        ft_suggestion_write(&s, &entry, &name_len, &w)) {
        xassert(ft_suggestion_read(&again, entry) && again.weight == s.weight);
        xassert(ft_text_equal(again.payload, s.payload));
        xassert(isnan(ft_suggestion_score(&s, s.text, false)) ||
            !isnan(ft_suggestion_score(&s, s.text, true)));
        ft_suggestion_score(&s, s.payload, true);
    }
    ft_work_end(&w);
}

static void
run_line(struct store *store, char kind, const char *line)
{
    if (kind == 'k')
        store_put(store, line, 0);
    else if (kind == 'g')
        read_suggestion(line);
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
