/* acl_commands.h - the commands by number, as the rules of users need them: sets of commands, and
 * the categories.
 *
 * All commands of Redis 7.0.15 have a number: the files of users name them, and which categories
 * describe a set best depends on all. Numbers are this process's; what is kept or sent are names
 * (acl_text.h).
 *
 * Process: any. Locks: none. The table is made at the first use.
 */
#ifndef KVSTASH_ACL_ACL_COMMANDS_H
#define KVSTASH_ACL_ACL_COMMANDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/call/command_row.h"

#define ACL_COMMANDS_MAX 1024u
#define ACL_COMMANDS_FUTURE (ACL_COMMANDS_MAX - 1) /* no command: also those of later versions */

struct acl_set {
    uint64_t word[ACL_COMMANDS_MAX / 64];
};

static inline bool
acl_set_has(const struct acl_set *s, unsigned command)
{
    return s->word[command / 64] >> (command % 64) & 1;
}

struct acl_command {
    const char *name; /* full, lower case: "config|get" */
    uint32_t categories;
    int container; /* rules on this command count for it too, as it is a subcommand; -1: none */
    bool has_subs;
};

unsigned acl_commands_count(void);
const struct acl_command *acl_commands_at(unsigned number);
/* The number of a row, which must be one of the table. */
unsigned acl_commands_of_row(const struct command_row *row);
/* By its full name in any case, whatever rename-command made of it; -1: there is none. */
int acl_commands_find(const char *name, size_t len);

/* Adds the command with all its subcommands, or takes them away. */
void acl_commands_put(struct acl_set *s, unsigned command, bool allow);
/* The same for all of these categories. */
void acl_commands_put_all(struct acl_set *s, uint32_t categories, bool allow);
/* Does the set have a command of @read, or CLIENT TRACKING, which reads the names of keys? */
bool acl_commands_has_reader(const struct acl_set *s);

/* ---- categories ---- */
#define ACL_CATEGORIES 29
#define ACL_CATEGORIES_7_0 21 /* those of Redis 7.0 come first */
/* The name of category number i, whose bit is 1 << i. */
const char *acl_category_name(unsigned i);
/* Its bit; 0: there is none of this name. */
uint32_t acl_category_find(const char *name, size_t len);

#endif
