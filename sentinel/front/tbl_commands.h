/* tbl_commands.h - the table of commands; included by commands.c.
 *
 *     ROW(name, subcommand, words, flags, categories besides those that follow from the flags,
 *         function, arguments, sentence)
 */
#define QUIET (NOSCRIPT | LOADING | STALE)
#define MANAGES (ADMIN | QUIET)

ROW("acl", NULL, -2, 0, 0, NULL, "", "Manages users and their permissions")
ROW("acl", "cat", -2, QUIET, 0, cmd_acl_cat, "[<category>]",
    "Lists command categories, or the commands in one")
ROW("acl", "deluser", -3, MANAGES, 0, cmd_acl_deluser, "<username> [<username> ...]",
    "Deletes users and closes their connections")
ROW("acl", "dryrun", -4, MANAGES, 0, cmd_acl_dryrun, "<username> <command> [<arg> ...]",
    "Checks whether a user may run a command")
ROW("acl", "genpass", -2, QUIET, 0, cmd_acl_genpass, "[<bits>]", "Generates a random password")
ROW("acl", "getuser", 3, MANAGES, 0, cmd_acl_getuser, "<username>", "Shows a user's permissions")
ROW("acl", "help", 2, LOADING | STALE, 0, command_help, "", "Shows this help")
ROW("acl", "list", 2, MANAGES, 0, cmd_acl_list, "", "Lists all users in configuration file format")
ROW("acl", "load", 2, MANAGES, 0, cmd_acl_load, "", "Reads the aclfile again")
ROW("acl", "log", -2, MANAGES, 0, cmd_acl_log, "[<count> | RESET]",
    "Lists recently denied commands and logins")
ROW("acl", "save", 2, MANAGES, 0, cmd_acl_save, "", "Writes the users into the aclfile")
ROW("acl", "setuser", -3, MANAGES, 0, cmd_acl_setuser, "<username> <rule> [<rule> ...]",
    "Creates or changes a user")
ROW("acl", "users", 2, MANAGES, 0, cmd_acl_users, "", "Names of all users")
ROW("acl", "whoami", 2, QUIET, 0, cmd_acl_whoami, "", "Shows this connection's user")
ROW("auth", NULL, -2, QUIET | FAST | NO_AUTH | ALLOW_BUSY, CONNECTION, cmd_auth,
    "[<username>] <password>", "Logs in")
ROW("client", NULL, -2, 0, 0, NULL, "", "Connections")
ROW("client", "getname", 2, QUIET, CONNECTION, cmd_client_getname, "", "This connection's name")
ROW("client", "help", 2, LOADING | STALE, CONNECTION, command_help, "", "Shows this help")
ROW("client", "id", 2, QUIET, CONNECTION, cmd_client_id, "", "This connection's ID")
ROW("client", "info", 2, QUIET, CONNECTION, cmd_client_info, "",
    "This connection as CLIENT LIST shows it")
ROW("client", "kill", -3, MANAGES, CONNECTION, cmd_client_kill, "<ip:port> | <option> <value> ...",
    "Closes connections: by ID, ADDR, LADDR, TYPE, USER; SKIPME no: this one too")
ROW("client", "list", -2, MANAGES, CONNECTION, cmd_client_list, "[TYPE <type>] [ID <id> ...]",
    "All connections")
ROW("client", "setinfo", 4, QUIET, CONNECTION, cmd_client_setinfo, "LIB-NAME|LIB-VER <value>",
    "Accepts the name or version of the client's library")
ROW("client", "setname", 3, QUIET, CONNECTION, cmd_client_setname, "<name>",
    "Names this connection")
ROW("command", NULL, -1, LOADING | STALE, CONNECTION, cmd_command, "", "Commands of this sentinel")
ROW("command", "count", 2, LOADING | STALE, CONNECTION, cmd_command_count, "",
    "How many commands there are")
ROW("command", "docs", -2, LOADING | STALE, CONNECTION, cmd_command_docs, "[<command> ...]",
    "Shows the documentation of commands")
ROW("command", "help", 2, LOADING | STALE, CONNECTION, command_help, "", "Shows this help")
ROW("command", "info", -2, LOADING | STALE, CONNECTION, cmd_command_info, "[<command> ...]",
    "Arguments and flags of commands")
ROW("command", "list", -2, LOADING | STALE, CONNECTION, cmd_command_list, "",
    "Names of all commands")
ROW("hello", NULL, -1, QUIET | FAST | NO_AUTH | ALLOW_BUSY, CONNECTION, cmd_hello,
    "[<protover> [AUTH <username> <password>] [SETNAME <name>]]", "Chooses the protocol")
ROW("info", NULL, -1, LOADING | STALE, DANGEROUS, cmd_info, "[<section> ...]",
    "Shows the status of this sentinel and its groups")
ROW("ping", NULL, -1, FAST, CONNECTION, cmd_ping, "[<message>]", "Answers PONG")
ROW("psubscribe", NULL, -2, PUBSUB | QUIET, 0, cmd_psubscribe, "<pattern> [<pattern> ...]",
    "Subscribes to events that match a pattern")
ROW("publish", NULL, 3, PUBSUB | LOADING | STALE | FAST, 0, cmd_publish, "<channel> <message>",
    "Accepts hello messages from other sentinels")
ROW("punsubscribe", NULL, -1, PUBSUB | QUIET, 0, cmd_punsubscribe, "[<pattern> ...]",
    "Unsubscribes from patterns")
ROW("role", NULL, 1, QUIET | FAST, MANAGERS | DANGEROUS, cmd_role, "",
    "Shows the role (sentinel) and the names of the groups")
