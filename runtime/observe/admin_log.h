/* admin_log.h - logs the commands that empty the data or change how the server works, with their
 * clients.
 *
 *   admin command: flushall async client=7 addr=10.0.0.7:51000 user=alice name=nightly
 *   admin command: config set requirepass (redacted) client=9 addr=127.0.0.1:40000 user=default
 *
 * It logs commands whose rows have CMD_LOGGED, unless they were refused. It logs a script's calls
 * after the script has committed. It leaves out secrets, and escapes clients' texts. A worker
 * writes a few lines a second, and counts the others.
 *
 * Process: worker. Locks: none, and the caller may hold none, because logging is a system call.
 * Crash: what a script has noted is lost with it.
 */
#ifndef KVSTASH_OBSERVE_ADMIN_LOG_H
#define KVSTASH_OBSERVE_ADMIN_LOG_H

#include "lib/base/log/log.h"
#include "runtime/call/cmd.h"
#include "runtime/server/engine.h"

/* Call it after a command has committed; its reply begins at `mark` in c->out. Logs the command if
 * its row says so, and the noted commands that it called. */
void admin_log(const struct cmd *c, size_t mark);
/* Notes a command that a script has called. */
void admin_log_called(const struct cmd *called);
/* Drops the notes, because their transaction was undone. */
void admin_log_drop(struct engine *e);

/* Logs a command that is about to run: "text: words". */
void admin_log_before(const struct cmd *c, enum log_level level, const char *text);
/* Logs that CLIENT KILL closes a client; victim: its line of CLIENT LIST. */
void admin_log_kill(const struct cmd *c, const char *victim, const char *address);
/* Logs how many lines were left out, when the period ends. Regular work. */
void admin_log_cron(struct engine *e);

/* Is there something to do for admin_log? */
static inline bool
admin_log_wants(const struct cmd *c)
{
    return (c->row->flags & CMD_LOGGED) || c->engine->admin.noted > 0;
}

#endif
