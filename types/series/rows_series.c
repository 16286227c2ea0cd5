/* rows_series.c - commands on time series.
 *
 * Facts are those that Redis 8 tells of RedisTimeSeries; the sentences are our own.
 * How rows are written: runtime/call/command_row.h.
 */
#include <stddef.h>

#include "runtime/call/command_table.h"
#include "types/series/cmd_series.h"

/* clang-format off */
#define SERIES .acl = ACL_TIMESERIES, .group = "timeseries"
#define ADDS (CMD_WRITE | CMD_DENYOOM | CMD_FOLLOWS_LINKS)
#define OPTION(name, type, word) ARG(name, type, .flags = ARG_OPTIONAL, .token = (word))
#define FLAG(name, word) TOKEN(name, word, .flags = ARG_OPTIONAL)
#define POLICY(name, word) \
    ARG(name, ONEOF, .flags = ARG_OPTIONAL, .token = (word), \
        ARGS(TOKEN("block", "BLOCK"), TOKEN("first", "FIRST"), TOKEN("last", "LAST"), \
            TOKEN("min", "MIN"), TOKEN("max", "MAX"), TOKEN("sum", "SUM")))
#define ENCODING \
    ARG("encoding", ONEOF, .flags = ARG_OPTIONAL, .token = "ENCODING", \
        ARGS(TOKEN("compressed", "COMPRESSED"), TOKEN("uncompressed", "UNCOMPRESSED")))
#define SETTINGS \
    OPTION("retention", INTEGER, "RETENTION"), OPTION("size", INTEGER, "CHUNK_SIZE"), \
    POLICY("policy", "DUPLICATE_POLICY"), \
    ARG("ignore", BLOCK, .flags = ARG_OPTIONAL, .token = "IGNORE", \
        ARGS(ARG("time-difference", INTEGER), ARG("value-difference", DOUBLE))), \
    ARG("labels", BLOCK, .flags = ARG_OPTIONAL | ARG_MULTIPLE, .token = "LABELS", \
        ARGS(ARG("label", STRING), ARG("value", STRING)))
#define INCREMENT \
    KEY_AT(1, KEY_RW | KEY_UPDATE), \
    ARGS(ARG("key", KEY), ARG("value", DOUBLE), OPTION("timestamp", STRING, "TIMESTAMP"), \
        ENCODING, SETTINGS)
#define RANGE(aggregators_flags) \
    ARG("from", STRING), ARG("to", STRING), FLAG("latest", "LATEST"), \
    ARG("timestamp", INTEGER, .flags = ARG_OPTIONAL | ARG_MULTIPLE, .token = "FILTER_BY_TS"), \
    ARG("values", BLOCK, .flags = ARG_OPTIONAL, .token = "FILTER_BY_VALUE", \
        ARGS(ARG("min", DOUBLE), ARG("max", DOUBLE))), \
    OPTION("count", INTEGER, "COUNT"), \
    ARG("aggregation", BLOCK, .flags = ARG_OPTIONAL, \
        ARGS(OPTION("align", STRING, "ALIGN"), \
            ARG("aggregators", STRING, .flags = (aggregators_flags), .token = "AGGREGATION"), \
            ARG("duration", INTEGER), OPTION("stamp", STRING, "BUCKETTIMESTAMP"), \
            FLAG("empty", "EMPTY")))
#define RANGE_OF_ONE KEY_AT(1, KEY_RO | KEY_ACCESS), ARGS(ARG("key", KEY), RANGE(0))
#define RANGE_OF_SEVERAL \
    KEY_SPECS(0, 0, 0, KEYS_COUNTED(1, KEY_RO | KEY_ACCESS)), \
    ARGS(ARG("numkeys", INTEGER), ARG("key", KEY, .flags = ARG_MULTIPLE), RANGE(ARG_MULTIPLE))
#define WHICH_LABELS \
    ARG("labels", ONEOF, .flags = ARG_OPTIONAL, \
        ARGS(TOKEN("withlabels", "WITHLABELS"), \
            ARG("label", STRING, .flags = ARG_MULTIPLE, .token = "SELECTED_LABELS")))
