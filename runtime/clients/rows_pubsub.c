/* rows_pubsub.c - the table rows of the Pub/Sub commands.
 *
 * Facts are those that Redis 7.0.15 reports in COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. A row whose .run is NULL waits for its function and does not exist for clients. How rows are
 * written: call/command_row.h.
 */
#include <stddef.h>

#include "runtime/call/command_table.h"
#include "runtime/clients/cmd_pubsub.h"

/* clang-format off */
static const struct command_row pubsub_rows[] = {
    {.name = "pubsub|channels", .run = cmd_pubsub_channels, .arity = -2,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE,
        .group = "pubsub", .since = "2.8.0", .complexity = "O(N) for N channels",
        .summary = "Lists the channels that have subscribers.",
        ARGS(ARG("pattern", PATTERN, .flags = ARG_OPTIONAL))},
    {.name = "pubsub|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .group = "pubsub", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {.name = "pubsub|numpat", .run = cmd_pubsub_numpat, .arity = 2,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE,
        .group = "pubsub", .since = "2.8.0", .complexity = "O(1)",
        .summary = "Counts the patterns that clients have subscribed to, each once."},
    {.name = "pubsub|numsub", .run = cmd_pubsub_numsub, .arity = -2,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE,
        .group = "pubsub", .since = "2.8.0", .complexity = "O(N) for N channels asked for",
        .summary = "Counts the subscribers of channels.",
        ARGS(ARG("channel", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "pubsub|shardchannels", .run = cmd_pubsub_shardchannels, .arity = -2,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE,
        .group = "pubsub", .since = "7.0.0", .complexity = "O(N) for N shard channels",
        .summary = "Lists the shard channels that have subscribers.",
        ARGS(ARG("pattern", PATTERN, .flags = ARG_OPTIONAL))},
    {.name = "pubsub|shardnumsub", .run = cmd_pubsub_shardnumsub, .arity = -2,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE,
        .group = "pubsub", .since = "7.0.0", .complexity = "O(N) for N shard channels asked for",
        .summary = "Counts the subscribers of shard channels.",
        ARGS(ARG("shardchannel", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {0},
};

const struct command_row command_rows_pubsub[] = {
    {.name = "psubscribe", .run = cmd_psubscribe, .arity = -2,
        .flags = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_AFTER_COMMIT, .channels = CHANNEL_ARGS_PATTERNS,
        .group = "pubsub", .since = "2.0.0", .complexity = "O(N) for N patterns",
        .summary = "Subscribes to channels that match patterns.",
        ARGS(ARG("pattern", BLOCK, .flags = ARG_MULTIPLE, ARGS(ARG("pattern", PATTERN))))},
    {.name = "publish", .run = cmd_publish, .arity = 3,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_MAY_REPLICATE |
            CMD_REPLIES_ONLY,
        .channels = CHANNEL_ARGS_FIRST,
        .group = "pubsub", .since = "2.0.0",
        .complexity = "O(N+M) for N subscribers of the channel and M patterns of all clients",
        .summary = "Sends a message to a channel's subscribers.",
        ARGS(ARG("channel", STRING), ARG("message", STRING))},
    {.name = "pubsub", .arity = -2,
        .group = "pubsub", .since = "2.8.0", .complexity = "Depends on the subcommand",
        .summary = "Inspects channels and subscriptions.", .subs = pubsub_rows},
    {.name = "punsubscribe", .run = cmd_punsubscribe, .arity = -1,
        .flags = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_AFTER_COMMIT,
        .group = "pubsub", .since = "2.0.0", .complexity = "O(N) for N patterns",
        .summary = "Unsubscribes from the given patterns, or from all.",
        ARGS(ARG("pattern", PATTERN, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "spublish", .run = cmd_spublish, .arity = 3,
        .flags = CMD_PUBSUB | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NOT_KEYS |
            CMD_MAY_REPLICATE,
        .channels = CHANNEL_ARGS_FIRST,
        .group = "pubsub", .since = "7.0.0", .complexity = "O(N) for N subscribers of the channel",
        .summary = "Sends a message to a shard channel's subscribers.", KEY_AT(1, KEY_NOT_KEY),
        ARGS(ARG("shardchannel", STRING), ARG("message", STRING))},
    {.name = "ssubscribe", .run = cmd_ssubscribe, .arity = -2,
        .flags = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_NOT_KEYS |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_AFTER_COMMIT, .channels = CHANNEL_ARGS_ALL,
        .group = "pubsub", .since = "7.0.0", .complexity = "O(N) for N shard channels",
        .summary = "Subscribes to shard channels.", KEYS_RANGE(1, -1, 1, KEY_NOT_KEY),
        ARGS(ARG("shardchannel", STRING, .flags = ARG_MULTIPLE))},
    {.name = "subscribe", .run = cmd_subscribe, .arity = -2,
        .flags = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_AFTER_COMMIT, .channels = CHANNEL_ARGS_ALL,
        .group = "pubsub", .since = "2.0.0", .complexity = "O(N) for N channels",
        .summary = "Subscribes to channels.",
        ARGS(ARG("channel", STRING, .flags = ARG_MULTIPLE))},
    {.name = "sunsubscribe", .run = cmd_sunsubscribe, .arity = -1,
        .flags = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_NOT_KEYS |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_AFTER_COMMIT,
        .group = "pubsub", .since = "7.0.0", .complexity = "O(N) for N shard channels",
        .summary = "Unsubscribes from the given shard channels, or from all.",
        KEYS_RANGE(1, -1, 1, KEY_NOT_KEY),
        ARGS(ARG("shardchannel", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "unsubscribe", .run = cmd_unsubscribe, .arity = -1,
        .flags = CMD_PUBSUB | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_AFTER_COMMIT,
        .group = "pubsub", .since = "2.0.0", .complexity = "O(N) for N channels",
        .summary = "Unsubscribes from the given channels, or from all.",
        ARGS(ARG("channel", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {0},
};
