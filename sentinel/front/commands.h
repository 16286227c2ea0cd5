/* commands.h - looks up the sentinel's commands in a table that has one row for each.
 *
 * Names, numbers of arguments, flags and categories are those of a redis-sentinel 7.0.15 (COMMAND).
 * The rows of subcommands come directly after the row of their command.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_COMMANDS_H
#define KVSTASH_SENTINEL_COMMANDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct client;

struct request {
    int argc;
    char **argv; /* each terminated by a NUL */
    size_t *len;
};

/* In the order in which COMMAND lists them. */
enum command_flag {
    COMMAND_ADMIN = 1,
    COMMAND_PUBSUB = 2,
    COMMAND_NOSCRIPT = 4,
    COMMAND_LOADING = 8,
    COMMAND_STALE = 16,
    COMMAND_FAST = 32,
    COMMAND_NO_AUTH = 64,
    COMMAND_NO_MULTI = 128,
    COMMAND_ALLOW_BUSY = 256,
};

/* Numbers of categories, as ACL CAT lists them. */
enum category {
    CATEGORY_PUBSUB = 12,
    CATEGORY_ADMIN = 13,
    CATEGORY_FAST = 14,
    CATEGORY_SLOW = 15,
    CATEGORY_DANGEROUS = 17,
    CATEGORY_CONNECTION = 18,
    CATEGORIES = 21 /* acl_category_name has their names */
};

struct command {
    const char *name;    /* "sentinel" */
    const char *sub;     /* "masters"; NULL: the command itself */
    int arity;           /* words; below 0: at least */
    uint32_t flags;      /* enum command_flag */
    uint32_t categories; /* 1 << enum category */
    void (*run)(struct client *c, const struct request *q); /* NULL: it needs a subcommand */
    const char *arguments, *sentence;                       /* for HELP and COMMAND DOCS */
};

extern const struct command commands[];
extern const unsigned commands_count;

/* With `sub` NULL, finds the command itself. Returns NULL if there is none. */
const struct command *command_find(const char *name, const char *sub);
/* "sentinel|masters" */
const struct command *command_by_full_name(const char *name);
#define COMMAND_NAME 64
void command_full_name(const struct command *command, char name[COMMAND_NAME]);
/* In capitals. */
void command_upper(char to[COMMAND_NAME], const char *name);
bool command_has_subs(const struct command *command);
/* Its own categories and those that its flags imply: 1 << enum category. */
uint32_t command_categories(const struct command *command);
/* The HELP subcommand of any command. */
void command_help(struct client *c, const struct request *q);

#endif
