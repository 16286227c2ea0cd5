/* rows_connection.c - commands about the connection.
 *
 * Facts are those that Redis 7.0.15 tells with COMMAND INFO and COMMAND DOCS; the sentences are our own. A row
 * without .run waits for its function and does not exist for clients. How rows are written: server/command_row.h.
 */
#include <stddef.h>

#include "runtime/clients/cmd_client.h"
#include "runtime/clients/cmd_self.h"
#include "runtime/clients/cmd_tracking.h"
#include "types/common/cmd_rows.h"
#include "command/cmd_trace.h"
#include "runtime/server/command_table.h"

static const struct command_row client_rows[] = {
    {.name = "client|caching", .run = cmd_client_caching, .arity = 3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.0.0", .complexity = "O(1)",
        .summary = "Chooses whether the keys of the next command are tracked.",
        ARGS(ARG("mode", ONEOF, ARGS(TOKEN("yes", "YES"), TOKEN("no", "NO"))))},
    {.name = "client|getname", .run = cmd_client_getname, .arity = 2, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "2.6.9", .complexity = "O(1)",
        .summary = "Answers the name of this connection."},
    {.name = "client|getredir", .run = cmd_client_getredir, .arity = 2, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.0.0", .complexity = "O(1)",
        .summary = "Answers to which client this one's invalidations go."},
    {.name = "client|help", .run = cmd_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the subcommands."},
    {.name = "client|id", .run = cmd_client_id, .arity = 2, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Answers the number of this connection, unique over all workers."},
    {.name = "client|info", .run = cmd_client_info, .arity = 2, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Answers the line of this connection in CLIENT LIST.", TIPS("nondeterministic_output")},
    {.name = "client|kill", .run = cmd_client_kill, .arity = -3,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "2.4.0", .complexity = "O(N) for N connections",
        .summary = "Closes connections.",
        HISTORY({"2.8.12", "Filters by name and value"}, {"2.8.12", "ID"}, {"3.2.0", "TYPE master"},
            {"5.0.0", "TYPE replica, which was slave before"}, {"6.2.0", "LADDR"}, {"7.4.0", "MAXAGE"}, {"8.1.0", "Several ids"},
            {"9.0.0", "NAME, IDLE, FLAGS, LIB-NAME, LIB-VER, DB, CAPA and IP; NOT- before most words"}),
        ARGS(
            ARG("filter", ONEOF, ARGS(
                ARG("ip:port", STRING, .deprecated_since = "2.8.12"),
                ARG("new-format", ONEOF, .flags = ARG_MULTIPLE, ARGS(
                    ARG("client-id", INTEGER, .flags = ARG_OPTIONAL, .token = "ID", .since = "2.8.12"),
                    ARG("normal_master_slave_pubsub", ONEOF, .flags = ARG_OPTIONAL, .token = "TYPE", .since = "2.8.12", ARGS(
                        TOKEN("normal", "NORMAL"), TOKEN("master", "MASTER", .since = "3.2.0"),
                        TOKEN("slave", "SLAVE"), TOKEN("replica", "REPLICA", .since = "5.0.0"),
                        TOKEN("pubsub", "PUBSUB"))),
                    ARG("username", STRING, .flags = ARG_OPTIONAL, .token = "USER"),
                    ARG("ip:port", STRING, .flags = ARG_OPTIONAL, .token = "ADDR"),
                    ARG("ip:port", STRING, .flags = ARG_OPTIONAL, .token = "LADDR", .since = "6.2.0"),
                    ARG("yes/no", STRING, .flags = ARG_OPTIONAL, .token = "SKIPME"),
                    ARG("maxage", INTEGER, .flags = ARG_OPTIONAL, .token = "MAXAGE", .since = "7.4.0"),
                    ARG("name", STRING, .flags = ARG_OPTIONAL, .token = "NAME", .since = "9.0.0"),
                    ARG("idle", INTEGER, .flags = ARG_OPTIONAL, .token = "IDLE", .since = "9.0.0"),
                    ARG("flags", STRING, .flags = ARG_OPTIONAL, .token = "FLAGS", .since = "9.0.0"),
                    ARG("lib-name", STRING, .flags = ARG_OPTIONAL, .token = "LIB-NAME", .since = "9.0.0"),
                    ARG("lib-ver", STRING, .flags = ARG_OPTIONAL, .token = "LIB-VER", .since = "9.0.0"),
                    ARG("db", INTEGER, .flags = ARG_OPTIONAL, .token = "DB", .since = "9.0.0"),
                    ARG("capa", STRING, .flags = ARG_OPTIONAL, .token = "CAPA", .since = "9.0.0"),
                    ARG("ip", STRING, .flags = ARG_OPTIONAL, .token = "IP", .since = "9.0.0"))))))},
    {.name = "client|list", .run = cmd_client_list, .arity = -2,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .only_asks = true,
        .acl = ACL_CONNECTION, .group = "connection", .since = "2.4.0", .complexity = "O(N) for N connections",
        .summary = "Lists the connections of all workers.", TIPS("nondeterministic_output"),
        HISTORY({"2.8.12", "Field id"}, {"5.0.0", "TYPE"}, {"6.0.0", "Field user"},
            {"6.2.0", "ID, and the fields argv-mem, tot-mem, laddr and redir"},
            {"7.0.0", "Fields resp, multi-mem, rbs and rbp"}, {"7.0.3", "Field ssub"},
            {"9.0.0", "The filters of CLIENT KILL"}),
        ARGS(
            ARG("normal_master_replica_pubsub", ONEOF, .flags = ARG_OPTIONAL, .token = "TYPE", .since = "5.0.0", ARGS(
                TOKEN("normal", "NORMAL"), TOKEN("master", "MASTER"), TOKEN("replica", "REPLICA"),
                TOKEN("pubsub", "PUBSUB"))),
            ARG("id", BLOCK, .flags = ARG_OPTIONAL, .token = "ID", .since = "6.2.0", ARGS(
                ARG("client-id", INTEGER, .flags = ARG_MULTIPLE))))},
    {.name = "client|no-evict", .run = cmd_client_no_evict, .arity = 3,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Spares this connection when the memory of clients is short.",
        ARGS(ARG("enabled", ONEOF, ARGS(TOKEN("on", "ON"), TOKEN("off", "OFF"))))},
    {.name = "client|pause", .run = cmd_client_pause, .arity = -3,
        .flags = CMD_LOGGED | CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "2.9.50", .complexity = "O(1)",
        .summary = "Holds back the commands of all clients for some milliseconds, or only their writes.",
        HISTORY({"6.2.0", "WRITE and ALL"}),
        ARGS(
            ARG("timeout", INTEGER),
            ARG("mode", ONEOF, .flags = ARG_OPTIONAL, .since = "6.2.0", ARGS(
                TOKEN("write", "WRITE"), TOKEN("all", "ALL"))))},
    {.name = "client|reply", .run = cmd_client_reply, .arity = 3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "3.2.0", .complexity = "O(1)",
        .summary = "Chooses whether this connection gets replies.",
        ARGS(ARG("on_off_skip", ONEOF, ARGS(TOKEN("on", "ON"), TOKEN("off", "OFF"), TOKEN("skip", "SKIP"))))},
    {.name = "client|setname", .run = cmd_client_setname, .arity = 3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "2.6.9", .complexity = "O(1)",
        .summary = "Gives this connection a name.",
        ARGS(ARG("connection-name", STRING))},
    {.name = "client|tracking", .run = cmd_client_tracking, .arity = -3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .in_multi = IN_MULTI_BEHIND,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.0.0", .complexity = "O(1); some options cost more",
        .summary = "Tracks the keys that this connection reads.",
        ARGS(
            ARG("status", ONEOF, ARGS(TOKEN("on", "ON"), TOKEN("off", "OFF"))),
            ARG("client-id", INTEGER, .flags = ARG_OPTIONAL, .token = "REDIRECT"),
            ARG("prefix", STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE | ARG_MULTIPLE_TOKEN, .token = "PREFIX"),
            TOKEN("bcast", "BCAST", .flags = ARG_OPTIONAL), TOKEN("optin", "OPTIN", .flags = ARG_OPTIONAL),
            TOKEN("optout", "OPTOUT", .flags = ARG_OPTIONAL), TOKEN("noloop", "NOLOOP", .flags = ARG_OPTIONAL))},
    {.name = "client|trackinginfo", .run = cmd_client_trackinginfo, .arity = 2, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Answers how this connection's keys are tracked."},
    {.name = "client|unblock", .run = cmd_client_unblock, .arity = -3,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "5.0.0", .complexity = "O(log N) for N connections",
        .summary = "Wakes a client that waits in a blocking command.",
        ARGS(
            ARG("client-id", INTEGER),
            ARG("timeout_error", ONEOF, .flags = ARG_OPTIONAL, ARGS(
                TOKEN("timeout", "TIMEOUT"), TOKEN("error", "ERROR"))))},
    {.name = "client|unpause", .run = cmd_client_unpause, .arity = 2,
        .flags = CMD_LOGGED | CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.2.0", .complexity = "O(N) for N paused clients",
        .summary = "Ends CLIENT PAUSE at once."},
    {0},
};

/* Redis 7.0 has none of these. Those without `since` are our own: COMMAND and HELP leave them out. */
static const struct command_row client_own_rows[] = {
    {.name = "client|capa", .run = cmd_client_capa, .arity = -3,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_ALLOW_BUSY,
        .acl = ACL_CONNECTION, .group = "connection", .since = "8.0.0", .complexity = "O(1)", .like = "client|setname",
        .summary = "Tells the server what the client can do: with redirect, a replica sends it to its master.",
        ARGS(ARG("capability", STRING, .flags = ARG_MULTIPLE))},
    {.name = "client|no-touch", .run = cmd_client_no_touch, .arity = 3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "7.2.0", .complexity = "O(1)", .like = "client|setname",
        .summary = "Leaves the access clocks of keys that this connection reads as they are.",
        ARGS(ARG("enabled", ONEOF, ARGS(TOKEN("on", "ON"), TOKEN("off", "OFF"))))},
    {.name = "client|setinfo", .run = cmd_client_setinfo, .arity = 4, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .since = "7.2.0", .complexity = "O(1)", .like = "client|setname",
        .summary = "Tells which library the client uses.",
        ARGS(ARG("attr", ONEOF, ARGS(ARG("libname", STRING, .token = "LIB-NAME"), ARG("libver", STRING, .token = "LIB-VER"))))},
    {.name = "client|trace", .run = cmd_client_trace, .arity = -3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .complexity = "O(1)", .like = "client|setname",
        .summary = "Tells to which trace requests belong."},
    {.name = "client|write-quorum", .run = cmd_client_write_quorum, .arity = 3, .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .acl = ACL_CONNECTION, .group = "connection", .complexity = "O(1)", .like = "client|setname",
        .summary = "Chooses how many servers must have a write before this connection is told of it.",
        ARGS(ARG("servers", INTEGER))},
    {0},
};

const struct command_row command_rows_connection[] = {
    {.name = "auth", .run = cmd_auth, .arity = -2,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NO_AUTH | CMD_ALLOW_BUSY,
        .acl = ACL_CONNECTION, .group = "connection", .since = "1.0.0",
        .complexity = "O(N) for N passwords of the user",
        .summary = "Logs the connection in.",
        HISTORY({"6.0.0", "A user's name beside the password"}),
        ARGS(ARG("username", STRING, .flags = ARG_OPTIONAL, .since = "6.0.0"), ARG("password", STRING))},
    {.name = "client", .arity = -2, .group = "connection", .since = "2.4.0", .complexity = "As the subcommand says",
        .summary = "Connections: their names, list, pausing and closing.", .subs = client_rows,
        .own_subs = client_own_rows},
    {.name = "echo", .run = cmd_echo, .arity = 2,
        .flags = CMD_LOADING | CMD_STALE | CMD_FAST | CMD_SAYS_ONLY,
        .acl = ACL_CONNECTION, .group = "connection", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Answers its argument.",
        ARGS(ARG("message", STRING))},
    {.name = "hello", .run = cmd_hello, .arity = -1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NO_AUTH | CMD_ALLOW_BUSY,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.0.0", .complexity = "O(1)",
        .summary = "Chooses the protocol, logs in and names the connection in one step.",
        HISTORY({"6.2.0", "Without arguments it tells about the connection"}),
        ARGS(
            ARG("arguments", BLOCK, .flags = ARG_OPTIONAL, ARGS(
                ARG("protover", INTEGER),
                ARG("username_password", BLOCK, .flags = ARG_OPTIONAL, .token = "AUTH", ARGS(
                    ARG("username", STRING), ARG("password", STRING))),
                ARG("clientname", STRING, .flags = ARG_OPTIONAL, .token = "SETNAME"))))},
    {.name = "ping", .run = cmd_ping, .arity = -1,
        .flags = CMD_FAST | CMD_WHILE_LISTENING | CMD_TELLS_FAULTS | CMD_SAYS_ONLY,
        .acl = ACL_CONNECTION, .group = "connection", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Answers PONG, or its argument.",
        TIPS("request_policy:all_shards", "response_policy:all_succeeded"),
        ARGS(ARG("message", STRING, .flags = ARG_OPTIONAL))},
    {.name = "quit", .run = cmd_quit, .arity = -1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NO_AUTH | CMD_ALLOW_BUSY |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_NOW,
        .acl = ACL_CONNECTION, .group = "connection", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Closes the connection after the reply."},
    {.name = "reset", .run = cmd_reset, .arity = 1,
        .flags = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_NO_AUTH | CMD_ALLOW_BUSY |
            CMD_WHILE_LISTENING,
        .in_multi = IN_MULTI_NOW,
        .acl = ACL_CONNECTION, .group = "connection", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Puts the connection back to how it began."},
    {.name = "select", .run = cmd_select, .arity = 2, .flags = CMD_LOADING | CMD_STALE | CMD_FAST,
        .acl = ACL_CONNECTION, .group = "connection", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Chooses the database of this connection.",
        ARGS(ARG("index", INTEGER))},
    {0},
};
