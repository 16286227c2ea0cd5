/* rows_stream.c - commands on streams.
 *
 * Facts are those that Redis 7.0.15 tells with COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. A row whose .run is NULL waits for its function and does not exist for clients. How rows are
 * written: call/command_row.h.
 */
#include <stddef.h>

#include "types/common/cmd_rows.h"
#include "types/stream/cmd_stream.h"
#include "types/common/touches.h"
#include "runtime/call/command_keys.h"
#include "runtime/call/command_table.h"

/* clang-format off */
static const struct command_row xgroup_rows[] = {
    {.name = "xgroup|create", .run = cmd_xgroup_create, .arity = -5,
        .flags = CMD_WRITE | CMD_DENYOOM,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Creates a group.", KEY_AT(2, KEY_RW | KEY_INSERT),
        HISTORY({"7.0.0", "ENTRIESREAD"}),
        ARGS(
            ARG("key", KEY), ARG("groupname", STRING),
            ARG("id", ONEOF, ARGS(ARG("id", STRING), TOKEN("new_id", "$"))),
            TOKEN("mkstream", "MKSTREAM", .flags = ARG_OPTIONAL),
            ARG("entries_read", INTEGER, .flags = ARG_OPTIONAL, .token = "ENTRIESREAD"))},
    {.name = "xgroup|createconsumer", .run = cmd_xgroup_createconsumer, .arity = 5,
        .flags = CMD_WRITE | CMD_DENYOOM,
        .acl = ACL_STREAM, .group = "stream", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Adds a consumer to a group.", KEY_AT(2, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("groupname", STRING), ARG("consumername", STRING))},
    {.name = "xgroup|delconsumer", .run = cmd_xgroup_delconsumer, .arity = 5, .flags = CMD_WRITE,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Removes a consumer with its pending entries from a group.",
        KEY_AT(2, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("groupname", STRING), ARG("consumername", STRING))},
    {.name = "xgroup|destroy", .run = cmd_xgroup_destroy, .arity = 4, .flags = CMD_WRITE,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(N) for N pending entries", .summary = "Removes a group.",
        KEY_AT(2, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("groupname", STRING))},
    {.name = "xgroup|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {.name = "xgroup|setid", .run = cmd_xgroup_setid, .arity = -5, .flags = CMD_WRITE,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Sets the last delivered ID of a group.", KEY_AT(2, KEY_RW | KEY_UPDATE),
        HISTORY({"7.0.0", "ENTRIESREAD"}),
        ARGS(
            ARG("key", KEY), ARG("groupname", STRING),
            ARG("id", ONEOF, ARGS(ARG("id", STRING), TOKEN("new_id", "$"))),
            ARG("entries_read", INTEGER, .flags = ARG_OPTIONAL, .token = "ENTRIESREAD"))},
    {0},
};

static const struct command_row xinfo_rows[] = {
    {.name = "xinfo|consumers", .run = cmd_xinfo_consumers, .arity = 4, .flags = CMD_READONLY,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the consumers of a group.", KEY_AT(2, KEY_RO | KEY_ACCESS),
        TIPS("nondeterministic_output"),
        ARGS(ARG("key", KEY), ARG("groupname", STRING))},
    {.name = "xinfo|groups", .run = cmd_xinfo_groups, .arity = 3, .flags = CMD_READONLY,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the groups of a stream.", KEY_AT(2, KEY_RO | KEY_ACCESS),
        HISTORY({"7.0.0", "The entries-read and lag fields"}),
        ARGS(ARG("key", KEY))},
    {.name = "xinfo|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {.name = "xinfo|stream", .run = cmd_xinfo_stream, .arity = -3, .flags = CMD_READONLY,
        .touches = touches_later,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(N) for the N nodes of the stream",
        .summary = "Describes a stream.", KEY_AT(2, KEY_RO | KEY_ACCESS), HISTORY(
            {"6.0.0", "FULL"}, {"7.0.0", "Counts of entries added and read, the lag, more ids"}),
        ARGS(
            ARG("key", KEY), ARG("full", BLOCK, .flags = ARG_OPTIONAL, .token = "FULL", ARGS(
                ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"))))},
    {0},
};

/* Arguments that several commands take. */
#define REFERENCES(version)                                                                        \
    ARG("references", ONEOF, .flags = ARG_OPTIONAL, .since = (version),                            \
        ARGS(TOKEN("keepref", "KEEPREF"), TOKEN("delref", "DELREF"), TOKEN("acked", "ACKED")))
#define IDS                                                                                        \
    ARG("ids", BLOCK, .token = "IDS",                                                              \
        ARGS(ARG("numids", INTEGER), ARG("id", STRING, .flags = ARG_MULTIPLE)))
#define SHARE                                                                                      \
    ARG("maxcount", INTEGER, .flags = ARG_OPTIONAL, .token = "MAXCOUNT", .since = "8.10.0"),       \
        ARG("maxsize", INTEGER, .flags = ARG_OPTIONAL, .token = "MAXSIZE", .since = "8.10.0")

const struct command_row command_rows_stream[] = {
    {.name = "xack", .run = cmd_xack, .arity = -4, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N) for each id, with N pending entries",
        .summary = "Acknowledges pending entries of a group.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(ARG("key", KEY), ARG("group", STRING), ARG("id", STRING, .flags = ARG_MULTIPLE))},
    {.name = "xackdel", .run = cmd_xackdel, .arity = -6, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "8.2.0",
        .complexity = "O(log N) for each id, with N pending entries",
        .summary = "Acknowledges entries for a group, and removes them from the stream.",
        KEY_AT(1, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("group", STRING), REFERENCES("8.2.0"), IDS)},
    {.name = "xadd", .run = cmd_xadd, .arity = -5, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(1); trimming takes O(N) for the N entries removed",
        .summary = "Appends an entry to a stream.",
        KEY_AT(1, KEY_RW | KEY_UPDATE, .notes = "Appends, and may trim"),
        TIPS("nondeterministic_output"),
        HISTORY({"6.2.0", "NOMKSTREAM, MINID and LIMIT"}, {"7.0.0", "Ids of the form <ms>-*"},
            {"8.2.0", "KEEPREF, DELREF and ACKED"}, {"8.6.0", "IDMP and IDMPAUTO"}),
        ARGS(
            ARG("key", KEY),
            TOKEN("nomkstream", "NOMKSTREAM", .flags = ARG_OPTIONAL, .since = "6.2.0"),
            REFERENCES("8.2.0"),
            ARG("idempotent", ONEOF, .flags = ARG_OPTIONAL, .since = "8.6.0", ARGS(
                ARG("idmp", BLOCK, .token = "IDMP", ARGS(ARG("pid", STRING), ARG("iid", STRING))),
                ARG("idmpauto", STRING, .token = "IDMPAUTO"))),
            ARG("trim", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("strategy", ONEOF, ARGS(
                    TOKEN("maxlen", "MAXLEN"), TOKEN("minid", "MINID", .since = "6.2.0"))),
                ARG("operator", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                    TOKEN("equal", "="), TOKEN("approximately", "~"))),
                ARG("threshold", STRING),
                ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "LIMIT", .since = "6.2.0"))),
            ARG("id_or_auto", ONEOF, ARGS(TOKEN("auto_id", "*"), ARG("id", STRING))),
            ARG("field_value", BLOCK, .flags = ARG_MULTIPLE, ARGS(
                ARG("field", STRING), ARG("value", STRING))))},
    {.name = "xautoclaim", .run = cmd_xautoclaim, .arity = -6, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "6.2.0",
        .complexity = "O(log N) for each entry looked at, with N pending entries",
        .summary = "Transfers idle pending entries to another consumer.",
        KEY_AT(1, KEY_RW | KEY_DELETE), TIPS("nondeterministic_output"),
        HISTORY({"7.0.0", "IDs of pending entries that were deleted from the stream"}),
        ARGS(
            ARG("key", KEY), ARG("group", STRING), ARG("consumer", STRING),
            ARG("min-idle-time", STRING), ARG("start", STRING),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"),
            TOKEN("justid", "JUSTID", .flags = ARG_OPTIONAL))},
    {.name = "xcfgset", .run = cmd_xcfgset, .arity = -2, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "8.6.0",
        .complexity = "O(1), or O(N) for N ids of producers that are forgotten",
        .summary = "Sets how long a stream keeps idempotent IDs, and how many.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(
            ARG("key", KEY),
            ARG("idmp-duration", INTEGER, .flags = ARG_OPTIONAL, .token = "IDMP-DURATION"),
            ARG("idmp-maxsize", INTEGER, .flags = ARG_OPTIONAL, .token = "IDMP-MAXSIZE"))},
    {.name = "xclaim", .run = cmd_xclaim, .arity = -6, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N) for each id, with N pending entries",
        .summary = "Transfers pending entries to another consumer.", KEY_AT(1, KEY_RW | KEY_UPDATE),
        TIPS("nondeterministic_output"),
        ARGS(
            ARG("key", KEY), ARG("group", STRING), ARG("consumer", STRING),
            ARG("min-idle-time", STRING), ARG("id", STRING, .flags = ARG_MULTIPLE),
            ARG("ms", INTEGER, .flags = ARG_OPTIONAL, .token = "IDLE"),
            ARG("unix-time-milliseconds", UNIX_TIME, .flags = ARG_OPTIONAL, .token = "TIME"),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "RETRYCOUNT"),
            TOKEN("force", "FORCE", .flags = ARG_OPTIONAL),
            TOKEN("justid", "JUSTID", .flags = ARG_OPTIONAL),
            ARG("id", STRING, .flags = ARG_OPTIONAL, .token = "LASTID"))},
    {.name = "xdel", .run = cmd_xdel, .arity = -3, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N) for each id, in a stream of N entries",
        .summary = "Removes entries from a stream by their ids.", KEY_AT(1, KEY_RW | KEY_DELETE),
        ARGS(ARG("key", KEY), ARG("id", STRING, .flags = ARG_MULTIPLE))},
    {.name = "xdelex", .run = cmd_xdelex, .arity = -5, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "8.2.0",
        .complexity = "O(log N) for each id, in a stream of N entries",
        .summary = "Removes entries, with regard to the groups that have them pending.",
        KEY_AT(1, KEY_RW | KEY_DELETE), ARGS(ARG("key", KEY), REFERENCES("8.2.0"), IDS)},
    {.name = "xgroup", .arity = -2,
        .group = "stream", .since = "5.0.0", .complexity = "Depends on the subcommand",
        .summary = "Creates, changes and removes groups of consumers.", .subs = xgroup_rows},
    {.name = "xidmprecord", .run = cmd_xidmprecord, .arity = 5,
        .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "8.8.0", .complexity = "O(log N)",
        .summary = "Records the entry of an idempotent ID, for replicas and the append-only file.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(
            ARG("key", KEY), ARG("pid", STRING), ARG("iid", STRING), ARG("stream-id", STRING))},
    {.name = "xinfo", .arity = -2,
        .group = "stream", .since = "5.0.0", .complexity = "Depends on the subcommand",
        .summary = "Describes streams, their groups and consumers.", .subs = xinfo_rows},
    {.name = "xlen", .run = cmd_xlen, .arity = 2, .flags = CMD_READONLY | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Returns the number of entries of a stream.", KEY_AT(1, KEY_RO),
        ARGS(ARG("key", KEY))},
    {.name = "xnack", .run = cmd_xnack, .arity = -7, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "8.8.0",
        .complexity = "O(log N) for each id, with N pending entries",
        .summary = "Releases pending entries so that other consumers can claim them at once.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(
            ARG("key", KEY), ARG("group", STRING),
            ARG("mode", ONEOF, ARGS(
                TOKEN("silent", "SILENT"), TOKEN("fail", "FAIL"), TOKEN("fatal", "FATAL"))),
            IDS,
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "RETRYCOUNT"),
            TOKEN("force", "FORCE", .flags = ARG_OPTIONAL))},
    {.name = "xpending", .run = cmd_xpending, .arity = -3, .flags = CMD_READONLY,
        .touches = touches_later,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N + M) for M entries looked at, with N pending",
        .summary = "Returns a group's delivered but unacknowledged entries.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), TIPS("nondeterministic_output"),
        HISTORY({"6.2.0", "IDLE and exclusive ranges"}),
        ARGS(
            ARG("key", KEY), ARG("group", STRING),
            ARG("filters", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("min-idle-time", INTEGER, .flags = ARG_OPTIONAL, .token = "IDLE",
                    .since = "6.2.0"),
                ARG("start", STRING), ARG("end", STRING), ARG("count", INTEGER),
                ARG("consumer", STRING, .flags = ARG_OPTIONAL))))},
    {.name = "xrange", .run = cmd_xrange, .arity = -4, .flags = CMD_READONLY, .touches = touches_later,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N + M) for M entries of a stream of N",
        .summary = "Returns the entries with ids in a range.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        HISTORY({"6.2.0", "Exclusive bounds"}),
        ARGS(
            ARG("key", KEY), ARG("start", STRING), ARG("end", STRING),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"))},
    {.name = "xread", .run = cmd_xread, .arity = -4,
        .flags = CMD_READONLY | CMD_BLOCKING | CMD_MOVABLE_KEYS,
        .find_keys = command_keys_xread,
        .touches = touches_later, .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N + M) for M entries of each stream of N",
        .summary = "Returns the entries after given ids of streams; waits if asked to.",
        KEY_SPECS(0, 0, 0,
            {.flags = KEY_RO | KEY_ACCESS, .begin = KEY_BEGIN_KEYWORD,
                .keyword = "STREAMS", .index = 1, .find = KEY_FIND_RANGE, .last = -1,
                .step = 1, .limit = 2}),
        HISTORY(
            {"7.4.0", "The id `+` stands for the newest entry"}, {"8.10.0", "MAXCOUNT and MAXSIZE"}),
        ARGS(
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"), SHARE,
            ARG("milliseconds", INTEGER, .flags = ARG_OPTIONAL, .token = "BLOCK"),
            ARG("streams", BLOCK, .token = "STREAMS", ARGS(
                ARG("key", KEY, .flags = ARG_MULTIPLE),
                ARG("id", STRING, .flags = ARG_MULTIPLE))))},
    {.name = "xreadgroup", .run = cmd_xreadgroup, .arity = -7,
        .flags = CMD_WRITE | CMD_BLOCKING | CMD_MOVABLE_KEYS, .find_keys = command_keys_xread,
        .touches = touches_later, .stores = stores_delivered, .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N + M) for M entries of each stream of N",
        .summary = "Delivers new entries to a consumer, or returns what it has pending.",
        KEY_SPECS(0, 0, 0,
            {.flags = KEY_RO | KEY_ACCESS, .begin = KEY_BEGIN_KEYWORD,
                .keyword = "STREAMS", .index = 4, .find = KEY_FIND_RANGE, .last = -1,
                .step = 1, .limit = 2}),
        HISTORY({"8.4.0", "CLAIM"}, {"8.10.0", "MAXCOUNT and MAXSIZE"}),
        ARGS(
            ARG("group_consumer", BLOCK, .token = "GROUP", ARGS(
                ARG("group", STRING), ARG("consumer", STRING))),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"), SHARE,
            ARG("milliseconds", INTEGER, .flags = ARG_OPTIONAL, .token = "BLOCK"),
            ARG("min-idle-time", INTEGER, .flags = ARG_OPTIONAL, .token = "CLAIM",
                .since = "8.4.0"),
            TOKEN("noack", "NOACK", .flags = ARG_OPTIONAL),
            ARG("streams", BLOCK, .token = "STREAMS", ARGS(
                ARG("key", KEY, .flags = ARG_MULTIPLE),
                ARG("id", STRING, .flags = ARG_MULTIPLE))))},
    {.name = "xrevrange", .run = cmd_xrevrange, .arity = -4, .flags = CMD_READONLY, .touches = touches_later,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N + M) for M entries of a stream of N",
        .summary = "Returns the entries with ids in a range, the greatest id first.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), HISTORY({"6.2.0", "Exclusive bounds"}),
        ARGS(
            ARG("key", KEY), ARG("end", STRING), ARG("start", STRING),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"))},
    {.name = "xsetid", .run = cmd_xsetid, .arity = -3, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Sets the last ID of a stream, for replicas and the append-only file.",
        KEY_AT(1, KEY_RW | KEY_UPDATE), HISTORY({"7.0.0", "ENTRIESADDED and MAXDELETEDID"}),
        ARGS(
            ARG("key", KEY), ARG("last-id", STRING),
            ARG("entries_added", INTEGER, .flags = ARG_OPTIONAL, .token = "ENTRIESADDED",
                .since = "7.0.0"),
            ARG("max_deleted_entry_id", STRING, .flags = ARG_OPTIONAL, .token = "MAXDELETEDID",
                .since = "7.0.0"))},
    {.name = "xtrim", .run = cmd_xtrim, .arity = -4, .flags = CMD_WRITE,
        .acl = ACL_STREAM, .group = "stream", .since = "5.0.0",
        .complexity = "O(log N), and O(M) later for the M entries removed",
        .summary = "Removes the oldest entries of a stream.", KEY_AT(1, KEY_RW | KEY_DELETE),
        TIPS("nondeterministic_output"),
        HISTORY({"6.2.0", "MINID and LIMIT"}, {"8.2.0", "KEEPREF, DELREF and ACKED"}),
        ARGS(
            ARG("key", KEY), ARG("trim", BLOCK, ARGS(
                ARG("strategy", ONEOF, ARGS(
                    TOKEN("maxlen", "MAXLEN"), TOKEN("minid", "MINID", .since = "6.2.0"))),
                ARG("operator", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                    TOKEN("equal", "="), TOKEN("approximately", "~"))),
                ARG("threshold", STRING),
                ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "LIMIT",
                    .since = "6.2.0"))),
            REFERENCES("8.2.0"))},
    {0},
};
