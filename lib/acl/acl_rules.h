/* acl_rules.h - what the rules of ACL SETUSER, of `user` lines and of an aclfile do to a user.
 *
 * The rules, and which of them are wrong, are Redis 7.0.15's.
 *
 * Process: any. Locks: none. Fails: the user may have been changed in part; so rules are tried on a
 * copy.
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
/* As a sentence. */
const char *acl_wrong_text(enum acl_wrong w);

/* requirepass: the user has this password and no other; an empty one: he needs none. */
void acl_rules_require(struct acl_user *u, const char *password, size_t len);
/* One rule, which may have any bytes. all_channels: what new selectors and `reset` give
 * (acl-pubsub-default). */
enum acl_wrong acl_rules_apply(struct acl_user *u, const char *rule, size_t len, bool all_channels);

/* ---- several rules ---- */

struct acl_rule {
    const char *text;
    size_t len;
};

/* A selector may be spread over several arguments: they become one, with blanks between them. The
 * texts of such are in *joined, which must be empty and outlive the rules. Returns how many rules
 * there are, in the place of the arguments; -1: *open is the argument with a parenthesis that is
 * never closed; -2: no memory. */
int acl_rules_join(struct acl_rule *rules, int n, struct buf *joined, int *open);

/* Rules that acl_text.c has written, with blanks between them. All are applied, also behind a wrong
 * one, which is returned. */
enum acl_wrong acl_rules_apply_text(struct acl_user *u, const char *text, size_t len);

#endif
