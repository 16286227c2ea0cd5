/* rows_hyperloglog.c - commands on HyperLogLogs.
 *
 * Facts are those that Redis 7.0.15 tells with COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. How rows are written: call/command_row.h.
 */
#include <stddef.h>

#include "types/hyperloglog/cmd_hyperloglog.h"
#include "runtime/call/command_table.h"

/* clang-format off */
const struct command_row command_rows_hyperloglog[] = {
    {.name = "pfadd", .run = cmd_pfadd, .arity = -2, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_HYPERLOGLOG, .group = "hyperloglog", .since = "2.8.9",
        .complexity = "O(1) for each element", .summary = "Adds elements to a HyperLogLog.",
        KEY_AT(1, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("element", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "pfcount", .run = cmd_pfcount, .arity = -2, .flags = CMD_READONLY | CMD_MAY_REPLICATE,
        .acl = ACL_HYPERLOGLOG, .group = "hyperloglog", .since = "2.8.9",
        .complexity = "O(1) for one key, O(N) for N keys",
        .summary = "Estimates the number of distinct elements in the union of HyperLogLogs.",
        KEYS_RANGE(1, -1, 1, KEY_RW | KEY_ACCESS, .notes = "Keeps the new estimate in the key"),
        ARGS(ARG("key", KEY, .flags = ARG_MULTIPLE))},
    {.name = "pfdebug", .run = cmd_pfdebug, .arity = 3, .flags = CMD_WRITE | CMD_DENYOOM | CMD_ADMIN,
        .acl = ACL_HYPERLOGLOG, .group = "hyperloglog", .since = "2.8.9",
        .complexity = "Depends on the subcommand",
        .summary = "Shows what is inside a HyperLogLog, for tests.", KEY_AT(2, KEY_RW | KEY_ACCESS),
        .doc_flags = DOC_SYSCMD,
        ARGS(ARG("subcommand", STRING), ARG("key", KEY))},
    {.name = "pfmerge", .run = cmd_pfmerge, .arity = -2, .flags = CMD_WRITE | CMD_DENYOOM,
        .acl = ACL_HYPERLOGLOG, .group = "hyperloglog", .since = "2.8.9",
        .complexity = "O(N) for N keys",
        .summary = "Merges several HyperLogLogs into one.",
        KEY_SPECS(1, -1, 1,
            KEY_SPEC(1, 0, 1, KEY_RW | KEY_ACCESS | KEY_INSERT),
            KEY_SPEC(2, -1, 1, KEY_RO | KEY_ACCESS)),
        ARGS(ARG("destkey", KEY), ARG("sourcekey", KEY, .flags = ARG_MULTIPLE, .key_spec = 1))},
    {.name = "pfselftest", .run = cmd_pfselftest, .arity = 1, .flags = CMD_ADMIN,
        .acl = ACL_HYPERLOGLOG, .group = "hyperloglog", .since = "2.8.9",
        .complexity = "O(1), but long", .summary = "Tests the estimates of HyperLogLogs.",
        .doc_flags = DOC_SYSCMD},
    {0},
};
