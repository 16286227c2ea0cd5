/* node_settings.c - see node_settings.h. */
#include "sentinel/node/node_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "sentinel/front/users.h"
#include "sentinel/need.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/map_edit.h"

#define TIMEOUT_MOST_MS INT32_MAX /* 24 days; the server accepts more */

/* All nodes have the same credentials, or none could replicate another. So this agent also requires
 * them of its own clients. */
static void
set_password(struct sentinel *s, const char *password)
{
    const char *wrong;
    char *rule = need((strlen(password) + 2) * sizeof *rule);
    char *const rules[] = {"reset", "on", rule, "allchannels", "+@all"};
    sprintf(rule, ">%s", password);
    need_replace(&s->node->password, password);
    need_replace(&s->settings.sentinel_pass, password);
    users_require(s, password);
    if (s->node->user && password[0])
        users_set(s, s->node->user, 5, rules, &wrong);
    free(rule);
}

static void
set_user(struct sentinel *s, const char *user)
{
    const char *was = s->node->user;
    if (was && strcmp(was, user) != 0 && strcmp(was, "default") != 0)
        users_remove(s, was);
    need_replace(&s->node->user, user);
    need_replace(&s->settings.sentinel_user, user);
}

bool
node_settings_set(struct sentinel *s, const char *name, const char *value)
{
    struct node *n = s->node;
    int64_t number;
    bool yes = strcmp(value, "yes") == 0, answers = yes || strcmp(value, "no") == 0;
    if (strcmp(name, "removed") == 0 && answers)
        s->settings.is_removed = yes;
    else if (strcmp(name, "shared-password") == 0)
        need_replace(&s->settings.shared_password, value);
    else if (strcmp(name, "audits") == 0 && answers)
        s->settings.audits = yes;
    else if (strcmp(name, "needs-login") == 0 && answers)
        s->settings.server_needs_login = yes;
    else if (strcmp(name, "listed") == 0)
        need_replace(&s->settings.listed, value);
    else if (n && strcmp(name, "host") == 0 && strlen(value) < sizeof n->self.host)
        snprintf(n->self.host, sizeof n->self.host, "%s", value);
    else if (n && strcmp(name, "no-failover") == 0 && answers)
        n->self.no_failover = yes;
    else if (n && strcmp(name, "copies") == 0 && answers)
        n->self.copies = yes;
    else if (n && strcmp(name, "migrates") == 0 && answers)
        n->migrates = yes;
    else if (n && strcmp(name, "replicates-users") == 0 && answers)
        n->replicates_users = yes;
    else if (n && strcmp(name, "domain") == 0)
        need_replace(&s->settings.failure_domain, value);
    else if (n && strcmp(name, "members") == 0)
        return listed_nodes_set(s, value);
    else if (n && strcmp(name, "user") == 0)
        set_user(s, value);
    else if (n && strcmp(name, "password") == 0)
        set_password(s, value);
    else if (!n || !decimal_read(value, strlen(value), &number) || number < 0)
        return false;
    else if (strcmp(name, "timeout") == 0)
        n->timeout_ms = number < TIMEOUT_MOST_MS ? number : TIMEOUT_MOST_MS;
    else if (number > INT32_MAX)
        return false;
    else if (strcmp(name, "validity") == 0)
        n->validity = number;
    else if (strcmp(name, "replicas") == 0)
        n->listed->replicas = (unsigned)number;
    else if (strcmp(name, "barrier") == 0)
        n->barrier = (unsigned)number;
    else
        return false;
    return true;
}

static bool
map_has_settings(const struct stored_node *known, const struct stored_node *self)
{
    return strcmp(known->host, self->host) == 0 && known->no_failover == self->no_failover &&
        known->copies == self->copies;
}

static const char *
put_settings(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct stored_node *self = &s->node->self;
    struct stored_node *known = stored_map_find(r, s->id);
    (void)arg;
    if (!known)
        return "this node is not in the cluster";
    memcpy(known->host, self->host, sizeof known->host);
    known->no_failover = self->no_failover;
    known->copies = self->copies;
    return NULL;
}

static void
settings_written(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    (void)wrong; /* after a failure the next turn tries again */
    s->node->writes_settings = false;
}

void
node_settings_turn(struct sentinel *s)
{
    struct node *n = s->node;
    const struct stored_node *known = stored_map_find(&n->map, s->id);
    if (n->state == NODE_JOINS || n->writes_settings || !known || map_has_settings(known, &n->self))
        return; /* a joining node writes all of them with its entry */
    n->writes_settings = true;
    map_edit(s, put_settings, settings_written, NULL);
}
