/* server_users.c - see server_users.h. */
#include "sentinel/front/server_users.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "lib/acl/acl_file.h"
#include "lib/acl/acl_rules.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "lib/resp/sentinel_login.h"
#include "sentinel/front/client.h"
#include "sentinel/need.h"

/* What client libraries send to a sentinel. Its channels carry only events. */
static const char rights[] =
    "+ping +role +client|setname +client|getname +client|setinfo +client|id "
    "+sentinel|get-master-addr-by-name +sentinel|get-primary-addr-by-name +sentinel|master "
    "+sentinel|masters +sentinel|primary +sentinel|primaries +sentinel|replicas +sentinel|slaves "
    "+sentinel|sentinels +subscribe +psubscribe +unsubscribe +punsubscribe &*";

struct server_users {
    struct acl_file file;
};

static struct acl_user *
find_user(const struct server_users *all, const char *name)
{
    return all ? acl_file_find(&all->file, name, strlen(name)) : NULL;
}

static bool
has_rights(const struct acl_user *u)
{
    return u->selector[0].rules.n > 0;
}

/* A user gets the rights only now: for thousands of users that would stop the loop for seconds. */
const struct acl_user *
server_users_find(const struct sentinel *s, const char *name)
{
    struct acl_user *u = find_user(s->server_users, name);
    if (!u || has_rights(u))
        return u;
    const enum acl_wrong wrong = acl_rules_apply_text(u, rights, strlen(rights));
    needed(wrong == ACL_WRONG_MEMORY || u->failed ? NULL : u);
    xassert(wrong == ACL_RIGHT);
    return u;
}

/* NULL: the reason was logged. */
static struct server_users *
server_users_read(void)
{
    struct server_users *all = need(sizeof *all);
    FILE *f = fopen(SENTINEL_USERS_FILE, "re");
    char *text = NULL;
    size_t room = 0;
    const ssize_t n = f ? getdelim(&text, &room, '\0', f) : -1; /* the text has no NUL */
    const char *why = !f || ferror(f) ? strerror(errno) : NULL;
    if (!why && !acl_file_read(&all->file, text, n < 0 ? 0 : (size_t)n, SENTINEL_USERS_FILE, false))
        why = "it is damaged";
    if (f)
        fclose(f);
    free(text);
    if (!why)
        return all;
    log_warning("cannot read the server's users from " SENTINEL_USERS_FILE ": %s", why);
    acl_file_close(&all->file);
    free(all);
    return NULL;
}

static void
move_clients(struct sentinel *s, const struct server_users *to)
{
    for (struct client *c = s->clients->first, *next; c; c = next) {
        struct acl_user *was = find_user(s->server_users, c->user->name);
        next = c->next;
        if (was != c->user)
            continue;
        struct acl_user *u = find_user(to, was->name);
        if (!u) {
            client_close(c);
            continue;
        }
        if (!has_rights(u)) {
            const struct acl_selector none = u->selector[0];
            u->selector[0] = was->selector[0];
            was->selector[0] = none;
        }
        c->user = u;
    }
}

void
server_users_turn(struct sentinel *s)
{
    static struct stat seen;
    struct stat now;
    if (!s->settings.is_member || stat(SENTINEL_USERS_FILE, &now) != 0 ||
        (now.st_ino == seen.st_ino && memcmp(&now.st_mtim, &seen.st_mtim, sizeof now.st_mtim) == 0))
        return;
    seen = now;
    struct server_users *next = server_users_read();
    if (!next)
        return;
    move_clients(s, next);
    if (s->server_users)
        acl_file_close(&s->server_users->file);
    free(s->server_users);
    s->server_users = next;
}
