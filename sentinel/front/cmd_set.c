/* cmd_set.c - SENTINEL SET, CONFIG and DEBUG: settings that change while the sentinel runs. */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/decimal.h"
#include "lib/base/glob.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/groups/event.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/front/option.h"
#include "sentinel/front/config_save.h"

#define NOT_DENIED                                                                                 \
    "ERR Reconfiguration of scripts path is denied for security reasons. Check the "               \
    "deny-scripts-reconfig configuration directive in your Sentinel configuration"

/* ---- SET ------------------------------------------------------------------------------------- */

static bool
refuse(struct client *c, const char *value, const char *option)
{
    resp_out_errorf(
        &c->out, "ERR Invalid argument '%.128s' for SENTINEL SET '%.128s'", value, option);
    return false;
}

/* False: the client got an error. */
static bool
set_option(struct client *c, struct group *g, const struct option *o, const char *value)
{
    if (o->kind == OPTION_SCRIPT && c->sentinel->settings.deny_scripts) {
        resp_out_error(&c->out, NOT_DENIED);
        return false;
    }
    if (o->kind == OPTION_SCRIPT && value[0] && access(value, X_OK) != 0) {
        resp_out_errorf(&c->out, "ERR %s script seems non existing or non executable",
            o->name[0] == 'n' ? "Notification" : "Client reconfiguration");
        return false;
    }
    if (!option_set(g, o, value))
        return refuse(c, value, o->name);
    if (o->kind == OPTION_TEXT) /* log in again with the new credentials */
        for (struct member *m = NULL; (m = member_next(g, m));)
            member_disconnect(m);
    return true;
}

/* Applies the option at argv[i], and returns its number of words. 0: the client got an error. */
static int
take(struct client *c, struct group *g, const struct request *q, int i)
{
    int more = q->argc - 1 - i;
    char *const *a = q->argv + i;
    const struct option *o = option_find(a[0]);
    if (strcasecmp(a[0], "rename-command") == 0 && more > 1) {
        if (!a[1][0] || !a[2][0])
            return refuse(c, "", a[0]);
        group_rename(g, a[1], a[2]);
        event_member_text(LOG_LEVEL_WARNING, "+set", g->primary, " %s %s %s", a[0], a[1], a[2]);
        return 3;
    }
    if (!o || more < 1) {
        resp_out_errorf(
            &c->out, "ERR Unknown option or number of arguments for SENTINEL SET '%.128s'", a[0]);
        return 0;
    }
    if (!set_option(c, g, o, a[1]))
        return 0;
    event_member_text(LOG_LEVEL_WARNING, "+set", g->primary, " %s %s", a[0],
        strcmp(o->name, "auth-pass") == 0 ? "******" : a[1]);
    return 2;
}

void
cmd_set(struct client *c, const struct request *q)
{
    struct group *g = cmd_group(c, q->argv[2]);
    int i = 3, words = 1;
    while (g && i < q->argc && (words = take(c, g, q, i)) > 0)
        i += words;
    if (g && words > 0)
        cmd_save_and_reply(c);
    else if (g && i > 3)
        config_save_file(c->sentinel); /* the options before the wrong one stay in force */
}

/* ---- CONFIG ---------------------------------------------------------------------------------- */

enum setting { RESOLVE, ANNOUNCE_NAMES, ANNOUNCE_IP, ANNOUNCE_PORT, USER, PASSWORD, SETTINGS };
static const char *const setting_names[SETTINGS] = {"resolve-hostnames", "announce-hostnames",
    "announce-ip", "announce-port", "sentinel-user", "sentinel-pass"};

static void
get_settings(struct client *c, const char *pattern)
{
    const struct settings *x = &c->sentinel->settings;
    char port[DECIMAL_DIGITS + 1] = "";
    port[decimal_write(x->announce_port, port)] = '\0';
    const char *const values[SETTINGS] = {x->resolve ? "yes" : "no",
        x->announce_names ? "yes" : "no", x->announce_ip ? x->announce_ip : "", port,
        x->sentinel_user ? x->sentinel_user : "", x->sentinel_pass ? x->sentinel_pass : ""};
    struct resp_deferred place = resp_out_deferred_begin(&c->out);
    size_t n = 0;
    for (unsigned i = 0; i < SETTINGS; i++) {
        if (!glob_match(pattern, strlen(pattern), setting_names[i], strlen(setting_names[i])))
            continue;
        resp_out_bulk_str(&c->out, setting_names[i]);
        resp_out_bulk_str(&c->out, values[i]);
        n++;
    }
    resp_out_deferred_map(&c->out, place, n);
}

