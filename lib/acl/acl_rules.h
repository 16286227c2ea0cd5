/* acl_rules.h - applies the rules of ACL SETUSER, of `user` lines and of an aclfile to a user.
 *
 * The rules, and which of them are wrong, are Redis 7.0.15's.
 *
 * Process: any. Locks: none. Fails: the user may have been changed in part; so callers apply rules
 * to a copy.
 */
#ifndef KVSTASH_ACL_ACL_RULES_H
#define KVSTASH_ACL_ACL_RULES_H

#include "lib/acl/acl_user.h"
#include "lib/base/buf.h"

enum acl_wrong {
    ACL_RIGHT,
    ACL_WRONG_SYNTAX,
    ACL_WRONG_NAME,     /* no such command or category */
    ACL_WRONG_KEY,      /* a pattern beside all keys */
    ACL_WRONG_CHANNEL,  /* a pattern beside all channels */
    ACL_WRONG_PASSWORD, /* to be removed, but not there */
    ACL_WRONG_HASH,
    ACL_WRONG_SUB_ARGUMENT, /* a first argument of a subcommand */
    ACL_WRONG_DATABASE,
    ACL_WRONG_MEMORY,
};
/* The error as a sentence. */
const char *acl_wrong_text(enum acl_wrong w);

/* requirepass: the user gets this password and no other; with an empty one it needs none. */
void acl_rules_require(struct acl_user *u, const char *password, size_t len);
/* Applies one rule, which may have any bytes. all_channels: whether new selectors and `reset` allow
 * all channels (acl-pubsub-default). */
enum acl_wrong acl_rules_apply(struct acl_user *u, const char *rule, size_t len, bool all_channels);

/* ---- several rules ---- */

struct acl_rule {
    const char *text;
    size_t len;
};

/* A selector may span several arguments: this joins them into one rule, with blanks between them.
 * Joined texts lie in *joined, which must be empty and outlive the rules. The rules replace the
 * arguments in the array. Returns their number; -1: *open is the argument with a parenthesis that
 * is never closed; -2: no memory. */
int acl_rules_join(struct acl_rule *rules, int n, struct buf *joined, int *open);

/* Applies rules that acl_text.c has written, with blanks between them. It continues after a wrong
 * rule, and returns the last error. */
enum acl_wrong acl_rules_apply_text(struct acl_user *u, const char *text, size_t len);

#endif
