/* tool_options.c - the flags of kvstash-cli's tools (see tool_options.h).
 *
 * One table each, from which the words are read, --help printed and the manual's list made (flag.h).
 */
#include "cli/tool_options.h"

#define FIELD(name) offsetof(struct tool_options, name)

/* Where the server is: without defaults, because the flags in front of the tool's name have said it already. */
#define CONNECTION_ROWS                                                                                                       \
    { "host", 'h', FLAG_TEXT, FIELD(at.host), "host", NULL, 0, 0, "Name or address of the server" },                          \
    { "port", 'p', FLAG_NUMBER, FIELD(at.port), "port", NULL, 1, 65535, "TCP port of the server" },                                     \
    { "socket", 's', FLAG_TEXT, FIELD(at.path), "path", NULL, 0, 0, "Unix socket of the server, instead of host and port" },  \
    LOGIN_ROWS

#define LOGIN_ROWS                                                                                                            \
    { "pass", 'a', FLAG_TEXT, FIELD(at.password), "password", NULL, 0, 0,                                                     \
      "Password; safer to set in the environment, where other users of the machine can't see it" },                          \
    { "user", 0, FLAG_TEXT, FIELD(at.user), "name", NULL, 0, 0, "User that the password belongs to, instead of the default one" }

#define FILTER_ROWS                                                                                                           \
    { "match", 'm', FLAG_TEXT, FIELD(match), "pattern", NULL, 0, 0, "Only keys that match the pattern, in the syntax of KEYS" },   \
    { "no-match", 'M', FLAG_TEXT, FIELD(no_match), "pattern", NULL, 0, 0, "Only keys that do not match the pattern" },        \
    { "type", 't', FLAG_TEXT, FIELD(type), "types", NULL, 0, 0,                                                               \
      "Only keys of these types: string, list, set, zset, hash, stream, array, module; comma-separated" },               \
    { "no-type", 'T', FLAG_TEXT, FIELD(no_type), "types", NULL, 0, 0, "Exclude keys of these types" },                           \
    { "db", 'n', FLAG_TEXT, FIELD(db), "numbers", NULL, 0, 0, "Only these databases, comma-separated" },                  \
    { "no-db", 'N', FLAG_TEXT, FIELD(no_db), "numbers", NULL, 0, 0, "Exclude these databases" }

#define COMMON_ROWS                                                                                                           \
    { "quiet", 'q', FLAG_ON, FIELD(quiet), NULL, NULL, 0, 0, "Show no progress" },                                            \
    { "help", 0, FLAG_ON, FIELD(at.help), NULL, NULL, 0, 0, "Show the options and exit" }

