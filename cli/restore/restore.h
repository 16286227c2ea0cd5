/* restore.h - kvstash-cli restore: replaces all data of running servers with those of a file.
 *
 *     1. check the file and the servers (restore_check.h), and show the plan (restore_plan.h)
 *     2. KVSTASH RESTORE BEGIN: other clients get LOADING
 *     3. save the former data (restore_keep.h)
 *     4. KVSTASH RESTORE MARK, then CLEAR
 *     5. import the file (import_pipe.h)
 *     6. KVSTASH RESTORE END, then LEAVE
 *     7. wait for the disks (restore_disks.h)
 *
 * In a cluster all primaries finish a step before any begins the next, and replicas confirm steps 4
 * and 6. So no client gets old data from one shard after new data from another.
 *
 * Process: kvstash-cli. Crash: before step 4 the servers go on with their data. After it they
 * answer LOADING until another run has finished, which begins at step 1 again.
 */
#ifndef KVSTASH_CLI_RESTORE_H
#define KVSTASH_CLI_RESTORE_H

#include "cli/restore/restore_servers.h"
#include "cli/transfer/source.h"

/* Restores paths[0]. Returns the exit status: 0 if the servers have all of the file, and the
 * primaries' disks too. */
int restore_main(const struct tool_options *o, int count, char **paths);

/* A restore that nobody has ordered just now (restore_member.h). It interrupts no other one, and
 * takes step 2 first, because clients would write to the former data during step 1. */
struct restore_condition {
    /* Called after step 2; it may set `keeps` and `receipt`. False: nothing is changed. */
    bool (*holds)(void *arg, struct restore_servers *s);
    void *arg;
    bool keeps;          /* the former data are saved, */
    const char *keep_in; /* in this directory */
    struct restore_receipt receipt;
    bool is_void; /* result: another restore was running, or `holds` has returned false */
    /* result: the login lacks a right */
    bool is_denied;
};
/* True: the group has the file and the receipt. Else the reason is printed, unless is_void. */
bool restore_if(
    const struct tool_options *o, const char *path, struct restore_condition *condition);

/* Data that lie in no one file (cli/move/move_copy.h). */
struct restore_input {
    const char *name;                 /* for messages */
    const char *keep_in;              /* the directory for the former data, with a '/' at its end */
    struct source *checked, *loaded;  /* the same items, once for each pass */
    bool (*before_change)(void *arg); /* called after step 3. False: nothing is changed */
    void *arg;
};
/* Takes steps 1 to 6 on these open servers. False: s->error, unless before_change has failed; then
 * close the servers, so that their clients are served again. */
bool restore_sources(
    struct restore_servers *s, const struct tool_options *o, const struct restore_input *in);

#endif
