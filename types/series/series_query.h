/* series_query.h - what TS.RANGE and its relatives ask for, read from their arguments.
 *
 * As in RedisTimeSeries, words that are no options are passed over: Grafana sends one.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_TYPES_SERIES_QUERY_H
#define KVSTASH_TYPES_SERIES_QUERY_H

#include "types/series/series_key.h"

#define SERIES_QUERY_TIMES 128u      /* of FILTER_BY_TS */
#define SERIES_QUERY_AGGREGATORS 16u /* in one list */

struct series_query {
    int64_t from, to; /* both included */
    uint64_t count;   /* rows at most */
    bool reverse, latest;
    unsigned options; /* enum series_query_options */
    /* FILTER_BY_TS, in order; FILTER_BY_VALUE */
    unsigned ntimes;
    int64_t times[SERIES_QUERY_TIMES];
    bool by_value;
    double min, max;
    /* AGGREGATION */
    unsigned naggregators;
    uint8_t aggregators[SERIES_QUERY_AGGREGATORS];
    int aggregators_at;               /* the argument that has the first list of them */
    int lists;                        /* how many lists there are */
    int align_at, stamp_at, empty_at; /* arguments that are judged when all options are known */
    struct buckets buckets;
    enum { SERIES_STAMP_START, SERIES_STAMP_MID, SERIES_STAMP_END } stamp;
    bool empty;
    /* of commands with filters; places are numbers of arguments, and 0 if the option is absent */
    bool with_labels, exclude_empty;
    int selected_from, selected_to;
    int filters_from, filters_to;
    int group_by;
    enum aggregator reducer;
};

/* Which options a command has. */
enum series_query_options { SERIES_QUERY_RANGE = 1, SERIES_QUERY_FILTERS = 2 };

/* Reads the arguments from `first` on; with SERIES_QUERY_RANGE these begin with both ends of the
 * range. AGGREGATION has `lists` lists of aggregators, and *q gets the last. False: an error was
 * replied, or series_failed. */
bool series_query_read(
    struct cmd *c, int first, unsigned options, int lists, struct series_query *q);
/* Reads argument i as a list such as "min,max". False: an error was replied. */
bool series_query_read_aggregators(struct cmd *c, int i, struct series_query *q);

static inline bool
series_query_filters_samples(const struct series_query *q)
{
    return q->ntimes > 0 || q->by_value;
}

/* Values in a row. */
static inline unsigned
series_query_width(const struct series_query *q)
{
    return q->naggregators ? q->naggregators : 1;
}

static inline bool
series_query_has(const struct series_query *q, enum aggregator kind)
{
    return memchr(q->aggregators, (int)kind, q->naggregators) != NULL;
}

#endif
