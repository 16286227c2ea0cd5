/* etcd_advert.c - see etcd_advert.h. */
#include "sentinel/etcd/etcd_advert.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/version.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"

#define DUPLICATE_MS 10000 /* a copy has taken a new ID by then */

bool
advert_is_unfit(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    return e->cannot_write_files || clock_ms() < e->unfit_until_ms;
}

const char *
advert_boot_id(void)
{
    static char id[sizeof((struct other_sentinel *)0)->machine];
    FILE *f = id[0] ? NULL : fopen("/proc/sys/kernel/random/boot_id", "re");
    if (f && fscanf(f, "%39s", id) != 1)
        id[0] = '\0';
    if (f)
        fclose(f);
    return id;
}

json_t *
advert_build(const struct sentinel *s)
{
    return needed(json_pack("{s:b, s:b, s:b, s:s, s:s, s:s, s:s}", "relays", 1, "reaches",
        etcd_of(s)->reaches, "unfit", advert_is_unfit(s), "machine", advert_boot_id(), "run",
        s->run_id, "domain", s->settings.failure_domain ?: "", "version", KVSTASH_VERSION));
}

void
advert_add_uptime(const struct sentinel *s, json_t *heartbeat)
{
    json_object_set_new(json_object_get(heartbeat, "engine"), "runs_ms",
        needed(json_integer(clock_ms() - s->started_ms)));
}

void
advert_check_own(const struct sentinel *s, const json_t *value)
{
    const json_t *advert = json_object_get(value, "engine");
    const char *run = json_string_value(json_object_get(advert, "run"));
    int64_t runs_ms = json_integer_value(json_object_get(advert, "runs_ms"));
    etcd_of(s)->needs_new_id |= run && strcmp(run, s->run_id) != 0 &&
        runs_ms > clock_ms() - s->started_ms;
}

void
advert_duplicate_id(const struct sentinel *s, const char *ip, int port)
{
    struct etcd_cluster *e = etcd_of(s);
    char own[ENDPOINT_HOST] = "", url[ENDPOINT_TEXT];
    int own_port = 0;
    hello_own_address(s, own, &own_port);
    snprintf(url, sizeof url, strchr(ip, ':') ? "https://[%s]:" : "https://%s:", ip);
    if (!e->duplicate_seen_ms || clock_ms() - e->duplicate_seen_ms > DUPLICATE_MS)
        e->duplicate_since_ms = clock_ms(); /* the last conflict is over: this is a new one */
    e->duplicate_seen_ms = clock_ms();
    e->needs_new_id |= !e->store || e->is_new || strncmp(e->before, url, strlen(url)) == 0 ||
        (clock_ms() - e->duplicate_since_ms > DUPLICATE_MS &&
            (strcmp(ip, own) ?: port - own_port) < 0);
}

void
advert_read(struct other_sentinel *o, const json_t *value)
{
    const json_t *advert = json_object_get(value, "engine");
    const char *machine = json_string_value(json_object_get(advert, "machine"));
    const char *domain = json_string_value(json_object_get(advert, "domain"));
    const char *run_id = json_string_value(json_object_get(advert, "run"));
    const char *version = json_string_value(json_object_get(advert, "version"));
    snprintf(o->run_id, sizeof o->run_id, "%s", run_id ?: "");
    snprintf(o->version, sizeof o->version, "%s", version ?: "");
    snprintf(o->domain, sizeof o->domain, "%s", domain ?: "");
    o->reaches = json_is_true(json_object_get(advert, "reaches"));
    o->is_unfit = json_is_true(json_object_get(advert, "unfit"));
    snprintf(o->machine, sizeof o->machine, "%s", machine ? machine : "");
}
