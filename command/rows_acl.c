/* rows_acl.c - ACL's subcommands.
 *
 * Facts are those that Redis 7.0.15 tells with COMMAND INFO and COMMAND DOCS; the sentences are our
 * own. How rows are written: call/command_row.h.
 */
#include "command/cmd_acl.h"
#include "runtime/call/command_table.h"

#define FOR_ALL (CMD_NOSCRIPT | CMD_LOADING | CMD_STALE)
#define FOR_ADMINS (CMD_ADMIN | FOR_ALL)

/* clang-format off */
const struct command_row command_rows_acl[] = {
    {.name = "acl|cat", .run = cmd_acl_cat, .arity = -2, .flags = FOR_ALL,
        .group = "server", .since = "6.0.0",
        .complexity = "O(1), since the categories are fixed",
        .summary = "Lists the categories of commands, or the commands of one.",
        ARGS(ARG("categoryname", STRING, .flags = ARG_OPTIONAL))},
    {.name = "acl|deluser", .run = cmd_acl_deluser, .arity = -3, .flags = CMD_LOGGED | FOR_ADMINS,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N users and their clients",
        .summary = "Removes users, and closes their connections.",
        ARGS(ARG("username", STRING, .flags = ARG_MULTIPLE))},
    {.name = "acl|dryrun", .run = cmd_acl_dryrun, .arity = -4, .flags = FOR_ADMINS,
        .only_asks = true,
        .group = "server",
        .since = "7.0.0", .complexity = "O(1), since nothing is run",
        .summary = "Reports whether a user may run a command, and does not run it.",
        ARGS(ARG("username", STRING), ARG("command", STRING),
            ARG("arg", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "acl|genpass", .run = cmd_acl_genpass, .arity = -2, .flags = FOR_ALL,
        .group = "server",
        .since = "6.0.0", .complexity = "O(1)",
        .summary = "Returns a random password.",
        ARGS(ARG("bits", INTEGER, .flags = ARG_OPTIONAL))},
    {.name = "acl|getuser", .run = cmd_acl_getuser, .arity = 3, .flags = FOR_ADMINS,
        .only_asks = true,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N passwords and rules of the user",
        .summary = "Returns what a user may do.",
        HISTORY({"6.2.0", "Patterns of channels"},
            {"7.0.0", "Selectors; patterns are shown as rules"}),
        ARGS(ARG("username", STRING))},
    {.name = "acl|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .group = "server",
        .since = "6.0.0", .complexity = "O(1)", .summary = "Lists the subcommands."},
    {.name = "acl|list", .run = cmd_acl_list, .arity = 2, .flags = FOR_ADMINS,
        .only_asks = true,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N users",
        .summary = "Lists the users with their rules, as configuration files have them."},
    {.name = "acl|load", .run = cmd_acl_load, .arity = 2, .flags = CMD_LOGGED | FOR_ADMINS,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N users",
        .summary = "Reloads the users from aclfile."},
    {.name = "acl|log", .run = cmd_acl_log, .arity = -2, .flags = FOR_ADMINS,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N entries returned",
        .summary = "Lists recent ACL denials, newest first.",
        ARGS(
            ARG("operation", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                ARG("count", INTEGER), TOKEN("reset", "RESET"))))},
    {.name = "acl|save", .run = cmd_acl_save, .arity = 2, .flags = CMD_LOGGED | FOR_ADMINS,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N users",
        .summary = "Writes the users into the file aclfile."},
    {.name = "acl|setuser", .run = cmd_acl_setuser, .arity = -3, .flags = CMD_LOGGED | FOR_ADMINS,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N rules",
        .summary = "Creates a user or changes its permissions.",
        HISTORY({"6.2.0", "Patterns of channels"},
            {"7.0.0", "Selectors, and keys for reading or writing only"}),
        ARGS(ARG("username", STRING), ARG("rule", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE))},
    {.name = "acl|users", .run = cmd_acl_users, .arity = 2, .flags = FOR_ADMINS,
        .only_asks = true,
        .group = "server",
        .since = "6.0.0", .complexity = "O(N) for N users", .summary = "Lists the users' names."},
    {.name = "acl|whoami", .run = cmd_acl_whoami, .arity = 2, .flags = FOR_ALL,
        .group = "server",
        .since = "6.0.0", .complexity = "O(1)", .summary = "Returns the current user name."},
    {0},
};
