/* acl_start.c - keeps the configuration's users in private memory (see acl_start.h). */
#include "runtime/acl/acl_start.h"

#include <stdlib.h>
#include <string.h>

#include "lib/acl/acl_names.h"
#include "lib/acl/acl_rules.h"
#include "lib/base/xassert.h"

/* All processes inherit these. After the fork only their reference counts change. */
static struct acl_user **users;
static unsigned count, room;
static struct hash_table by_name;
static struct acl_items edited;

static bool
make_room(void)
{
    if (count < room)
        return true;
    struct acl_user **more = realloc(users, (2 * room + 1) * sizeof(void *));
    if (!more)
        return false;
    users = more;
    room = 2 * room + 1;
    return true;
}

/* The search is short: a valid configuration replaces only 'default', which is the first. */
static void
replace_user(struct acl_user *earlier, struct acl_user *u)
{
    unsigned at = 0;
    while (users[at] != earlier)
        at++;
    hash_table_remove(&by_name, &earlier->node);
    acl_user_free(earlier);
    users[at] = u;
}

static bool
put_user(struct acl_user *u)
{
    struct acl_user *earlier = acl_names_find(&by_name, u->name, u->name_len);
    if (!make_room() || !acl_names_add(&by_name, u))
        return false;
    u->refs = 1; /* no session frees it */
    if (earlier)
        replace_user(earlier, u);
    else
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
ensure_default(void)
{
    if (count > 0)
        return;
    struct acl_user *u = acl_start_plain();
    xassert(u);
    bool ok = put_user(u);
    xassert(ok);
}

bool
acl_start_put(struct acl_user *u)
{
    ensure_default();
    return put_user(u);
}

void
acl_start_clear(void)
{
    hash_table_close(&by_name);
    while (count > 0)
        acl_user_free(users[--count]);
    ensure_default();
}

struct acl_user *
acl_start_find(const char *name, size_t len)
{
    ensure_default();
    return acl_names_find(&by_name, name, len);
}

unsigned
acl_start_count(void)
{
    ensure_default();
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
