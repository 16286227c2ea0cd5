/* rows_json.c - commands on JSON documents.
 *
 * Facts are those that Redis 8 tells with COMMAND INFO and COMMAND DOCS; the sentences are our own. How
 * rows are written: call/command_row.h.
 */
#include <stddef.h>

#include "types/json/cmd_json.h"
#include "types/common/touches.h"
#include "runtime/call/command_table.h"

#define JSON_ROW(name_, run_, arity_, flags_, since_, cost_, says_)                                \
    .name = "json." name_, .run = run_, .arity = arity_, .flags = flags_, .acl = ACL_JSON,         \
    .group = "json", .since = since_, .complexity = cost_, .summary = says_,                       \
    .touches = touches_later, .stores = stores_alone
#define CHANGES CMD_WRITE
#define GROWS CMD_WRITE | CMD_DENYOOM
#define READS CMD_READONLY | CMD_COPY_OK
#define BY_PATH "O(N) for N values that the path leads to"
#define KEY_READ KEY_AT(1, KEY_RO | KEY_ACCESS)
#define KEY_CHANGED KEY_AT(1, KEY_RW | KEY_ACCESS | KEY_UPDATE)
#define PATH ARG("path", STRING)
#define MAYBE_PATH ARG("path", STRING, .flags = ARG_OPTIONAL)
#define FORMAT(text_)                                                                              \
    ARG("format", ONEOF, .flags = ARG_OPTIONAL, .token = "FORMAT",                                 \
        ARGS(text_, TOKEN("expand1", "EXPAND1"), TOKEN("expand", "EXPAND")))
#define VALUE_FORMAT                                                                               \
    ARG("format", ONEOF, .flags = ARG_OPTIONAL, .token = "FORMAT",                                 \
        ARGS(TOKEN("string", "STRING"), TOKEN("json", "JSON")))
#define VALUES ARG("value", STRING, .flags = ARG_MULTIPLE)

