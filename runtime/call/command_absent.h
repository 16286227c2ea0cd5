/* command_absent.h - lists the commands of Redis 8 and Valkey 9 that kv-stash lacks.
 *
 * They have no row, so COMMAND does not list them. This one table gives clients their error, the
 * manual its list, and ACL the names that it accepts: the users of those servers name them in their
 * rules. Such a rule changes no right, as nobody can run these commands. Any other unknown name
 * stays an error, since it may be a typing mistake that would leave a command allowed.
 *
 * Process: any. Locks: none. Source: ACL CAT and COMMAND LIST of Redis 8.8 and Valkey, and the
 * command references of their modules.
 */
#ifndef KVSTASH_CALL_COMMAND_ABSENT_H
#define KVSTASH_CALL_COMMAND_ABSENT_H

#include <stdbool.h>
#include <stddef.h>

/* Both lists are in lower case, with blanks between their names. */
struct command_absent {
    const char *area;  /* for the manual */
    const char *names; /* of commands, and of subcommands as in "acl|digest" */
    const char *rules; /* further names for ACL; "ts.*" stands for all that begin with "ts." */
};

/* Ends with a row of NULLs. */
extern const struct command_absent commands_absent[];

/* Is it one of these commands? `name` has `len` bytes, in any case. */
bool command_absent_is(const char *name, size_t len);
/* May an ACL rule have this name after its + or -, although kv-stash has no such command or
 * category? For example "@pathhash" or "backup|start". */
bool command_absent_is_rule(const char *name, size_t len);

#endif
