/* rows_array.c - commands on arrays.
 *
 * Facts are those that Redis 8.8 tells with COMMAND INFO and COMMAND DOCS; the sentences are our own.
 */
#include "runtime/call/command_table.h"
#include "types/array/cmd_array.h"
#include "types/common/touches.h"

/* clang-format off */
#define ARRAY .acl = ACL_ARRAY, .group = "array", .since = "8.8.0"
#define READS(more) .flags = CMD_READONLY | (more), KEY_AT(1, KEY_RO | KEY_ACCESS), ARRAY
#define UPDATES(more) .flags = CMD_WRITE | (more), KEY_AT(1, KEY_RW | KEY_UPDATE), ARRAY
#define DELETES(more) .flags = CMD_WRITE | (more), KEY_AT(1, KEY_RW | KEY_DELETE), ARRAY
#define RANGE ARG("start", INTEGER), ARG("end", INTEGER)
#define VALUES ARG("value", STRING, .flags = ARG_MULTIPLE)
#define WITH_TEXT(name, token, text) ARG(name, BLOCK, ARGS(TOKEN(name, token), ARG(text, STRING)))

const struct command_row command_rows_array[] = {
    {.name = "arcount", .run = cmd_arcount, .arity = 2, READS(CMD_FAST | CMD_COPY_OK),
        .complexity = "O(1)", .summary = "Returns how many elements an array has.",
        ARGS(ARG("key", KEY))},
    {.name = "ardel", .run = cmd_ardel, .arity = -3, DELETES(CMD_FAST),
        .complexity = "O(log N) for each index",
        .summary = "Deletes elements of an array without moving the others.",
        ARGS(ARG("key", KEY), ARG("index", INTEGER, .flags = ARG_MULTIPLE))},
    {.name = "ardelrange", .run = cmd_ardelrange, .arity = -4, DELETES(0),
        .complexity = "O(log N) for each range; memory is freed in the background",
        .summary = "Empties ranges of an array.",
        ARGS(ARG("key", KEY), ARG("range", BLOCK, .flags = ARG_MULTIPLE, ARGS(RANGE)))},
    {.name = "arget", .run = cmd_arget, .arity = 3, READS(CMD_FAST | CMD_COPY_OK),
        .complexity = "O(log N)", .summary = "Returns one element of an array.",
        ARGS(ARG("key", KEY), ARG("index", INTEGER))},
    {.name = "argetrange", .run = cmd_argetrange, .arity = 4, READS(0),
        .complexity = "O(log N + M) for M indexes",
        .summary = "Returns a range of an array, with a null for each empty index.",
        ARGS(ARG("key", KEY), RANGE)},
    {.name = "argrep", .run = cmd_argrep, .arity = -6, READS(0),
        .complexity = "O(log N + M) for M bytes in the range, for each predicate",
        .summary = "Finds elements of an array by text, substring, glob or regular expression.",
        ARGS(ARG("key", KEY), ARG("start", STRING), ARG("end", STRING),
            ARG("predicate", ONEOF, .flags = ARG_MULTIPLE, ARGS(
                WITH_TEXT("exact", "EXACT", "string"), WITH_TEXT("match", "MATCH", "string"),
                WITH_TEXT("glob", "GLOB", "pattern"), WITH_TEXT("re", "RE", "pattern"))),
            ARG("options", ONEOF, .flags = ARG_OPTIONAL | ARG_MULTIPLE, ARGS(
                TOKEN("and", "AND"), TOKEN("or", "OR"), ARG("limit", INTEGER, .token = "LIMIT"),
                TOKEN("withvalues", "WITHVALUES"), TOKEN("nocase", "NOCASE"))))},
    {.name = "arinfo", .run = cmd_arinfo, .arity = -2, READS(0),
        .complexity = "O(log N); with FULL O(N)",
        .summary = "Describes an array's size, cursor and layout in memory.",
        ARGS(ARG("key", KEY), TOKEN("full", "FULL", .flags = ARG_OPTIONAL))},
    {.name = "arinsert", .run = cmd_arinsert, .arity = -3, UPDATES(CMD_DENYOOM | CMD_FAST),
        .complexity = "O(log N + M) for M values",
        .summary = "Sets elements at an array's cursor, and advances it.",
        ARGS(ARG("key", KEY), VALUES)},
    {.name = "arlastitems", .run = cmd_arlastitems, .arity = -3, READS(0),
        .complexity = "O(log N + M) for M indexes",
        .summary = "Returns what lies before an array's cursor, wrapping around at index 0.",
        ARGS(ARG("key", KEY), ARG("count", INTEGER), TOKEN("rev", "REV", .flags = ARG_OPTIONAL))},
    {.name = "arlen", .run = cmd_arlen, .arity = 2, READS(CMD_FAST | CMD_COPY_OK),
        .complexity = "O(log N)", .summary = "Returns an array's highest index plus one.",
        ARGS(ARG("key", KEY))},
    {.name = "armget", .run = cmd_armget, .arity = -3, READS(CMD_FAST),
        .complexity = "O(log N) for each index", .summary = "Returns several elements of an array.",
        ARGS(ARG("key", KEY), ARG("index", INTEGER, .flags = ARG_MULTIPLE))},
    {.name = "armset", .run = cmd_armset, .arity = -4, UPDATES(CMD_DENYOOM | CMD_FAST),
        .complexity = "O(log N) for each index",
        .summary = "Sets elements of an array, each at its own index.",
        ARGS(ARG("key", KEY), ARG("data", BLOCK, .flags = ARG_MULTIPLE,
            ARGS(ARG("index", INTEGER), ARG("value", STRING))))},
    {.name = "arnext", .run = cmd_arnext, .arity = 2, READS(CMD_FAST | CMD_COPY_OK),
        .complexity = "O(1)", .summary = "Returns an array's cursor.", ARGS(ARG("key", KEY))},
    {.name = "arop", .run = cmd_arop, .arity = -5, READS(0),
        .complexity = "O(log N + M) for M elements in the range; with USED O(log N)",
        .summary = "Computes a sum, an extreme, a bitwise result or a count over an array's range.",
        ARGS(ARG("key", KEY), RANGE, ARG("operation", ONEOF, ARGS(
            TOKEN("sum", "SUM"), TOKEN("min", "MIN"), TOKEN("max", "MAX"), TOKEN("and", "AND"),
            TOKEN("or", "OR"), TOKEN("xor", "XOR"), WITH_TEXT("match", "MATCH", "value"),
            TOKEN("used", "USED"))))},
    {.name = "arring", .run = cmd_arring, .arity = -4, UPDATES(CMD_DENYOOM),
        .touches = cmd_arring_touches, .stores = stores_alone,
        .complexity = "O(log N + M) for M values; O(N + M) if the size changes",
        .summary = "Like ARINSERT, but wraps around at a size and overwrites the oldest elements.",
        ARGS(ARG("key", KEY), ARG("size", INTEGER), VALUES)},
    {.name = "arscan", .run = cmd_arscan, .arity = -4, READS(0),
        .complexity = "O(log N + M) for M elements returned",
        .summary = "Returns the elements in a range of an array, with their indexes.",
        ARGS(ARG("key", KEY), RANGE,
            ARG("limit", INTEGER, .flags = ARG_OPTIONAL, .token = "LIMIT"))},
    {.name = "arseek", .run = cmd_arseek, .arity = 3, UPDATES(CMD_FAST),
        .complexity = "O(1)", .summary = "Moves an array's cursor.",
        ARGS(ARG("key", KEY), ARG("index", INTEGER))},
    {.name = "arset", .run = cmd_arset, .arity = -4, UPDATES(CMD_DENYOOM | CMD_FAST),
        .complexity = "O(log N + M) for M values",
        .summary = "Sets consecutive elements of an array.",
        ARGS(ARG("key", KEY), ARG("index", INTEGER), VALUES)},
    {0},
};
/* clang-format on */