static void
set_setting(struct client *c, const char *name, const char *value)
{
    struct settings *x = &c->sentinel->settings;
    bool yes = strcasecmp(value, "yes") == 0, good = true;
    int64_t port;
    unsigned i = 0;
    while (i < SETTINGS && strcasecmp(setting_names[i], name) != 0)
        i++;
    switch (i) {
    case RESOLVE:
    case ANNOUNCE_NAMES:
        good = yes || strcasecmp(value, "no") == 0;
        if (good)
            *(i == RESOLVE ? &x->resolve : &x->announce_names) = yes;
        break;
    case ANNOUNCE_PORT:
        good = decimal_read(value, strlen(value), &port) && port >= 0 && port <= 65535;
        if (good)
            x->announce_port = port;
        break;
    case ANNOUNCE_IP:
        need_replace(&x->announce_ip, value);
        break;
    case USER:
        need_replace(&x->sentinel_user, value);
        break;
    case PASSWORD:
        need_replace(&x->sentinel_pass, value);
        break;
    default:
        resp_out_errorf(&c->out, "ERR Invalid argument '%.128s' to SENTINEL CONFIG SET", name);
        return;
    }
    if (good)
        cmd_save_and_reply(c);
    else
        resp_out_errorf(
            &c->out, "ERR Invalid value '%.128s' to SENTINEL CONFIG SET '%.128s'", value, name);
}

void
cmd_config(struct client *c, const struct request *q)
{
    if (strcasecmp(q->argv[2], "set") == 0 && q->argc == 5)
        set_setting(c, q->argv[3], q->argv[4]);
    else if (strcasecmp(q->argv[2], "get") == 0 && q->argc == 4)
        get_settings(c, q->argv[3]);
    else
        resp_out_error(
            &c->out, "ERR Only SENTINEL CONFIG GET <option> / SET <option> <value> are supported.");
}

/* ---- DEBUG ----------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    size_t offset; /* in struct periods */
} periods[] = {
    {"INFO-PERIOD", offsetof(struct periods, info)},
    {"PING-PERIOD", offsetof(struct periods, ping)},
    {"ASK-PERIOD", offsetof(struct periods, ask)},
    {"PUBLISH-PERIOD", offsetof(struct periods, publish)},
    {"DEFAULT-DOWN-AFTER", offsetof(struct periods, down_after)},
    {"DEFAULT-FAILOVER-TIMEOUT", offsetof(struct periods, failover_timeout)},
    {"TILT-TRIGGER", offsetof(struct periods, tilt_trigger)},
    {"TILT-PERIOD", offsetof(struct periods, tilt)},
    {"SLAVE-RECONF-TIMEOUT", offsetof(struct periods, reconf_timeout)},
    {"MIN-LINK-RECONNECT-PERIOD", offsetof(struct periods, reconnect)},
    {"ELECTION-TIMEOUT", offsetof(struct periods, election)},
    {"SCRIPT-MAX-RUNTIME", offsetof(struct periods, script_runtime)},
    {"SCRIPT-RETRY-DELAY", offsetof(struct periods, script_retry)},
};
#define PERIODS (sizeof periods / sizeof *periods)

static int64_t *
period_at(struct sentinel *s, size_t i)
{
    return (int64_t *)(void *)((char *)&s->periods + periods[i].offset);
}

void
cmd_debug(struct client *c, const struct request *q)
{
    if (q->argc == 2) {
        resp_out_map(&c->out, PERIODS);
        for (size_t i = 0; i < PERIODS; i++) {
            resp_out_bulk_str(&c->out, periods[i].name);
            resp_out_bulk_int(&c->out, *period_at(c->sentinel, i));
        }
        return;
    }
    for (int i = 2; i < q->argc; i += 2) {
        size_t k = 0;
        int64_t value;
        while (k < PERIODS && strcasecmp(periods[k].name, q->argv[i]) != 0)
            k++;
        if (k == PERIODS || i + 1 == q->argc) {
            resp_out_errorf(&c->out,
                "ERR Unknown option or number of arguments for SENTINEL DEBUG '%.128s'",
                q->argv[i]);
            return;
        }
        if (!decimal_read(q->argv[i + 1], q->len[i + 1], &value) || value <= 0) {
            resp_out_errorf(&c->out, "ERR Invalid argument '%.128s' for SENTINEL DEBUG '%.128s'",
                q->argv[i + 1], q->argv[i]);
            return;
        }
        *period_at(c->sentinel, k) = value;
    }
    resp_out_ok(&c->out);
}
