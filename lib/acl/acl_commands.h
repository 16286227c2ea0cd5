/* acl_commands.h - numbers the commands for ACL rules, and defines sets of commands and categories.
 *
 * The server and the sentinel have different commands, so each defines acl_program. The numbers are
 * valid only in this process; stored and sent rules have names (acl_text.h).
 *
 * Process: any. Locks: none. The table is made at the first use.
 */
#ifndef KVSTASH_ACL_ACL_COMMANDS_H
#define KVSTASH_ACL_ACL_COMMANDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ACL_COMMANDS_MAX 1024u
#define ACL_COMMANDS_FUTURE (ACL_COMMANDS_MAX - 1) /* stands for the commands of later versions */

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
    uint64_t categories;
    int container; /* the command whose subcommand this is, and whose rules apply to it; -1: none */
    bool has_subs;
};

struct acl_program {
    /* Calls acl_commands_add for each command. */
    void (*add_commands)(void);
    /* May a rule name this command or category, which the program lacks? NULL: none. */
    bool (*lacks)(const char *name, size_t len);
    /* The last line of a file for a user counts, and a malformed key pattern is dropped. */
    bool is_lenient;
};
extern const struct acl_program acl_program;

/* Returns the new command's number. `name` must last as long as the process. */
unsigned acl_commands_add(const char *name, uint64_t categories, int container);

unsigned acl_commands_count(void);
const struct acl_command *acl_commands_at(unsigned number);
/* Finds a command by its full name in any case, whatever rename-command says; -1: there is none. */
int acl_commands_find(const char *name, size_t len);

/* Adds the command with all its subcommands to the set, or removes them. */
void acl_commands_put(struct acl_set *s, unsigned command, bool allow);
/* The same for all commands of these categories. */
void acl_commands_put_all(struct acl_set *s, uint64_t categories, bool allow);

/* ---- categories ---- */
#define ACL_CATEGORIES 30
#define ACL_CATEGORIES_7_0 21 /* those of Redis 7.0 come first */
/* The name of category number i, whose bit is 1 << i. */
const char *acl_category_name(unsigned i);
/* Its bit; 0: there is none of this name. */
uint64_t acl_category_find(const char *name, size_t len);

#endif
