/* restore_check.h - what can be known before a restore changes anything.
 *
 * The file is read to its end. Each primary must know the restore's commands, let this user write
 * any key, accept each request (restore_requests.h), and have the file's databases and the memory
 * for its keys, and take each value (restore_values.h). The memory is a low estimate, so that a full server accepts its own backup.
 * Replicas that answer must know the mark, and have that memory too.
 *
 * Process: kvstash-cli. Fails: false, with a sentence in s->error.
 */
#ifndef KVSTASH_CLI_RESTORE_CHECK_H
#define KVSTASH_CLI_RESTORE_CHECK_H

#include "cli/restore/restore_plan.h"

/* Reads `file`, whose name is `path`, to its end, and fills the plan. */
bool restore_check(struct restore_servers *s, const struct tool_options *o, struct source *file,
    const char *path, struct restore_plan *plan);
/* May this user restore keys of any name? Call it after KVSTASH RESTORE BEGIN. */
bool restore_check_rights(struct restore_servers *s, struct restore_server *server);
/* How many keys has it evicted so far? 0 if it does not say. */
uint64_t restore_check_evicted(struct restore_servers *s, struct restore_server *server);
/* Is it above a limit of memory? Then `name` says which. */
#define RESTORE_LIMIT_NAME 101u
bool restore_check_is_full(
    struct restore_servers *s, struct restore_server *server, char name[RESTORE_LIMIT_NAME]);
/* Warns if the restored data exceed a limit of memory, or have lost keys to it. */
void restore_check_limits(struct restore_servers *s, struct restore_server *server);

#endif