static const struct flag check_rows[] = {
    { "fix", 'f', FLAG_ON, FIELD(fix), NULL, NULL, 0, 0,
      "Truncate an incomplete last write, and rebuild a broken manifest if that is safe; asks first" },
    { "yes", 'y', FLAG_ON, FIELD(yes), NULL, NULL, 0, 0, "Do not ask for confirmation" },
    { "lose-rest", 0, FLAG_ON, FIELD(lose_rest), NULL, NULL, 0, 0,
      "With --fix: also truncate at damage in the middle of a file, losing everything after it" },
    { "server", 0, FLAG_TEXT, FIELD(server), "host:port", NULL, 0, 0,
      "Check this running Redis for compatibility with kv-stash, instead of checking files; changes nothing" },
    LOGIN_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag delete_rows[] = {
    { "match", 0, FLAG_ONCE, FIELD(match), "pattern", NULL, 0, 0, "Delete the keys that match the pattern, in the syntax of KEYS; required" },
    { "dry-run", 0, FLAG_ON, FIELD(dry_run), NULL, NULL, 0, 0, "Only count the keys" },
    { "db", 'n', FLAG_NUMBER, FIELD(database), "number", NULL, 0, INT32_MAX, "The database, instead of 0" },
    { "cluster", 0, FLAG_ON, FIELD(cluster), NULL, NULL, 0, 0, "Fail unless the server is a node of a cluster; a cluster is recognized without it" },
    { "scan-count", 0, FLAG_NUMBER, FIELD(scan_count), "number", "500", 1, 100000, "Number of keys to look at with each SCAN" },
    CONNECTION_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag estimate_rows[] = {
    { "server", 0, FLAG_TEXT, FIELD(server), "host:port", NULL, 0, 0,
      "Read a sample of this running server's keys, instead of a file; changes nothing" },
    { "sample", 0, FLAG_NUMBER, FIELD(sample), "keys", "20000", 1, 1000000000000,
      "With --server: the most keys to read from each database" },
    { "json", 0, FLAG_ON, FIELD(at.json), NULL, NULL, 0, 0, "Show the result as one line of JSON, in bytes" },
    LOGIN_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag export_rows[] = {
    { "format", 'f', FLAG_TEXT, FIELD(format), "format", NULL, 0, 0,
      "Output format: rdb, aof, json or resp; by default taken from the suffix of --output, else json" },
    { "output", 'o', FLAG_TEXT, FIELD(file), "file", NULL, 0, 0, "The file to write, instead of the operand" },
    { "from", 0, FLAG_TEXT, FIELD(from), "file", NULL, 0, 0,
      "Read this file (RDB, append-only file, manifest, JSON lines, commands) instead of a server" },
    { "cluster", 0, FLAG_ON, FIELD(cluster), NULL, NULL, 0, 0, "Read all primaries of the server's cluster" },
    FILTER_ROWS,
    { "scan-count", 0, FLAG_NUMBER, FIELD(scan_count), "number", "500", 1, 1000000, "Number of keys to request at a time" },
    CONNECTION_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag import_rows[] = {
    { "input", 'i', FLAG_TEXT, FIELD(file), "file", NULL, 0, 0, "The file to read, instead of the operand" },
    { "replace", 'r', FLAG_ON, FIELD(replace), NULL, NULL, 0, 0, "Replace keys that exist" },
    { "skip-existing", 'k', FLAG_ON, FIELD(skip_existing), NULL, NULL, 0, 0,
      "Leave keys that exist as they are, and don't count them as rejected" },
    { "commands", 'c', FLAG_ON, FIELD(commands), NULL, NULL, 0, 0,
      "Build values with commands instead of RESTORE, for servers that do not know a value's encoding" },
    { "cluster", 0, FLAG_ON, FIELD(cluster), NULL, NULL, 0, 0,
      "Send each key to its primary in the server's cluster, and functions to all primaries with slots" },
    FILTER_ROWS,
    { "slots", 0, FLAG_TEXT, FIELD(slots), "ranges", NULL, 0, 0, "Only keys of these slots of a cluster, such as 0-5460,7000, and all functions" },
    { "pipeline", 'P', FLAG_NUMBER, FIELD(pipeline), "number", "256", 1, 100000, "Maximum number of pipelined commands" },
    { "state", 0, FLAG_TEXT, FIELD(state), "file", NULL, 0, 0,
      "File that records progress for --resume; by default FILE.import-state" },
    { "resume", 0, FLAG_ON, FIELD(resume), NULL, NULL, 0, 0, "Resume an interrupted import of the same file" },
    { "rejects", 0, FLAG_TEXT, FIELD(rejects), "file", NULL, 0, 0,
      "File that lists the keys and commands the server rejected; by default FILE.import-rejects" },
    CONNECTION_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag move_rows[] = {
    { "from", 0, FLAG_ONCE, FIELD(from), "host:port", NULL, 0, 0, "The source: a server, or members of a group or cluster with commas between them" },
    { "to", 0, FLAG_ONCE, FIELD(to), "host:port", NULL, 0, 0, "The target, in the same form" },
    { "switch", 0, FLAG_ON, FIELD(switches), NULL, NULL, 0, 0, "Compare both sides, hand the writes over to the target, and exit" },
    { "max-pause", 0, FLAG_NUMBER, FIELD(max_pause_ms), "milliseconds", "5000", 1, 600000,
      "With --switch: give up if the source's writers would wait longer" },
    { "force", 0, FLAG_ON, FIELD(force), NULL, NULL, 0, 0, "With --switch and without --from: let clients write to the target as it is" },
    { "replace", 0, FLAG_ON, FIELD(replace), NULL, NULL, 0, 0, "Begin with a new copy, whatever data the target has" },
    { "pass-flushdb", 0, FLAG_ON, FIELD(pass_flushdb), NULL, NULL, 0, 0,
      "Pass on FLUSHDB even if it deletes more than half of the keys; not with a cluster" },
    { "dir", 0, FLAG_TEXT, FIELD(dir), "directory", NULL, 0, 0,
      "Directory for temporary files and the target's former data, instead of the working directory" },
    { "no-keep", 0, FLAG_ON, FIELD(no_keep), NULL, NULL, 0, 0, "Do not save the target's former data before a copy" },
    { "ignore-disk", 0, FLAG_ON, FIELD(ignore_disk), NULL, NULL, 0, 0, "Copy even if the disk of the target seems too small" },
    { "ignore-memory", 0, FLAG_ON, FIELD(ignore_memory), NULL, NULL, 0, 0, "Copy even if the data seem too large for the target" },
    { "ignore-users", 0, FLAG_ON, FIELD(ignore_users), NULL, NULL, 0, 0, "Go on even if the target lacks users of the source" },
    { "pipeline", 'P', FLAG_NUMBER, FIELD(pipeline), "number", "256", 1, 100000, "Maximum number of pipelined commands during a copy" },
    LOGIN_ROWS,
    { "from-user", 0, FLAG_TEXT, FIELD(from_login.user), "name", NULL, 0, 0, "User at the source, instead of --user" },
    { "from-pass", 0, FLAG_TEXT, FIELD(from_login.password), "password", NULL, 0, 0, "Password at the source; safer in KVSTASHCLI_FROM_AUTH" },
    { "from-tls", 0, FLAG_ON, FIELD(from_login.tls), NULL, NULL, 0, 0, "Connect to the source with TLS; --tls does so for both sides" },
    { "to-user", 0, FLAG_TEXT, FIELD(to_login.user), "name", NULL, 0, 0, "User at the target, instead of --user" },
    { "to-pass", 0, FLAG_TEXT, FIELD(to_login.password), "password", NULL, 0, 0, "Password at the target; safer in KVSTASHCLI_TO_AUTH" },
    { "to-tls", 0, FLAG_ON, FIELD(to_login.tls), NULL, NULL, 0, 0, "Connect to the target with TLS" },
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag restore_rows[] = {
    { "cluster", 0, FLAG_ON, FIELD(cluster), NULL, NULL, 0, 0, "Replace the data of all primaries of the server's cluster" },
    { "dry-run", 0, FLAG_ON, FIELD(dry_run), NULL, NULL, 0, 0, "Only check the file and the servers, and show what would happen" },
    { "yes", 'y', FLAG_ON, FIELD(yes), NULL, NULL, 0, 0, "Do not ask for confirmation at a terminal" },
    { "keep", 0, FLAG_TEXT, FIELD(keep), "file", NULL, 0, 0,
      "New file that gets the former data; by default dump.rdb.kept-DATE in the backup's directory" },
    { "no-keep", 0, FLAG_ON, FIELD(no_keep), NULL, NULL, 0, 0, "Do not save the former data" },
    { "ignore-disk", 0, FLAG_ON, FIELD(ignore_disk), NULL, NULL, 0, 0, "Restore even if the disk of a server seems too small" },
    { "ignore-shards", 0, FLAG_ON, FIELD(ignore_shards), NULL, NULL, 0, 0, "Restore a file of only some shards, and empty the others" },
    { "ignore-memory", 0, FLAG_ON, FIELD(ignore_memory), NULL, NULL, 0, 0, "Restore even if the file seems too large for the server" },
    { "pipeline", 'P', FLAG_NUMBER, FIELD(pipeline), "number", "256", 1, 100000, "Maximum number of pipelined commands" },
    { "db", 'n', FLAG_TEXT, FIELD(db), "number", NULL, 0, 0, "Refused, because a restore replaces all databases" },
    CONNECTION_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag restore_member_rows[] = {
    { "members", 0, FLAG_TEXT, FIELD(members), "addresses", NULL, 0, 0, "The group's quorum-members" },
    { "order", 0, FLAG_TEXT, FIELD(order), "hex,hex,hex", NULL, 0, 0,
      "Checksums of the argument and of the file, and the newest receipt of the member's last run without that argument" },
    { "spent", 0, FLAG_ON, FIELD(spent), NULL, NULL, 0, 0, "The member has run with this argument before" },
    { "new-file", 0, FLAG_ON, FIELD(new_file), NULL, NULL, 0, 0, "Another snapshot has replaced the file since" },
    { "new-disk", 0, FLAG_ON, FIELD(new_disk), NULL, NULL, 0, 0, "The member has started without files" },
    { "keep", 0, FLAG_TEXT, FIELD(keep), "directory", NULL, 0, 0, "Directory that gets the former data" },
    { "ignore-memory", 0, FLAG_ON, FIELD(ignore_memory), NULL, NULL, 0, 0, "Restore even if the file seems too large for the server" },
    { "pipeline", 'P', FLAG_NUMBER, FIELD(pipeline), "number", "256", 1, 100000, "Maximum number of pipelined commands" },
    LOGIN_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag snapshot_rows[] = {
    { "cluster", 0, FLAG_ON, FIELD(cluster), NULL, NULL, 0, 0, "Merge the snapshots of all primaries of the server's cluster" },
    CONNECTION_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

static const struct flag take_slots_rows[] = {
    { "from", 0, FLAG_TEXT, FIELD(from), "host:port", NULL, 0, 0, "The node that has the slots" },
    { "pipeline", 'P', FLAG_NUMBER, FIELD(pipeline), "number", "256", 1, 100000, "Maximum number of pipelined commands" },
    CONNECTION_ROWS,
    LINK_TLS_ROWS(at.tls),
    COMMON_ROWS,
};

const struct flag_table check_flags = {
    .program = "kvstash-cli check",
    .anywhere = true,
    .operands = "file ...",
    .summary = "check RDB files, append-only files, manifests and JSON lines, and repair them where possible",
    .row = check_rows,
    .rows = sizeof check_rows / sizeof check_rows[0],
};

const struct flag_table delete_flags = {
    .program = "kvstash-cli delete",
    .anywhere = true,
    .operands = "--match pattern",
    .summary = "delete the keys that match a pattern, from a server or a whole cluster",
    .row = delete_rows,
    .rows = sizeof delete_rows / sizeof delete_rows[0],
};

const struct flag_table estimate_flags = {
    .program = "kvstash-cli estimate",
    .anywhere = true,
    .operands = "file",
    .summary = "estimate the memory that cold-compression would save, from a snapshot or a running server",
    .row = estimate_rows,
    .rows = sizeof estimate_rows / sizeof estimate_rows[0],
};

const struct flag_table export_flags = {
    .program = "kvstash-cli export",
    .anywhere = true,
    .operands = "file",
    .summary = "write keys of a server or of a file into a file",
    .row = export_rows,
    .rows = sizeof export_rows / sizeof export_rows[0],
};

const struct flag_table import_flags = {
    .program = "kvstash-cli import",
    .anywhere = true,
    .operands = "file",
    .summary = "load the contents of a file into a server",
    .row = import_rows,
    .rows = sizeof import_rows / sizeof import_rows[0],
};

const struct flag_table move_flags = {
    .program = "kvstash-cli move",
    .anywhere = true,
    .operands = "--from host:port --to host:port",
    .summary = "copy a server, group or cluster to another while clients write, follow it, and switch over",
    .row = move_rows,
    .rows = sizeof move_rows / sizeof move_rows[0],
};

const struct flag_table restore_flags = {
    .program = "kvstash-cli restore",
    .anywhere = true,
    .operands = "file",
    .summary = "replace all data of a running server, group or cluster with those of a backup",
    .row = restore_rows,
    .rows = sizeof restore_rows / sizeof restore_rows[0],
};

const struct flag_table restore_member_flags = {
    .program = "kvstash-cli restore-member",
    .anywhere = true,
    .operands = "file",
    .summary = "carry out --restore-from of a member of a group; the member runs it",
    .row = restore_member_rows,
    .rows = sizeof restore_member_rows / sizeof restore_member_rows[0],
};

const struct flag_table snapshot_flags = {
    .program = "kvstash-cli snapshot",
    .anywhere = true,
    .operands = "file",
    .summary = "copy a snapshot of a server, or of all primaries of a cluster, into an RDB file",
    .row = snapshot_rows,
    .rows = sizeof snapshot_rows / sizeof snapshot_rows[0],
};

const struct flag_table take_slots_flags = {
    .program = "kvstash-cli take-slots",
    .anywhere = true,
    .operands = "ranges",
    .summary = "move the keys of slots from another node of a cluster to this one; the node's agent runs it",
    .row = take_slots_rows,
    .rows = sizeof take_slots_rows / sizeof take_slots_rows[0],
};
