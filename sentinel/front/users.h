/* users.h - keeps the sentinel's ACL users and requirepass, and checks passwords and permissions.
 *
 * Users, their rules and the aclfile are those of the server (lib/acl), with the sentinel's
 * commands. A sentinel has no keys and no databases: rules for them are kept and have no effect.
 *
 * Process: sentinel. Fails: returned, as a sentence.
 */
#ifndef KVSTASH_SENTINEL_USERS_H
#define KVSTASH_SENTINEL_USERS_H

#include "lib/acl/acl_user.h"
#include "sentinel/front/client.h"
#include "sentinel/front/commands.h"
#include "sentinel/sentinel.h"

#define USERS_LOG_MAX 128u
#define USERS_NOT_IN_WORDS " \t\r\n\v\f\"'" /* these would change the meaning of a saved line */

/* An entry of ACL LOG. */
struct users_log_entry {
    struct users_log_entry *next; /* an older one */
    int64_t at_ms;
    uint64_t count;
    char *user, *object, *client;
    const char *reason;
};

struct users {
    struct acl_user **at; /* in the order of names; a user keeps its address until it is removed */
    unsigned n;
    struct users_log_entry *notes;
};

void users_open(struct sentinel *s);
struct acl_user *user_find(const struct sentinel *s, const char *name);
/* Applies the rules, creating the user if necessary, and returns NULL. On an error it changes
 * nothing and returns the message; *wrong is then the bad rule, valid until the next call. */
const char *users_set(
    struct sentinel *s, const char *name, int n, char *const *rules, const char **wrong);
/* False: there is none. */
bool users_remove(struct sentinel *s, const char *name);
/* requirepass */
void users_require(struct sentinel *s, const char *password);
/* Replaces all users with those of an aclfile. Returns NULL, or `why` with the error. */
const char *users_load(struct sentinel *s, const char *path, char *why, size_t size);

/* Is the user switched on, and is this its password, if it needs one? NULL: none was given. */
bool user_accepts_password(const struct acl_user *u, const char *password);
/* q: the request, whose first argument a rule may name; or NULL. */
bool user_may_run(const struct acl_user *u, const struct command *row, const struct request *q);
/* For a SUBSCRIBE or PSUBSCRIBE that the user may run: the index of an argument that the user may
 * not subscribe to. 0: one selector allows the command and all arguments. */
int user_refused_channel(
    const struct acl_user *u, const struct command *row, const struct request *q, bool patterns);

void users_log_denial(struct sentinel *s, const char *user, const char *reason, const char *object,
    const struct client *c);
void users_reset_log(struct sentinel *s);

#endif
