/* rows_scripting.c - the table rows of the commands for scripts and functions.
 *
 * Facts are those that Redis 7.0.15 reports in COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. A row whose .run is NULL waits for its function and does not exist for clients. How rows are
 * written: call/command_row.h.
 */
#include <stddef.h>

#include "runtime/call/command_table.h"
#include "runtime/lua/cmd_script.h"

/* clang-format off */
static const struct command_row function_rows[] = {
    {.name = "function|delete", .run = cmd_function_delete, .arity = 3, .flags = CMD_LOGGED | CMD_WRITE | CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Removes a library.",
        TIPS("request_policy:all_shards", "response_policy:all_succeeded"),
        ARGS(ARG("library-name", STRING))},
    {.name = "function|dump", .run = cmd_function_dump, .arity = 2,
        .flags = CMD_NOSCRIPT | CMD_SEES_MORE,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "O(N) for N functions",
        .summary = "Returns all libraries in serialized form."},
    {.name = "function|flush", .run = cmd_function_flush, .arity = -2, .flags = CMD_LOGGED | CMD_WRITE | CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "O(N) for N functions", .summary = "Removes all libraries.",
        TIPS("request_policy:all_shards", "response_policy:all_succeeded"),
        ARGS(
            ARG("async", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("async", "ASYNC"), TOKEN("sync", "SYNC"))))},
    {.name = "function|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {.name = "function|kill", .run = cmd_function_kill, .arity = 2, .flags = CMD_IRREVERSIBLE | CMD_LOGGED | CMD_NOSCRIPT | CMD_ALLOW_BUSY,
        .ends_script = true,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Stops the function that runs, if it has changed nothing.",
        TIPS("request_policy:all_shards", "response_policy:one_succeeded")},
    {.name = "function|list", .run = cmd_function_list, .arity = -2,
        .flags = CMD_NOSCRIPT | CMD_SEES_MORE,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "O(N) for N functions", .summary = "Lists libraries with their functions.",
        TIPS("nondeterministic_output_order"),
        ARGS(
            ARG("library-name-pattern", STRING, .flags = ARG_OPTIONAL, .token = "LIBRARYNAME"),
            TOKEN("withcode", "WITHCODE", .flags = ARG_OPTIONAL))},
    {.name = "function|load", .run = cmd_function_load, .arity = -3,
        .flags = CMD_LOGGED | CMD_WRITE | CMD_DENYOOM | CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "O(N) for a text of N bytes", .summary = "Loads a library.",
        TIPS("request_policy:all_shards", "response_policy:all_succeeded"),
        ARGS(TOKEN("replace", "REPLACE", .flags = ARG_OPTIONAL), ARG("function-code", STRING))},
    {.name = "function|restore", .run = cmd_function_restore, .arity = -3,
        .flags = CMD_LOGGED | CMD_WRITE | CMD_DENYOOM | CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "O(N) for N functions", .summary = "Loads a FUNCTION DUMP payload.",
        TIPS("request_policy:all_shards", "response_policy:all_succeeded"),
        ARGS(
            ARG("serialized-value", STRING), ARG("policy", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("flush", "FLUSH"), TOKEN("append", "APPEND"), TOKEN("replace", "REPLACE"))))},
    {.name = "function|stats", .run = cmd_function_stats, .arity = 2, .flags = CMD_NOSCRIPT | CMD_ALLOW_BUSY,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Returns the running function and library statistics.",
        TIPS("nondeterministic_output", "request_policy:all_shards", "response_policy:special")},
    {0},
};

