/* rows_vector.c - commands on vector sets.
 *
 * Facts are those that Redis 8 tells with COMMAND INFO and COMMAND DOCS, but that Redis puts these commands
 * into no category for users' rights: here they are in @read and @write. The sentences are our own. How rows
 * are written: call/command_row.h.
 */
#include <stddef.h>

#include "types/vector/cmd_vector.h"
#include "types/common/touches.h"
#include "runtime/call/command_table.h"

#define GROUP .group = "module", .since = "8.0.0"
#define KEY_AND_ELEMENT ARG("key", KEY), ARG("element", STRING)

/* clang-format off */
const struct command_row command_rows_vector[] = {
    {.name = "vadd", .run = cmd_vadd, .arity = -5, .flags = CMD_WRITE | CMD_DENYOOM | CMD_READS_FIRST, GROUP,
        .complexity = "O(log(N)) for N elements", .summary = "Adds an element with its vector to a vector set.",
        KEY_AT(1, KEY_RW | KEY_INSERT),
        ARGS(ARG("key", KEY), ARG("dim", INTEGER, .flags = ARG_OPTIONAL, .token = "REDUCE"),
            ARG("format", ONEOF, ARGS(TOKEN("fp32", "FP32"), TOKEN("values", "VALUES"))),
            ARG("vector", STRING), ARG("element", STRING), TOKEN("cas", "CAS", .flags = ARG_OPTIONAL),
            ARG("quant_type", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("noquant", "NOQUANT"), TOKEN("bin", "BIN"), TOKEN("q8", "Q8"))),
            ARG("build-exploration-factor", INTEGER, .flags = ARG_OPTIONAL, .token = "EF"),
            ARG("attributes", STRING, .flags = ARG_OPTIONAL, .token = "SETATTR"),
            ARG("numlinks", INTEGER, .flags = ARG_OPTIONAL, .token = "M"))},
    {.name = "vcard", .run = cmd_vcard, .arity = 2, .flags = CMD_READONLY | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Counts a vector set's elements.", KEY_AT(1, KEY_RO),
        ARGS(ARG("key", KEY))},
    {.name = "vdim", .run = cmd_vdim, .arity = 2, .flags = CMD_READONLY | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Returns how many dimensions a vector set's vectors have.",
        KEY_AT(1, KEY_RO), ARGS(ARG("key", KEY))},
    {.name = "vemb", .run = cmd_vemb, .arity = -3, .flags = CMD_READONLY | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Returns the vector of an element.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(KEY_AND_ELEMENT, TOKEN("raw", "RAW", .flags = ARG_OPTIONAL))},
    {.name = "vgetattr", .run = cmd_vgetattr, .arity = 3, .flags = CMD_READONLY | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Returns the attributes of an element.",
        KEY_AT(1, KEY_RO | KEY_ACCESS), ARGS(KEY_AND_ELEMENT)},
    {.name = "vinfo", .run = cmd_vinfo, .arity = 2, .flags = CMD_READONLY | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Describes a vector set.", KEY_AT(1, KEY_RO),
        ARGS(ARG("key", KEY))},
    {.name = "vismember", .run = cmd_vismember, .arity = 3, .flags = CMD_READONLY, GROUP,
        .complexity = "O(1)", .summary = "Returns whether a vector set has an element.", KEY_AT(1, KEY_RO),
        ARGS(KEY_AND_ELEMENT)},
    {.name = "vlinks", .run = cmd_vlinks, .arity = -3, .flags = CMD_READONLY | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Shows the neighbours that an element is linked with.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(KEY_AND_ELEMENT, TOKEN("withscores", "WITHSCORES", .flags = ARG_OPTIONAL))},
    {.name = "vrandmember", .run = cmd_vrandmember, .arity = -2, .flags = CMD_READONLY, GROUP,
        .touches = touches_count,
        .complexity = "O(N) for N elements that are returned", .summary = "Returns random elements of a vector set.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("count", INTEGER, .flags = ARG_OPTIONAL))},
    {.name = "vrange", .run = cmd_vrange, .arity = -4, .flags = CMD_READONLY, .group = "module",
        .touches = touches_keys,
        .since = "8.4.0", .complexity = "O(N) for N elements of the set",
        .summary = "Returns elements whose names lie between two others, in order.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY), ARG("start", STRING), ARG("end", STRING),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL))},
    {.name = "vrem", .run = cmd_vrem, .arity = 3, .flags = CMD_WRITE, GROUP,
        .complexity = "O(M) for M links of the element", .summary = "Removes an element from a vector set.",
        KEY_AT(1, KEY_RW | KEY_DELETE), ARGS(KEY_AND_ELEMENT)},
    {.name = "vsetattr", .run = cmd_vsetattr, .arity = 4, .flags = CMD_WRITE | CMD_FAST, GROUP,
        .complexity = "O(1)", .summary = "Sets or removes the attributes of an element.",
        KEY_AT(1, KEY_RW | KEY_UPDATE), ARGS(KEY_AND_ELEMENT, ARG("json", STRING))},
    {.name = "vsim", .run = cmd_vsim, .arity = -4, .flags = CMD_READONLY, GROUP,
        .touches = touches_later,
        .complexity = "O(log(N)) for N elements",
        .summary = "Returns the elements whose vectors are nearest to a given vector.",
        KEY_AT(1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY),
            ARG("format", ONEOF, ARGS(TOKEN("ele", "ELE"), TOKEN("fp32", "FP32"), TOKEN("values", "VALUES"))),
            ARG("vector_or_element", STRING), TOKEN("withscores", "WITHSCORES", .flags = ARG_OPTIONAL),
            TOKEN("withattribs", "WITHATTRIBS", .flags = ARG_OPTIONAL),
            ARG("count", INTEGER, .flags = ARG_OPTIONAL, .token = "COUNT"),
            ARG("max_distance", DOUBLE, .flags = ARG_OPTIONAL, .token = "EPSILON"),
            ARG("search-exploration-factor", INTEGER, .flags = ARG_OPTIONAL, .token = "EF"),
            ARG("expression", STRING, .flags = ARG_OPTIONAL, .token = "FILTER"),
            ARG("max-filtering-effort", INTEGER, .flags = ARG_OPTIONAL, .token = "FILTER-EF"),
            TOKEN("truth", "TRUTH", .flags = ARG_OPTIONAL),
            TOKEN("nothread", "NOTHREAD", .flags = ARG_OPTIONAL))},
    {0},
};
