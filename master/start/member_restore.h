/* member_restore.h - runs kvstash-cli to carry out the --restore-from of a voting member.
 *
 * The tool (cli/restore/restore_member.h) starts with the server, because the others may elect a
 * primary while this member still loads. Its output goes into the log. Until it has decided, the
 * member answers LOADING and is not ready, if the backup will probably count. Then kvstash.restored
 * gets the argument. If the tool cannot ask the members, both happen once it is too late for a
 * restore.
 *
 * Process: master. Locks: none. Crash: the tool exits with the master, and the next start runs it
 * again. Fails: a restore that is due and impossible shuts the server down, with status 1.
 */
#ifndef KVSTASH_MASTER_MEMBER_RESTORE_H
#define KVSTASH_MASTER_MEMBER_RESTORE_H

#include "lib/base/log/log.h"
#include "master/start/member_backup.h"
#include "master/start/start_load.h"
#include "master/supervise/children.h"

struct member_restore {
    /* ---- set by the caller ---- */
    const struct member_backup *backup;
    const struct settings *settings;
    struct children *children;
    struct start_load *load;
    const char *named; /* the text of --restore-from */
    /* ---- results ---- */
    bool has_failed;
    /* ---- private ---- */
    bool is_open;     /* the tool is to run */
    int output;       /* the pipe from the tool while it runs, else -1 */
    int64_t again_ms; /* when it may start */
    char line[LOG_TEXT_MAX];
    size_t len;
};

/* Call it for every server, once the control page is initialized and before the first child. */
void member_restore_begin(struct member_restore *m);
/* Call it in each round of the master's loop. ready: the server has begun to serve. */
void member_restore_watch(struct member_restore *m, bool ready);

#endif
