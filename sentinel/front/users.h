/* users.h - who may do what at this sentinel: ACL, and requirepass.
 *
 * A user has a list of rules for commands, in the order in which they were given; of those that
 * concern a command the last one counts. A sentinel has no keys: patterns for them are kept and have
 * no effect. Selectors are refused.
 *
 * Process: sentinel. Fails: returned, as a sentence.
 */
#ifndef KVSTASH_SENTINEL_USERS_H
#define KVSTASH_SENTINEL_USERS_H

#include "lib/base/buf.h"
#include "sentinel/front/client.h"
#include "sentinel/front/commands.h"
#include "sentinel/sentinel.h"

struct user {
    struct user *next; /* in the order of names */
    char *name;
    bool on, nopass, all_keys, all_channels;
    char **passwords;        /* SHA-256, in hexadecimal digits */
    char **rules;            /* "+@all", "-sentinel|set" */
    char **keys, **channels; /* "~app:*"; "&+*" */
};

#define USERS_LOG_MAX 128u
#define USERS_NOT_IN_WORDS " \t\r\n\v\f\"'" /* a line of the file would have another meaning */

/* What was refused. */
struct users_note {
    struct users_note *next; /* an older one */
    int64_t at_ms;
    uint64_t count;
    char *user, *object, *client;
    const char *reason;
};

struct users {
    struct user *first;
    struct users_note *notes;
    bool changed; /* by a file or a client: the file is to have them */
};

void users_open(struct sentinel *s);
struct user *user_find(const struct sentinel *s, const char *name);
/* NULL: the user has the rules now, and is made if there was none. Else nothing has changed, and
 * *wrong is the rule that cannot be. */
const char *users_set(
    struct sentinel *s, const char *name, int n, char *const *rules, const char **wrong);
/* False: there is none. */
bool users_remove(struct sentinel *s, const char *name);
/* requirepass */
void users_require(struct sentinel *s, const char *password);
/* Takes the users of an aclfile in the place of all. NULL, or what is wrong, in `why`. */
const char *users_load(struct sentinel *s, const char *path, char *why, size_t size);

bool user_knows(const struct user *u, const char *password);
bool user_may_run(const struct user *u, const struct command *row);
/* May it hear this channel, or this pattern of channels? */
bool user_may_hear(const struct user *u, const char *channel, bool pattern);
bool command_is_of(const struct command *row, unsigned category);
/* "user NAME on ...", without an end of line. */
void user_write(const struct user *u, struct buf *to);
/* The parts of that line. */
void user_write_commands(const struct user *u, struct buf *to);
void user_write_keys(const struct user *u, struct buf *to);
void user_write_channels(const struct user *u, struct buf *to);

void users_note(struct sentinel *s, const char *user, const char *reason, const char *object,
    const struct client *c);
void users_forget_notes(struct sentinel *s);

#endif
