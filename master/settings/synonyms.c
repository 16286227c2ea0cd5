/* synonyms.c - the table of other names for parameters (see synonyms.h). */
#include "master/settings/synonyms.h"

#include <string.h>
#include <strings.h>

const struct synonym synonyms[] = {
    {"server.listen_addr", NULL, SYNONYM_LISTEN, PARAM_PORT,
        "\":6380\" sets port; \"127.0.0.1:6380\" sets bind, too"},
    {"server.shards", NULL, SYNONYM_SAME, PARAM_SHARDS, NULL},
    {"server.auth_password", "KVSTASH_AUTH_PASSWORD", SYNONYM_SAME, PARAM_REQUIREPASS, NULL},
    {"limits.max_clients", NULL, SYNONYM_SAME, PARAM_MAXCLIENTS, NULL},
    {"limits.max_pipeline", NULL, SYNONYM_IDLE, PARAM_COUNT,
        "the server takes pipelines of any length in steps; client-query-buffer-limit and "
        "client-output-buffer-limit bound their memory"},
    {"storage.maxmemory_bytes", NULL, SYNONYM_SAME, PARAM_MAXMEMORY, NULL},
    {"storage.eviction_policy", NULL, SYNONYM_SAME, PARAM_MAXMEMORY_POLICY, NULL},
    {"persistence.snapshot.enabled", NULL, SYNONYM_SAVES, PARAM_SAVE, "false sets save to \"\""},
    {"persistence.snapshot.interval_seconds", NULL, SYNONYM_INTERVAL, PARAM_SAVE,
        "300 sets save to \"300 1\""},
    {"persistence.aof.enabled", NULL, SYNONYM_SAME, PARAM_APPENDONLY, NULL},
    {"persistence.aof.fsync", NULL, SYNONYM_SAME, PARAM_APPENDFSYNC, NULL},
    {"observability.prometheus_listen", NULL, SYNONYM_SAME, PARAM_PROMETHEUS_LISTEN,
        "\":9100\" sets prometheus-listen to \"0.0.0.0:9100\""},
    {"observability.log_level", "KVSTASH_LOG_LEVEL", SYNONYM_SAME, PARAM_LOGLEVEL,
        "loglevel, where info stands for notice, and warn and error for warning"},
};

const struct synonym *
synonym_find(const char *key)
{
    for (int i = 0; i < SYNONYMS_COUNT; i++)
        if (strcasecmp(synonyms[i].key, key) == 0)
            return &synonyms[i];
    return NULL;
}

bool
synonym_is_group(const char *group)
{
    size_t n = strlen(group);
    for (int i = 0; i < SYNONYMS_COUNT; i++)
        if (strncasecmp(synonyms[i].key, group, n) == 0 && synonyms[i].key[n] == '.')
            return true;
    return false;
}
