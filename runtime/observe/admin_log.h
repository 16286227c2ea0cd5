/* admin_log.h - who emptied the data, or changed how the server works, stands in the log.
 *
 *   admin command: flushall async client=7 addr=10.0.0.7:51000 user=alice name=nightly
 *   admin command: config set requirepass (redacted) client=9 addr=127.0.0.1:40000 user=default
 *
 * The commands are those whose rows say CMD_LOGGED; only what was done is told, not what was
 * refused. What a script calls is told when the script has committed. Secrets are left out,
 * clients' texts escaped. A worker writes some lines in a second, and counts the others.
 *
 * Process: worker. Locks: none, and none may be held: it is a system call. Crash: what a script has
 * noted is lost with it.
 */
#ifndef KVSTASH_OBSERVE_ADMIN_LOG_H
#define KVSTASH_OBSERVE_ADMIN_LOG_H

#include "lib/base/log/log.h"
#include "runtime/call/cmd.h"
#include "runtime/server/engine.h"

/* A command has run, and committed; its reply stands in c->out from mark on. Tells it, if it is one
 * of these, and those that it called. */
void admin_log(const struct cmd *c, size_t mark);
/* A script's request has called a command, which has run. */
void admin_log_called(const struct cmd *called);
/* What was noted did not happen. */
void admin_log_drop(struct engine *e);

/* A line about a command that is about to run: "text: words". */
void admin_log_before(const struct cmd *c, enum log_level level, const char *text);
/* A client is closed by CLIENT KILL; victim: as CLIENT LIST shows it. */
void admin_log_kill(const struct cmd *c, const char *victim, const char *address);
/* Tells how many lines were left out, if it is time. Regularly. */
void admin_log_cron(struct engine *e);

/* Is there something to do for admin_log? */
static inline bool
admin_log_wants(const struct cmd *c)
{
    return (c->row->flags & CMD_LOGGED) || c->engine->admin.noted > 0;
}

#endif
