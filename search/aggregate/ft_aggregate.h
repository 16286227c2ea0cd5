/* ft_aggregate.h - FT.AGGREGATE: a query, and a chain of steps over the rows that it finds.
 *
 *     ft_aggregate_read(&aggregate, schema, words, n, dialect, w);
 *     ft_aggregate_run(&aggregate, &view, &table, w);      reads keys through view.read_key
 *
 * All rows are computed at once, in the work's memory. A cursor is the caller's: it stores the rows
 * that the first reply does not have.
 *
 * Source of the syntax and the errors: the documentation and the replies of RediSearch 8.0.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_AGGREGATE_H
#define KVSTASH_SEARCH_AGGREGATE_FT_AGGREGATE_H

#include "search/base/ft_value.h"
#include "search/query/ft_request.h"
#include "search/query/ft_view.h"

struct ft_plan;

struct ft_aggregate {
    struct ft_request request; /* its query, dialect and time-out */
    struct ft_plan *plan;
    bool with_cursor;
    uint64_t cursor_count;   /* rows in one reply; 0: not given */
    uint64_t cursor_idle_ms; /* 0: not given */
};

struct ft_cell {
    struct ft_text name;
    struct ft_value value; /* never FT_ABSENT */
};

struct ft_row {
    struct ft_cell *cells;
    size_t count;
};

struct ft_table {
    uint64_t total; /* the number in front of the reply: the rows before LIMIT and MAX cut them */
    struct ft_row *rows;
    size_t count;
};

/* From the words behind the index's name, as ft_request_read. */
bool ft_aggregate_read(struct ft_aggregate *a, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n, struct ft_settings settings, struct ft_work *w);
/* The same for FT.HYBRID (ft_fusion.h), whose queries have at least dialect 2. */
bool ft_hybrid_read(struct ft_aggregate *a, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n, struct ft_settings settings, struct ft_work *w);
/* The table stays good when the view's segments are gone. */
bool ft_aggregate_run(const struct ft_aggregate *a, const struct ft_view *view,
    struct ft_table *table, struct ft_work *w);

#endif