ROW("sentinel", NULL, -2, ADMIN, 0, NULL, "", "Manages groups of a primary and its replicas")
ROW("sentinel", "ckquorum", 3, ADMIN, 0, cmd_ckquorum, "<master-name>",
    "Checks whether enough sentinels are up to authorize a failover")
ROW("sentinel", "config", -3, ADMIN, 0, cmd_config, "GET <pattern> | SET <name> <value>",
    "Settings for all groups")
ROW("sentinel", "debug", -2, ADMIN, 0, cmd_debug, "[<name> <milliseconds> ...]",
    "Shows or sets internal timers")
ROW("sentinel", "engine", 2, ADMIN, 0, cmd_etcd, "",
    "Returns etcd's address and credentials (used between sentinels)")
ROW("sentinel", "failover", -3, ADMIN, 0, cmd_failover, "<master-name> [FORCE]",
    "Promotes a replica even though the primary is up; with FORCE, even if it lacks writes")
ROW("sentinel", "flushconfig", 2, ADMIN, 0, cmd_flushconfig, "", "Rewrites the configuration file")
ROW("sentinel", "get-master-addr-by-name", 3, ADMIN, 0, cmd_get_master, "<master-name>",
    "Shows the primary's address")
ROW("sentinel", "get-primary-addr-by-name", 3, ADMIN, 0, cmd_get_master, "<primary-name>",
    "The same as GET-MASTER-ADDR-BY-NAME")
ROW("sentinel", "greet", -3, ADMIN, 0, cmd_greet, "[<name>] <address> [<address> ...]",
    "Gives this sentinel the addresses of a group's servers")
ROW("sentinel", "help", 2, LOADING | STALE, 0, command_help, "", "Shows this help")
ROW("sentinel", "info-cache", -3, ADMIN, 0, cmd_info_cache, "<master-name> [<master-name> ...]",
    "Shows the last INFO reply of each server")
ROW("sentinel", "is-master-down-by-addr", 6, ADMIN, 0, cmd_is_master_down,
    "<ip> <port> <epoch> <runid>", "Checks whether this sentinel considers that primary down")
ROW("sentinel", "is-primary-down-by-addr", 6, ADMIN, 0, cmd_is_master_down,
    "<ip> <port> <epoch> <runid>", "The same as IS-MASTER-DOWN-BY-ADDR")
ROW("sentinel", "keepalive", 4, ADMIN, 0, cmd_keepalive, "<id> <stamp>",
    "Repeats a heartbeat without a write to etcd (used between sentinels)")
ROW("sentinel", "master", 3, ADMIN, 0, cmd_master, "<master-name>", "Shows the state of a primary")
ROW("sentinel", "masters", 2, ADMIN, 0, cmd_masters, "", "Shows the state of all primaries")
ROW("sentinel", "monitor", 6, ADMIN, 0, cmd_monitor, "<master-name> <ip> <port> <quorum>",
    "Starts monitoring a group")
ROW("sentinel", "myid", 2, ADMIN, 0, cmd_myid, "", "This sentinel's id")
ROW("sentinel", "node", -3, ADMIN, 0, cmd_node, "MEET ... | COME ... | YIELD ... | CHANGED ...",
    "Internal requests between cluster nodes")
ROW("sentinel", "pending-scripts", 2, ADMIN, 0, cmd_pending_scripts, "",
    "Scripts running or queued")
ROW("sentinel", "primaries", 2, ADMIN, 0, cmd_masters, "", "The same as MASTERS")
ROW("sentinel", "primary", 3, ADMIN, 0, cmd_master, "<primary-name>", "The same as MASTER")
ROW("sentinel", "relay", 8, ADMIN, 0, cmd_relay,
    "<id> PEER|CLIENT <own-id> <own-host> <own-port> TLS|PLAIN",
    "Forwards this connection to the local etcd (used between sentinels)")
ROW("sentinel", "remove", 3, ADMIN, 0, cmd_remove, "<master-name>", "Stops monitoring a group")
ROW("sentinel", "replicas", 3, ADMIN, 0, cmd_replicas, "<master-name>", "Lists a group's replicas")
ROW("sentinel", "reset", 3, ADMIN, 0, cmd_reset, "<pattern>",
    "Forgets the replicas and sentinels of groups, and discovers them again")
ROW("sentinel", "sentinels", 3, ADMIN, 0, cmd_sentinels, "<master-name>",
    "Lists the other sentinels of a group")
ROW("sentinel", "set", -5, ADMIN, 0, cmd_set,
    "<master-name> <option> <value> [<option> <value> ...]", "Changes a group's settings")
ROW("sentinel", "simulate-failure", -3, ADMIN, 0, cmd_simulate_failure,
    "[CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]",
    "Makes this sentinel exit during its next failover")
ROW("sentinel", "slaves", 3, ADMIN, 0, cmd_replicas, "<master-name>", "The same as REPLICAS")
ROW("shutdown", NULL, -1, MANAGES | NO_MULTI | ALLOW_BUSY, 0, cmd_shutdown,
    "[NOSAVE | SAVE] [NOW] [FORCE]", "Shuts down this sentinel")
ROW("subscribe", NULL, -2, PUBSUB | QUIET, 0, cmd_subscribe, "<type> [<type> ...]",
    "Subscribes to events, such as +switch-master")
ROW("unsubscribe", NULL, -1, PUBSUB | QUIET, 0, cmd_unsubscribe, "[<type> ...]",
    "Unsubscribes from events")

#undef QUIET
#undef MANAGES