#define FILTERS(more) ARG("filter", STRING, .flags = ARG_MULTIPLE | (more), .token = "FILTER")
#define RANGE_BY_LABELS \
    ARGS(RANGE(0), WHICH_LABELS, FLAG("excludeempty", "EXCLUDEEMPTY"), FILTERS(0), \
        ARG("group", BLOCK, .flags = ARG_OPTIONAL, .token = "GROUPBY", \
            ARGS(ARG("label", STRING), ARG("reducer", STRING, .token = "REDUCE"))))

const struct command_row command_rows_series[] = {
    {.name = "ts.add", .run = cmd_ts_add, .arity = -4, .flags = ADDS, SERIES, .since = "1.0.0",
        .complexity = "O(R) for R rules; a late sample reads the buckets that it lies in",
        .summary = "Adds a sample to a time series, and creates the series if it is missing.",
        KEY_AT(1, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("timestamp", STRING), ARG("value", DOUBLE),
            POLICY("this-policy", "ON_DUPLICATE"), ENCODING, SETTINGS)},
    {.name = "ts.alter", .run = cmd_ts_alter, .arity = -2, .flags = ADDS, SERIES, .since = "1.0.0",
        .complexity = "O(L) for L labels",
        .summary = "Changes the settings or the labels of a time series.",
        KEY_AT(1, KEY_RW | KEY_UPDATE), ARGS(ARG("key", KEY), SETTINGS)},
    {.name = "ts.create", .run = cmd_ts_create, .arity = -2,
        .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST, SERIES, .since = "1.0.0",
        .complexity = "O(L) for L labels", .summary = "Creates a time series without samples.",
        KEY_AT(1, KEY_RW | KEY_INSERT), ARGS(ARG("key", KEY), ENCODING, SETTINGS)},
    {.name = "ts.createrule", .run = cmd_ts_createrule, .arity = -6,
        .flags = CMD_WRITE | CMD_FAST | CMD_FOLLOWS_LINKS, SERIES, .since = "1.0.0",
        .complexity = "O(R) for R rules",
        .summary = "Creates a compaction rule from one time series to another.",
        KEYS_RANGE(1, 1, 1, KEY_RW | KEY_ACCESS | KEY_UPDATE),
        ARGS(ARG("source", KEY), ARG("destination", KEY),
            ARG("aggregator", STRING, .token = "AGGREGATION"), ARG("duration", INTEGER),
            ARG("align", INTEGER, .flags = ARG_OPTIONAL))},
    {.name = "ts.decrby", .run = cmd_ts_decrby, .arity = -3, .flags = ADDS, SERIES,
        .since = "1.0.0", .complexity = "O(R) for R rules",
        .summary = "Adds a sample whose value is the newest value minus a number.", INCREMENT},
    {.name = "ts.del", .run = cmd_ts_del, .arity = 4, .flags = CMD_WRITE | CMD_FOLLOWS_LINKS,
        SERIES, .since = "1.6.0",
        .complexity = "O(log N) for N samples; rules read the buckets at both ends",
        .summary = "Deletes the samples between two times.", KEY_AT(1, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("from", STRING), ARG("to", STRING))},
    {.name = "ts.deleterule", .run = cmd_ts_deleterule, .arity = 3,
        .flags = CMD_WRITE | CMD_FAST | CMD_FOLLOWS_LINKS, SERIES, .since = "1.0.0",
        .complexity = "O(R) for R rules", .summary = "Deletes a compaction rule and keeps its destination.",
        KEYS_RANGE(1, 1, 1, KEY_RW | KEY_UPDATE),
        ARGS(ARG("source", KEY), ARG("destination", KEY))},
    {.name = "ts.get", .run = cmd_ts_get, .arity = -2, .flags = CMD_READONLY | CMD_FAST, SERIES,
        .since = "1.0.0", .complexity = "O(1)", .summary = "Gets the newest sample.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), ARGS(ARG("key", KEY), FLAG("latest", "LATEST"))},
    {.name = "ts.incrby", .run = cmd_ts_incrby, .arity = -3, .flags = ADDS, SERIES,
        .since = "1.0.0", .complexity = "O(R) for R rules",
        .summary = "Adds a sample whose value is the newest value plus a number.", INCREMENT},
    {.name = "ts.info", .run = cmd_ts_info, .arity = -2, .flags = CMD_READONLY | CMD_FAST, SERIES,
        .since = "1.0.0", .complexity = "O(log N) for N samples; O(N) with DEBUG",
        .summary = "Returns the size, settings, labels and rules of a time series.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), ARGS(ARG("key", KEY), FLAG("debug", "DEBUG"))},
    {.name = "ts.madd", .run = cmd_ts_madd, .arity = -4, .flags = ADDS, SERIES, .since = "1.0.0",
        .complexity = "O(N * R) for N samples and R rules",
        .summary = "Adds samples to time series that exist.",
        KEYS_RANGE(1, -1, 3, KEY_RW | KEY_INSERT),
        ARGS(ARG("sample", BLOCK, .flags = ARG_MULTIPLE,
            ARGS(ARG("key", KEY), ARG("timestamp", STRING), ARG("value", DOUBLE))))},
    {.name = "ts.mget", .run = cmd_ts_mget, .arity = -3, .flags = CMD_READONLY, SERIES,
        .since = "1.0.0", .complexity = "O(S log S) for S series that match",
        .summary = "Gets the newest sample of each time series that has certain labels.",
        ARGS(FLAG("latest", "LATEST"), WHICH_LABELS, FILTERS(0))},
    {.name = "ts.mrange", .run = cmd_ts_mrange, .arity = -4, .flags = CMD_READONLY, SERIES,
        .since = "1.0.0", .complexity = "O(S log S + N) for S series with N samples in the range",
        .summary = "Gets a range of each time series that has certain labels.", RANGE_BY_LABELS},
    {.name = "ts.mrevrange", .run = cmd_ts_mrevrange, .arity = -4, .flags = CMD_READONLY, SERIES,
        .since = "1.4.0", .complexity = "O(S log S + N) for S series with N samples in the range",
        .summary = "Gets a range of each time series that has certain labels, newest first.",
        RANGE_BY_LABELS},
    {.name = "ts.nrange", .run = cmd_ts_nrange, .arity = -5,
        .flags = CMD_READONLY | CMD_MOVABLE_KEYS, SERIES, .since = "8.10.0",
        .complexity = "O(S * N) for S series with N times in the range",
        .summary = "Gets a range of several time series, with a row for each time.",
        RANGE_OF_SEVERAL},
    {.name = "ts.nrevrange", .run = cmd_ts_nrevrange, .arity = -5,
        .flags = CMD_READONLY | CMD_MOVABLE_KEYS, SERIES, .since = "8.10.0",
        .complexity = "O(S * N) for S series with N times in the range",
        .summary = "Gets a range of several time series, with a row for each time, newest first.",
        RANGE_OF_SEVERAL},
    {.name = "ts.queryindex", .run = cmd_ts_queryindex, .arity = -2, .flags = CMD_READONLY, SERIES,
        .since = "1.0.0", .complexity = "O(S log S) for S series that match",
        .summary = "Lists the time series that have certain labels.",
        ARGS(ARG("filter", STRING, .flags = ARG_MULTIPLE))},
    {.name = "ts.querylabels", .run = cmd_ts_querylabels, .arity = -2, .flags = CMD_READONLY,
        SERIES, .since = "8.10.0", .complexity = "O(L log L) for L labels of the series that match",
        .summary = "Lists the names of labels, or the values of one label.",
        ARGS(ARG("what", ONEOF,
                ARGS(TOKEN("labels", "LABELS"), ARG("label", STRING, .token = "VALUES"))),
            FILTERS(ARG_OPTIONAL))},
    {.name = "ts.range", .run = cmd_ts_range, .arity = -4, .flags = CMD_READONLY, SERIES,
        .since = "1.0.0", .complexity = "O(N) for N samples in the range",
        .summary = "Gets the samples between two times, or their aggregates.", RANGE_OF_ONE},
    {.name = "ts.revrange", .run = cmd_ts_revrange, .arity = -4, .flags = CMD_READONLY, SERIES,
        .since = "1.4.0", .complexity = "O(N) for N samples in the range",
        .summary = "Gets the samples between two times, or their aggregates, newest first.",
        RANGE_OF_ONE},
    {0},
};
/* clang-format on */
