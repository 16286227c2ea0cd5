/* restore_member.h - kvstash-cli restore-member: carries out --restore-from of a voting member.
 *
 * The member starts from its own files and votes like any other, so elections know nothing of
 * backups. Its master runs this tool (master/start/member_restore.h). The tool waits until any
 * member serves (restore_watch.h), decides (backup_rule.h), and restores as an operator's command
 * does (restore.h). It begins again after a failover. Several members may run it at once.
 *
 * Its own member gives it all rights (runtime/acl/acl_builtin.h). Elsewhere it has those of masteruser,
 * since a primary cannot tell it from a client with that login. If these do not suffice for a
 * restore that is due, it has the group elect its own member.
 *
 * Process: kvstash-cli, and a child for each attempt. Crash: as restore.h; the master runs the tool
 * again. Fails: with status 1, if a restore that is due fails three times on one primary. If the
 * primary refuses its questions, it says why and waits, because the argument may be a forgotten one.
 */
#ifndef KVSTASH_CLI_RESTORE_MEMBER_H
#define KVSTASH_CLI_RESTORE_MEMBER_H

#include "cli/tool_options.h"

/* paths[0] is the snapshot. Returns 0 if it has restored that, or RESTORE_EXIT_NO_EFFECT. In both
 * cases a majority has the argument's receipt. */
int restore_member_main(const struct tool_options *o, int count, char **paths);

#endif
