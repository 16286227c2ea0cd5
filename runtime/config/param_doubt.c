/* param_doubt.c - finds values that are probably mistaken (see param_doubt.h). */
#include "runtime/config/param_doubt.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/address.h"
#include "lib/base/host_port.h"
#include "runtime/config/config.h"
#include "runtime/config/param.h"

const char *
param_doubt_placeholder(const char *text)
{
    static const char *const brackets[][2] = {{"${", "}"}, {"$(", ")"}, {"{{", "}}"}};
    bool found = text[0] == '$' && isupper((unsigned char)text[1]) &&
        !text[1 + strspn(text + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")];
    for (size_t i = 0; i < sizeof brackets / sizeof brackets[0] && !found; i++) {
        const char *open = strstr(text, brackets[i][0]);
        found = open && strstr(open, brackets[i][1]);
    }
    return found ? "seems to contain a variable, but variables are not expanded: the text is used "
                   "literally; replace the variable with its value"
                 : NULL;
}

static const char *
doubt_secret(const char *text)
{
    size_t len = strlen(text);
    if (len > 1 && strchr("\"'", text[0]) && text[len - 1] == text[0])
        return "begins and ends with quotes, which count as part of the value; remove them if that "
               "is not intended";
    if (len > 0 && (isspace((unsigned char)text[0]) || isspace((unsigned char)text[len - 1])))
        return "begins or ends with a space or line break, which counts as part of the value; "
               "remove it if that is not intended";
    return NULL;
}

static const char *
doubt_host(const char *host, size_t len)
{
    if (len == 0 || address_is_host(host, len))
        return NULL;
    return "has a host that is neither a host name nor an IP address, so connections to it will "
           "fail; correct the host";
}

static const char *
doubt_members(char *text)
{
    const char *doubt = NULL;
    char *rest;
    for (char *m = strtok_r(text, ", ", &rest); m && !doubt; m = strtok_r(NULL, ", ", &rest)) {
        const struct host_port at = host_port_split(m);
        doubt = doubt_host(m, at.port ? at.written_len : 0);
    }
    return doubt;
}

const char *
param_doubt(int id, const char *text, size_t len)
{
    char value[PARAM_TEXT_MAX];
    if (len >= sizeof value)
        return NULL;
    snprintf(value, sizeof value, "%.*s", (int)len, text);
    if (id == PARAM_SEARCH_MAX_PREFIX_EXPANSIONS &&
        strtoll(value, NULL, 10) < strtoll(params[id].fallback, NULL, 10))
        return "has no effect below its default, because searches never drop matching words; "
               "remove the setting";
    if (params[id].text < 0)
        return NULL;
    const char *doubt = param_doubt_placeholder(value);
    if (doubt)
        return doubt;
    if (params[id].flags & PARAM_SECRET)
        return doubt_secret(value);
    if (id == PARAM_REPLICAOF)
        return doubt_host(value, strcspn(value, " "));
    if (id == PARAM_REPLICA_ANNOUNCE_IP || id == PARAM_CLUSTER_ANNOUNCE_IP)
        return doubt_host(value, strlen(value));
    return id == PARAM_QUORUM_MEMBERS ? doubt_members(value) : NULL;
}

const char *
param_doubt_reserved(const struct config_sh *values)
{
    if (config_value(values, PARAM_MAXCLIENTS_RESERVED) < config_value(values, PARAM_MAXCLIENTS) ||
        !(values->text[PARAM_TEXT_PRIORITY_SUBNETS][0] || values->text[PARAM_TEXT_UNIXSOCKET][0]))
        return NULL;
    return "maxclients-reserved is not below maxclients, so the server refuses all new clients "
           "except those of priority-subnets and the unix socket; lower maxclients-reserved, or "
           "raise maxclients";
}

const char *
param_partial_effect(int id)
{
    if (id != PARAM_BIND_SOURCE_ADDR)
        return NULL;
    return "Only the sentinel of a group's member or a cluster's node connects from it: to "
           "servers, to other sentinels and their built-in etcd, and for leader-port. Replication, "
           "the servers' votes, MIGRATE, slot moves, queries over shards, traces and "
           "sentinel-engine use the address that the system chooses.";
}

void
param_idle_warning(int id, const char *value, char *text, size_t size)
{
    const char *partial = param_partial_effect(id);
    if (partial)
        snprintf(text, size, "%s is '%s', which has only part of its effect in this version: %s",
            params[id].name, value, partial);
    else
        snprintf(text, size, CONFIG_IDLE_TEXT, params[id].name, value, params[id].says);
}

bool
param_was_ignored(int id)
{
    return id == PARAM_TS_COMPACTION_POLICY || id == PARAM_SEARCH_DEFAULT_SCORER ||
        id == PARAM_SEARCH_MIN_PREFIX || id == PARAM_SEARCH_MAX_PREFIX_EXPANSIONS ||
        id == PARAM_SEARCH_MAX_SEARCH_RESULTS || id == PARAM_SEARCH_MAX_AGGREGATE_RESULTS;
}
