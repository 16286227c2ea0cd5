/* rows_hash.c - commands on hashes.
 *
 * Facts are those that Redis 7.0.15 tells with COMMAND INFO and COMMAND DOCS, of newer commands 8.0.6; the sentences are our own. A row
 * without .run waits for its function and does not exist for clients. How rows are written: call/command_row.h.
 */
#include <stddef.h>

#include "types/common/cmd_rows.h"
#include "types/common/touches.h"
#include "runtime/call/command_table.h"

#define FIELDS                                                                                     \
    ARG("fields", BLOCK, .token = "FIELDS",                                                        \
        ARGS(ARG("numfields", INTEGER), ARG("field", STRING, .flags = ARG_MULTIPLE)))
#define CONDITION                                                                                  \
    ARG("condition", ONEOF, .flags = ARG_OPTIONAL,                                                 \
        ARGS(TOKEN("nx", "NX"), TOKEN("xx", "XX"), TOKEN("gt", "GT"), TOKEN("lt", "LT")))
#define EXPIRATION(last)                                                                           \
    ARG("expiration", ONEOF, .flags = ARG_OPTIONAL,                                                \
        ARGS(ARG("seconds", INTEGER, .token = "EX"), ARG("milliseconds", INTEGER, .token = "PX"),  \
            ARG("unix-time-seconds", UNIX_TIME, .token = "EXAT"),                                  \
            ARG("unix-time-milliseconds", UNIX_TIME, .token = "PXAT"), last))
/* The commands that give fields an expiry, those that tell it, and what else has to do with it. */
#define EXPIRES(name_, function, time, type, summary_)                                             \
    {.name = (name_), .run = (function), .arity = -6, .flags = CMD_WRITE | CMD_FAST,               \
        .acl = ACL_HASH, .group = "hash", .since = "7.4.0", .complexity = "O(N) for N fields",     \
        .summary = (summary_), KEY_AT(1, KEY_RW | KEY_UPDATE),                                     \
        ARGS(ARG("key", KEY), ARG(time, type), CONDITION, FIELDS)}
#define TELLS(name_, function, summary_, ...)                                                      \
    {.name = (name_), .run = (function), .arity = -5,                                              \
        .flags = CMD_READONLY | CMD_FAST | CMD_COPY_OK, .acl = ACL_HASH, .group = "hash",          \
        .since = "7.4.0", .complexity = "O(N) for N fields", .summary = (summary_),                \
        KEY_AT(1, KEY_RO | KEY_ACCESS), __VA_ARGS__ ARGS(ARG("key", KEY), FIELDS)}
#define CHANGES(name_, function, since_, summary_, key)                                            \
    {.name = (name_), .run = (function), .arity = -5, .flags = CMD_WRITE | CMD_FAST,               \
        .acl = ACL_HASH, .group = "hash", .since = (since_), .complexity = "O(N) for N fields",    \
        .summary = (summary_), KEY_AT(1, key), ARGS(ARG("key", KEY), FIELDS)}

