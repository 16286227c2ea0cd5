/* part.c - see part.h. */
#include "sentinel/engine/part.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/engine/engine.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"

#define TWIN_MS 10000 /* a twin that yields has done it by then */

bool
part_is_unfit(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    return e->is_barred || clock_ms() < e->unfit_until_ms;
}

const char *
part_machine(void)
{
    static char id[sizeof((struct other *)0)->machine];
    FILE *f = id[0] ? NULL : fopen("/proc/sys/kernel/random/boot_id", "re");
    if (f && fscanf(f, "%39s", id) != 1)
        id[0] = '\0';
    if (f)
        fclose(f);
    return id;
}

json_t *
part_tell(const struct sentinel *s)
{
    return needed(json_pack("{s:b, s:b, s:b, s:s, s:s, s:I, s:s}", "relays", 1, "reaches",
        engine_of(s)->reaches, "unfit", part_is_unfit(s), "machine", part_machine(), "run",
        s->run_id, "runs_ms", (json_int_t)(clock_ms() - s->started_ms), "domain",
        s->settings.failure_domain ?: ""));
}

void
part_hear_own(const struct sentinel *s, const json_t *value)
{
    const json_t *told = json_object_get(value, "engine");
    const char *run = json_string_value(json_object_get(told, "run"));
    int64_t runs_ms = json_integer_value(json_object_get(told, "runs_ms"));
    engine_of(s)->has_twin |= run && strcmp(run, s->run_id) != 0 &&
        runs_ms > clock_ms() - s->started_ms;
}

void
part_hear_twin(const struct sentinel *s, const char *ip, int port)
{
    struct engine *e = engine_of(s);
    char own[ENDPOINT_HOST] = "", url[ENDPOINT_TEXT];
    int own_port = 0;
    hello_own_address(s, own, &own_port);
    snprintf(url, sizeof url, strchr(ip, ':') ? "https://[%s]:" : "https://%s:", ip);
    if (!e->twin_heard_ms || clock_ms() - e->twin_heard_ms > TWIN_MS)
        e->twin_ms = clock_ms(); /* the last twin has yielded: this is another one */
    e->twin_heard_ms = clock_ms();
    e->has_twin |= !e->store || e->is_new || strncmp(e->before, url, strlen(url)) == 0 ||
        (clock_ms() - e->twin_ms > TWIN_MS && (strcmp(ip, own) ?: port - own_port) < 0);
}

void
part_hear(struct other *o, const json_t *value)
{
    const json_t *told = json_object_get(value, "engine");
    const char *machine = json_string_value(json_object_get(told, "machine"));
    const char *domain = json_string_value(json_object_get(told, "domain"));
    o->moves_member = domain != NULL;
    snprintf(o->domain, sizeof o->domain, "%s", domain ?: "");
    o->relays = json_is_true(json_object_get(told, "relays"));
    o->reaches = json_is_true(json_object_get(told, "reaches"));
    o->is_unfit = json_is_true(json_object_get(told, "unfit"));
    snprintf(o->machine, sizeof o->machine, "%s", machine ? machine : "");
}
