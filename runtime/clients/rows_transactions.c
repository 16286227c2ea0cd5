/* rows_transactions.c - the table rows of MULTI, EXEC and WATCH.
 *
 * Facts are those that Redis 7.0.15 reports in COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. A row whose .run is NULL waits for its function and does not exist for clients. How rows are
 * written: call/command_row.h.
 */
#include <stddef.h>

#include "runtime/call/command_table.h"
#include "runtime/clients/cmd_multi.h"

/* clang-format off */
const struct command_row command_rows_transactions[] = {
    {.name = "discard", .run = cmd_discard, .arity = 1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY,
        .in_multi = IN_MULTI_NOW,
        .acl = ACL_TRANSACTION, .group = "transactions", .since = "2.0.0",
        .complexity = "O(N) for N commands",
        .summary = "Discards the transaction and unwatches all keys."},
    {.name = "exec", .run = cmd_exec, .arity = 1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_SKIP_SLOWLOG,
        .in_multi = IN_MULTI_EXEC, .refused = cmd_exec_refused,
        .acl = ACL_TRANSACTION, .group = "transactions", .since = "1.2.0",
        .complexity = "Depends on the queued commands",
        .summary = "Runs the commands since MULTI as one step, unless a watched key was changed."},
    {.name = "multi", .run = cmd_multi, .arity = 1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY,
        .in_multi = IN_MULTI_NOW,
        .acl = ACL_TRANSACTION, .group = "transactions", .since = "1.2.0", .complexity = "O(1)",
        .summary = "Starts a transaction."},
    {.name = "unwatch", .run = cmd_unwatch, .arity = 1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY,
        .acl = ACL_TRANSACTION, .group = "transactions", .since = "2.2.0", .complexity = "O(1)",
        .summary = "Unwatches all keys."},
    {.name = "watch", .run = cmd_watch, .arity = -2,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY |
            CMD_IN_TX,
        .in_multi = IN_MULTI_NOW,
        .acl = ACL_TRANSACTION, .group = "transactions", .since = "2.2.0",
        .complexity = "O(1) for each key",
        .summary = "Lets the next EXEC run only if the keys stay as they are until then.",
        KEYS_RANGE(1, -1, 1, KEY_RO),
        ARGS(ARG("key", KEY, .flags = ARG_MULTIPLE))},
    {0},
};
