/* cmd_series.h - the commands on time series, for their rows. */
#ifndef KVSTASH_TYPES_CMD_SERIES_H
#define KVSTASH_TYPES_CMD_SERIES_H

#include "runtime/call/command_row.h"

/* cmd_series_write.c */
command_fn cmd_ts_add, cmd_ts_alter, cmd_ts_create, cmd_ts_decrby, cmd_ts_del, cmd_ts_incrby,
    cmd_ts_madd;
/* cmd_series_rule.c */
command_fn cmd_ts_createrule, cmd_ts_deleterule;
/* cmd_series_info.c */
command_fn cmd_ts_info;
/* cmd_series_read.c */
command_fn cmd_ts_get, cmd_ts_nrange, cmd_ts_nrevrange, cmd_ts_range, cmd_ts_revrange;
/* cmd_series_search.c */
command_fn cmd_ts_mget, cmd_ts_mrange, cmd_ts_mrevrange, cmd_ts_queryindex, cmd_ts_querylabels;

#endif
