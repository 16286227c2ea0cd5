/* acl_start.c - see acl_start.h. */
#include "runtime/acl/acl_start.h"

#include <stdlib.h>
#include <string.h>

#include "lib/acl/acl_rules.h"
#include "lib/base/xassert.h"

/* Inherited by all processes; only references are counted in it after the master's fork. */
static struct acl_user **users;
static unsigned count;
static struct acl_items edited;

static int
find(const char *name, size_t len)
{
    for (unsigned i = 0; i < count; i++)
        if (users[i]->name_len == len && memcmp(users[i]->name, name, len) == 0)
            return (int)i;
    return -1;
}

static bool
put(struct acl_user *u)
{
    int at = find(u->name, u->name_len);
    u->refs = 1; /* it is never freed by those who use it */
    if (at >= 0) {
        acl_user_free(users[at]);
        users[at] = u;
        return true;
    }
    struct acl_user **more = realloc(users, (count + 1) * sizeof(void *));
    if (!more)
        return false;
    users = more;
    users[count++] = u;
    return true;
}

struct acl_user *
acl_start_plain(void)
{
    static const char *const rules[] = {"+@all", "~*", "&*", "on", "nopass"};
    struct acl_user *u = acl_user_new(ACL_DEFAULT, strlen(ACL_DEFAULT), false);
    for (size_t i = 0; u && i < sizeof rules / sizeof rules[0]; i++)
        acl_rules_apply(u, rules[i], strlen(rules[i]), false);
    return u;
}

/* Each process may be the first to ask. */
static void
have_default(void)
{
    if (count > 0)
        return;
    struct acl_user *u = acl_start_plain();
    xassert(u);
    bool ok = put(u);
    xassert(ok);
}

bool
acl_start_put(struct acl_user *u)
{
    have_default();
    return put(u);
}

void
acl_start_clear(void)
{
    while (count > 0)
        acl_user_free(users[--count]);
    have_default();
}

struct acl_user *
acl_start_find(const char *name, size_t len)
{
    have_default();
    int at = find(name, len);
    return at >= 0 ? users[at] : NULL;
}

unsigned
acl_start_count(void)
{
    have_default();
    return count;
}

struct acl_user *
acl_start_at(unsigned i)
{
    return users[i];
}

struct acl_items *
acl_start_edited(void)
{
    return &edited;
}