static const struct command_row script_rows[] = {
    {.name = "script|debug", .run = cmd_script_debug, .arity = 3, .flags = CMD_IRREVERSIBLE | CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "3.2.0", .complexity = "O(1)",
        .summary = "Switches the debugger for scripts on or off.",
        ARGS(
            ARG("mode", ONEOF, ARGS(
                TOKEN("yes", "YES"), TOKEN("sync", "SYNC"), TOKEN("no", "NO"))))},
    {.name = "script|exists", .run = cmd_script_exists, .arity = -3, .flags = CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "2.6.0",
        .complexity = "O(N) for N scripts asked for", .summary = "Shows which scripts are loaded.",
        TIPS("request_policy:all_shards", "response_policy:agg_logical_and"),
        ARGS(ARG("sha1", STRING, .flags = ARG_MULTIPLE))},
    {.name = "script|flush", .run = cmd_script_flush, .arity = -2, .flags = CMD_LOGGED | CMD_NOSCRIPT,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "2.6.0",
        .complexity = "O(N) for N scripts", .summary = "Removes all loaded scripts.",
        TIPS("request_policy:all_nodes", "response_policy:all_succeeded"),
        HISTORY({"6.2.0", "ASYNC and SYNC"}),
        ARGS(
            ARG("async", ONEOF, .flags = ARG_OPTIONAL, .since = "6.2.0", ARGS(
                TOKEN("async", "ASYNC"), TOKEN("sync", "SYNC"))))},
    {.name = "script|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {.name = "script|kill", .run = cmd_script_kill, .arity = 2, .flags = CMD_IRREVERSIBLE | CMD_LOGGED | CMD_NOSCRIPT | CMD_ALLOW_BUSY,
        .ends_script = true,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "2.6.0", .complexity = "O(1)",
        .summary = "Stops the script that runs, if it has changed nothing.",
        TIPS("request_policy:all_shards", "response_policy:one_succeeded")},
    {.name = "script|load", .run = cmd_script_load, .arity = 3, .flags = CMD_NOSCRIPT | CMD_STALE,
        .remains = cmd_script_load, /* else only this worker would know the text */
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "2.6.0",
        .complexity = "O(N) for a text of N bytes", .summary = "Loads a script without running it.",
        TIPS("request_policy:all_nodes", "response_policy:all_succeeded"),
        ARGS(ARG("script", STRING))},
    {0},
};

/* Redis has none of these: COMMAND and HELP leave them out, and docs/ describes them. */
static const struct command_row script_own_rows[] = {
    {.name = "script|show", .run = cmd_script_show, .arity = 3, .flags = CMD_NOSCRIPT | CMD_STALE,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "8.0.0", .like = "script|exists",
        .complexity = "O(N) for a text of N bytes", .summary = "Returns the source of a script.",
        ARGS(ARG("sha1", STRING))},
    {0},
};

