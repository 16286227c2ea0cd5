/* login.c - see login.h. */
#include "sentinel/login.h"

#include <stdlib.h>
#include <string.h>

#include "lib/acl/acl_names.h"
#include "lib/resp/sentinel_login.h"
#include "sentinel/need.h"

void
login_open(struct sentinel *s)
{
    char *rest = getenv(SENTINEL_OWN_LOGIN_VARIABLE);
    if (!rest || !strchr(rest, ' '))
        return;
    rest = need_copy(rest);
    s->settings.private_user = strsep(&rest, " ");
    s->settings.private_password = rest;
    unsetenv(SENTINEL_OWN_LOGIN_VARIABLE);
}

bool
login_send_private(const struct sentinel *s, struct peer *p, peer_answer *answer, void *arg)
{
    const struct settings *x = &s->settings;
    if (x->private_user)
        peer_ask(p, answer, arg, "AUTH", x->private_user, x->private_password, NULL);
    return x->private_user != NULL;
}

static bool
is_listed_member(const struct sentinel *s, const struct endpoint *at)
{
    char *copy = need_copy(s->settings.listed ?: ""), *rest = copy, *host, *port;
    bool is_listed = false;
    while (!is_listed && (host = strsep(&rest, " ")) && (port = strsep(&rest, " ")))
        is_listed = strtol(port, NULL, 10) == at->port && endpoint_is_host(at, host, true);
    free(copy);
    return is_listed;
}

bool
login_send_shared(const struct sentinel *s, struct peer *p, peer_answer *answer, void *arg)
{
    if (s->settings.shared_password)
        peer_ask(p, answer, arg, "AUTH", SENTINEL_SHARED_USER, s->settings.shared_password, NULL);
    return s->settings.shared_password != NULL;
}

bool
login_send_builtin(struct member *m, struct peer *p, peer_answer *answer)
{
    const struct sentinel *s = m->group->sentinel;
    const bool is_own = s->hooks && s->hooks->find_member(m->group, s->id) == m;
    return (is_own && login_send_private(s, p, answer, m)) ||
        ((s->node || is_listed_member(s, &m->at)) && login_send_shared(s, p, answer, m));
}
