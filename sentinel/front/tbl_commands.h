/* tbl_commands.h - the table of commands; included by commands.c.
 *
 *     ROW(name, subcommand, words, flags, categories besides those that follow from the flags,
 *         function, arguments, sentence)
 */
#define QUIET (NOSCRIPT | LOADING | STALE)
#define MANAGES (ADMIN | QUIET)

ROW("acl", NULL, -2, 0, 0, NULL, "", "Users and their rights")
ROW("acl", "cat", -2, QUIET, 0, cmd_acl_cat, "[<category>]",
    "Categories of commands, or one's commands")
ROW("acl", "deluser", -3, MANAGES, 0, cmd_acl_deluser, "<username> [<username> ...]",
    "Removes users, whose clients are closed")
ROW("acl", "dryrun", -4, MANAGES, 0, cmd_acl_dryrun, "<username> <command> [<arg> ...]",
    "Tells whether a user may run a command")
ROW("acl", "genpass", -2, QUIET, 0, cmd_acl_genpass, "[<bits>]", "A random password")
ROW("acl", "getuser", 3, MANAGES, 0, cmd_acl_getuser, "<username>", "What a user may do")
ROW("acl", "help", 2, LOADING | STALE, 0, command_help, "", "This text")
ROW("acl", "list", 2, MANAGES, 0, cmd_acl_list, "", "All users, as a configuration file has them")
ROW("acl", "load", 2, MANAGES, 0, cmd_acl_load, "", "Reads the aclfile again")
ROW("acl", "log", -2, MANAGES, 0, cmd_acl_log, "[<count> | RESET]", "What was refused of late")
ROW("acl", "save", 2, MANAGES, 0, cmd_acl_save, "", "Writes the users into the aclfile")
ROW("acl", "setuser", -3, MANAGES, 0, cmd_acl_setuser, "<username> <rule> [<rule> ...]",
    "Makes or changes a user")
ROW("acl", "users", 2, MANAGES, 0, cmd_acl_users, "", "Names of all users")
ROW("acl", "whoami", 2, QUIET, 0, cmd_acl_whoami, "", "Who this connection is")
ROW("auth", NULL, -2, QUIET | FAST | NO_AUTH | ALLOW_BUSY, CONNECTION, cmd_auth,
    "[<username>] <password>", "Logs in")
ROW("client", NULL, -2, 0, 0, NULL, "", "Connections")
ROW("client", "getname", 2, QUIET, CONNECTION, cmd_client_getname, "", "This connection's name")
ROW("client", "help", 2, LOADING | STALE, CONNECTION, command_help, "", "This text")
ROW("client", "id", 2, QUIET, CONNECTION, cmd_client_id, "", "This connection's number")
ROW("client", "info", 2, QUIET, CONNECTION, cmd_client_info, "",
    "This connection as CLIENT LIST shows it")
ROW("client", "kill", -3, MANAGES, CONNECTION, cmd_client_kill, "<ip:port> | <option> <value> ...",
    "Closes connections: by ID, ADDR, LADDR, TYPE, USER; SKIPME no: this one too")
ROW("client", "list", -2, MANAGES, CONNECTION, cmd_client_list, "[TYPE <type>] [ID <id> ...]",
    "All connections")
ROW("client", "setname", 3, QUIET, CONNECTION, cmd_client_setname, "<name>",
    "Names this connection")
ROW("command", NULL, -1, LOADING | STALE, CONNECTION, cmd_command, "", "Commands of this sentinel")
ROW("command", "count", 2, LOADING | STALE, CONNECTION, cmd_command_count, "",
    "How many commands there are")
ROW("command", "docs", -2, LOADING | STALE, CONNECTION, cmd_command_docs, "[<command> ...]",
    "What commands do")
ROW("command", "help", 2, LOADING | STALE, CONNECTION, command_help, "", "This text")
ROW("command", "info", -2, LOADING | STALE, CONNECTION, cmd_command_info, "[<command> ...]",
    "Arguments and flags of commands")
ROW("command", "list", -2, LOADING | STALE, CONNECTION, cmd_command_list, "",
    "Names of all commands")
ROW("hello", NULL, -1, QUIET | FAST | NO_AUTH | ALLOW_BUSY, CONNECTION, cmd_hello,
    "[<protover> [AUTH <username> <password>] [SETNAME <name>]]", "Chooses the protocol")
ROW("info", NULL, -1, LOADING | STALE, DANGEROUS, cmd_info, "[<section> ...]",
    "How this sentinel and its groups are")
ROW("ping", NULL, -1, FAST, CONNECTION, cmd_ping, "[<message>]", "Answers PONG")
ROW("psubscribe", NULL, -2, PUBSUB | QUIET, 0, cmd_psubscribe, "<pattern> [<pattern> ...]",
    "Tells events whose type fits a pattern")
ROW("publish", NULL, 3, PUBSUB | LOADING | STALE | FAST, 0, cmd_publish, "<channel> <message>",
    "Takes what other sentinels say of themselves")
ROW("punsubscribe", NULL, -1, PUBSUB | QUIET, 0, cmd_punsubscribe, "[<pattern> ...]",
    "Ends PSUBSCRIBE")
ROW("role", NULL, 1, QUIET | FAST, MANAGERS | DANGEROUS, cmd_role, "",
    "The word sentinel, and the names of the groups")
