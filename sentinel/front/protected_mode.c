/* protected_mode.c - see protected_mode.h. */
#include "sentinel/front/protected_mode.h"

#include <openssl/crypto.h>
#include <string.h>

#include "sentinel/front/cmd.h"

/* Others need a password for this group's servers, or cannot reach them. */
static bool
is_private(const struct group *g)
{
    const char *ip = g->primary->at.ip;
    return g->auth_pass || strncmp(ip, "127.", strlen("127.")) == 0 || strcmp(ip, "::1") == 0;
}

bool
protected_mode_is_stranger(const struct sentinel *s, bool is_local)
{
    bool protects = s->settings.is_protected;
    for (const struct group *g = s->groups; g; g = g->next)
        protects |= !s->settings.open && is_private(g);
    return s->settings.server_needs_login || (protects && !is_local);
}

bool
protected_mode_admits(const struct client *c, const char *password)
{
    const size_t len = strlen(password);
    for (const struct group *g = c->sentinel->groups; g && c->is_stranger; g = g->next)
        if (g->auth_pass && strlen(g->auth_pass) == len &&
            CRYPTO_memcmp(g->auth_pass, password, len) == 0)
            return true;
    return false;
}

const char *
protected_mode_own_password(const struct sentinel *s)
{
    const char *password = s->settings.sentinel_pass ?: s->settings.requirepass;
    if (password || s->settings.open || !s->groups)
        return password;
    /* Another sentinel may monitor only one of the groups, and must not learn of the others. */
    password = s->groups->auth_pass;
    for (const struct group *g = s->groups->next; g && password; g = g->next)
        if (!g->auth_pass || strcmp(g->auth_pass, password) != 0)
            return NULL;
    return password;
}

/* PUBLISH announces a sentinel, so it is no question. */
static bool
is_question(const struct command *row)
{
    return !(row->flags & COMMAND_ADMIN) ? row->run != cmd_publish
                                         : row->run == cmd_get_master || row->run == cmd_master ||
            row->run == cmd_masters || row->run == cmd_replicas || row->run == cmd_sentinels ||
            row->run == cmd_ckquorum || row->run == cmd_myid;
}

bool
protected_mode_check(struct client *c, const struct command *row)
{
    const struct sentinel *s = c->sentinel;
    char ip[INET6_ADDRSTRLEN], own[INET6_ADDRSTRLEN];
    if (!c->is_stranger)
        return true;
    if (s->node || s->settings.is_member) {
        resp_out_error(&c->out,
            s->settings.server_needs_login
                ? "DENIED The server needs a login, but this port has no password: set masterauth "
                  "on all servers"
                : "DENIED This port is in protected mode, so only local clients may connect: set a "
                  "password on the server, or protected-mode no");
        c->ends = true;
        return false;
    }
    endpoint_host_of(c->peer, ip);
    endpoint_host_of(c->local, own); /* `bind` may lack a loopback address */
    if (is_question(row) || strcmp(ip, own) == 0 || s->clients->expects(s, ip))
        return true;
    resp_out_error(&c->out,
        "DENIED This sentinel has no password, so other machines may only ask it about its groups: "
        "log in with its auth-pass, or give all sentinels requirepass or protected-mode no");
    return false;
}