static const struct command_row json_debug[] = {
    {.name = "json.debug|help",
        .run = cmd_json_debug_help,
        .arity = 2,
        .flags = CMD_LOADING | CMD_STALE,
        .acl = ACL_JSON,
        .group = "json",
        .since = "1.0.0",
        .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {JSON_ROW("debug|memory", cmd_json_debug_memory, -3, CMD_READONLY, "1.0.0",
         "O(N) for N tokens of the values", "Returns the memory usage of values in bytes."),
        KEY_AT(2, KEY_RO | KEY_ACCESS), ARGS(ARG("key", KEY), MAYBE_PATH)},
    {0},
};

/* clang-format off */
const struct command_row command_rows_json[] = {
    {JSON_ROW("arrappend", cmd_json_arrappend, -4, GROWS, "1.0.0", BY_PATH,
        "Appends values to arrays."), KEY_CHANGED, ARGS(ARG("key", KEY), PATH, VALUES)},
    {JSON_ROW("arrindex", cmd_json_arrindex, -4, READS, "1.0.0", "O(N) for N elements",
        "Finds a value in arrays."), KEY_READ,
        ARGS(ARG("key", KEY), PATH, ARG("value", STRING),
            ARG("range", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("start", INTEGER), ARG("stop", INTEGER, .flags = ARG_OPTIONAL))))},
    {JSON_ROW("arrinsert", cmd_json_arrinsert, -5, GROWS, "1.0.0", BY_PATH,
        "Inserts values into arrays."), KEY_CHANGED,
        ARGS(ARG("key", KEY), PATH, ARG("index", INTEGER), VALUES)},
    {JSON_ROW("arrlen", cmd_json_arrlen, -2, READS, "1.0.0", BY_PATH,
        "Returns how many elements arrays have."), KEY_READ, ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("arrpop", cmd_json_arrpop, -2, CHANGES, "1.0.0", BY_PATH,
        "Removes an element of arrays and returns it."), KEY_CHANGED,
        ARGS(ARG("key", KEY),
            FORMAT(TOKEN("strings", "STRINGS")),
            ARG("place", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                PATH, ARG("index", INTEGER, .flags = ARG_OPTIONAL))))},
    {JSON_ROW("arrtrim", cmd_json_arrtrim, 5, CHANGES, "1.0.0", BY_PATH,
        "Trims arrays to a range."), KEY_CHANGED,
        ARGS(ARG("key", KEY), PATH, ARG("start", INTEGER), ARG("stop", INTEGER))},
    {JSON_ROW("clear", cmd_json_clear, -2, CHANGES, "2.0.0", BY_PATH,
        "Empties arrays and objects and sets numbers to 0."), KEY_CHANGED,
        ARGS(ARG("key", KEY), MAYBE_PATH)},
    {.name = "json.debug", .arity = -2, .acl = ACL_JSON, .group = "json", .since = "1.0.0",
        .complexity = "Depends on the subcommand", .summary = "A container for debugging commands.",
        .subs = json_debug},
    {JSON_ROW("del", cmd_json_del, -2, CHANGES, "1.0.0", BY_PATH, "Removes values."), KEY_CHANGED,
        ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("forget", cmd_json_del, -2, CHANGES, "1.0.0", BY_PATH, "Removes values."), KEY_CHANGED,
        ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("get", cmd_json_get, -2, READS, "1.0.0", BY_PATH, "Returns values as JSON."), KEY_READ,
        ARGS(ARG("key", KEY),
            ARG("indent", STRING, .flags = ARG_OPTIONAL, .token = "INDENT"),
            ARG("newline", STRING, .flags = ARG_OPTIONAL, .token = "NEWLINE"),
            ARG("space", STRING, .flags = ARG_OPTIONAL, .token = "SPACE"),
            FORMAT(TOKEN("string", "STRING")),
            ARG("path", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {JSON_ROW("merge", cmd_json_merge, -4, GROWS, "2.6.0", "O(M+N) for the patch and what it meets",
        "Merges values with a patch (RFC 7396)."), KEY_CHANGED,
        ARGS(ARG("key", KEY), PATH, ARG("value", STRING), VALUE_FORMAT)},
    {JSON_ROW("mget", cmd_json_mget, -3, CMD_READONLY, "1.0.0", "O(N) for N keys and values",
        "Returns the values at a path in several documents."),
        KEYS_RANGE(1, -2, 1, KEY_RO | KEY_ACCESS),
        ARGS(ARG("key", KEY, .flags = ARG_MULTIPLE), PATH)},
    {JSON_ROW("mset", cmd_json_mset, -4, GROWS, "2.6.0", "O(N) for N keys and values",
        "Sets values in several documents."), KEYS_RANGE(1, -1, 3, KEY_RW | KEY_UPDATE | KEY_INSERT),
        ARGS(ARG("triplet", BLOCK, .flags = ARG_MULTIPLE, ARGS(
            ARG("key", KEY), PATH, ARG("value", STRING))))},
    {JSON_ROW("numincrby", cmd_json_numincrby, 4, CHANGES, "1.0.0", BY_PATH, "Adds to numbers."),
        KEY_CHANGED, ARGS(ARG("key", KEY), PATH, ARG("value", DOUBLE))},
    {JSON_ROW("nummultby", cmd_json_nummultby, 4, CHANGES, "1.0.0", BY_PATH, "Multiplies numbers."),
        KEY_CHANGED, ARGS(ARG("key", KEY), PATH, ARG("value", DOUBLE))},
    {JSON_ROW("numpowby", cmd_json_numpowby, 4, CHANGES, "1.0.0", BY_PATH,
        "Raises numbers to a power."), KEY_CHANGED,
        ARGS(ARG("key", KEY), PATH, ARG("value", DOUBLE))},
    {JSON_ROW("objkeys", cmd_json_objkeys, -2, READS, "1.0.0", BY_PATH,
        "Returns the names of objects' members."), KEY_READ, ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("objlen", cmd_json_objlen, -2, READS, "1.0.0", BY_PATH,
        "Returns how many members objects have."), KEY_READ, ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("resp", cmd_json_resp, -2, READS, "1.0.0", BY_PATH,
        "Returns values in the protocol's own types."), KEY_READ, ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("set", cmd_json_set, -4, GROWS, "1.0.0", "O(M+N) for the old and the new value",
        "Sets values, or a whole document."), KEY_AT(1, KEY_RW | KEY_UPDATE | KEY_INSERT),
        ARGS(ARG("key", KEY), PATH, ARG("value", STRING),
            ARG("condition", ONEOF, .flags = ARG_OPTIONAL, ARGS(TOKEN("nx", "NX"), TOKEN("xx", "XX"))),
            VALUE_FORMAT,
            ARG("fpha", ONEOF, .flags = ARG_OPTIONAL, .token = "FPHA",
                ARGS(TOKEN("fp16", "FP16"), TOKEN("bf16", "BF16"), TOKEN("fp32", "FP32"),
                    TOKEN("fp64", "FP64"))))},
    {JSON_ROW("strappend", cmd_json_strappend, -3, GROWS, "1.0.0", BY_PATH, "Appends to strings."),
        KEY_CHANGED, ARGS(ARG("key", KEY), MAYBE_PATH, ARG("value", STRING))},
    {JSON_ROW("strlen", cmd_json_strlen, -2, READS, "1.0.0", BY_PATH,
        "Returns how many bytes strings have."), KEY_READ, ARGS(ARG("key", KEY), MAYBE_PATH)},
    {JSON_ROW("toggle", cmd_json_toggle, 3, CHANGES, "2.0.0", BY_PATH,
        "Toggles boolean values."), KEY_CHANGED, ARGS(ARG("key", KEY), PATH)},
    {JSON_ROW("type", cmd_json_type, -2, READS, "1.0.0", BY_PATH, "Returns the types of values."),
        KEY_READ, ARGS(ARG("key", KEY), MAYBE_PATH)},
    {0},
};