ROW("sentinel", NULL, -2, ADMIN, 0, NULL, "", "Groups of servers and their leaders")
ROW("sentinel", "ckquorum", 3, ADMIN, 0, cmd_ckquorum, "<master-name>",
    "Could enough sentinels agree now to change the leader?")
ROW("sentinel", "config", -3, ADMIN, 0, cmd_config, "GET <pattern> | SET <name> <value>",
    "Settings for all groups")
ROW("sentinel", "debug", -2, ADMIN, 0, cmd_debug, "[<name> <milliseconds> ...]",
    "Shows or sets how often things are done")
ROW("sentinel", "engine", 2, ADMIN, 0, cmd_engine, "",
    "Where the engine is, and the key to it, for another sentinel")
ROW("sentinel", "failover", 3, ADMIN, 0, cmd_failover, "<master-name>",
    "Has a follower lead, though the leader lives")
ROW("sentinel", "flushconfig", 2, ADMIN, 0, cmd_flushconfig, "",
    "Writes the configuration file anew")
ROW("sentinel", "get-master-addr-by-name", 3, ADMIN, 0, cmd_get_master, "<master-name>",
    "Where the leader is")
ROW("sentinel", "get-primary-addr-by-name", 3, ADMIN, 0, cmd_get_master, "<primary-name>",
    "The same as GET-MASTER-ADDR-BY-NAME")
ROW("sentinel", "greet", -3, ADMIN, 0, cmd_greet, "[<name>] <address> [<address> ...]",
    "A server that has no leader names the servers of its group")
ROW("sentinel", "help", 2, LOADING | STALE, 0, command_help, "", "This text")
ROW("sentinel", "info-cache", -3, ADMIN, 0, cmd_info_cache, "<master-name> [<master-name> ...]",
    "What the servers answered to INFO last")
ROW("sentinel", "is-master-down-by-addr", 6, ADMIN, 0, cmd_is_master_down,
    "<ip> <port> <epoch> <runid>", "Does this sentinel hold that leader for down?")
ROW("sentinel", "is-primary-down-by-addr", 6, ADMIN, 0, cmd_is_master_down,
    "<ip> <port> <epoch> <runid>", "The same as IS-MASTER-DOWN-BY-ADDR")
ROW("sentinel", "master", 3, ADMIN, 0, cmd_master, "<master-name>", "All about a leader")
ROW("sentinel", "masters", 2, ADMIN, 0, cmd_masters, "", "All about all leaders")
ROW("sentinel", "monitor", 6, ADMIN, 0, cmd_monitor, "<master-name> <ip> <port> <quorum>",
    "Watches one more group")
ROW("sentinel", "myid", 2, ADMIN, 0, cmd_myid, "", "This sentinel's id")
ROW("sentinel", "node", -3, ADMIN, 0, cmd_node, "MEET ... | COME ... | YIELD ... | CHANGED ...",
    "What the nodes of a cluster say to each other")
ROW("sentinel", "pending-scripts", 2, ADMIN, 0, cmd_pending_scripts, "", "Scripts that run or wait")
ROW("sentinel", "primaries", 2, ADMIN, 0, cmd_masters, "", "The same as MASTERS")
ROW("sentinel", "primary", 3, ADMIN, 0, cmd_master, "<primary-name>", "The same as MASTER")
ROW("sentinel", "relay", 8, ADMIN, 0, cmd_relay,
    "<id> PEER|CLIENT <own-id> <own-host> <own-port> TLS|PLAIN",
    "The connection goes on to this sentinel's etcd, for another sentinel")
ROW("sentinel", "remove", 3, ADMIN, 0, cmd_remove, "<master-name>", "Watches a group no more")
ROW("sentinel", "replicas", 3, ADMIN, 0, cmd_replicas, "<master-name>",
    "All about a group's followers")
ROW("sentinel", "reset", 3, ADMIN, 0, cmd_reset, "<pattern>",
    "Forgets the followers and sentinels of groups, and finds them anew")
ROW("sentinel", "sentinels", 3, ADMIN, 0, cmd_sentinels, "<master-name>",
    "All about the other sentinels of a group")
ROW("sentinel", "set", -5, ADMIN, 0, cmd_set,
    "<master-name> <option> <value> [<option> <value> ...]", "Changes a group's settings")
ROW("sentinel", "simulate-failure", -3, ADMIN, 0, cmd_simulate_failure,
    "[CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]",
    "This sentinel will end in the middle of a change")
ROW("sentinel", "slaves", 3, ADMIN, 0, cmd_replicas, "<master-name>", "The same as REPLICAS")
ROW("shutdown", NULL, -1, MANAGES | NO_MULTI | ALLOW_BUSY, 0, cmd_shutdown,
    "[NOSAVE | SAVE] [NOW] [FORCE]", "Ends this sentinel")
ROW("subscribe", NULL, -2, PUBSUB | QUIET, 0, cmd_subscribe, "<type> [<type> ...]",
    "Tells events of a type, such as +switch-master")
ROW("unsubscribe", NULL, -1, PUBSUB | QUIET, 0, cmd_unsubscribe, "[<type> ...]", "Ends SUBSCRIBE")

#undef QUIET
#undef MANAGES
