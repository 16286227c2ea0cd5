/* member_backup.h - before a voting member starts, turns the backup that its --restore-from names
 * into a snapshot.
 *
 * Such a member does not load the backup; member_restore.h has its group do that later. By then the
 * member's own files have changed. So a snapshot among these files gets a second name first. A
 * temporary server without ports turns an append-only file, or a file with values to skip, into a
 * snapshot of that name; it exits before the member takes any memory. The name has the argument's
 * checksum, and the file stays until the argument is decided.
 *
 * Process: master, before it has any state but its settings. Locks: none. Crash: the next start
 * uses the snapshot, or makes it again. Fails: returned, with `why`.
 */
#ifndef KVSTASH_MASTER_MEMBER_BACKUP_H
#define KVSTASH_MASTER_MEMBER_BACKUP_H

#include "lib/base/kept.h"
#include "master/settings/settings.h"
#include "master/start/restored.h"

#define MEMBER_BACKUP_PREFIX "kvstash.backup-"

/* All 0: the server has no such argument. */
struct member_backup {
    struct backup_order order;
    bool is_awaited;               /* the backup is probably about to replace the data */
    struct kept_file found;        /* the named file, when order.file was computed */
    char path[LOADING_PATH_MAX];   /* of the snapshot, if order.file is not 0 */
    char staged[LOADING_PATH_MAX]; /* the name for a snapshot that this start makes */
    char tool[LOADING_PATH_MAX];   /* kvstash-cli */
    /* where `found` still is, unless somebody has replaced the file */
    char found_at[LOADING_PATH_MAX];
    char why[SURVEY_WHY_MAX + 256];
};

enum member_backup_result {
    MEMBER_BACKUP_READY,
    MEMBER_BACKUP_REFUSED,
    /* This process is the temporary server, with other settings. It loads the backup as a single
     * server does, saves, and exits. */
    MEMBER_BACKUP_CONVERTS,
};

/* Does nothing without quorum-members or without --restore-from. */
enum member_backup_result member_backup_prepare(
    struct member_backup *b, struct settings *settings, const struct options *o);

#endif
