/* cmd_t_digest.h - the functions of rows_t_digest.c, in its order. Contract: call/cmd.h.
 */
#ifndef KVSTASH_COMMAND_CMD_T_DIGEST_H
#define KVSTASH_COMMAND_CMD_T_DIGEST_H

#include "runtime/call/command_row.h"

command_fn cmd_tdigest_add, cmd_tdigest_byrank, cmd_tdigest_byrevrank, cmd_tdigest_cdf,
    cmd_tdigest_create, cmd_tdigest_info, cmd_tdigest_max, cmd_tdigest_merge, cmd_tdigest_min,
    cmd_tdigest_quantile, cmd_tdigest_rank, cmd_tdigest_reset, cmd_tdigest_revrank,
    cmd_tdigest_trimmed_mean;

#endif
