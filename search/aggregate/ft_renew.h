/* ft_renew.h - keeps a row true to its key, if that has changed since the view.
 *
 * An aggregation finds its rows in a view, and reads their keys later, perhaps several times. A row
 * must neither mix two states of its key, nor show one that fails the query or a FILTER. To leave
 * each changed row out would make counts too small. So a changed key becomes an index with one
 * document, on which the query and the expressions run again. PostgreSQL treats a changed row like
 * this in READ COMMITTED (EvalPlanQual).
 *
 * The row keeps its score, and LIMIT brings no row back that it has dropped.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_RENEW_H
#define KVSTASH_SEARCH_AGGREGATE_FT_RENEW_H

#include "search/aggregate/ft_pipeline.h"

/* If the source differs from what the row has seen of it, the row gets new values: all of the
 * index, and those that it has loaded or computed so far. False: the row no longer passes, or the
 * work has stopped. */
bool ft_renew_row(
    const struct ft_pipeline *p, struct ft_record *row, const struct ft_source *source);

#endif