const struct command_row command_rows_hash[] = {
    {.name = "hdel", .run = cmd_hdel, .arity = -3, .member = 2, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields",
        .summary = "Removes fields from a hash.", KEY_AT(1, KEY_RW | KEY_DELETE),
        HISTORY({"2.4.0", "Several fields"}),
        ARGS(ARG("key", KEY), ARG("field", STRING, .flags = ARG_MULTIPLE))},
    {.name = "hexists", .run = cmd_hexists, .arity = 3, .member = 2, .flags = CMD_READONLY | CMD_FAST | CMD_COPY_OK,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
        .summary = "Returns whether a hash has a field.", KEY_AT(1, KEY_RO),
        ARGS(ARG("key", KEY), ARG("field", STRING))},
    EXPIRES("hexpire", cmd_hexpire, "seconds", INTEGER,
        "Sets the time to live of hash fields in seconds."),
    EXPIRES("hexpireat", cmd_hexpireat, "unix-time-seconds", UNIX_TIME,
        "Sets the expiry of hash fields as a Unix time in seconds."),
    TELLS("hexpiretime", cmd_hexpiretime, "Returns the expiry of hash fields as a Unix time in seconds."),
    {.name = "hget", .run = cmd_hget, .arity = 3, .member = 2, .flags = CMD_READONLY | CMD_FAST | CMD_COPY_OK,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
        .summary = "Returns the value of a field.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("field", STRING))},
    {.name = "hgetall", .run = cmd_hgetall, .arity = 2, .flags = CMD_READONLY | CMD_COPY_OK, .touches = touches_keys,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields in the hash",
        .summary = "Returns all fields of a hash with their values.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        TIPS("nondeterministic_output_order"),
        ARGS(ARG("key", KEY))},
    CHANGES("hgetdel", cmd_hgetdel, "8.0.0", "Returns the values of fields and removes them.",
        KEY_RW | KEY_ACCESS | KEY_DELETE),
    {.name = "hgetex", .run = cmd_hgetex, .arity = -5, .flags = CMD_WRITE | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "8.0.0", .complexity = "O(N) for N fields",
        .summary = "Returns the values of fields and sets or removes their expiry.",
        KEY_AT(1, KEY_RW | KEY_ACCESS | KEY_UPDATE,
            .notes = "Writes although it only reads the values: the expiry may change"),
        ARGS(ARG("key", KEY), EXPIRATION(TOKEN("persist", "PERSIST")), FIELDS)},
    {.name = "hincrby", .run = cmd_hincrby, .arity = 4, .member = 2, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
        .summary = "Adds a number to the integer in a field.", KEY_AT(1, KEY_RW | KEY_ACCESS | KEY_UPDATE),
        ARGS(ARG("key", KEY), ARG("field", STRING), ARG("increment", INTEGER))},
    {.name = "hincrbyfloat", .run = cmd_hincrbyfloat, .arity = 4, .member = 2, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "2.6.0", .complexity = "O(1)",
        .summary = "Adds a floating-point number to the number in a field.",
        KEY_AT(1, KEY_RW | KEY_ACCESS | KEY_UPDATE),
        ARGS(ARG("key", KEY), ARG("field", STRING), ARG("increment", DOUBLE))},
    {.name = "hkeys", .run = cmd_hkeys, .arity = 2, .flags = CMD_READONLY | CMD_COPY_OK, .touches = touches_keys,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields in the hash",
        .summary = "Returns the names of all fields of a hash.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        TIPS("nondeterministic_output_order"),
        ARGS(ARG("key", KEY))},
    {.name = "hlen", .run = cmd_hlen, .arity = 2, .flags = CMD_READONLY | CMD_FAST | CMD_COPY_OK,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
        .summary = "Returns the number of fields of a hash.", KEY_AT(1, KEY_RO),
        ARGS(ARG("key", KEY))},
    {.name = "hmget", .run = cmd_hmget, .arity = -3, .member = 2, .flags = CMD_READONLY | CMD_FAST | CMD_COPY_OK,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields asked for",
        .summary = "Returns the values of several fields.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("field", STRING, .flags = ARG_MULTIPLE))},
    {.name = "hmset", .run = cmd_hmset, .arity = -4, .member = 2, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields set",
        .summary = "Sets several fields of a hash.", KEY_AT(1, KEY_RW | KEY_UPDATE),
        DEPRECATED("4.0.0", "`HSET` with several fields and values"),
        ARGS(
            ARG("key", KEY),
            ARG("field_value", BLOCK, .flags = ARG_MULTIPLE, ARGS(ARG("field", STRING), ARG("value", STRING))))},
    CHANGES("hpersist", cmd_hpersist, "7.4.0", "Removes the expiry of hash fields.",
        KEY_RW | KEY_UPDATE),
    EXPIRES("hpexpire", cmd_hpexpire, "milliseconds", INTEGER,
        "Sets the time to live of hash fields in milliseconds."),
    EXPIRES("hpexpireat", cmd_hpexpireat, "unix-time-milliseconds", UNIX_TIME,
        "Sets the expiry of hash fields as a Unix time in milliseconds."),
    TELLS("hpexpiretime", cmd_hpexpiretime, "Returns the expiry of hash fields as a Unix time in milliseconds."),
    TELLS("hpttl", cmd_hpttl, "Returns the time to live of hash fields in milliseconds.",
        TIPS("nondeterministic_output"),),
    {.name = "hrandfield", .run = cmd_hrandfield, .arity = -2, .flags = CMD_READONLY | CMD_COPY_OK, .touches = touches_count,
        .acl = ACL_HASH, .group = "hash", .since = "6.2.0", .complexity = "O(N) for N fields returned",
        .summary = "Returns fields of a hash chosen at random.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        TIPS("nondeterministic_output"),
        ARGS(
            ARG("key", KEY),
            ARG("options", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER), TOKEN("withvalues", "WITHVALUES", .flags = ARG_OPTIONAL))))},
    {.name = "hscan", .run = cmd_hscan, .arity = -3, .flags = CMD_READONLY | CMD_COPY_OK, .touches = touches_scan,
        .acl = ACL_HASH, .group = "hash", .since = "2.8.0",
        .complexity = "O(1) a call, O(N) for iterating over all N fields",
        .summary = "Iterates over the fields of a hash with a cursor.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        TIPS("nondeterministic_output"),
        ARGS(
            ARG("key", KEY), ARG("cursor", INTEGER), ARG("pattern", PATTERN, .flags = ARG_OPTIONAL, .token = "MATCH"),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"),
            TOKEN("novalues", "NOVALUES", .flags = ARG_OPTIONAL, .since = "7.4.0"))},
    {.name = "hset", .run = cmd_hset, .arity = -4, .member = 2, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields set",
        .summary = "Sets fields of a hash.", KEY_AT(1, KEY_RW | KEY_UPDATE),
        HISTORY({"4.0.0", "Several fields and values"}),
        ARGS(
            ARG("key", KEY),
            ARG("field_value", BLOCK, .flags = ARG_MULTIPLE, ARGS(ARG("field", STRING), ARG("value", STRING))))},
    {.name = "hsetex", .run = cmd_hsetex, .arity = -6,
        .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST, .acl = ACL_HASH, .group = "hash",
        .since = "8.0.0", .complexity = "O(N) for N fields set",
        .summary = "Sets fields of a hash, and when they expire.",
        KEY_AT(1, KEY_RW | KEY_UPDATE),
        ARGS(ARG("key", KEY),
            ARG("condition", ONEOF, .flags = ARG_OPTIONAL,
                ARGS(TOKEN("fnx", "FNX"), TOKEN("fxx", "FXX"))),
            EXPIRATION(TOKEN("keepttl", "KEEPTTL")),
            ARG("fields", BLOCK, .token = "FIELDS",
                ARGS(ARG("numfields", INTEGER),
                    ARG("data", BLOCK, .flags = ARG_MULTIPLE,
                        ARGS(ARG("field", STRING), ARG("value", STRING))))))},
    {.name = "hsetnx", .run = cmd_hsetnx, .arity = 4, .member = 2, .flags = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(1)",
        .summary = "Sets a field that the hash does not have yet.", KEY_AT(1, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("field", STRING), ARG("value", STRING))},
    {.name = "hstrlen", .run = cmd_hstrlen, .arity = 3, .member = 2, .flags = CMD_READONLY | CMD_FAST | CMD_COPY_OK,
        .acl = ACL_HASH, .group = "hash", .since = "3.2.0", .complexity = "O(1)",
        .summary = "Returns the length of the value of a field.", KEY_AT(1, KEY_RO),
        ARGS(ARG("key", KEY), ARG("field", STRING))},
    TELLS("httl", cmd_httl, "Returns the time to live of hash fields in seconds.",
        TIPS("nondeterministic_output"),),
    {.name = "hvals", .run = cmd_hvals, .arity = 2, .flags = CMD_READONLY | CMD_COPY_OK, .touches = touches_keys,
        .acl = ACL_HASH, .group = "hash", .since = "2.0.0", .complexity = "O(N) for N fields in the hash",
        .summary = "Returns the values of all fields of a hash.", KEY_AT(1, KEY_RO | KEY_ACCESS),
        TIPS("nondeterministic_output_order"),
        ARGS(ARG("key", KEY))},
    {0},
};
