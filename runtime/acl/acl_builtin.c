/* acl_builtin.c - draws the built-in users' logins (see acl_builtin.h). */
#include "runtime/acl/acl_builtin.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/xassert.h"
#include "runtime/acl/acl_store.h"

/* All processes inherit these. */
static struct acl_user *users[ACL_BUILTINS];
static struct acl_login logins[ACL_BUILTINS];

static struct acl_user *
make_private(const char *prefix, struct acl_login *login)
{
    struct {
        uint64_t name;
        char password[32];
    } random;
    struct acl_login drawn = {0};
    char hash[ACL_HASH_DIGITS + 1] = "", rules[2 * ACL_HASH_DIGITS];
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        return NULL;
    snprintf(drawn.name, sizeof drawn.name, "%s-%016" PRIx64, prefix, random.name);
    acl_hash(random.password, sizeof random.password, drawn.password); /* makes them printable */
    acl_hash(drawn.password, ACL_HASH_DIGITS, hash);
    snprintf(rules, sizeof rules, "on #%s ~* &* +@all", hash);
    struct acl_user *u = acl_store_make_user(drawn.name, strlen(drawn.name), rules, strlen(rules));
    if (u)
        *login = drawn;
    return u;
}

bool
acl_builtin_create(enum acl_builtin which)
{
    xassert(which < ACL_BUILTINS && !users[which]);
    const char *prefix = which == ACL_BUILTIN_RESTORE ? "restore-from" : "sentinel";
    users[which] = make_private(prefix, &logins[which]);
    if (users[which])
        users[which]->refs = 1; /* no session frees it */
    return users[which] != NULL;
}

const struct acl_login *
acl_builtin_login(enum acl_builtin which)
{
    xassert(which < ACL_BUILTINS);
    return &logins[which];
}

struct acl_user *
acl_builtin_find(const char *name, size_t len)
{
    for (unsigned i = 0; i < ACL_BUILTINS; i++)
        if (users[i] && users[i]->name_len == len && memcmp(users[i]->name, name, len) == 0)
            return users[i];
    return NULL;
}