const struct command_row command_rows_scripting[] = {
    {.name = "eval", .run = cmd_eval, .arity = -3, .first_named = 3, .remains = cmd_eval_remains,
        .flags = CMD_NOSCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_IN_TX | CMD_NO_MANDATORY_KEYS |
            CMD_MOVABLE_KEYS | CMD_MAY_REPLICATE,
        .declared = cmd_eval_declared,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "2.6.0",
        .complexity = "Depends on the script", .summary = "Runs a Lua script.",
        KEY_SPECS(0, 0, 0,
            KEYS_COUNTED(2, KEY_RW | KEY_ACCESS | KEY_UPDATE,
                .notes = "Assumed to be read and written: it depends on the script")),
        ARGS(
            ARG("script", STRING), ARG("numkeys", INTEGER),
            ARG("key", KEY, .flags = ARG_OPTIONAL | ARG_MULTIPLE),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "eval_ro", .run = cmd_eval_ro, .arity = -3, .first_named = 3, .remains = cmd_eval_remains,
        .flags = CMD_READONLY | CMD_NOSCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_IN_TX |
            CMD_NO_MANDATORY_KEYS | CMD_MOVABLE_KEYS,
        .declared = cmd_eval_declared,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "Depends on the script", .summary = "Runs a Lua script that changes nothing.",
        KEY_SPECS(0, 0, 0,
            KEYS_COUNTED(2, KEY_RO | KEY_ACCESS, .notes = "Assumed to be read by the script")),
        ARGS(
            ARG("script", STRING), ARG("numkeys", INTEGER),
            ARG("key", KEY, .flags = ARG_OPTIONAL | ARG_MULTIPLE),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "evalsha", .run = cmd_evalsha, .arity = -3, .first_named = 3,
        .flags = CMD_NOSCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_IN_TX | CMD_NO_MANDATORY_KEYS |
            CMD_MOVABLE_KEYS | CMD_MAY_REPLICATE,
        .declared = cmd_evalsha_declared,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "2.6.0",
        .complexity = "Depends on the script",
        .summary = "Runs a loaded Lua script, named by its SHA1.",
        KEY_SPECS(0, 0, 0, KEYS_COUNTED(2, KEY_RW | KEY_ACCESS | KEY_UPDATE)),
        ARGS(
            ARG("sha1", STRING), ARG("numkeys", INTEGER),
            ARG("key", KEY, .flags = ARG_OPTIONAL | ARG_MULTIPLE),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "evalsha_ro", .run = cmd_evalsha_ro, .arity = -3, .first_named = 3,
        .flags = CMD_READONLY | CMD_NOSCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_IN_TX |
            CMD_NO_MANDATORY_KEYS | CMD_MOVABLE_KEYS,
        .declared = cmd_evalsha_declared,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "Depends on the script",
        .summary = "Runs a loaded Lua script that changes nothing, named by its SHA1.",
        KEY_SPECS(0, 0, 0, KEYS_COUNTED(2, KEY_RO | KEY_ACCESS)),
        ARGS(
            ARG("sha1", STRING), ARG("numkeys", INTEGER),
            ARG("key", KEY, .flags = ARG_OPTIONAL | ARG_MULTIPLE),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "fcall", .run = cmd_fcall, .arity = -3, .first_named = 3,
        .flags = CMD_NOSCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_IN_TX | CMD_NO_MANDATORY_KEYS |
            CMD_MOVABLE_KEYS | CMD_MAY_REPLICATE,
        .declared = cmd_fcall_declared,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "Depends on the function", .summary = "Calls a function of a library.",
        KEY_SPECS(0, 0, 0,
            KEYS_COUNTED(2, KEY_RW | KEY_ACCESS | KEY_UPDATE,
                .notes = "Assumed to be read and written: it depends on the script")),
        ARGS(
            ARG("function", STRING), ARG("numkeys", INTEGER),
            ARG("key", KEY, .flags = ARG_OPTIONAL | ARG_MULTIPLE),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "fcall_ro", .run = cmd_fcall_ro, .arity = -3, .first_named = 3,
        .flags = CMD_READONLY | CMD_NOSCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_IN_TX |
            CMD_NO_MANDATORY_KEYS | CMD_MOVABLE_KEYS,
        .declared = cmd_fcall_declared,
        .acl = ACL_SCRIPTING, .group = "scripting", .since = "7.0.0",
        .complexity = "Depends on the function",
        .summary = "Calls a function of a library that changes nothing.",
        KEY_SPECS(0, 0, 0,
            KEYS_COUNTED(2, KEY_RO | KEY_ACCESS, .notes = "Assumed to be read by the script")),
        ARGS(
            ARG("function", STRING), ARG("numkeys", INTEGER),
            ARG("key", KEY, .flags = ARG_OPTIONAL | ARG_MULTIPLE),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "function", .arity = -2,
        .group = "scripting", .since = "7.0.0", .complexity = "Depends on the subcommand",
        .summary = "Loads, lists and removes libraries of functions.", .subs = function_rows},
    {.name = "script", .arity = -2,
        .group = "scripting", .since = "2.6.0", .complexity = "Depends on the subcommand",
        .summary = "Manages Lua scripts.", .subs = script_rows, .own_subs = script_own_rows},
    {0},
};
