/* acl_user.h - one process's copy of an ACL user: its passwords and rights, ready for checks.
 *
 * Rights come in selectors: a request is allowed if one of them allows all of it. The first
 * selector is the user's own; the others stand in parentheses in its rules. acl_rules.h applies
 * rules, acl_text.h writes them, and acl_store.h shares users among processes.
 *
 * Private memory, one thread. Fails: a lack of memory marks the user as `failed`, and then it must
 * not be used.
 */
#ifndef KVSTASH_ACL_ACL_USER_H
#define KVSTASH_ACL_ACL_USER_H

#include "lib/acl/acl_commands.h"
#include "lib/base/hash_table.h"

#define ACL_HASH_DIGITS 64 /* hexadecimal digits of a password's SHA-256 */
#define ACL_DEFAULT "default"

/* In the order in which they are shown. */
enum acl_user_flag {
    ACL_USER_ON = 1 << 0,
    ACL_USER_OFF = 1 << 1,
    ACL_USER_NOPASS = 1 << 2,
    ACL_USER_SKIP_SANITIZE = 1 << 3,
    ACL_USER_SANITIZE = 1 << 4,
};
#define ACL_USER_FLAGS 5

enum acl_selector_flag {
    ACL_ALL_KEYS = 1 << 0,
    ACL_ALL_CHANNELS = 1 << 1,
    ACL_ALL_COMMANDS = 1 << 2,
    ACL_ALL_DATABASES = 1 << 3,
};

enum acl_key_right { ACL_KEY_READ = 1 << 0, ACL_KEY_WRITE = 1 << 1 };

/* A pattern, a password's hash, a first argument, or a rule. */
struct acl_item {
    uint32_t what; /* a key pattern's rights; the command of a first argument; a rule allows: 1 */
    uint32_t len;
    char text[]; /* with a NUL after it */
};

struct acl_items {
    struct acl_item **at;
    unsigned n, room; /* room: a power of 2 */
    /* The hash index of a long list: 2 * room entries, each an item's number from 1 on, or 0. May
     * be NULL. */
    uint32_t *place;
};

struct acl_selector {
    uint32_t flags; /* enum acl_selector_flag */
    struct acl_set commands;
    struct acl_items keys, channels;
    struct acl_items databases; /* `what` is the number, ascending; the text its digits */
    /* first arguments with which a command is allowed that otherwise is not */
    struct acl_items firsts;
    /* the rules on commands since the last +@all or -@all, as they were given, but in lower case and
     * without their sign; only for showing them */
    struct acl_items rules;
};

struct acl_user {
    uint32_t flags; /* enum acl_user_flag */
    bool failed;
    struct acl_items passwords;
    struct acl_selector *selector; /* [0]: the user's own rights */
    unsigned selectors;
    /* acl_store.h sets these: */
    uint64_t id;      /* differs from that of a deleted user of the same name */
    uint64_t changed; /* the number of the user's last change */
    /* acl_users.h uses these: */
    unsigned refs;
    struct hash_table_node node;
    bool listed;
    uint64_t seen;
    char *name; /* owned, with a NUL after it */
    size_t name_len;
};

/* Creates a user that is off, and has no rights but to all databases and, if asked, to all
 * channels. NULL: no memory. */
struct acl_user *acl_user_new(const char *name, size_t len, bool all_channels);
void acl_user_free(struct acl_user *u);
/* Copies all but the name. */
void acl_user_copy(struct acl_user *to, const struct acl_user *from);
/* Adds a selector; NULL: no memory. */
struct acl_selector *acl_user_add_selector(struct acl_user *u, bool all_channels);
/* Removes all selectors but the user's own. */
void acl_user_clear_selectors(struct acl_user *u);
/* Does the selector allow the command of this number? first: its first argument, or NULL. */
bool acl_selector_allows(
    const struct acl_selector *s, unsigned command, const char *first, size_t len);
/* May the user do everything, so that no request needs a check? */
bool acl_user_is_unlimited(const struct acl_user *u);

/* The index of the item with this text, whatever its `what` is; -1: there is none. */
int acl_items_find(const struct acl_items *l, const char *text, size_t len);
/* Appends an item. False: no memory. */
bool acl_items_add(struct acl_items *l, uint32_t what, const char *text, size_t len);
void acl_items_remove(struct acl_items *l, unsigned i);
void acl_items_clear(struct acl_items *l);

/* Hashes a password into its stored form. */
void acl_hash(const char *password, size_t len, char hash[ACL_HASH_DIGITS]);
/* Is this one of the user's passwords? Takes the same time for all wrong ones. */
bool acl_user_has_password(const struct acl_user *u, const char *password, size_t len);

#endif
