/* tool_options.h - what the tools of kvstash-cli are told to do: check, delete, estimate, export, import, move, restore, snapshot.
 *
 * Each tool has a table of flags of its own, read from the words behind its name. The connection may be told before or behind
 * the name. Process: kvstash-cli.
 */
#ifndef KVSTASH_CLI_TOOL_OPTIONS_H
#define KVSTASH_CLI_TOOL_OPTIONS_H

#include "cli/client/cli_options.h"

/* All tools' options; each table fills its own. Texts are borrowed from argv. */
struct tool_options {
    struct cli_options at; /* where the server is */
    bool quiet;
    bool fix, yes, lose_rest;                                 /* check; yes: restore too */
    const char *server;                                       /* check, estimate: instead of files */
    const char *match, *no_match, *type, *no_type, *db, *no_db; /* export and import */
    bool cluster;                                             /* export, import, restore, snapshot: all primaries */
    const char *format, *from, *state, *rejects;
    const char *file; /* named by a flag instead of an operand */
    int64_t scan_count, pipeline, sample;
    bool replace, skip_existing, resume, commands;
    const char *slots;           /* import */
    bool dry_run;                /* delete, restore */
    int64_t database;            /* -n; at.database is 0 for all tools */
    const char *keep;            /* restore: the file for the former data */
    bool no_keep, ignore_memory; /* restore */
    bool ignore_shards, ignore_disk; /* restore */
    const char *members, *order; /* restore-member */
    bool spent, new_file, new_disk; /* restore-member */
    /* move; `from`, `replace`, `no_keep`, `ignore_memory` and `ignore_disk` too */
    const char *to, *dir;
    struct tool_login {
        const char *user, *password;
        bool tls;
    } from_login, to_login;
    bool switches, force, ignore_users, pass_flushdb;
    int64_t max_pause_ms;
    bool is_valkey; /* no option: the server whose former data it keeps is one */
    /* move, take-slots: brings also keys whose time is over */
    bool keeps_expired;
};

extern const struct flag_table check_flags, delete_flags, estimate_flags, export_flags, import_flags, move_flags, restore_flags, restore_member_flags, snapshot_flags,
    take_slots_flags;

#endif
