/* rows_top_k.c - commands on the most frequent items.
 *
 * Facts are those that Redis 8 tells with COMMAND INFO and COMMAND DOCS; the sentences are our own.
 * How rows are written: call/command_row.h.
 */
#include <stddef.h>

#include "types/sketch/cmd_top_k.h"
#include "runtime/call/command_table.h"

/* clang-format off */
const struct command_row command_rows_top_k[] = {
    {.name = "topk.add", .run = cmd_topk_add, .arity = -3,
        .flags = CMD_WRITE | CMD_DENYOOM, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(N * K) for N items and a list of K",
        .summary = "Counts items, and returns those that drop out of the list.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(ARG("key", KEY), ARG("item", STRING, .flags = ARG_MULTIPLE))},
    {.name = "topk.count", .run = cmd_topk_count, .arity = -3,
        .flags = CMD_READONLY | CMD_COPY_OK, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(N * K) for N items and a list of K",
        .summary = "Returns the estimated counts of items.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("item", STRING, .flags = ARG_MULTIPLE))},
    {.name = "topk.incrby", .run = cmd_topk_incrby, .arity = -4,
        .flags = CMD_WRITE | CMD_DENYOOM, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(N * K) for N items and a list of K",
        .summary = "Increments the counts of items, and returns those that drop out of the list.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(ARG("key", KEY),
            ARG("items", BLOCK, .flags = ARG_MULTIPLE, ARGS(
                ARG("item", STRING), ARG("increment", INTEGER))))},
    {.name = "topk.info", .run = cmd_topk_info, .arity = 2,
        .flags = CMD_READONLY | CMD_COPY_OK, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(1)",
        .summary = "Describes a list of the most frequent items.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY))},
    {.name = "topk.list", .run = cmd_topk_list, .arity = -2,
        .flags = CMD_READONLY, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(K*log(K)) for a list of K",
        .summary = "Returns the most frequent items, in descending order.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY),
            TOKEN("withcount", "WITHCOUNT", .flags = ARG_OPTIONAL))},
    {.name = "topk.query", .run = cmd_topk_query, .arity = -3,
        .flags = CMD_READONLY | CMD_COPY_OK, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(N * K) for N items and a list of K",
        .summary = "Returns whether items are among the most frequent.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("item", STRING, .flags = ARG_MULTIPLE))},
    {.name = "topk.reserve", .run = cmd_topk_reserve, .arity = -3,
        .flags = CMD_WRITE | CMD_DENYOOM, .acl = ACL_TOPK, .group = "topk", .since = "2.0.0",
        .complexity = "O(1)",
        .summary = "Creates a list for the K most frequent items.",
        KEY_AT(1, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("topk", INTEGER),
            ARG("params", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("width", INTEGER), ARG("depth", INTEGER), ARG("decay", DOUBLE))))},
    {0},
};
